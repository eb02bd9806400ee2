#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The warnings on SQL reach the user once, wherever SQL stands. test_pitfalls.c has their rules."""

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


class Warnings(harness.TestCase):
    def expect_once_each(self, log, nodes, *parts):
        lines = [line for line in log.splitlines() if parts[0] in line]
        self.assertEqual({node: sum(f'"{node}"' in line for line in lines) for node in nodes}, dict.fromkeys(nodes, 1), log)
        self.assertEqual([line for line in lines if not all(part in line for part in parts)], [])

    def run_on_two_partitions(self, nodes, first, second):
        self.job.write(job_of(**nodes))
        self.assertNotIn("warn", self.job.check())
        self.job.create_topics(partitions=4)
        self.job.produce(
            "in",
            [
                {"key": key, "partition": partition, "value": {"a": a, "b": 1}}
                for key, partition, a in (("ann", 0, first), ("bob", 1, second)) * 2
            ],
        )
        return self.job.run()

    def test_check_warns_of_a_division(self):
        nodes = places("a / b")
        self.job.write(job_of(**nodes))
        self.expect_once_each(self.job.check(), nodes, "without a fraction", "1.0 * a / b", "CAST(a / b AS INTEGER)")

    def test_a_run_warns_of_two_types_in_different_partitions(self):
        nodes = places("a / 2")
        self.expect_once_each(self.run_on_two_partitions(nodes, 41, 40.5), nodes, "without a fraction", "1.0 * a / 2")

    def test_a_run_warns_of_a_number_in_a_string(self):
        nodes = places("a > '100'")
        log = self.run_on_two_partitions(nodes, "5.10", "5.10")
        self.expect_once_each(log, nodes, "is the string", "5.10", "CAST(a AS REAL)")

    def test_a_run_warns_of_a_mismatch_with_its_sql_value_and_fix(self):
        nodes = places("a * 2")
        self.expect_once_each(
            self.run_on_two_partitions(nodes, "NA", "NA"), nodes, "is not a number", "in a * 2", '"NA"', "TRY_CAST"
        )

    def test_check_gives_the_warnings_of_spellings(self):
        nodes = {"in_sql": places("a || b + 1")["in_sql"]}
        self.job.write(job_of(**nodes))
        log = self.job.check()
        self.expect_once_each(log, ["in_sql"], "add brackets")

    def test_a_whole_mean_divides_with_its_fraction(self):
        self.job.write(job_of(means=aggregate("avg(a) AS mean", select="mean / 1000 AS seconds")))
        self.job.create_topics()
        self.job.produce("in", [{"key": "k", "value": {"a": 1500}}])
        self.assertNotIn("level=warn", self.job.run())
        self.assertEqual([record["value"] for record in self.job.consume("out")], ['{"seconds":1.5}'])

    def test_check_warns_of_an_aggregate_function_as_state(self):
        self.job.write(job_of(total={"use": "sql_keyed", "params": {"state": "sum(a)"}}))
        self.expect_once_each(self.job.check(), ["total"], "one record", "state:", "aggregate", "sql_keyed", "distinct")


if __name__ == "__main__":
    unittest.main()
