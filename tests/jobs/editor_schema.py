#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A validator that has `topology schema` takes the examples, and finds a wrong parameter as an editor would."""
import json
import unittest

import harness
import jsonschema


def job_with(node, section="operators"):
    job = {"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}}
    return {**job, section: {"node": {"from": "in", **node}}}


class EditorSchema(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with harness.Job() as job:
            cls.schema = json.loads(job.execute("schema").stdout)
        jsonschema.Draft202012Validator.check_schema(cls.schema)
        cls.validator = jsonschema.Draft202012Validator(cls.schema)

    def errors(self, job):
        return " ".join(error.message for error in self.validator.iter_errors(job))

    def test_every_example_is_valid(self):
        files = sorted(harness.ROOT.glob("examples/*/topology.json"))
        self.assertGreater(len(files), 15)
        for file in files:
            lines = [line for line in file.read_text(encoding="utf-8").splitlines() if not line.lstrip().startswith("//")]
            self.assertEqual(self.errors(json.loads("\n".join(lines))), "", file)

    def test_a_wrong_parameter_is_found(self):
        self.assertIn("'sise'", self.errors(job_with({"use": "aggregate", "params": {"sise": "1h"}})))
        self.assertIn("'tumbeling'", self.errors(job_with({"use": "aggregate", "params": {"window": "tumbeling"}})))
        self.assertIn("'fodler'", self.errors(job_with({"use": "files", "params": {"fodler": "x"}}, "sinks")))
        self.assertIn("'select' is a required", self.errors(job_with({"use": "sql", "params": {}})))

    def test_variables_lines_and_other_plugins_stay_valid(self):
        for node in ({"use": "aggregate", "where": ["a > 1", "AND b < 2"], "params": {"window": "${KIND}", "x-note": 1}},
                     {"use": "./mine.so", "params": {"anything": 1}}):
            self.assertEqual(self.errors(job_with(node)), "")

    def test_an_editor_is_offered_the_operators_and_allows_comments(self):
        use = self.schema["properties"]["operators"]["additionalProperties"]["properties"]["use"]
        offered = {choice["const"]: choice["description"] for choice in use["anyOf"] if "const" in choice}
        self.assertLessEqual({"aggregate", "sql", "join_table"}, set(offered))
        self.assertFalse({"files", "part_clause"} & set(offered))
        self.assertIs(self.schema["allowComments"], True)


class LongSql(harness.TestCase):
    def test_a_condition_may_be_a_list_of_lines(self):
        self.job.write({**job_with({"use": "distinct", "where": ["n > 1 -- not the first", "AND n < 3"]}),
                        "sinks": {"out": {"topic": "out", "from": "node"}}})
        self.job.test([*(harness.to("in", f"k{n}", {"n": n}) for n in (1, 3, 2)), harness.out("k2", {"n": 2})])

    def test_a_file_of_sql_is_not_taken_for_a_secret(self):
        self.job.write(job_with({"use": "sql", "params": {"select": {"file": self.job.write_file("q.sql", "SELECT 1")}}}))
        (self.job.folder / "q.sql").chmod(0o644)
        self.assertIn("expected SQL in a string or as a list of its lines, found a file", self.job.check(code=2))


if __name__ == "__main__":
    unittest.main()
