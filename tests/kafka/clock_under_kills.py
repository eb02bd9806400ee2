#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A plugin with timers and then a window, on Kafka with `idle_advance`, while two instances are killed in turns.

The plugin reports each series of earthquakes of a seismic network when it has ended, and the window adds these up.
An hour of the data counts as a second, so that the clock gets through the last timers.
QUAKES names a CSV feed of the U.S. Geological Survey. Without it, the earthquakes are made up.
"""
import collections
import csv
import datetime
import json
import os
import random
import sys
import time
import unittest

import harness

sys.dont_write_bytecode = True
sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka  # noqa: E402

ALARMS = str(harness.BUILD / "tests" / "engine_operators" / "alarms.so")
START, TIMEOUT_MS, WINDOW_MS, KILLS = 1_700_000_000_000, 15_000, 4000, 6


def read_quakes():
    """Returns pairs of a time and a network, in order of time."""
    if "QUAKES" not in os.environ:
        draw = random.Random(1)
        return sorted((START + draw.randrange(700_000), f"net{draw.randrange(12)}") for _ in range(1000))
    with open(os.environ["QUAKES"], newline="") as file:
        return sorted((START + int(datetime.datetime.fromisoformat(row["time"]).timestamp() / 3.6), row["net"])
                      for row in csv.DictReader(file))


def recount(quakes):
    series, ended = {}, []
    for at, net in quakes:
        due, count = series.get(net, (at + 1, 0))
        if due <= at:
            ended.append((due, count))
        series[net] = (at + TIMEOUT_MS, count + 1 if due > at else 1)
    windows = collections.defaultdict(list)
    for due, count in [*ended, *series.values()]:
        windows[due - due % WINDOW_MS].append(count)
    return [{"start": start, "series": len(counts), "quakes": sum(counts)} for start, counts in sorted(windows.items())]


class ClockUnderKills(harness.TestCase):
    def start(self, name):
        with (self.job.folder / "log").open("a") as log:
            return self.job.start("run", "--set", f"instance={name}", stderr=log)

    def results(self):
        return [json.loads(record["value"]) for record in self.job.consume("out")]

    def test_the_rows_are_those_of_a_recount(self):
        kafka = Kafka()
        self.addCleanup(kafka.close)
        self.job.write({
            "application": "t", "idle_advance": "1s",
            "broker": {"kind": "kafka", "properties": {"bootstrap.servers": f"127.0.0.1:{kafka.port}"}},
            "sources": {"in": {"topic": "in", "timestamp": "at", "timestamp_unit": "ms"}},
            "operators": {
                "series": {"use": ALARMS, "from": {"in": "in"}, "by": {"in": "net"}, "params": {"timeout": TIMEOUT_MS}},
                "sums": {"use": "aggregate", "from": "series", "by": "'all'", "select": "window_start AS start, series, quakes",
                         "params": {"window": "tumbling", "size": WINDOW_MS,
                                    "columns": ["count(*) AS series", "sum(n) AS quakes"]}}},
            "sinks": {"out": {"topic": "out", "from": "sums"}}})
        self.job.create_topics("in", "--set", "retention.ms=-1", partitions=4)
        self.job.create_topics("out", "--set", "retention.ms=-1")
        quakes = read_quakes()
        self.job.produce("in", [{"key": None, "value": {"at": at, "net": net}, "partition": i % 4}
                                for i, (at, net) in enumerate(quakes)])
        running = {name: self.start(name) for name in "ab"}
        harness.wait_until(self.results, (self.job.folder / "log").read_text)
        for name in "ab" * (KILLS // 2):
            running[name].kill()
            running[name].wait()
            time.sleep(6)  # The clocks of the other instance go on meanwhile.
            running[name] = self.start(name)
            time.sleep(3)
        expected = recount(quakes)
        harness.wait_until(lambda: self.results()[-1]["start"] >= expected[-1]["start"] or
                           "late record" in (self.job.folder / "log").read_text(), self.results)
        self.assertEqual(self.results(), expected)
        print(f"{len(quakes)} earthquakes, {len(expected)} rows, {KILLS} kills")


if __name__ == "__main__":
    unittest.main()
