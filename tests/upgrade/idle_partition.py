#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job of the last release begins to wait for an idle partition, and follows the advice."""
import sys
import unittest

import harness
from upgrade_case import UpgradeCase

sys.path.append(str(harness.ROOT / "tests" / "jobs"))
from idle_partitions import readings, topology


class IdlePartition(UpgradeCase):
    def totals(self):
        return [value["n"] for _, value in self.rows("out")]

    def wait(self):
        self.begin(topology(), {"in": readings(0, 10) + readings(1, 20)}, partitions=2)
        self.job.produce("in", readings(0, 70, 130))
        self.assertRegex(self.job.run(), r'partition 1 is idle.*"idle_advance".*"by": "key" on "each"')
        self.assertEqual(self.totals(), [])

    def test_idle_advance_goes_on_with_the_stored_windows(self):
        self.wait()
        self.edit("idle_advance", "1m")
        self.job.run()
        self.assertEqual(self.totals(), [2, 1])

    def test_by_gives_the_same_after_a_reset(self):
        self.wait()
        self.edit("operators.each.by", "key")
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual(self.totals(), [2, 1])

    def test_a_hold_that_the_last_release_has_passed_stops_nothing(self):
        self.begin(topology(), {"in": readings(0, 10, 70) + readings(1, 20)}, partitions=2)
        self.job.produce("in", readings(0, 130))
        self.assertNotIn("is idle", self.job.run())
        self.assertEqual(self.totals(), [1, 1])


if __name__ == "__main__":
    unittest.main()
