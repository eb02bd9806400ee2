#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""SQL has the same meanings and errors wherever it stands. test_kinds.c and test_pitfalls.c have the rules."""

import unittest

import harness


def job_of(**operators):
    return {
        "application": "t",
        "sources": {"in": {"topic": "in"}},
        "operators": {name: {"from": "in", **node} for name, node in operators.items()},
        "sinks": {"out": {"topic": "out", "from": list(operators)}},
    }


def aggregate(*columns, **keys):
    return {"use": "aggregate", "by": "key", "params": {"columns": list(columns)}, **keys}


def places(expression):
    """A node for each place of SQL, which computes the expression of the fields `a` and `b` there."""
    fields = ("last(a) AS a", "last(b) AS b")
    return {
        "in_sql": {"use": "sql", "params": {"select": f"SELECT {expression} AS n FROM record"}},
        "in_state": {"use": "sql_keyed", "params": {"state": expression}},
        "in_where": aggregate("count(*) AS n", where=expression),
        "in_by": aggregate("count(*) AS n", by=expression),
        "in_having": aggregate(*fields, having=expression),
        "in_select": aggregate(*fields, select=f"{expression} AS n"),
        "in_argument": aggregate(f"sum({expression}) AS n"),
        "in_filter": aggregate(f"count(*) FILTER (WHERE {expression}) AS n"),
    }


class Places(harness.TestCase):
    def attempt(self, nodes, a, code=0):
        self.job.write(job_of(**nodes))
        rows = self.job.write_file("in.jsonl", harness.json_lines([{"k": "k", "a": a, "b": 4}]))
        return self.job.call("try", rows, "--key", "k", "--output", "json", code=code)

    def test_a_mismatch_fails_with_its_sql_value_and_fix(self):
        for name, node in places("a * 2").items():
            with self.subTest(name):
                self.assertRegex(self.attempt({name: node}, "NA", 1).stderr,
                                 r'in a \* 2, the text "NA" is not a number.*TRY_CAST')

    def test_check_refuses_a_text_beside_a_number(self):
        for name, node in places("a::text > 8").items():
            with self.subTest(name):
                self.job.write(job_of(**{name: node}))
                self.assertIn("a text is compared with a number", self.job.call("check", code=2).stderr)

    def test_a_quotient_keeps_its_fraction(self):
        nodes = {name: node for name, node in places("a / b").items() if name in ("in_sql", "in_select", "in_argument")}
        done = self.attempt(nodes, 41)
        self.assertEqual([row["value"] for row in harness.objects(done.stdout)], [{"n": 10.25}] * 3)

    def test_a_computed_boolean_is_true(self):
        nodes = {"listed": aggregate("last(a > 1) AS n"), "grouped": aggregate("count(*) AS c", by="a > 1", select="a > 1 AS n"),
                 "kept": {"use": "sql_keyed", "params": {"state": "a > 1", "select": "SELECT state AS n FROM record"}}}
        self.assertEqual(self.attempt(nodes, 41).stdout.replace(" ", "").count('{"n":true}'), 3)


if __name__ == "__main__":
    unittest.main()
