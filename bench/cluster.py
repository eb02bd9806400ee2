# SPDX-License-Identifier: Apache-2.0
"""`bench/run cluster`: steady input through 64 partitions of a repartition on three nodes, and a restart."""

import collections
import random
import signal
import subprocess
import threading
import time
from typing import Any

from measure import Broker, Failure, Process, now

PARTITIONS = 64
LINES_PER_SECOND, WORDS_PER_LINE, WORDS = 10, 20, 1000
WARM_UP_S = 10
GAP_AIM_S, RESTART_AIM_S = 1.0, 3.0
LIMIT_S = 120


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


def measure(bench: Any) -> None:
    broker = bench.brokers["cluster"] = Broker("kafka", bench.work, bench.programs, bench.options.port, nodes=3)
    broker.create("lines", 1)
    broker.create("counts")

    def start() -> Process:
        process: Process = bench.ours("words", broker, "cluster", "lines", "counts", until_end=False, settings={
            "repartitions.by_word.partitions": PARTITIONS, "sinks.output.partition": "key"})
        return process

    process = start()
    first_start = await_tasks(process)
    dice, sent = random.Random(1), collections.Counter[str]()
    results = Results(broker, "counts")
    try:
        argv = [bench.programs / "topology", "produce", bench.work / "words.json", "lines", "--broker", broker.place]
        with subprocess.Popen(argv, stdin=subprocess.PIPE, text=True) as producer:
            feed(producer, dice, WARM_UP_S, sent)
            began = now()
            feed(producer, dice, bench.options.seconds, sent)
            ended = now()
        while len(results.times) < sum(sent.values()) and now() < ended + LIMIT_S and not process.poll():
            time.sleep(0.1)
    finally:
        results.kcat.kill()
        results.kcat.wait()
    times = [began, *(at for at in results.times if began < at < ended), ended]
    gap = max(times[i] - times[i - 1] for i in range(1, len(times)))
    aborts = process.log.read_text(errors="replace").count("recovering: ")
    restarts = []
    for _ in range(bench.options.repetitions):
        process.kill(signal.SIGTERM)
        process = start()
        restarts.append(await_tasks(process))
    process.kill(signal.SIGTERM)
    exact = results.exact and results.counts == sent
    bench.exact = bench.exact and exact
    bench.results["cluster"] = {"gap": gap, "aborts": aborts, "first_start": first_start, "restarts": restarts, "exact": exact}

    def verdict(good: bool) -> str:
        return "met" if good else "not met"

    print(f"\ncluster: 3 nodes, {PARTITIONS} partitions behind a repartition, {LINES_PER_SECOND * WORDS_PER_LINE} words/s "
          f"for {bench.options.seconds} s; output exact: {exact}\n"
          f"largest gap between results: {gap:.2f} s; aim <= {GAP_AIM_S:g} s: {verdict(gap <= GAP_AIM_S)}\n"
          f"aborts: {aborts}; aim 0: {verdict(aborts == 0)}\n"
          f"restart until all tasks run: {', '.join(f'{seconds:.2f}' for seconds in restarts)} s "
          f"(first start {first_start:.2f} s); aim <= {RESTART_AIM_S:g} s: {verdict(max(restarts) <= RESTART_AIM_S)}")
