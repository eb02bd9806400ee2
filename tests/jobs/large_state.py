#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random keys in large stores take no more memory than the manual says: in a backlog, a replay and a rebuild."""
import pathlib
import random
import re
import shutil
import subprocess
import time
import unittest

import harness
from tombstone_order import ROWS_LATER, chain, change

ROWS, CHANGED = 100000, 60000
BOUND_MIB = 20 + 3 * 4 + 2 * 8 + 96  # The formula of docs/reference/performance.md with the settings below, without tasks.
SETTINGS = {"broker": {"kind": "local", "directory": "data", "prefetch": "4MiB"}, "commit": {"size": "8MiB"},
            "state": {"directory": "state", "flush_interval": "30s"}}


def rows(keys, version):
    return "".join(f'user{key:07}\t{{"v":{version},"about":"{"x" * 1400}"}}\n' for key in keys)


class LargeState(harness.TestCase):
    def peak_mib(self, *flags):
        run, peak = self.job.start("run", "--until-end", *flags, stderr=subprocess.DEVNULL), 0
        while run.poll() is None:
            peak = max([peak, *map(int, re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{run.pid}/status").read_text()))])
            time.sleep(0.005)
        self.assertEqual(run.returncode, 0)
        return peak >> 10

    def state(self):
        return sorted(self.job.call("state", "scan", "n/table").stdout.splitlines())

    def check(self, partitions):
        self.job.write({"application": "large", **SETTINGS, "sources": {"left": {"topic": "left"}, "right": {"topic": "right"}},
                        "operators": {"n": {"use": "join_table", "from": {"left": "left", "right": "right"}}}})
        self.job.create_topics(partitions=partitions)
        state, older = self.job.folder / "state", self.job.folder / "older"
        self.job.call("produce", "right", "--format", "key-value", given=rows(range(ROWS), 1))
        peaks = {"load": self.peak_mib()}
        shutil.copytree(state, older)
        self.job.call("produce", "right", "--format", "key-value", given=rows(random.Random(1).sample(range(ROWS), CHANGED), 2))
        peaks["backlog"] = self.peak_mib()
        expected = self.state()
        self.assertEqual(sum('"v":2' in row for row in expected), CHANGED)
        shutil.rmtree(state)
        older.rename(state)
        peaks["replay"] = self.peak_mib()
        self.assertTrue(self.state() == expected)
        shutil.rmtree(state)
        peaks["rebuild"] = self.peak_mib()
        self.assertTrue(self.state() == expected)
        print(partitions, "partitions:", peaks)
        self.assertLessEqual(max(peaks.values()), BOUND_MIB + partitions, peaks)

    def test_few_stores(self):
        self.check(4)

    def test_many_stores(self):
        self.check(48)

    def test_waiting_rows_and_tombstones_fit_into_256_mib(self):
        count = 300000
        commit = {"records": 500000, "interval": "5s"}  # Under a backlog, the default grows to as many records.
        self.job.write({"application": "large", "commit": commit, "sources": {"in": {"topic": "in"}},
                        "operators": chain(dates=ROWS_LATER, orders=("1h", "1h")),
                        "sinks": {"out": {"topic": "out", "from": "last"}}})
        self.job.create_topics(partitions=3)
        self.job.produce("in", [change(100 + i, i if i % 10 else None, f"k{i // 2}", i // 2 % 3) for i in range(count)])
        peak = self.peak_mib("--close-windows")
        print("waiting rows:", peak)
        self.assertLessEqual(peak, 256)
        self.assertEqual(len(self.job.consume("out")), count)


if __name__ == "__main__":
    unittest.main()
