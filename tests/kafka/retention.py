#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A run on the Kafka in LEAT_TEST_KAFKA warns of results that are older than the retention of their topic."""
import os
import time
import unittest
import uuid

import harness

DAY_MS = 86400000
KAFKA = {"kind": "kafka", "properties": {"bootstrap.servers": os.environ["LEAT_TEST_KAFKA"]}}


class Retention(harness.TestCase):
    def log_of(self, age_ms, sink):
        name = f"t{uuid.uuid4().hex}"
        self.job.write({"application": name, "broker": KAFKA,
                        "sources": {"in": {"topic": f"{name}_in", "timestamp": "time"}},
                        "sinks": {"out": {"from": "in", **{key: text.format(f"{name}_out") for key, text in sink.items()}}}})
        self.job.create_topics(f"{name}_in")
        self.job.create_topics(f"{name}_out", "--set", f"retention.ms={7 * DAY_MS}")
        self.job.produce(f"{name}_in", [{"key": "k", "value": {"time": int(time.time() * 1000) - age_ms}}] * 3)
        return self.job.run()

    def test_old_results_give_one_warning(self):
        for sink in {"topic": "{}"}, {"pattern": "{}", "topic_by": "'{}'"}:
            log = self.log_of(8 * DAY_MS, sink)
            self.assertEqual(log.count("older than the retention of topic"), 1, log)
            self.assertIn("_out (7d), so Kafka may delete it within minutes; set retention.ms=-1", log)

    def test_younger_results_give_none(self):
        self.assertNotIn("retention", self.log_of(6 * DAY_MS, {"topic": "{}"}))


if __name__ == "__main__":
    unittest.main()
