#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`history` of join_table and the late outputs of the joins, through the program on the embedded broker."""
import json
import sys
import unittest

sys.dont_write_bytecode = True
from application_case import ApplicationCase

START = 1_700_000_000_000


def record(time, value, key="a"):
    return {"key": key, "value": None if value is None else str(value), "timestamp_ms": START + time}


class Joins(ApplicationCase):
    def join(self, use, output="join", **params):
        self.create(sources={"in": {"topic": "in"}, "rows": {"topic": "rows"}},
                    operators={"join": {"use": use, "from": {"left": "in", "right": "rows"}, "params": params}},
                    sinks={"out": {"topic": "out", "from": output}})
        self.app.run_command("topics", "create", "rows")

    def send_rows(self, *records):
        self.app.produce("rows", map(json.dumps, records), "json")

    def pairs(self):
        return [tuple(json.loads(result["value"]).values()) for result in self.results()]

    def test_a_backlog_joins_the_rows_of_its_time_however_far_the_table_is_ahead(self):
        self.join("join_table", type="left", history="1s")
        self.send_rows(record(0, 1), record(5000, 2), record(9000, None), record(900_000, 3))
        self.drain()
        self.send(*(record(time, time) for time in (-1, 0, 5000, 4999, 9000)))
        self.assertNotIn("level=warn", self.drain())
        self.assertEqual(self.pairs(), [(-1, None), (0, 1), (5000, 2), (4999, 1), (9000, None)])

    def pairs_after_a_tie(self, **params):
        self.join("join_table", **params)
        self.send_rows(record(0, 1))
        self.send(record(0, 1))
        self.drain()
        self.send(record(5000, 2))
        self.send_rows(record(5000, 3), record(5000, 2))
        self.drain()
        return self.pairs()

    def test_of_equal_timestamps_rows_come_first_and_the_last_counts(self):
        self.assertEqual(self.pairs_after_a_tie(history="1s"), [(1, 1), (2, 2)])

    def test_without_history_ties_keep_the_order_of_the_file(self):
        self.assertEqual(self.pairs_after_a_tie(), [(1, 1), (2, 1)])

    def test_a_late_record_names_the_history_that_keeps_it(self):
        self.join("join_table", history="1s")
        self.send_rows(record(0, 1))
        self.send(record(5000, 1), record(2000, 2))
        self.assertRegex(self.drain(), r'1 late record was dropped.*"history\\?": \\?"3s')
        self.assertEqual(self.pairs(), [(1, 1)])

    def test_taking_one_side_counts_as_taking_late_for_that_side(self):
        self.join("join_streams", "join.late_left", after="0ms", grace="0ms")
        self.send(record(5000, 1), record(0, 2))
        self.assertNotIn("late record", self.drain())
        self.send_rows(record(6000, 3), record(0, 4))
        self.assertIn("1 late record was dropped", self.drain())
        self.assertEqual([result["value"] for result in self.results()], ["2"])


if __name__ == "__main__":
    unittest.main()
