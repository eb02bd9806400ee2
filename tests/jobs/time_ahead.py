#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A record from the future fails before it moves event time, and one that jumps ahead by less is named."""
import time
import unittest

import harness

MINUTE = 60000
TTL = {"use": "distinct", "params": {"ttl": "1m"}}


class TimeAhead(harness.TestCase):
    def load(self, ahead_ms, node):
        self.job.write({"application": "ahead", "sources": {"in": {"topic": "in"}}, "operators": {"n": {"from": "in", **node}},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics()
        now = int(time.time() * 1000)
        times = [("pump", now - 90 * MINUTE), ("fan", now + ahead_ms), *(("pump", now - i * 10 * MINUTE) for i in (3, 2, 1))]
        self.job.produce("in", ({"key": key, "value": {}, "timestamp_ms": ms} for key, ms in times))

    def test_it_fails_at_its_source_and_can_be_skipped(self):
        self.load(20 * MINUTE, TTL | {"by": "key"})
        self.assertRegex(self.job.run(code=1), 'topic in partition 0 offset 1: .* ahead of the clock.*"max_ahead": "0ms"')
        self.job.run("--set", "on_error=skip")
        self.assertEqual([record["key"] for record in self.job.consume("out")], ["pump"] * 4)

    def test_a_job_without_time_takes_it(self):
        self.load(500 * MINUTE, {"use": "distinct"})
        self.job.run()

    def test_a_smaller_jump_is_named_with_the_late_records(self):
        self.load(10 * MINUTE, {"use": "aggregate",
                                "params": {"columns": ["count(*) AS n"], "window": "tumbling", "size": "1m", "grace": "1m"}})
        self.assertRegex(self.job.run(), "3 late records were dropped.* topic in partition 0 offset 1 has moved event time ahead")


if __name__ == "__main__":
    unittest.main()
