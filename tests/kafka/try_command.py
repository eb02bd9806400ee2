#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`topology try` on a Kafka with TLS, passwords and ACLs, as a user who may only read the topics, while the job runs."""
import json
import pathlib
import subprocess
import sys
import unittest

import harness

sys.dont_write_bytecode = True
sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka  # noqa: E402


class SecuredKafka(Kafka):
    """One node is enough."""

    def up(self):
        self.script("up", "--secure")

    def properties(self, user):
        return json.loads(pathlib.Path(self.directory, f"{user}.json").read_text(encoding="utf-8"))


def job_of(kafka, user):
    return {"application": "shop", "broker": {"kind": "kafka", "properties": kafka.properties(user)},
            "sources": {"orders": {"topic": "orders"}, "names": {"pattern": "names.*"}},
            "operators": {"named": {"use": "join_table", "from": {"left": "orders", "right": "names"}, "partitions": 2,
                                    "by": {"left": "who", "right": "key"}, "select": "left.n, right.name"}},
            "sinks": {"out": {"topic": "out", "from": "named"}}}


class Reader(harness.TestCase):
    def order(self, numbers, partition):
        orders = [{"value": {"n": n, "who": "a"}, "partition": partition} for n in numbers]
        self.job.produce("orders", orders, "--transactional")

    def test_the_right_to_read_is_enough(self):
        kafka = SecuredKafka()
        self.addCleanup(kafka.close)
        self.job.write(job_of(kafka, "admin"))
        self.job.create_topics("orders", "names", "out", partitions=2)
        self.job.produce("names", [{"key": key, "value": {"name": key.upper()}} for key in "abcdefghij"])
        for n in range(6):  # Each marker of a transaction takes an offset.
            self.order([n], 0)
        self.order([10, 11], 1)
        run = self.job.start("run", stderr=subprocess.DEVNULL)
        harness.wait_until(lambda: len(self.job.consume("out")) == 8, run.poll)
        topics = self.job.call("topics", "list").stdout

        reader = self.enterContext(harness.Job(job_of(kafka, "application")))
        kafka.script("allow", "--read", "names")
        harness.wait_until(lambda: "orders" in reader.call("try", code=1).stderr, lambda: "the right does not come")
        kafka.script("allow", "--read", "orders")
        harness.wait_until(lambda: reader.call("try", code=None).returncode == 0, lambda: reader.call("try", code=None).stderr)
        for last, numbers in ((1, [5, 11]), (3, [3, 4, 5, 10, 11]), (7, [0, 1, 2, 3, 4, 5, 10, 11])):
            done = reader.call("try", "--last", last)
            self.assertEqual([record["value"] for record in harness.objects(done.stdout)],
                             [{"n": n, "name": "A"} for n in numbers])
            self.assertNotIn("level=warn", done.stderr)
        reader.call("run", "--until-end", code=1)

        self.order([12], 1)
        harness.wait_until(lambda: len(self.job.consume("out")) == 9, run.poll)
        self.assertEqual((self.job.call("topics", "list").stdout, run.poll()), (topics, None))


if __name__ == "__main__":
    unittest.main()
