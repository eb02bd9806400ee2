#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Instances with `sticky` beside those of a release without it. It needs LEAT_TEST_KAFKA and LEAT_OLD_BUILD."""
import json
import unittest

import harness
from assignment import KAFKA, Count
from standby import OLD_BUILD


class Upgrade(Count):
    def start_old(self, instance):
        program, self.job.program = self.job.program, OLD_BUILD / "topology"
        self.start(instance)
        self.job.program = program

    def send_and_settle(self, *counts):
        self.send()
        tasks = self.await_tasks(*counts)
        self.assert_exact()
        return tasks

    def test_the_ranges_hold_until_the_last_old_instance_is_replaced(self):
        self.assertTrue(KAFKA and OLD_BUILD != harness.BUILD, __doc__)
        self.write("range")
        old_job = json.loads((self.job.folder / self.job.file).read_text())
        del old_job["broker"]["assignment"]
        self.job.write(old_job)
        self.job.create_topics(partitions=12)
        for instance in "bd":
            self.start_old(instance)
        self.send_and_settle(6, 6)

        self.write("sticky")
        self.start("c")
        ranges = self.send_and_settle(4, 4, 4)
        for instance in "db":
            self.stop(instance)
            self.start(instance)
            self.assertEqual(self.send_and_settle(4, 4, 4), ranges)

        # Under range, a name that sorts first would shift the tasks of all others.
        self.start("a")
        after = self.send_and_settle(3, 3, 3, 3)
        self.assertEqual([after[instance] - ranges[instance] for instance in "bcd"], [set()] * 3)


if __name__ == "__main__":
    unittest.main()
