#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The columns that show one value of a group: a field alone, `first` and `last`."""
import json
import unittest

import harness

T = 1714554000000


class Groups(harness.TestCase):
    def start(self, columns, values, partitions=2, by="shop", code=0, **params):
        """`values` are pairs of seconds and value. Returns the log of a run."""
        node = {"use": "aggregate", "from": "in", "by": by,
                "params": {"columns": columns, "window": "tumbling", "size": "10s", **params}}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "operators": {"n": node},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics(partitions=partitions)
        self.job.produce("in", [{"key": None, "value": value, "timestamp_ms": T + seconds * 1000, "partition": i % partitions}
                                for i, (seconds, value) in enumerate(values)])
        return self.job.run(code=code)

    def test_empty_windows_keep_the_fields_of_by_with_their_types_across_a_restore(self):
        group = {"shop": "7", "till": 7, "clerk": "ann"}
        self.start(["clerk", "shop", "count(*) AS n", "till"], [(0, group), (25, {})], by=["shop", "till"], fill="30s")
        self.job.run("--close-windows", "--set", "state.directory=elsewhere")
        rows = [list(json.loads(record["value"]).values())[2:] for record in self.job.consume("out") if "7" in record["key"]]
        self.assertEqual(rows, [["ann", "7", 1, 7]] + [[None, "7", 0, 7]] * 3)

    def test_a_field_that_differs_within_its_group_fails_unless_it_is_first(self):
        for column, other, fails in ("who", 2, True), ("who", 1.0, False), ("first(who) AS who", 2, False):
            with self.subTest(column=column, other=other), harness.Job() as self.job:
                log = self.start([column, "row_number(x, 2) AS x"],
                                 [(0, {"shop": 1, "who": 1, "x": 1}), (1, {"shop": 1, "who": other, "x": 2})], code=int(fails))
                self.assertEqual('"who" differs within a group' in log, fails, log)

    def test_a_record_fails_alone_for_what_its_group_holds_and_the_named_edit_keeps_the_state(self):
        rows = [(0, {"shop": 1, "who": 1})] * 1000 + [(1, {"shop": 1, "who": 2})]
        for column, edit in ("who", 'columns=["first(who) AS who","count(*) AS n"]'), ("list(who) AS l", "list_limit=2000"):
            for setting, count in ("on_error=skip", 1000), (f"operators.n.params.{edit}", 1001):
                with self.subTest(setting), harness.Job() as self.job:
                    self.assertRegex(self.start([column, "count(*) AS n"], rows, 1, code=1), "differs within|list_limit")
                    self.job.run("--close-windows", "--set", setting)
                    self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("out")], [count])

    def test_equal_timestamps_warn_if_partitions_decide_between_two_values(self):
        for function, partitions, other, warns in ("first", 2, 2, True), ("last", 2, 2, True), ("last", 1, 2, False), ("last", 2,
                                                                                                                       1, False):
            with self.subTest(function, partitions=partitions, other=other), harness.Job() as self.job:
                log = self.start([f"{function}(x) AS x"], [(0, {"shop": 1, "x": 1}), (0, {"shop": 1, "x": other})], partitions)
                self.assertEqual(f"have the timestamp {T}" in log, warns, log)


if __name__ == "__main__":
    unittest.main()
