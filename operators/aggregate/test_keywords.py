#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""DISTINCT and ORDER BY work in any case of letters, unless a record has a field of the argument's whole text."""
import json
import unittest

import harness

CALLS = {
    "sum(distinct x)": 7, "count(distinct x)": 3, "avg(Distinct x * 3)": 7, "min(distinct x)": 1, "max(distinct\tx)": 4,
    "list(distinct x)": [2, 4, 1], "list(x order by y desc nulls first)": [1, 2, 4, 2], "list(x Order  By x)": [1, 2, 2, 4],
    "list(distinct x order by x)": [1, 2, 4], "list(distinct x ORDER BY x DESC)": [4, 2, 1], "sum(distinct x) + 1": 8,
}
VALUES = [{"x": 2, "y": 1}, {"x": 4, "y": 2}, {"x": 2, "y": 3}, {"x": 1}]


class Keywords(harness.TestCase):
    def define(self, calls, by=None, **params):
        node = {"use": "aggregate", "from": "in",
                "params": {"columns": [f"{call} AS c{i}" for i, call in enumerate(calls)], **params}}
        self.job.write({"application": "keywords", "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "n"}},
                        "operators": {"n": {**node, "by": by} if by else node}})

    def feed(self, values, *words):
        self.job.produce("in", ({"key": "k", "value": {"g": 1, **value}, "timestamp_ms": 10**12} for value in values))
        return self.job.run(*words)

    def last(self):
        result = json.loads(self.job.consume("out")[-1]["value"])
        return [value for name, value in result.items() if not name.startswith("window")]

    def test_each_call_gives_what_it_gives_in_capitals(self):
        combinable = [call for call in CALLS if call.startswith(("min", "max"))]
        for calls, params in [(CALLS, {}), (CALLS, {"window": "session", "gap": "1h"}),
                              (CALLS, {"window": "hopping", "size": "2h", "advance": "1h"}),
                              (combinable, {"window": "tumbling", "size": "1h", "by": "g"})]:
            with self.subTest(params):
                self.job = self.enterContext(harness.Job())
                self.define(calls, **params)
                self.job.create_topics()
                self.assertNotIn("level=warn", self.feed(VALUES, "--close-windows"))
                self.assertEqual(self.last(), [CALLS[call] for call in calls])

    def test_a_field_of_that_name_wins(self):
        self.define(["sum(distinct x)", "list(x order by y)"])
        self.job.create_topics()
        self.assertNotIn("level=warn", self.feed([{"distinct x": 5, "x order by y": None, "x": "a"}] * 2))
        self.assertEqual(self.last(), [10, None])
        log = self.feed([{"x": 1}, {"x": "a"}, {"x order by y": 3}], "--set", "on_error=skip")
        self.assertIn("sum(DISTINCT) needs a number", log)
        self.assertEqual(self.last(), [10, [3]])

    def test_an_argument_that_looks_like_sql_is_refused_unless_it_is_valid_or_quoted(self):
        for function, name in [("sum", "v*"), ("sum", "from->to"), ("max", "v::dubble"), ("sum", "sort order by day"),
                               ("first", "distinct x")]:
            with self.subTest(name):
                self.define([f"{function}({name})"])
                self.assertRegex(self.job.check(code=2), "double quotes|dubble")
                self.define([f'{function}("{name}")'])
                self.job.check()

    def test_columns_can_be_appended(self):
        self.define(["sum(distinct x)"])
        self.job.create_topics()
        self.feed(VALUES[:2])
        self.define(["sum(distinct x)", "avg(distinct x)"])
        self.feed(VALUES[2:])
        self.assertEqual(self.last(), [7, 1.5])


if __name__ == "__main__":
    unittest.main()
