#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Event time behind a repartition: two days of records, nine of ten in one of eight partitions, are drained into
hourly windows. Which windows come out, and how many records are late, must be as a recount says that reads each
partition by itself in order of offset. No timing enters it. With --live they come hour by hour while it runs, and
the same must come out, also if one of two instances is --dead for some seconds and nobody takes its tasks.

    tests/crash/drain.py [--seed N] [--records N] [--kills N] [--live [--dead S]] [--broker kafka:HOST:PORT]
"""
import argparse
import collections
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time

HOUR, GRACE, START = 3600000, 60000, 1781200000000 // 3600000 * 3600000
VOLUMES = [1, 2, 5, 10, 12, 30, 40, 900]
IN, OUT, LATE = (f"drain-{os.getpid()}-{name}" for name in ("in", "out", "late"))
BUILD = pathlib.Path(os.environ.get("LEAT_BUILD", "build/dev")).resolve()
TOPOLOGY = {
    "workers": 2,
    "sources": {"in": {"topic": IN}},
    "operators": {
        "rekey": {"use": "extract", "from": "in", "params": {"key": "user"}},
        "hourly": {"use": "aggregate", "from": "by_user",
                   "params": {"columns": ["count() AS n", "sum(x) AS s"], "window": "tumbling", "size": "1h", "grace": "1m"}}},
    "repartitions": {"by_user": {"from": "rekey"}},
    "sinks": {"out": {"topic": OUT, "from": "hourly"}, "late": {"topic": LATE, "from": "hourly.late"}}}


def make(dice, total):
    """A list a partition of (timestamp, user, x): one in a hundred comes later than `grace` allows."""
    partitions = []
    for volume in VOLUMES:
        times = sorted(START + dice.randrange(48 * HOUR) for _ in range(total * volume // sum(VOLUMES)))
        late = [dice.randrange(2 * GRACE, 3 * HOUR) if dice.random() < 0.01 else dice.randrange(GRACE // 2) for _ in times]
        partitions.append([(at - by, str(dice.randrange(40)), dice.randrange(100)) for at, by in zip(times, late)])
    return partitions


def recount(partitions):
    windows, late, end = collections.defaultdict(lambda: [0, 0]), 0, 0
    for records in partitions:
        now = 0
        for at, user, x in records:
            now, start = max(now, at), at // HOUR * HOUR
            if start + HOUR + GRACE <= now:
                late += 1
                continue
            windows[user, start][0] += 1
            windows[user, start][1] += x
        end = max(end, now)
    return sorted((user, start, n, s) for (user, start), (n, s) in windows.items() if start + HOUR + GRACE <= end), late


class Drain:
    def __init__(self, folder, broker):
        self.folder, self.log = folder, open(folder / "log", "w", encoding="utf-8")
        with open(folder / "topology.json", "w", encoding="utf-8") as file:
            json.dump({"application": f"drain-{os.getpid()}", "instance": "a", "state": {"directory": "state"}, **TOPOLOGY}, file)
        self.broker, self.kills = ["--broker", broker], 0

    def command(self, name, *arguments):
        return [str(BUILD / "topology"), name, "topology.json", *arguments, *self.broker]

    def call(self, name, *arguments, text=None):
        return subprocess.run(self.command(name, *arguments), cwd=self.folder, input=text, text=True, check=True,
                              stdout=subprocess.PIPE, stderr=self.log).stdout

    def start(self, instance, how=("--until-end",)):
        return subprocess.Popen(self.command("run", *how, "--set", f"instance={instance}", "--set",
                                             f"state.directory=state-{instance}"), cwd=self.folder, stderr=self.log)

    def feed(self, partitions, part=0, parts=1):
        self.call("produce", IN, "--format", "json", text="".join(
            json.dumps({"partition": number, "timestamp_ms": at, "value": json.dumps({"user": user, "x": x})}) + "\n"
            for number, records in enumerate(partitions)
            for at, user, x in records[len(records) * part // parts:len(records) * (part + 1) // parts]))

    def live(self, partitions, dead_s):
        """Windows must close on the way. No partition comes to rest, however slow the machine is."""
        how = ["--set", "sources.in.idle=5m", *(["--set", f"broker.session_timeout={dead_s + 30}s"] if dead_s else [])]
        running = {name: self.start(name, how) for name in ("ab" if dead_s else "a")}
        try:
            closed, deadline = 0, time.monotonic() + 100 + dead_s
            for hour in range(48):
                self.feed(partitions, hour, 48)
                if dead_s and hour == 24:
                    running["b"].kill()
                    running["b"].wait()
                elif dead_s and hour == 34:
                    time.sleep(dead_s)
                    running["b"] = self.start("b", how)
                elif hour % 12 == 11:
                    before = closed
                    while (closed := len(self.read(OUT))) == before:
                        if time.monotonic() > deadline:
                            sys.exit(f"no more than {closed} windows close in {hour + 1} hours")
                        time.sleep(0.1)
        finally:
            for process in running.values():
                process.terminate()
        return [process.wait() for process in running.values()]

    def run(self, dice, kills):
        """Three instances, if some are killed, until all have come to the end."""
        running = {name: self.start(name) for name in ("abc" if kills else "a")}
        while any(process.poll() is None for process in running.values()):
            time.sleep(dice.uniform(0.01, 0.2))  # a kill comes at any moment
            name = dice.choice(sorted(running))
            if self.kills < kills and running[name].poll() is None:
                running[name].kill()
                running[name].wait()
                running[name] = self.start(name)
                self.kills += 1
        return [process.returncode for process in running.values()]

    def read(self, topic):
        return [json.loads(line) for line in self.call("consume", topic, "--until-end", "--format", "json").splitlines()]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--records", type=int, default=60000)
    parser.add_argument("--kills", type=int, default=0)
    parser.add_argument("--live", action="store_true")
    parser.add_argument("--dead", type=int, default=0)
    parser.add_argument("--broker", default="local:data")
    options = parser.parse_args()
    dice = random.Random(options.seed)
    partitions = make(dice, options.records)
    with tempfile.TemporaryDirectory() as folder:
        drain = Drain(pathlib.Path(folder), options.broker)
        for topic in (IN, OUT, LATE):
            drain.call("topics", "create", topic, "--partitions", str(len(VOLUMES)), "--set", "retention.ms=-1")
        codes = drain.live(partitions, options.dead) if options.live else []
        if not options.live:
            drain.feed(partitions)
        began = time.monotonic()
        codes += drain.run(dice, options.kills)
        took = time.monotonic() - began
        windows = []
        for record in drain.read(OUT):
            value = json.loads(record["value"])
            windows.append((record["key"], value["window_start"], value["n"], int(value["s"])))
        late = len(drain.read(LATE))
        for topic in (IN, OUT, LATE):
            drain.call("topics", "delete", topic)
        right, right_late = recount(partitions)
        print(f"seed {options.seed}: {len(windows)} windows, {len(set(windows) ^ set(right))} differ; {late} records late, "
              f"{right_late} are right; {drain.kills} kills, {took:.1f} s, exit codes {codes}")
        if sorted(windows) != right or late != right_late or any(codes):
            print((pathlib.Path(folder) / "log").read_text(encoding="utf-8")[-4000:], file=sys.stderr)
            sys.exit(1)


if __name__ == "__main__":
    main()
