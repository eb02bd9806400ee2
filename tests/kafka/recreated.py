#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The source topic of a sink plugin is deleted and created again. LEAT_TEST_KAFKA=HOST:PORT names the Kafka."""
import contextlib
import os
import signal
import sqlite3
import subprocess
import unittest
import uuid

import harness

FILES = {"use": "files", "params": {"folder": "lake", "compression": "none"}}
TABLE = {"use": "sqlite", "params": {"file": "rows.db", "write": "INSERT INTO t VALUES (:value)"}}


class Recreated(harness.TestCase):
    def create(self, sink, partitions=1):
        self.topic = f"recreated-{uuid.uuid4().hex[:8]}"
        self.job.write({"application": self.topic, "callback_timeout": "10m",
                        "broker": {"kind": "kafka", "properties": {"bootstrap.servers": os.environ["LEAT_TEST_KAFKA"]},
                                   "session_timeout": "5m"},
                        "sources": {"in": {"topic": self.topic}},
                        "sinks": {"out": {"from": "in", "commit": {"interval": "10ms"}, **sink}}})
        self.database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "rows.db")))
        self.database.execute("CREATE TABLE t (value)")
        self.job.create_topics(partitions=partitions)
        self.feed([1, 2])

    def feed(self, numbers):
        self.job.produce(self.topic, [{"key": "k", "value": number} for number in numbers])

    def written(self):
        lines = [line for file in self.job.folder.glob("lake/[!.]*") for line in file.read_text().split()]
        return sorted(map(int, lines + [value for value, in self.database.execute("SELECT value FROM t")]))

    def recreate(self):
        """The new topic reaches beyond the old position, so no fetch is out of range."""
        self.job.call("topics", "delete", self.topic)
        harness.wait_until(lambda: self.job.call("topics", "create", self.topic, "--partitions", 1, code=None).returncode == 0,
                           lambda: "the topic cannot be created again")
        self.feed([11, 12, 13])

    def recreate_under_a_run(self):
        """The process is suspended meanwhile, so it never finds the topic missing."""
        process = self.job.start("run", stderr=subprocess.PIPE, text=True)
        harness.wait_until(lambda: [row["committed"] for row in harness.objects(self.job.call("lag", "--json").stdout)] == [2],
                           self.written)
        process.send_signal(signal.SIGSTOP)
        self.recreate()
        process.send_signal(signal.SIGCONT)
        harness.wait_until(lambda: 13 in self.written() or process.poll() is not None, self.written)
        process.terminate()
        log = process.communicate(timeout=harness.HANG_SECONDS)[1]
        return process.returncode, log

    def test_a_sink_with_its_position_in_its_group_reads_the_new_topic_from_its_beginning(self):
        self.create(FILES)
        code, log = self.recreate_under_a_run()
        self.assertEqual((code, self.written()), (0, [1, 2, 11, 12, 13]), log)

    def test_a_sink_with_its_position_in_its_database_stops(self):
        self.create(TABLE)
        code, log = self.recreate_under_a_run()
        self.assertEqual(code, 1, log)
        self.assertIn(self.topic, log)
        self.assertIn("UPDATE leat_position SET next_offset = 0", log)

    def test_a_restart_within_the_session_timeout_takes_fewer_partitions(self):
        self.create(FILES, partitions=2)
        self.job.run()
        self.recreate()
        self.job.run("--accept-loss")  # Without the ids of topics, the sink cannot tell this from expired offsets.
        self.assertEqual(self.written(), [1, 2, 11, 12, 13])


if __name__ == "__main__":
    unittest.main()
