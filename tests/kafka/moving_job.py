#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job with a join and a window moves from the embedded broker to Kafka, grows from 2 to 8 partitions, and moves on to a
second Kafka. The imports are killed on the way, and the rows must equal a recount.

LEAT_QUAKES names a CSV file of the USGS earthquake feed. Without it, the rows are made up.
"""
import collections
import csv
import datetime
import json
import os
import random
import subprocess
import sys
import time
import unittest

import harness

sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka

HOUR_MS = 3_600_000
KILLS = 10
JOB = {
    "application": "quakes",
    "instance": "a",
    "state": {"directory": "state"},
    "sources": {"quakes": {"topic": "quakes", "timestamp": "time"}},
    "operators": {
        "near": {"use": "join_streams", "from": {"left": "quakes", "right": "quakes"}, "partitions": 2,
                 "by": {"left": "zone", "right": "zone"},
                 "where": {"right": "mag >= 4"}, "params": {"before": "48h", "after": "48h"},
                 "select": "left.id AS id, right.id AS other"},
        "daily": {"use": "aggregate", "from": "near", "by": "other", "partitions": 2,
                  "params": {"window": "tumbling", "size": "3d", "columns": ["other", "count(*) AS n"]}}},
    "sinks": {"pairs": {"topic": "pairs", "from": "near"}, "days": {"topic": "days", "from": "daily"}}}


def read_quakes():
    """The zone is a square of ten degrees."""
    if "LEAT_QUAKES" not in os.environ:
        draw = random.Random(1)
        return [{"id": f"q{n}", "time": 1_700_000_000_000 + n * HOUR_MS // 2, "mag": draw.randrange(25, 60) / 10,
                 "zone": f"z{draw.randrange(30)}"} for n in range(1400)]
    with open(os.environ["LEAT_QUAKES"], encoding="utf-8") as file:
        rows = [{"id": row["id"], "time": round(datetime.datetime.fromisoformat(row["time"]).timestamp() * 1000),
                 "mag": float(row["mag"]), "zone": f"{float(row['latitude']) // 10:.0f}/{float(row['longitude']) // 10:.0f}"}
                for row in csv.DictReader(file)]
    return sorted(rows, key=lambda row: row["time"])


def recount(quakes):
    pairs = [(left, right) for left in quakes for right in quakes
             if right["mag"] >= 4 and left["zone"] == right["zone"] and abs(left["time"] - right["time"]) <= 48 * HOUR_MS]
    days = collections.Counter((right["id"], max(left["time"], right["time"]) // (72 * HOUR_MS)) for left, right in pairs)
    return (sorted((left["id"], right["id"]) for left, right in pairs),
            sorted((other, day, n) for (other, day), n in days.items()))


class MovingJob(harness.TestCase):
    def settle(self, broker, partitions):
        operators = {name: {**node, "partitions": partitions} if "by" in node else node
                     for name, node in JOB["operators"].items()}
        self.job.write({**JOB, "operators": operators, "broker": {**broker, "session_timeout": "6s"}})
        self.job.create_topics(partitions=2)

    def start_kafka(self):
        kafka = Kafka()
        self.addCleanup(kafka.close)
        return {"kind": "kafka", "properties": {"bootstrap.servers": kafka.spec.removeprefix("kafka:")}}

    def send(self, quakes):
        self.job.produce("quakes", [{"key": row["id"], "value": row} for row in quakes])

    def collect(self, pairs, days):
        self.job.call("verify")
        pairs += [(row["id"], row["other"]) for row in (json.loads(record["value"]) for record in self.job.consume("pairs"))]
        days += [(row["other"], record["timestamp_ms"] // (72 * HOUR_MS), row["n"])
                 for record in self.job.consume("days") for row in [json.loads(record["value"])]]

    def import_under_kills(self, directory, kills):
        """Each kill comes after another line of the log, so all of them fall between the marks and the commit point."""
        words = ("import", directory, "--sources", "beginning", "--execute")
        draw = random.Random(kills)
        for kill in range(kills):
            process = self.job.start(*words, stderr=subprocess.PIPE, text=True)
            awaited, count = ("created topic", 1 + kill // 2 % 5) if kill % 2 == 0 else ("deleted topic", 1)
            while count > 0:
                line = process.stderr.readline()
                self.assertNotEqual(line, "")
                count -= awaited in line
            time.sleep(draw.random() * 0.05)
            process.kill()
            process.wait()
            self.assertIn("an import was interrupted", self.job.run(code=1))
        self.job.call(*words)

    def run_four_instances(self, *words):
        instances = [self.job.start("run", "--until-end", "--set", f"instance={name}", *words, stderr=subprocess.PIPE, text=True)
                     for name in "abcd"]
        for instance in instances:
            log = instance.communicate(timeout=harness.HANG_SECONDS)[1]
            self.assertEqual(instance.returncode, 0, log)

    def test_the_rows_equal_a_recount(self):
        quakes = read_quakes()
        third = len(quakes) // 3
        pairs, days = [], []
        self.settle({"directory": "data"}, 2)
        self.send(quakes[:third])
        self.job.run()
        self.job.call("export", "first")
        self.collect(pairs, days)

        self.settle(self.start_kafka(), 8)
        self.send(quakes[third:2 * third])
        self.import_under_kills("first", KILLS)
        self.run_four_instances()
        self.job.call("export", "second")
        self.collect(pairs, days)

        self.settle(self.start_kafka(), 8)
        self.send(quakes[2 * third:])
        self.import_under_kills("second", 2)
        self.run_four_instances("--close-windows")
        self.collect(pairs, days)

        self.assertEqual((sorted(pairs), sorted(days)), recount(quakes))
        print(f"{len(quakes)} records gave {len(pairs)} pairs and {len(days)} windows")


if __name__ == "__main__":
    unittest.main()
