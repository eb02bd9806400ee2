#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A run names a record that takes event time far past the clock, and the way on that it advises works."""
import time
import unittest

import harness

MINUTE = 60000
WARNING = "ahead of the clock, and the time of node"


class TimeAhead(harness.TestCase):
    def run_with(self, ahead_ms, node):
        self.job.write({"application": "ahead", "sources": {"in": {"topic": "in"}},
                        "operators": {"n": {"use": "distinct", "from": "in", **node}},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics()
        now = int(time.time() * 1000)
        times = [("pump", now - 90 * MINUTE), ("fan", now + ahead_ms), *(("pump", now - i * 10 * MINUTE) for i in (3, 2, 1))]
        self.job.produce("in", ({"key": key, "value": 1, "timestamp_ms": ms} for key, ms in times))
        return self.job.run()

    def test_the_advice_gives_the_right_results(self):
        log = self.run_with(3650 * 1440 * MINUTE, {"params": {"ttl": "1m"}})
        self.assertEqual(log.count(WARNING), 1, log)
        self.assertIn("topic in partition 0 offset 1 has a timestamp", log)
        spoiled = len(self.job.consume("out"))
        self.job.call("reset", "--to", "beginning", "--execute")
        self.assertNotIn(WARNING, self.job.run("--set", "sources.in.max_ahead=15m", "--set", "on_error=skip"))
        self.assertEqual([record["key"] for record in self.job.consume("out")[spoiled:]], ["pump"] * 4)

    def test_the_source_is_named_before_a_repartition(self):
        log = self.run_with(50 * MINUTE, {"by": "key", "params": {"ttl": "1m"}})
        self.assertIn("topic in partition 0 offset 1 has a timestamp", log)

    def test_a_clock_that_is_a_little_ahead_gives_no_warning(self):
        self.assertNotIn(WARNING, self.run_with(5 * MINUTE, {"params": {"ttl": "1m"}}))

    def test_a_job_without_time_gives_no_warning(self):
        self.assertNotIn(WARNING, self.run_with(500 * MINUTE, {}))


if __name__ == "__main__":
    unittest.main()
