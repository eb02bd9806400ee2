#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job moves to a second Kafka behind a real MirrorMaker 2, which scripts/connect runs.

The orders come in transactions, so the mirror has other offsets. It also has another name.
"""
import json
import subprocess
import sys
import unittest

import harness

sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka

START_MS = 1_700_000_000_000
CUSTOMERS = 7
CONNECTOR = """name=mirror
connector.class=org.apache.kafka.connect.mirror.MirrorSourceConnector
source.cluster.alias=old
target.cluster.alias=new
source.cluster.bootstrap.servers={old}
target.cluster.bootstrap.servers={new}
source.consumer.isolation.level=read_committed
topics=orders
replication.factor=1
offset-syncs.topic.replication.factor=1
sync.topic.acls.enabled=false
key.converter=org.apache.kafka.connect.converters.ByteArrayConverter
value.converter=org.apache.kafka.connect.converters.ByteArrayConverter
"""


class MirrorMaker(harness.TestCase):
    def start_kafka(self):
        kafka = Kafka(["log.retention.ms=-1"])
        self.addCleanup(kafka.close)
        return f"{kafka.host}:{kafka.port}"

    def start_mirror(self, old, new):
        script = harness.ROOT / "scripts" / "connect"
        place = ["--port", str(Kafka.free_port("127.0.0.1")), "--directory", self.job.folder / "connect"]
        connector = self.job.folder / self.job.write_file("mirror.properties", CONNECTOR.format(old=old, new=new))
        self.addCleanup(subprocess.run, [script, "kill", *place], check=True)
        subprocess.run([script, "up", connector, "--kafka", new, *place], check=True, stdout=subprocess.DEVNULL)

    def settle(self, address, topic):
        self.job.write({
            "application": "shop", "sources": {"orders": {"topic": topic}},
            "broker": {"kind": "kafka", "membership": "dynamic", "properties": {"bootstrap.servers": address}},
            "operators": {"counts": {"use": "aggregate", "from": "orders", "by": "customer",
                                     "params": {"columns": ["count(*) AS n"]}}},
            "sinks": {"out": {"topic": "counts", "from": "counts"},
                      "lake": {"use": "files", "from": "orders", "params": {"folder": "lake", "compression": "none"}}}})

    def order(self, first, end):
        """The clock of each partition is 3 s behind that of the one before."""
        for batch in range(first, end, 350):
            self.job.produce("orders", [{"key": str(n), "value": {"id": n, "customer": f"c{n % CUSTOMERS}"}, "partition": n % 3,
                                         "timestamp_ms": START_MS + n * 20 - n % 3 * 3000} for n in range(batch, batch + 350)],
                             "--transactional")

    def test_each_order_counts_once(self):
        old, new = self.start_kafka(), self.start_kafka()
        self.settle(old, "orders")
        self.job.create_topics(partitions=3)
        self.start_mirror(old, new)
        self.order(0, 1050)
        self.job.run()
        self.job.call("export", "saved")
        results = self.job.consume("counts")
        self.order(1050, 2100)

        self.settle(new, "old.orders")
        self.job.create_topics("counts")
        harness.wait_until(lambda: self.job.call("consume", "old.orders", "--until-end", code=None).stdout.count("\n") == 2100,
                           (self.job.folder / "connect" / "log").read_text)
        self.assertIn("topic old.orders is a copy with other offsets, and goes on at 350, 350, 350\n",
                      self.job.call("import", "saved", "--rewind", "--execute").stdout)
        self.job.run()
        self.job.call("verify")
        results += self.job.consume("counts")
        self.assertEqual(sorted((record["key"], json.loads(record["value"])["n"]) for record in results),
                         [(f"c{customer}", n + 1) for customer in range(CUSTOMERS) for n in range(2100 // CUSTOMERS)])
        rows = [row for path in self.job.folder.glob("lake/**/*.jsonl") for row in harness.objects(path.read_text())]
        self.assertEqual(sorted(row["id"] for row in rows), list(range(2100)))


if __name__ == "__main__":
    unittest.main()
