#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Short runs, as from cron, do their share of purging and compacting. A schedule outlasts a clock that goes back."""
import os
import subprocess
import unittest

import harness

BROKER = {"application": "job", "broker": {"directory": "data"}, "state": {"directory": "state"},
          "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "last"}}}
SHIFTED_CLOCK = """#define _GNU_SOURCE
#include <dlfcn.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *time)
{
    int result = ((int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime"))(id, time);
    time->tv_sec -= id == CLOCK_REALTIME && access("back", F_OK) == 0 ? 7200 : 0;
    return result;
}
"""


class Upkeep(harness.TestCase):
    def begin(self, last, partitions):
        self.job.write(BROKER | {"operators": {"last": last | {"from": "in"}}})
        self.job.create_topics(partitions=partitions)

    def internal_topic(self, suffix):
        return next(name for name in self.job.call("topics", "list").stdout.split() if name.endswith(suffix))

    def test_a_run_purges_each_partition_of_a_repartition(self):
        self.begin({"use": "aggregate", "by": "n", "params": {"columns": ["count(*) AS c"]}}, 20)
        self.job.produce("in", [{"key": None, "value": {"n": n}} for n in range(400)])
        self.job.run()
        self.job.run()
        self.assertEqual(len(self.job.consume("out")), 400)
        self.assertEqual(self.job.consume(self.internal_topic("-repartition")), [])

    def test_runs_compact_a_changelog_whose_partitions_are_small(self):
        self.begin({"use": "aggregate", "params": {"columns": ["last(text) AS text"]}, "select": "1 AS n"}, 8)
        for _ in range(10):
            self.job.produce("in", [{"key": str(n), "value": {"text": os.urandom(25_000).hex()}} for n in range(100)])
            self.job.run()
        log = self.job.call("consume", self.internal_topic("-changelog"), "--until-end", "--raw", given=b"").stdout
        self.assertLess(len(log), 35_000_000, "ten runs have written 50 MB")

    def test_a_schedule_goes_on_after_the_clock_went_back(self):
        self.begin({"use": str(harness.BUILD / "tests" / "engine_operators" / "natural.so"), "params": {"tick": "50ms"}}, 1)
        subprocess.run(["cc", "-shared", "-fPIC", self.job.write_file("clock.c", SHIFTED_CLOCK), "-o", "clock.so"],
                       cwd=self.job.folder, check=True)
        self.job.environment["LD_PRELOAD"] = str(self.job.folder / "clock.so")
        self.job.start("run", stderr=subprocess.DEVNULL)
        del self.job.environment["LD_PRELOAD"]
        harness.wait_until(lambda: self.job.consume("out"), lambda: "no tick has come")
        self.job.write_file("back", "")
        last_ms = self.job.consume("out")[-1]["timestamp_ms"]
        harness.wait_until(lambda: self.job.consume("out")[-1]["timestamp_ms"] < last_ms - 3_600_000, lambda: "no tick follows")


if __name__ == "__main__":
    unittest.main()
