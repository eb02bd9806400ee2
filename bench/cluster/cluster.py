# SPDX-License-Identifier: Apache-2.0
"""`bench/run cluster`: steady input through 64 partitions of a repartition on three nodes, and a restart."""

import collections
import datetime
import itertools
import json
import os
import random
import re
import signal
import subprocess
import threading
import time
from pathlib import Path
from typing import Any, NamedTuple

from measure import ROOT, TICKS, Broker, Failure, Process, cpu_seconds, now

PARTITIONS = 64
LINES_PER_SECOND, WORDS_PER_LINE, WORDS = 10, 20, 1000
WARM_UP_S = 10
GAP_AIM_S, RESTART_AIM_S = 1.0, 3.0
LIMIT_S = 120
EXPLAINED_GAP_S, NOTABLE_S = 0.5, 0.1
PURGE_S = 0.5  # A purge is answered when each follower has fetched again.
# What the worker does after each step of a transaction.
PHASES = {"open": "processes records and waits until Kafka has them", "flushed": "sends offsets",
          "offered": "waits for the commit", "committed": "commits its stores", "idle": "has no transaction"}


class Event(NamedTuple):
    """Something that may explain a gap, on the monotonic clock."""

    began: float
    ended: float
    text: str


class Stalls:
    """Notes when this process is not scheduled, which holds up the input and the measurement too."""

    def __init__(self) -> None:
        self.events: list[Event] = []
        threading.Thread(target=self.watch, daemon=True).start()

    def watch(self) -> None:
        before = now()
        while True:
            time.sleep(0.02)
            if now() - before > NOTABLE_S:
                self.events.append(Event(before, now(), "the benchmark itself is not scheduled"))
            before = now()


def monotonic(wall: float) -> float:
    return float(wall - time.time() + now())


def events_of_leat(log: str) -> list[Event]:
    """The slow steps of transactions, the purges and the warnings."""
    events: list[Event] = []
    steps = []
    for stamp, line in re.findall(r"^time=(\S+) (.*)", log, re.M):
        at = monotonic(datetime.datetime.fromisoformat(stamp).timestamp())
        if step := re.search(rf"component=transaction .* -> ({'|'.join(PHASES)})", line):
            steps.append((at, step[1]))
        elif "DELETERECORDS" in line and not any(at - PURGE_S < event.began for event in events):
            events.append(Event(at, at + PURGE_S, "Leat purges the repartition"))
        elif "level=warn" in line:
            events.append(Event(at, at, f"Leat logs {line}"))
    return events + [Event(began, ended, f"Leat {PHASES[state]}")
                     for (began, state), (ended, _) in itertools.pairwise(steps) if ended - began > 2 * NOTABLE_S]


def events_of_brokers(directory: Path) -> list[Event]:
    """The pauses of the JVMs, for garbage collection or any other reason."""
    events = []
    for log in sorted(directory.glob("node-*/broker.log")):
        pauses = re.findall(r'^\[(\d+)ms\] Safepoint "(\w+)".* Total: (\d+) ns', log.read_text(errors="replace"), re.M)
        for ms, reason, ns in pauses:
            ended, seconds = monotonic(int(ms) / 1e3), int(ns) / 1e9
            if seconds > NOTABLE_S / 2:
                events.append(Event(ended - seconds, ended, f"the JVM of {log.parent.name} pauses for {reason}"))
    return events


def explain(gaps: list[tuple[float, float]], events: list[Event], start: float) -> None:
    for began, ended in gaps:
        print(f"gap of {ended - began:.2f} s, {began - start:.2f} s after Leat's start")
        beside = sorted(event for event in events if event.began < ended and event.ended > began)
        for event in beside:
            print(f"  at {event.began - start:.2f} s for {event.ended - event.began:.2f} s: {event.text}")
        if not any(event.text.startswith("Leat") for event in beside):
            print("  Leat commits as usual, so the results were held up in Kafka or in kcat")


class Results:
    """Follows the committed counts with kcat, and notes when each arrives."""

    def __init__(self, broker: Broker, topic: str) -> None:
        self.times: list[float] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.exact = True
        self.kcat = subprocess.Popen(
            ["kcat", "-C", "-q", "-u", "-b", broker.address, "-t", topic, "-o", "beginning", "-f", "%k %s\n",
             "-X", "isolation.level=read_committed", "-X", "fetch.wait.max.ms=50"], stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.follow, daemon=True).start()

    def follow(self) -> None:
        for line in self.kcat.stdout or ():
            word, count = line.split()
            self.counts[word] += 1
            self.exact = self.exact and int(count) == self.counts[word]
            self.times.append(now())


def feed(producer: "subprocess.Popen[str]", dice: random.Random, seconds: float, sent: collections.Counter[str]) -> None:
    assert producer.stdin is not None
    began = now()
    for number in range(int(seconds * LINES_PER_SECOND)):
        time.sleep(max(0.0, began + number / LINES_PER_SECOND - now()))
        words = [f"w{dice.randrange(WORDS)}" for _ in range(WORDS_PER_LINE)]
        sent.update(words)
        producer.stdin.write(" ".join(words) + "\n")
        producer.stdin.flush()


def await_tasks(process: Process) -> float:
    """The seconds from exec until the source's task and all counting tasks run."""
    while process.log.read_text(errors="replace").count("running ms=") < PARTITIONS + 1:
        if process.poll() or now() > process.began + LIMIT_S:
            raise Failure(f"not all tasks run:\n{process.tail()}")
        time.sleep(0.02)
    return float(now() - process.began)


def cpu_by_user(kafka: Path, leat: Process) -> dict[str, float]:
    """CPU seconds so far. The rest is the input, kcat, and whatever else runs on the machine."""
    user, nice, system, _, _, irq, softirq, steal = map(int, Path("/proc/stat").read_text().split()[1:9])
    used = {"Kafka": sum(cpu_seconds(int(file.read_text())) for file in kafka.glob("node-*/pid")), "Leat": cpu_seconds(leat.pid)}
    return {**used, "the rest": (user + nice + system + irq + softirq + steal) / TICKS - sum(used.values())}


def write_topology(bench: Any) -> Path:
    topology = json.loads((ROOT / "bench/topologies/words.json").read_text())
    topology["operator_directories"] = [str(bench.programs / "operators")]
    topology["sources"]["input"]["topic"] = "lines"
    topology["repartitions"]["by_word"]["partitions"] = PARTITIONS
    topology["sinks"]["output"] |= {"topic": "counts", "partition": "key"}
    file: Path = bench.work / "words.json"
    file.write_text(json.dumps(topology))
    return file


def measure(bench: Any) -> None:
    os.environ["JDK_JAVA_OPTIONS"] = "-Xlog:safepoint:stdout:timemillis"
    broker = bench.brokers["cluster"] = Broker("kafka", bench.work, bench.programs, bench.options.port, nodes=3)
    broker.create("lines", 1)
    broker.create("counts")
    file = write_topology(bench)

    def start() -> Process:
        return Process([bench.programs / "topology", "run", file, "--broker", broker.place,
                        "--debug", "transaction,librdkafka", "--set", "broker.properties.debug=admin"],
                       bench.log(bench.fresh("cluster")))

    process = start()
    first_start = await_tasks(process)
    dice, sent = random.Random(1), collections.Counter[str]()
    results, stalls = Results(broker, "counts"), Stalls()
    try:
        argv = [bench.programs / "topology", "produce", file, "lines", "--broker", broker.place]
        with subprocess.Popen(argv, stdin=subprocess.PIPE, text=True) as producer:
            feed(producer, dice, WARM_UP_S, sent)
            began, cpu_before = now(), cpu_by_user(bench.work / "kafka", process)
            feed(producer, dice, bench.options.seconds, sent)
            ended, cpu = now(), cpu_by_user(bench.work / "kafka", process)
        while len(results.times) < sum(sent.values()) and now() < ended + LIMIT_S and not process.poll():
            time.sleep(0.1)
    finally:
        results.kcat.kill()
        results.kcat.wait()
    times = [began, *(at for at in results.times if began < at < ended), ended]
    gap = max(later - earlier for earlier, later in itertools.pairwise(times))
    log = process.log.read_text(errors="replace")
    aborts = log.count("recovering: ")
    explain([pair for pair in itertools.pairwise(times) if pair[1] - pair[0] > EXPLAINED_GAP_S],
            events_of_leat(log) + events_of_brokers(bench.work / "kafka") + stalls.events, process.began)
    restarts = []
    for _ in range(bench.options.repetitions):
        process.kill(signal.SIGTERM)
        process = start()
        restarts.append(await_tasks(process))
    process.kill(signal.SIGTERM)
    exact = results.exact and results.counts == sent
    bench.exact = bench.exact and exact
    bench.results["cluster"] = {"gap": gap, "aborts": aborts, "first_start": first_start, "restarts": restarts, "exact": exact}
    cores = ", ".join(f"{name} {(cpu[name] - cpu_before[name]) / (ended - began):.2f}" for name in cpu)

    def verdict(good: bool) -> str:
        return "met" if good else "not met"

    print(f"\ncluster: 3 nodes, {PARTITIONS} partitions behind a repartition, {LINES_PER_SECOND * WORDS_PER_LINE} words/s "
          f"for {bench.options.seconds} s; output exact: {exact}\n"
          f"largest gap between results: {gap:.2f} s; aim <= {GAP_AIM_S:g} s: {verdict(gap <= GAP_AIM_S)}\n"
          f"cores in use, of {os.cpu_count()}: {cores}\n"
          f"aborts: {aborts}; aim 0: {verdict(aborts == 0)}\n"
          f"restart until all tasks run: {', '.join(f'{seconds:.2f}' for seconds in restarts)} s "
          f"(first start {first_start:.2f} s); aim <= {RESTART_AIM_S:g} s: {verdict(max(restarts) <= RESTART_AIM_S)}")
