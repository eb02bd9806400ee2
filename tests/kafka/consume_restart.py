#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`topology consume` while Kafka starts again after a crash, when it answers requests but leads no partition yet."""
import subprocess
import sys
import unittest

import harness

sys.dont_write_bytecode = True
sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka  # noqa: E402


class Restart(harness.TestCase):
    def test_consume_waits_for_the_leaders(self):
        kafka = Kafka()
        self.addCleanup(kafka.close)
        properties = {"bootstrap.servers": f"127.0.0.1:{kafka.port}",
                      "reconnect.backoff.ms": "10", "reconnect.backoff.max.ms": "20"}
        self.job.write({"application": "t", "broker": {"kind": "kafka", "connect_timeout": "2m", "properties": properties},
                        "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "in"}}})
        self.job.create_topics(partitions=50)
        self.job.produce("in", [{"key": "k", "value": "v"}])
        kafka.script("kill")
        consume = self.job.start("consume", "in", "--until-end", stdout=subprocess.PIPE, text=True)
        kafka.up()
        self.assertEqual((consume.communicate(timeout=harness.HANG_SECONDS)[0], consume.returncode), ("v\n", 0))


if __name__ == "__main__":
    unittest.main()
