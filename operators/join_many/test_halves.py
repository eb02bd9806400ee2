#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The first halves of a join: in one task with rows from several nodes, and through a change of the file."""
import json
import unittest

import harness


def job_with(**keys):
    return {"application": "pairs", "sources": {"a": {"topic": "a"}, "b": {"topic": "b"}},
            "operators": {"rows": {"use": "sql", "from": ["a", "b"], "by": "key", "table": True, "same_key": True,
                                   "params": {"select": "SELECT * FROM record"}} | keys,
                          "pairs": {"use": "join_many", "from": {"left": "rows", "right": "rows"},
                                    "by": {"left": "n", "right": "n"}}},
            "sinks": {"out": {"from": "pairs", "topic": "out"}}}


class Halves(harness.TestCase):
    def run_job(self, **keys):
        """Each row must be its own partner. Returns the plan."""
        job = self.enterContext(harness.Job(job_with(**keys)))
        job.create_topics(partitions=2)
        for topic, numbers in (("a", range(20)), ("b", range(20, 40))):
            job.produce(topic, [{"key": str(n), "value": {"n": n}} for n in numbers])
        job.run("--set", "commit.records=3")
        values = {record["key"]: record["value"] for record in job.consume("out")}.values()
        self.assertCountEqual(map(json.loads, values), [{"left": {"n": n}, "right": {"n": n}} for n in range(40)])
        return job.call("describe").stdout

    def test_each_half_stores_its_own_waiting_rows(self):
        self.assertIn("sorter", self.run_job())

    def test_rows_with_disjoint_keys_need_no_sorter(self):
        self.assertNotIn("sorter", self.run_job(disjoint=True))


class Changes(harness.TestCase):
    def write(self, left="a", right="b", **clauses):
        pairs = {"use": "join_many", "from": {"left": left, "right": right}, "by": {"left": "n", "right": "n"}}
        self.job.write({"application": "pairs", "sources": {"a": {"topic": "a"}, "b": {"topic": "b"}},
                        "operators": {"pairs": pairs | clauses}, "sinks": {"out": {"from": "pairs", "topic": "out"}}})

    def put(self, topic, n):
        self.job.produce(topic, [{"key": "k", "value": {"n": n}}])

    def setUp(self):
        super().setUp()
        self.write()
        self.job.create_topics(partitions=1)
        self.put("a", 1)
        self.put("b", 1)
        self.job.run()

    def test_the_halves_keep_their_rows_when_a_clause_comes_and_goes(self):
        self.write(having="left.n > 0")
        self.put("a", 2)
        self.assertNotIn("unused", self.job.run())
        self.write()
        self.put("b", 2)
        self.assertNotIn("unused", self.job.run())
        values = [record["value"] and json.loads(record["value"]) for record in self.job.consume("out")]
        self.assertEqual(values, [{"left": {"n": 1}, "right": {"n": 1}}, None, {"left": {"n": 2}, "right": {"n": 2}}])

    def test_swapped_inputs_are_refused_with_a_new_clause_too(self):
        for clauses in {}, {"having": "left.n > 0"}:
            self.write("b", "a", **clauses)
            self.assertIn("pairs", self.job.run(code=2))


if __name__ == "__main__":
    unittest.main()
