#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What expires at once is removed among later records, which see nothing of it."""
import json
import unittest

import harness

KEYS = 4000
START, HOUR = 1714554000000, 3600000
LATER = START + 5 * HOUR


def records(keys, time_ms, value=1):
    return [{"key": f"k{key:05}", "value": value, "timestamp_ms": time_ms} for key in keys]


class Removal(harness.TestCase):
    def create(self, use, inputs, **params):
        self.job.write({"application": "removal", "sources": {name: {"topic": name} for name in inputs},
                        "operators": {"n": {"use": use, "from": inputs[0] if len(inputs) == 1 else {i: i for i in inputs},
                                            "params": params}},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics()

    def keys_left(self, store):
        return len(self.job.call("state", "scan", f"n/{store}").stdout.splitlines())

    def keys_left_at_a_bad_record(self, topic, store):
        """The record stops the run at its turn, after the timers that must come before it."""
        self.job.produce(topic, [{"key": "k" * 70000, "value": 1, "timestamp_ms": LATER}])
        self.assertIn("on_error", self.job.run(code=1))
        return self.keys_left(store)

    def test_distinct(self):
        self.create("distinct", ["in"], ttl="1h")
        self.job.produce("in", records(range(KEYS), START))
        self.assertGreater(self.keys_left_at_a_bad_record("in", "recent"), KEYS / 2)
        again = range(KEYS - 1, KEYS - 101, -1)
        self.job.produce("in", records(again, LATER) + records(again, START))
        self.job.run("--set", "on_error=skip")
        self.assertEqual([record["key"] for record in self.job.consume("out")[KEYS:]], [f"k{key:05}" for key in again])
        self.assertEqual(self.keys_left("recent"), 100)

    def test_join_table(self):
        self.create("join_table", ["left", "right"], ttl="1h", type="left")
        self.job.produce("right", records(range(KEYS), START))
        self.assertGreater(self.keys_left_at_a_bad_record("left", "table"), KEYS / 2)
        self.job.produce("right", records([KEYS - 1], LATER, 2))
        self.job.produce("left", records([KEYS - 1, KEYS - 2], LATER + 1) + records([KEYS - 3], START))
        self.job.run("--set", "on_error=skip")
        self.assertEqual([json.loads(record["value"])["right"] for record in self.job.consume("out")], [2, None, None])
        self.assertEqual(self.keys_left("table"), 1)

    def test_join_table_with_history(self):
        """A row that is older than an expired tombstone makes its key exist again, and the tombstone's timer leaves it."""
        self.create("join_table", ["left", "right"], history="1h", type="left")
        self.job.produce("right", records(range(KEYS), START) + records(range(KEYS), START + 2, None))
        self.assertGreater(self.keys_left_at_a_bad_record("left", "versions"), KEYS)
        self.job.produce("right", records([KEYS - 1], START + 1, 2))
        self.job.produce("left", records([KEYS - 1, KEYS - 2], LATER))
        self.job.run("--set", "on_error=skip")
        self.assertEqual([json.loads(record["value"])["right"] for record in self.job.consume("out")], [2, None])
        self.assertEqual(self.keys_left("versions"), 1)

    def test_sessions_with_updates(self):
        """The last record lies within the gap of a session that has expired, and begins a new one."""
        self.create("aggregate", ["in"], window="session", gap="4h", emit="update", window_key=False, grace="0ms",
                    columns=["count(*) AS n"])
        self.job.produce("in", records(range(KEYS), START))
        self.assertGreater(self.keys_left_at_a_bad_record("in", "windows"), KEYS / 2)
        self.job.produce("in", records([KEYS - 1], START + 3 * HOUR))
        self.job.run("--set", "on_error=skip")
        self.assertEqual([json.loads(record["value"])["n"] for record in self.job.consume("out")[KEYS:]], [1])
        self.assertEqual(self.keys_left("windows"), 1)

    def test_records_that_still_wait_do_not_lag(self):
        self.create("join_table", ["left", "right"], ttl="1h", type="left")
        self.job.produce("right", records(range(KEYS), START))
        self.job.produce("left", records([1], START + 1))
        self.job.run("--set", "operators.n.params.wait=3h")
        self.job.produce("left", records([2], LATER))
        self.job.run()
        self.assertEqual([record["key"] for record in self.job.consume("out")], ["k00001", "k00002"])

    def test_join_streams(self):
        """Under `left`, each record gets an entry and a timer of its own."""
        self.create("join_streams", ["left", "right"], before="9h", after="1h")
        self.job.produce("left", records(range(KEYS), START))
        self.job.run("--set", "operators.n.params.type=left")
        self.assertGreater(self.keys_left_at_a_bad_record("left", "left"), KEYS / 2)
        self.job.produce("right", records([0], LATER) + records([KEYS - 1], START))
        self.job.run("--set", "on_error=skip")
        self.assertEqual(self.job.consume("out"), [])
        self.assertEqual(self.keys_left("left"), 0)

    def check_counts_begin_anew(self, store, results_per_key=1):
        self.job.produce("in", records(range(KEYS), START) + records(range(KEYS), START + HOUR))
        self.assertGreater(self.keys_left_at_a_bad_record("in", store), KEYS / 2)
        self.job.produce("in", records(range(KEYS - 100, KEYS), LATER))
        self.job.run("--set", "on_error=skip")
        later = [json.loads(record["value"])["n"] for record in self.job.consume("out") if record["timestamp_ms"] == LATER]
        self.assertEqual(later, [1] * 100 * results_per_key)
        self.assertEqual(self.keys_left(store), 100)

    def test_sql_keyed(self):
        self.create("sql_keyed", ["in"], state="timestamp", until=f"state + {2 * HOUR}",
                    select="SELECT CASE WHEN before IS NULL THEN 1 ELSE 2 END AS n FROM record")
        self.check_counts_begin_anew("state")

    def test_sliding_windows(self):
        self.create("aggregate", ["in"], window="sliding", size="2h", columns=["count(*) AS n"])
        self.check_counts_begin_anew("windows")

    def test_hopping_windows_with_updates(self):
        self.create("aggregate", ["in"], window="hopping", size="2h", advance="1h", emit="update", columns=["count(*) AS n"])
        self.check_counts_begin_anew("panes", results_per_key=2)


if __name__ == "__main__":
    unittest.main()
