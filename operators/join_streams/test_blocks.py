#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The blocks of join_streams in a run, where a transaction has many records."""
import json
import shutil
import unittest

import harness

START = 1_700_000_000_000


class Blocks(harness.TestCase):
    def write(self, **params):
        """Both sides come from one topic, and a record with `fail` fails after the join has taken it."""
        self.job.write({
            "application": "blocks", "on_error": "skip", "sources": {"in": {"topic": "in"}},
            "broker": {"directory": "data", "membership": "dynamic"},  # A reset would wait for a static member.
            "operators": {"join": {"use": "join_streams", "from": {"left": "in", "right": "in"}, "params": params,
                                   "where": {"left": "side = 'left'", "right": "side = 'right'"}},
                          "strict": {"use": "sql", "from": "in", "where": "fail",
                                     "params": {"select": "SELECT json(side) AS x FROM record"}}},
            "sinks": {"out": {"topic": "out", "from": ["join", "strict"]}}})

    def create(self, **params):
        self.write(**params)
        self.job.create_topics()

    def send(self, *records):
        """A record is (side, key, time), and may have True behind that if it is to fail."""
        self.job.produce("in", [{"key": key, "timestamp_ms": START + ms, "value": {"side": side, "ms": ms, "fail": bool(fail)}}
                                for side, key, ms, *fail in records])

    def rows(self):
        values = [json.loads(record["value"]) for record in self.job.consume("out")]
        return [tuple(value[side] and value[side]["ms"] for side in ("left", "right")) for value in values]

    def entries(self, store):
        return len(self.job.call("state", "scan", f"join/{store}", "--json").stdout.splitlines())

    def test_a_backlog_is_few_entries_which_come_back_from_the_changelog(self):
        self.create(after="1h")
        self.send(*(("left", f"k{ms % 1000}", ms) for ms in range(3000)))
        self.job.run()
        self.assertLess(self.entries("left"), 100)
        self.job.call("verify")
        shutil.rmtree(self.job.folder / "blocks.state")
        self.send(("right", "k7", 4000), ("right", "k999", 3_601_000), ("right", "end", 9_000_000))
        self.job.run()
        self.assertEqual(self.rows(), [(7, 4000), (1007, 4000), (2007, 4000), (1999, 3_601_000), (2999, 3_601_000)])
        self.assertEqual((self.entries("left"), self.entries("right")), (0, 1))

    def test_a_failed_record_leaves_the_block_as_it_was(self):
        self.create(after="1h")
        self.send(("left", "a", 1, True), ("left", "a", 2), ("left", "a", 3, True), ("left", "a", 4), ("right", "a", 5))
        self.job.run()
        self.send(("right", "a", 6))
        self.job.run()
        self.assertEqual(self.rows(), [(2, 5), (4, 5), (2, 6), (4, 6)])

    def test_held_records_wait_as_long_as_the_changed_file_says(self):
        self.create(after="1s")
        self.send(("left", "a", 0), ("left", "a", 500))
        self.job.run()
        self.write(after="5s")
        self.send(("right", "a", 3000), ("right", "a", 5200))
        self.job.run()
        self.write(after="1s")
        self.send(("right", "a", 5300))
        self.job.run()
        self.assertEqual(self.rows(), [(0, 3000), (500, 3000), (500, 5200)])

    def test_records_that_still_wait_are_reported_after_type_has_changed(self):
        self.create(after="1s")
        self.send(("left", "over", 0), ("left", "a", 600), ("left", "b", 700), ("left", "c", 800), ("right", "z", 1500))
        self.job.run()
        self.write(type="left", after="1s")
        self.send(("right", "b", 1501, True), ("right", "a", 1502), ("right", "c", 1750), ("right", "z", 9000))
        self.job.run()
        self.assertEqual(self.rows(), [(600, 1502), (700, None), (800, 1750)])
        self.assertEqual(self.entries("left"), 0)

    def test_closing_ends_the_wait_of_the_open_block(self):
        self.create(type="left", before="1s")
        self.send(("right", "a", 0), ("right", "a", 500), ("left", "a", 600), ("left", "b", 700))
        self.job.run("--close-windows")
        self.assertEqual(self.rows(), [(600, 0), (600, 500), (700, None)])
        self.assertEqual((self.entries("left"), self.entries("right")), (0, 0))

    def test_a_reset_forgets_the_blocks(self):
        self.create(after="1h")
        self.send(("left", "a", 1), ("right", "a", 2))
        self.job.run()
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual(self.rows(), [(1, 2), (1, 2)])


if __name__ == "__main__":
    unittest.main()
