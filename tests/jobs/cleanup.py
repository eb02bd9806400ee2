#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The stores of tasks that have left an instance are removed, but never the only copy of a state.

LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka.
"""
import re
import shutil
import unittest

import harness
from standby import KAFKA, PARTITIONS, Count, Instance

QUICKLY = ("--set", "state.cleanup_delay=100ms")


class Cleanup(Count):
    """Instance a has run all tasks, and then shares them with b."""

    def setUp(self):
        super().setUp()
        self.topology["state"]["standby"] = "none"
        self.topology["broker"].update(membership="dynamic", session_timeout="10s")
        self.job.write(self.topology)
        first = Instance(self.job, "a")
        self.count_all_keys()
        first.stop()
        self.folder = self.job.folder / "state" / self.name / "a"
        self.changelog = f"{self.name}-in-changelog"

    def stores(self):
        return sorted(path.name for path in self.folder.iterdir() if path.is_dir())

    def share(self, *words):
        """Returns both instances, and the tasks of each."""
        b = Instance(self.job, "b", *words)
        b.wait(lambda status: [task["state"] for task in status["tasks"]] == ["running"] * PARTITIONS)
        a = Instance(self.job, "a", *QUICKLY)
        self.settle(a, b)
        return a, b

    @staticmethod
    def tasks(instance):
        return sorted(f"in-{task['partition']}" for task in instance.status()["tasks"])

    def expect_kept(self, a, b, reason):
        def warned():
            return set(re.findall(f"may be the only copy of its state, since {reason}.* task=([\\w-]+)", a.log()))
        harness.wait_until(lambda: warned() >= set(self.tasks(b)), a.log)
        for task in self.tasks(b):
            self.assertTrue((self.folder / task / "data.mdb").exists())
        self.assertNotIn("removed the store", a.log())

    def test_stores_that_others_have_are_removed_and_restored_when_their_tasks_return(self):
        a, b = self.share()
        harness.wait_until(lambda: self.stores() == self.tasks(a), a.log)
        self.count_all_keys()
        b.stop()
        self.settle(a)
        self.count_all_keys()
        a.stop()
        self.assertRegex(a.log(), "removed the store of a task that has moved to instance=b task=in-")
        self.assertNotIn("level=warn", a.log())
        self.job.call("verify")

    def test_a_store_stays_if_its_changelog_was_replaced(self):
        self.job.call("topics", "delete", self.changelog)
        a, b = self.share("--continue-from", "offsets")
        self.expect_kept(a, b, "its changelog was lost or replaced")

    def test_a_store_stays_if_its_changelog_has_lost_its_start(self):
        if KAFKA:
            self.skipTest("Kafka deletes no records of a compacted topic on request")
        for partition in range(PARTITIONS):
            self.job.broker_tool("local:data", "delete", self.changelog, partition, 1)
        a, b = self.share()
        self.expect_kept(a, b, "records were deleted from the start of its changelog")

    def test_a_store_stays_beside_a_kept_one(self):
        for task in self.stores():
            shutil.copytree(self.folder / task, self.folder / f"{task}.kept")
        a, b = self.share()
        self.expect_kept(a, b, "an older store is kept beside it")
        self.assertLessEqual({f"{task}.kept" for task in self.tasks(b)}, set(self.stores()))


if __name__ == "__main__":
    unittest.main(defaultTest="Cleanup")
