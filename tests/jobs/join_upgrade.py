#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A rolling upgrade of an inner join_streams from a release without blocks. It needs LEAT_TEST_KAFKA and LEAT_OLD_BUILD."""
import json
import unittest
import uuid

import harness
from standby import KAFKA, OLD_BUILD, Instance

START, KEYS, ROUND = 1714554000000, 21, 210


class Upgrade(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.assertTrue(KAFKA and OLD_BUILD != harness.BUILD, __doc__)
        name = f"join-{uuid.uuid4().hex[:8]}"
        self.input, self.output, self.fed = f"{name}-in", f"{name}-out", 0
        self.job.write({
            "application": name, "sources": {"in": {"topic": self.input}},
            "broker": {"kind": "kafka", "membership": "dynamic", "properties": {"bootstrap.servers": KAFKA}},
            "operators": {"join": {"use": "join_streams", "from": {"left": "in", "right": "in"},
                                   "where": {"left": "n % 2 = 0", "right": "n % 2 = 1"},
                                   "params": {"before": "1h", "after": "1h"}}},
            "sinks": {"out": {"topic": self.output, "from": "join"}}})
        self.job.create_topics(partitions=4)

    def feed(self):
        self.job.produce(self.input, [{"key": f"k{n % KEYS}", "value": {"n": n}, "timestamp_ms": START + n}
                                      for n in range(self.fed, self.fed + ROUND)])
        self.fed += ROUND

    def expect_all_pairs(self):
        pairs = [(left, right) for left in range(0, self.fed, 2) for right in range(1, self.fed, 2)
                 if left % KEYS == right % KEYS]
        self.job.call("consume", self.output, "--count", len(pairs))
        values = [json.loads(record["value"]) for record in self.job.consume(self.output)]
        self.assertEqual(sorted((value["left"]["n"], value["right"]["n"]) for value in values), pairs)

    def settle(self, *instances):
        for instance in instances:
            instance.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * 2)

    def test_an_old_instance_stops_at_blocks_and_new_ones_go_on(self):
        a, b = (Instance(self.job, name, build=OLD_BUILD) for name in "ab")
        self.settle(a, b)
        self.feed()
        self.expect_all_pairs()
        self.feed()
        b.stop()
        b = Instance(self.job, "b")
        self.settle(b, a)
        self.feed()
        self.expect_all_pairs()

        self.feed()
        b.stop()
        self.assertEqual(a.process.wait(harness.HANG_SECONDS), 2, a.log())
        self.assertIn("holds data of format 1", a.log())
        self.settle(*[Instance(self.job, name) for name in "ab"])
        self.feed()
        self.expect_all_pairs()


if __name__ == "__main__":
    unittest.main()
