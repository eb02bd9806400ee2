#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The warnings at the end of a run count each task once, also if a worker ends before another has recovered its task."""
import fcntl
import re
import subprocess
import threading
import unittest

import harness

KEYS = 6
OPEN = r'(\d+) windows? of node "hourly" \w+ still open'
WAITING = r'(\d+) records? still waits? for the "order" or "grace" of node "sorted"'


def read_until(log, text):
    assert any(text in line for line in log), f"the run has ended before {text}"


class LastWarnings(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.job.write({
            "application": "t", "broker": {"membership": "dynamic"}, "sources": {"in": {"topic": "in"}},
            "operators": {"hourly": {"use": "aggregate", "from": "in", "params": {"window": "tumbling", "size": "1h"}},
                          "sorted": {"use": "aggregate", "from": "in", "order": "1h"}},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in ("hourly", "sorted")}})
        self.job.create_topics(partitions=2)
        self.job.produce("in", [{"key": f"k{i}", "value": 1, "timestamp_ms": 1000} for i in range(KEYS)])

    def counts(self, log):
        return [re.findall(pattern, log) for pattern in (OPEN, WAITING)]

    def lock(self, task):
        (path,) = self.job.folder.glob(f"**/{task}/lock")
        file = path.open("wb", buffering=0)
        fcntl.flock(file, fcntl.LOCK_EX)
        return file

    def run_with_a_late_worker(self):
        """Keeps one of two workers from its task until the other has ended, and returns the rest of the log."""
        with self.lock("in-0") as first, self.lock("in-1") as second:
            process = self.job.start("run", "--until-end", "--set", "workers=2", stderr=subprocess.PIPE, text=True)
            watchdog = threading.Timer(harness.HANG_SECONDS, process.kill)
            watchdog.start()
            self.addCleanup(watchdog.cancel)
            for lock in first, second:
                lock.write(f"{process.pid}\n".encode())  # A worker waits without a limit for a lock of its own process.
            for _ in range(2):
                read_until(process.stderr, "assigned partitions=1")
            first.close()
            read_until(process.stderr, "revoked")
        log = process.stderr.read()
        self.assertEqual(process.wait(), 0, log)
        return log

    def test_open_windows_and_waiting_records_are_those_of_one_worker(self):
        expected = [[str(KEYS)], [str(KEYS)]]
        self.assertEqual(self.counts(self.job.run()), expected)
        self.assertEqual(self.counts(self.run_with_a_late_worker()), expected)


if __name__ == "__main__":
    unittest.main()
