#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A run waits for the locks of its instance and its tasks, and gives up only if another process keeps them."""
import fcntl
import subprocess
import time
import unittest

import harness

SESSION_SECONDS = 2


class TaskLocks(harness.TestCase):
    def test_the_wait_for_another_worker_does_not_count_against_another_process(self):
        self.job.write({"application": "t", "broker": {"session_timeout": f"{SESSION_SECONDS}s"},
                        "sources": {"in": {"topic": "in"}}, "operators": {"n": {"use": "aggregate", "from": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "n"}}})
        self.job.create_topics()
        self.job.produce("in", [{"key": "a", "value": 1}])
        self.job.run()
        (path,) = self.job.folder.glob("**/in-0/lock")
        with path.open("wb", buffering=0) as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            process = self.job.start("run", stderr=subprocess.PIPE, text=True)
            lock.write(f"{process.pid}\n".encode())
            time.sleep(2 * SESSION_SECONDS)
            # A worker also empties the file just before it unlocks, so one look at it proves nothing.
            emptied = time.monotonic()
            lock.truncate(0)
            _, log = process.communicate(timeout=harness.HANG_SECONDS)
        self.assertGreater(time.monotonic() - emptied, SESSION_SECONDS / 2)
        self.assertIn("the state of task in-0 is in use by another process", log)
        self.assertEqual(process.returncode, 1)

    def test_a_holder_of_the_instance_without_a_pid_is_another_process(self):
        self.job.write({"application": "t", "instance": "a", "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "in"}}})
        self.job.create_topics()
        self.job.run()
        (path,) = self.job.folder.glob("**/t/a/lock")
        with path.open("wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assertIn('another process already runs instance "a"', self.job.run(code=1))


if __name__ == "__main__":
    unittest.main()
