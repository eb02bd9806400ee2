#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A running job meets more partitions in its output or in its source."""
import json
import subprocess
import unittest

import harness


class Growth(harness.TestCase):
    def begin(self, node):
        self.job.write({"application": "job", "broker": {"directory": "data"}, "state": {"directory": "state"},
                        "sources": {"in": {"topic": "in"}}, "operators": {"n": {"use": "aggregate", "from": "in", **node}},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics()
        self.job.start("run", stderr=subprocess.DEVNULL)

    def results(self, count):
        harness.wait_until(lambda: len(self.job.consume("out")) >= count, lambda: self.job.consume("out"))
        return self.job.consume("out")

    def test_the_next_results_go_to_the_partitions_of_the_new_count(self):
        records = [{"key": str(key), "value": {}} for key in range(12)]
        self.begin({"params": {"columns": ["count(*) AS n"]}})
        self.job.produce("in", records)
        self.results(12)
        self.job.call("topics", "grow", "out", "--partitions", 4)
        self.job.create_topics("other", partitions=4)
        self.job.produce("other", records)
        self.job.produce("in", records)
        found = [(one["key"], one["partition"]) for one in self.results(24) if json.loads(one["value"])["n"] == 2]
        self.assertCountEqual(found, [(one["key"], one["partition"]) for one in self.job.consume("other")])

    def test_a_window_waits_for_a_new_partition(self):
        def send(partition, *seconds):
            self.job.produce("in", [{"key": "a", "value": {}, "partition": partition, "timestamp_ms": 1000 * one}
                                    for one in seconds])

        self.begin({"by": "key", "params": {"window": "tumbling", "size": "10s", "columns": ["count(*) AS n"]}})
        send(0, 1, 20)
        self.results(1)
        self.job.call("topics", "grow", "in", "--partitions", 2)
        send(1, 21, 22, 40)
        send(0, 24, 40)
        self.assertEqual([json.loads(one["value"])["n"] for one in self.results(2)], [1, 4])


if __name__ == "__main__":
    unittest.main()
