#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Keys above 400 bytes share the pages of a store. A value that a join has read must outlast writes to other stores.

Each test needs entries of an earlier transaction, and several writes in the present one.
"""
import json
import unittest

import harness

KEY = "k" * 450
SIDES = {"left": "left", "right": "right"}


class LongKeys(harness.TestCase):
    def start(self, operators):
        self.job.write({"application": "t", "sources": {side: {"topic": side} for side in SIDES}, "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": "last"}}})
        self.job.create_topics()

    def send(self, topic, *timed_values):
        self.job.produce(topic, [{"key": KEY, "value": value, "timestamp_ms": ms} for ms, value in timed_values])

    def pairs(self):
        return [tuple(json.loads(record["value"]).values()) for record in self.job.consume("out")]

    def test_a_join_of_tables_keeps_the_partner_while_it_writes_a_row(self):
        self.start({"last": {"use": "join_tables", "from": SIDES}})
        for ms, left, right in ((1, [1], [5]), (3, ["a longer row"], [12345, 67890])):
            self.send("left", (ms, left))
            self.send("right", (ms + 1, right))
            self.job.run()
        self.assertEqual(self.pairs(), [([1], [5]), (["a longer row"], [5]), (["a longer row"], [12345, 67890])])

    def test_a_join_of_streams_keeps_the_partner_while_the_next_node_writes(self):
        self.start({"join": {"use": "join_streams", "from": SIDES, "params": {"type": "left", "after": "5ms", "grace": "1h"}},
                    "last": {"use": "sql_keyed", "from": "join", "order": "arrival",
                             "params": {"state": "coalesce(state, '') || 'more state'"}}})
        for ms in (10, 20):
            self.send("left", (ms, {"order": ms}))
            self.send("right", (ms + 1, 1), (ms + 2, 2))
            self.job.run()
        self.assertEqual(self.pairs(), [({"order": ms}, payment) for ms in (10, 20) for payment in (1, 2)])


if __name__ == "__main__":
    unittest.main()
