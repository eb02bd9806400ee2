#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Imports on clusters that do not let the job create or delete its topics. Each class starts its own Kafka."""
import json
import pathlib
import shutil
import struct
import subprocess
import sys
import unittest

import harness

sys.path[:0] = [str(harness.ROOT / "tests" / name) for name in ("crash", "jobs")]
from application import Kafka
from backups import BusyJob
from changed_logs import ask, text
from lost_state import InternalTopics
from moving_state import KEYS, TOTALS


class Restricted(InternalTopics):
    def write(self, *definition, user="application", **more):
        properties = (json.loads(pathlib.Path(self.kafka.directory, f"{user}.json").read_text()) if self.kafka.secure
                      else {"bootstrap.servers": f"{self.kafka.host}:{self.kafka.port}"})
        super().write(*definition, broker={"kind": "kafka", "properties": properties, "membership": "dynamic"}, **more)

    def go_back_in_place(self, reason):
        """The shop "new" comes after the export, so the import must delete its key."""
        self.begin()
        self.send(10)
        self.job.produce(self.topic("sales"), [{"key": "new", "value": {"shop": "new", "n": 5}}])
        self.job.run()
        self.write({**TOTALS, "partitions": 4})
        self.assert_refused(1, "needs 4 partitions, and cannot be recreated", "--rewind")
        self.write()
        for keeps_disk in (True, False):
            self.assertEqual(self.restore("--rewind").count(f"is overwritten, since {reason}"), 2)
            if not keeps_disk:
                shutil.rmtree(self.job.folder / "state")
            self.job.run()
            self.verify()
        self.write(user="admin")
        found = sorted((record["key"], json.loads(record["value"])["n"]) for record in self.job.consume(self.topic("out")))
        # After each import, the job writes the exported rows again.
        self.assertEqual(found, sorted([("new", 5)] * 3 + [(key, n) for key in KEYS for n in (1, 11) * 3]))


class WithoutRights(Restricted, BusyJob):
    @classmethod
    def setUpClass(cls):
        cls.kafka = Kafka(secure=True)
        cls.addClassCleanup(cls.kafka.close)

    def allow(self, *without):
        self.kafka.script("allow", "--application", self.name, "--source", self.topic("sales"), "--sink", self.topic("sales"),
                          "--sink", self.topic("out"), *without)
        self.write(user="admin")
        self.job.create_topics(partitions=2)
        self.make_topics("--set", "compression.type=lz4")

    def begin(self):
        self.write()
        self.send(1)
        self.job.run()
        self.job.call("export", "monday")

    def test_without_create(self):
        self.allow("--without", "Create")
        self.go_back_in_place("it could not be created again")

    def test_a_live_export_without_create(self):
        self.allow("--without", "Create", "--source", self.topic("out"))
        self.write()
        self.start()
        self.job.call("consume", self.topic("out"), "--count", 1000)

        def export_with_pause():
            shutil.rmtree(self.job.folder / "monday", ignore_errors=True)
            self.job.call("export", "monday", "--live")
            return "paused for an export" in self.log.read_text()
        harness.wait_until(export_with_pause, self.log.read_text)
        self.finish()
        self.restore("--rewind")
        self.send(0)
        self.job.run()
        totals = {record["key"]: json.loads(record["value"])["n"] for record in self.job.consume(self.topic("out"))}
        self.assertEqual(totals, dict.fromkeys(KEYS, self.count))
        self.verify()

    def test_without_delete(self):
        self.allow("--without", "Delete")
        self.go_back_in_place("it cannot be deleted")

    def test_an_administrator_makes_lost_topics_again_with_more_partitions(self):
        self.allow("--without", "Create")
        self.begin()
        self.lose_topics()
        for kind, setting in (("repartition", "retention.ms=-1"), ("changelog", "cleanup.policy=compact")):
            self.write({**TOTALS, "partitions": 4})
            self.assert_refused(1, f"{self.internal(kind)} cannot be created. Let an administrator create it with 4 partitions "
                                   f"and {setting}")
            self.write(user="admin")
            self.job.create_topics(self.internal(kind), "--set", setting, partitions=4)
        self.write({**TOTALS, "partitions": 4})
        self.restore()
        self.send(10)
        self.job.run()
        self.write(user="admin")
        self.assert_results(1, 11)

    def test_settings_outlast_a_kill_after_the_deletion(self):
        self.allow()
        self.begin()
        process = self.job.start("import", "monday", "--execute", stderr=subprocess.PIPE, text=True)
        while f"deleted topic={self.internal('changelog')}" not in process.stderr.readline():
            self.assertIsNone(process.poll())
        process.kill()
        process.wait()
        for _ in range(2):
            self.assertIn(f"{self.internal('changelog')} keeps compression.type=lz4\n", self.restore())


class WithoutDeletion(Restricted):
    @classmethod
    def setUpClass(cls):
        cls.kafka = Kafka(["delete.topic.enable=false"])
        cls.addClassCleanup(cls.kafka.close)

    def test_a_job_goes_back(self):
        self.go_back_in_place("it cannot be deleted")

    def test_an_administrator_adds_the_partitions_for_a_split(self):
        self.begin()
        self.send(10)
        self.job.run()
        for kind in ("repartition", "changelog"):  # This is CreatePartitions.
            ask(f"{self.kafka.host}:{self.kafka.port}", 37, 0,
                struct.pack(">i", 1) + text(self.internal(kind)) + struct.pack(">iii?", 6, -1, 20000, False))
        self.write({**TOTALS, "partitions": 6})
        harness.wait_until(lambda: self.job.call("import", "monday", "--rewind", code=None).returncode == 0, lambda: "refused")
        self.restore("--rewind")
        self.send(100)
        self.job.run()
        self.assert_results(1, 11, 1, 11, 111)
        self.verify()

    def test_a_state_that_the_export_lacks_is_emptied(self):
        self.begin()
        self.write(operators={"again": TOTALS}, sinks={name: {"topic": self.topic(name), "from": node}
                                                       for name, node in (("out", "totals"), ("more", "again"))})
        self.job.create_topics(self.topic("more"))
        self.send(10)
        self.job.run()
        self.restore("--rewind")
        self.job.run()
        self.assert_results(10, 10, topic="more")
        self.verify()


if __name__ == "__main__":
    unittest.main()
