#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Open transactions of other producers.

The records behind one count as lag, and keep `idle_advance` from closing their windows. An import ends one in a changelog.
"""
import json
import os
import socket
import subprocess
import time
import unittest
import urllib.request
import uuid

import harness
from confluent_kafka import KafkaException, Producer

KAFKA = {"bootstrap.servers": os.environ["LEAT_TEST_KAFKA"]}


class OpenTransaction(harness.TestCase):
    def page(self, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/{path}", timeout=60) as answer:
            return answer.read().decode()

    def start(self, name):
        node = {"use": "aggregate", "from": "in", "params": {"window": "tumbling", "size": "1s", "grace": "2s"}}
        self.job.write({"application": name, "broker": {"kind": "kafka", "properties": KAFKA}, "idle_advance": "2s",
                        "sources": {"in": {"topic": name}}, "operators": {"n": node},
                        "sinks": {"out": {"topic": f"{name}_out", "from": "n"}}})
        self.job.create_topics()
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        return self.job.start("run", "--http", self.port, stderr=subprocess.DEVNULL)

    def counted(self, name):
        return sum(json.loads(record["value"])["count"] for record in self.job.consume(f"{name}_out"))

    def test_nothing_is_hidden_or_lost(self):
        name = f"t{uuid.uuid4().hex}"
        run = self.start(name)
        plain, other = Producer(KAFKA), Producer({**KAFKA, "transactional.id": f"{name}_other"})
        other.init_transactions()
        plain.produce(name, "{}", "k")
        plain.flush()
        harness.wait_until(lambda: self.counted(name) == 1, "the first window, which idle_advance closes")
        other.begin_transaction()
        other.produce(name, "{}", "k")
        other.flush()
        for _ in range(150):
            plain.produce(name, "{}", "k")
            time.sleep(0.1)
        plain.flush()
        ready, metrics, lag = self.page("ready"), self.page("metrics"), self.job.call("lag", "--json").stdout
        other.abort_transaction()
        harness.wait_until(lambda: "All is read" in self.page("ready"), "the end of the lag")
        harness.wait_until(lambda: self.counted(name) > 1, "a window that closes afterwards")
        run.terminate()
        run.wait()
        self.job.run("--close-windows")
        self.assertEqual(self.counted(name), 151)
        self.assertIn(f"an open transaction holds back topic {name} partition 0", ready)
        self.assertRegex(metrics, r"leat_lag_seconds\{.*\} [1-9]")
        self.assertEqual([(row["lag"], row["blocked"]) for row in harness.objects(lag)], [(151, 151)])

    def test_an_import_fences_a_worker_that_only_its_changelog_names(self):
        name = f"t{uuid.uuid4().hex}"
        self.job.write({"application": name, "broker": {"kind": "kafka", "properties": KAFKA, "session_timeout": "6s"},
                        "sources": {"in": {"topic": name}}, "operators": {"n": {"use": "aggregate", "from": "in"}},
                        "sinks": {"out": {"topic": f"{name}_out", "from": "n"}}})
        self.job.create_topics(partitions=2)
        self.job.produce(name, [{"key": "k", "value": "{}"}])
        self.job.run()
        self.job.call("export", "monday")
        zombie_id = f"{name}/zombie/0"
        zombie = Producer({**KAFKA, "transactional.id": zombie_id})
        zombie.init_transactions()
        zombie.begin_transaction()
        zombie.produce(f"{name}-in-changelog", "claim", "k", partition=1, headers={"leat.transactional_id": zombie_id})
        self.assertEqual(zombie.flush(harness.HANG_SECONDS), 0)
        self.job.call("import", "monday", "--execute")
        with self.assertRaisesRegex(KafkaException, "(?i)fenced"):
            zombie.commit_transaction()
        self.job.produce(name, [{"key": "k", "value": "{}"}])
        self.job.run()
        self.assertEqual([record["value"] for record in self.job.consume(f"{name}_out")], ["1", "2"])


if __name__ == "__main__":
    unittest.main()
