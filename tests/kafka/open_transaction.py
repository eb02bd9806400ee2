#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records behind the open transaction of another producer count as lag, and keep `idle_advance` from closing their windows."""
import json
import os
import socket
import subprocess
import time
import unittest
import urllib.request
import uuid

import harness
from confluent_kafka import Producer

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


if __name__ == "__main__":
    unittest.main()
