#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Windows after `by` close on time in a topic with many partitions, also if only one task has a window.

LEAT_TEST_KAFKA=HOST:PORT runs the test on that Kafka.
"""
import json
import subprocess
import time
import unittest
import uuid

import harness
from standby import KAFKA, Instance

PARTITIONS, WINDOWS, LATEST_SECONDS = 256, 8, 2
T = 1714554000000


class Wide(harness.TestCase):
    def test_the_windows_of_one_key_are_at_most_two_seconds_late(self):
        name = f"wide-{uuid.uuid4().hex[:8]}"
        place = {"kind": "kafka", "properties": {"bootstrap.servers": KAFKA}} if KAFKA else {"directory": "data"}
        self.job.write({
            "application": name, "broker": {**place, "transaction_timeout": "60s"}, "state": {"durability": "fast"},
            "sources": {"in": {"topic": f"{name}-in"}},
            "operators": {"n": {"use": "aggregate", "from": "in", "by": "'all'", "params": {"window": "tumbling", "size": "1s"}}},
            "sinks": {"out": {"topic": f"{name}-out", "from": "n"}}})
        self.job.create_topics(f"{name}-in", partitions=PARTITIONS)
        self.job.create_topics(f"{name}-out")
        instance = Instance(self.job, "a")
        instance.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * 2 * PARTITIONS)
        reader = self.job.start("consume", f"{name}-out", stdout=subprocess.PIPE, text=True)
        delays = []
        for window in range(-1, WINDOWS):
            self.job.produce(f"{name}-in", [{"key": "k", "value": {}, "partition": 0, "timestamp_ms": T + 1000 * (window + 1)}])
            began = time.monotonic()
            if window >= 0:
                result = json.loads(reader.stdout.readline())
                delays.append(time.monotonic() - began)
                self.assertEqual((result["window_start"], result["count"]), (T + 1000 * window, 1))
        print("seconds until each window:", *(f"{delay:.1f}" for delay in delays))
        if harness.TIME_BOUNDS:  # The first window also waits until the empty partitions are idle.
            self.assertLess(max(delays[1:]), LATEST_SECONDS)


if __name__ == "__main__":
    unittest.main()
