# SPDX-License-Identifier: Apache-2.0
"""The series `pauses` of `bench/run failover`: how long partitions pause when instances with standby copies come and go."""

import http.client
import itertools
import json
import re
import shutil
import signal
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from measure import ROOT, Broker, Failure, Process, cpu_seconds, now, timeline

PARTITIONS, NAMES = 6, "abc"
SESSION_S = 10
PAUSE_AIM_S, KILL_AIM_S, REPLAY_AIM_S, LATENCY_AIM, FOLLOWER_AIM = 1.0, SESSION_S + 1.5, 2.0, 1.1, 0.35
KEY_RETURNS_S, WARM_UP_S, CALM_S = 5, 2, 3
LIMIT_S = 1800
COLUMNS = ("pause s", "replayed s", "p99 ms", "cores", "took s", "exact")


class Group:
    """The instances of one count. A subclass knows how to start them, and how many tasks they run."""

    def __init__(self, bench: Any, broker: Broker, system: str) -> None:
        self.bench, self.broker = bench, broker
        self.name = bench.fresh(f"failover-{system}")
        self.source, self.sink = f"{self.name}-input", f"{self.name}-output"
        self.settings: dict[str, object] = {}
        self.running: dict[str, Process] = {}
        self.started: list[Process] = []

    def launch(self, instance: str) -> Process:
        raise NotImplementedError

    def tasks(self, instance: str) -> int:
        """The running ones. 0 while the instance is not ready, or has a copy that has not caught up."""
        raise NotImplementedError

    def directory(self, instance: str) -> Path:
        return Path(self.bench.work, f"{self.name}-{instance}.state")

    def start(self, instance: str, *, empty: bool = False) -> None:
        if empty:
            shutil.rmtree(self.directory(instance), ignore_errors=True)
        self.running[instance] = self.launch(instance)
        self.started.append(self.running[instance])

    def end(self, instance: str, number: signal.Signals = signal.SIGTERM) -> None:
        self.running.pop(instance).kill(number)

    def wait(self, condition: Callable[[], bool], what: str) -> None:
        limit = now() + LIMIT_S
        while not condition():
            for process in self.running.values():
                if process.poll() or now() > limit:
                    raise Failure(f"waited in vain until {what}:\n{process.tail()}")
            time.sleep(0.1)

    def settle(self) -> None:
        self.wait(lambda: all(self.tasks(name) == PARTITIONS // len(self.running) for name in self.running),
                  "the tasks are spread evenly")

    def roll(self, *, empty: bool = False) -> None:
        for instance in NAMES:
            self.end(instance)
            self.start(instance, empty=empty)
            self.settle()

    def create_topics(self, partitions: int) -> None:
        self.broker.create(self.source, partitions)
        self.broker.create(self.sink, partitions)

    def remove(self) -> None:
        for instance in list(self.running):
            self.end(instance, signal.SIGKILL)
        for directory in self.bench.work.glob(self.directory("*").name):
            shutil.rmtree(directory)
        self.broker.delete(self.source)
        self.broker.delete(self.sink)

    def fill(self, keys: int) -> None:
        self.broker.call("fill", self.source, "--records", keys, "--keys", 1000 * keys)  # Hardly any key comes twice.
        watch = self.broker.watch(self.source, self.name, self.bench.log(self.bench.fresh("watch")), keys, 200, LIMIT_S)
        self.wait(watch.poll, "the state is filled")
        if timeline(watch)[-1][1] < keys:
            raise Failure(f"{self.name} has not counted {keys} keys within {LIMIT_S} s")

    def replays(self) -> list[list[int]]:
        """For each process so far, the records that its workers have replayed for each task."""
        return [list(map(int, re.findall(r"restored records=(\d+)", process.log.read_text(errors="replace"))))
                for process in self.started]

    def cpu(self) -> float:
        return float(sum(cpu_seconds(process.pid) if process.cpu is None else process.cpu for process in self.started))


class Leat(Group):
    def port(self, instance: str) -> int:
        return int(self.bench.options.port) + 10 + NAMES.index(instance)

    def launch(self, instance: str) -> Process:
        settings = {"instance": instance, "state.directory": self.directory(instance), "broker.session_timeout": f"{SESSION_S}s",
                    **({"http": self.port(instance)} if instance in NAMES else {}), **self.settings}
        process: Process = self.bench.ours("count", self.broker, self.name, self.source, self.sink, settings, until_end=False)
        return process

    def tasks(self, instance: str) -> int:
        connection = http.client.HTTPConnection("127.0.0.1", self.port(instance), timeout=LIMIT_S)
        try:
            connection.request("GET", "/status.json")
            status = json.load(connection.getresponse())
        except ConnectionError:
            return 0
        finally:
            connection.close()
        ready = status["state"] == "running" and all(copy["age_ms"] is not None for copy in status["standbys"])
        return len(status["tasks"]) if ready else 0


class Streams(Group):
    def launch(self, instance: str) -> Process:
        jars = ROOT / "build/peers"
        return Process(["java", "-Xmx512m", "-cp", f"{jars}/classes:{jars}/dependency/*", "Failover", self.broker.address,
                        self.source, self.sink, self.name, self.directory(instance), 100, instance,
                        int("state.standby" in self.settings)], self.bench.log(self.bench.fresh(self.name)))

    def tasks(self, instance: str) -> int:
        return int(["0", *re.findall(r"running tasks=(\d+)", self.running[instance].log.read_text(errors="replace"))][-1])


def start_probe(group: Group, rate: int) -> Process:
    """Starts a load whose results are checked. It has keys of its own, which count from 1."""
    bench, broker = group.bench, group.broker
    log = bench.log(bench.fresh("probe"))
    probe = Process([broker.load, "probe", "--broker", broker.place, "--topic", group.source, "--output", group.sink,
                     "--rate", rate, "--warm-up", WARM_UP_S, "--seconds", LIMIT_S, "--keys", rate * KEY_RETURNS_S,
                     "--seed", bench.count], log)
    time.sleep(WARM_UP_S + 1)
    return probe


def end_probe(group: Group, probe: Process) -> dict[str, Any]:
    probe.child.terminate()
    probe.wait(LIMIT_S)
    found: dict[str, Any] = json.loads(probe.log.read_text().strip().splitlines()[-1])
    group.bench.exact = group.bench.exact and found["exact"]
    return found


def observe(group: Group, title: str, event: Callable[[], object]) -> dict[str, Any]:
    rate = group.bench.options.rate
    probe = start_probe(group, rate)
    known, cpu, began = group.replays(), group.cpu(), now()
    event()
    group.settle()
    time.sleep(CALM_S)
    seconds = now() - began
    cores = (group.cpu() - cpu) / seconds
    found = end_probe(group, probe)
    replays = [count for before, counts in itertools.zip_longest(known, group.replays(), fillvalue=list[int]())
               for count in counts[len(before):]]
    row = {"pause_s": found["max_ms"] / 1e3, "replayed_s": max(replays, default=0) / (rate / PARTITIONS),
           "p99_ms": found["p99_ms"], "cores": cores, "seconds": seconds - CALM_S, "exact": found["exact"]}
    print(f"# {group.name}, {title}: {row}", flush=True)
    return row


def run_events(group: Group) -> dict[str, dict[str, Any]]:
    def rest() -> None:
        time.sleep(group.bench.options.seconds)

    def kill_and_return() -> None:
        group.end("c", signal.SIGKILL)
        group.start("c", empty=True)

    events: dict[str, Callable[[], object]] = {
        "no event": rest,
        "stop one": lambda: group.end("c"),
        "add one": lambda: group.start("c", empty=True),
        "rolling restart": group.roll,
        "rolling restart, empty disks": lambda: group.roll(empty=True),
        "SIGKILL, back with an empty disk": kill_and_return,
        "SIGKILL, for good": lambda: group.end("c", signal.SIGKILL),
    }
    group.create_topics(PARTITIONS)
    for instance in NAMES:
        group.start(instance)
    group.fill(group.bench.options.keys)
    group.settle()
    rows = {"no event, without standby": observe(group, "no event, without standby", rest)}
    group.settings["state.standby"] = "all"
    group.roll()
    rows |= {title: observe(group, title, event) for title, event in events.items()}
    group.remove()
    return rows


def verdict(figure: float, aim: float) -> str:
    return f"{figure:.2f}, aim <= {aim:g}: {'met' if figure <= aim else 'not met'}"


def print_aims(rows: dict[str, dict[str, Any]]) -> None:
    moves = {title: row for title, row in rows.items() if not title.startswith("no event")}
    plain, standby = rows["no event, without standby"], rows["no event"]
    orderly = max(row["pause_s"] for title, row in moves.items() if "SIGKILL" not in title)
    killed = max(row["pause_s"] for title, row in moves.items() if "SIGKILL" in title)
    share = (standby["cores"] / plain["cores"] - 1) / (len(NAMES) - 1)
    print(f"Leat's longest pause without a kill, s: {verdict(orderly, PAUSE_AIM_S)}\n"
          f"after a kill, s: {verdict(killed, KILL_AIM_S)}\n"
          f"replayed for one move, s of input: {verdict(max(row['replayed_s'] for row in moves.values()), REPLAY_AIM_S)}\n"
          f"p99 with standby / without: {verdict(standby['p99_ms'] / plain['p99_ms'], LATENCY_AIM)}\n"
          f"CPU of a follower / of the owner: {verdict(share, FOLLOWER_AIM)}")


def measure(bench: Any, place: str) -> None:
    options, broker = bench.options, bench.broker(place)
    kinds = {"leat": Leat, **({"streams": Streams} if options.peers and place == "kafka" else {})}
    results = {system: run_events(kind(bench, broker, system)) for system, kind in kinds.items()
               if not options.only or system in options.only}
    bench.results[f"failover {place}"] = results
    print(f"\nfailover on {place}: {options.keys} keys, {PARTITIONS} partitions, {len(NAMES)} instances, "
          f"{options.rate} records/s")
    for system, rows in results.items():
        print(f"{system:34}" + "".join(f"{title:>12}" for title in COLUMNS))
        for title, row in rows.items():
            print(f"  {title:32}{row['pause_s']:12.2f}{row['replayed_s']:12.2f}{row['p99_ms']:12.0f}{row['cores']:12.2f}"
                  f"{row['seconds']:12.0f}{'yes' if row['exact'] else 'NO':>12}")
    if "leat" in results:
        print_aims(results["leat"])
