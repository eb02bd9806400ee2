# SPDX-License-Identifier: Apache-2.0
"""`bench/run large-state`: `distinct` and a count over more UUIDs than fit in the memory of their cgroup."""

import argparse
import itertools
import json
import os
import pathlib
import shutil
import signal
import struct
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from measure import ROOT, Failure, Process, now, timeline
from state.cgroup import memory_limit

Figures = dict[str, float]

JOBS = {"distinct": {"use": "distinct", "params": {"ttl": "24h"}},
        "count": {"use": "aggregate", "params": {"function": "count"}}}
PHASES = ("backlog", "replay", "restore", "live", "export", "import", "growth", "steady", "stretch", "expiry")
FORMATS = {"seconds": "{:.1f} s", "rate": "{:,.0f} records/s", "cpu": "CPU {:.1f} s", "anonymous_mib": "RssAnon {:.0f} MiB",
           "store_mib": "stores {:.0f} MiB", "growth": "{:.2f} times as large", "bytes": "{:,.0f} bytes a record",
           "writes": "{:.3f} writes a record", "syncs": "{:.1f} syncs/s", "p50_ms": "p50 {:.0f} ms",
           "max_ms": "longest wait {:.0f} ms", "removed": "{:,.0f} ids removed"}
STEP = 28  # Replay and growth add this fraction of the keys: 3.6 %, or 500,000 of 14 million.
NEW_RECORDS = 2000  # They give every task something to commit after a start.
WARM_UP_S = 3
COUNTS = struct.Struct("3q")  # See count_writes.c.


def add_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("large-state")
    group.add_argument("--partitions", type=int, nargs="+", default=[4, 48], help="4 48; at most 64")
    group.add_argument("--jobs", nargs="+", choices=list(JOBS), default=list(JOBS))
    group.add_argument("--phases", nargs="+", choices=PHASES, default=PHASES,
                       help="without backlog, the state is built with no memory limit")
    group.add_argument("--memory", type=int, default=256, help="limit in MiB, 0 for none (256)")
    group.add_argument("--peer-memory", type=int, default=1024, help="the same for Kafka Streams (1024)")
    group.add_argument("--limit", type=int, default=7200, help="seconds that a phase may take (7200)")


class Job:
    """One job in one system, with its topics and state. Each phase is a method, and starts the job anew."""

    def __init__(self, bench: Any, broker: Any, system: str, kind: str, partitions: int) -> None:
        self.bench, self.options, self.broker, self.system, self.kind = bench, bench.options, broker, system, kind
        self.name = bench.fresh(f"large-{kind}")
        self.source, self.sink = f"{self.name}-input", f"{self.name}-output"
        self.changelog = f"{self.source}-changelog"
        self.state = bench.work.resolve() / f"{self.name}.state"
        self.exported = bench.work.resolve() / f"{self.name}.export"
        self.counts_file = bench.work / f"{self.name}.counts"
        self.limited: list[str] = []  # the words that put a command into the cgroup
        self.filled = self.probed = 0
        broker.create(self.source, partitions)
        broker.create(self.sink, partitions, retention_ms=-1)  # The results have old timestamps.

    def command(self, settings: list[str]) -> list[Any]:
        if self.system == "streams":
            jars = ROOT / "build/peers"
            return ["java", "-Xmx256m", "-cp", f"{jars}/classes:{jars}/dependency/*", "LargeState", self.broker.address,
                    self.source, self.sink, self.name, self.state, 100, self.kind]
        programs = ROOT / self.options.before if self.system == "before" else self.bench.programs
        path = self.bench.work / f"{self.name}.json"
        path.write_text(json.dumps({
            "application": self.name, "instance": "bench", "state": {"directory": str(self.state)},
            "operator_directories": [str(programs / "operators")],
            "sources": {"input": {"topic": self.source, "timestamp": "t"}},
            "operators": {"node": {"from": "input", **JOBS[self.kind]}},
            "sinks": {"output": {"topic": self.sink, "from": "node", "partition": "source"}}}))
        if "=" in self.system:
            settings = settings + self.system.split(",")
        return [programs / "topology", "run", path, "--broker", self.broker.place,
                *(word for setting in settings for word in ("--set", setting))]

    def drop_cache(self, directory: pathlib.Path) -> None:
        """Pages that another cgroup has brought into the cache would not count against the limit."""
        for path in directory.rglob("*"):
            if path.is_file():
                with path.open("rb") as file:
                    os.fsync(file)
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def store_mib(self) -> float:
        return float(sum(path.stat().st_blocks for path in self.state.rglob("*")) / 2048)

    def counts(self) -> tuple[int, ...]:
        return COUNTS.unpack(self.counts_file.read_bytes())

    def start_load(self, command: str, topic: str, *more: Any) -> Process:
        return Process([self.broker.load, command, "--broker", self.broker.place, "--topic", topic, *more],
                       self.bench.log(self.bench.fresh(command)))

    @contextmanager
    def running(self, records: int, *settings: str) -> Iterator[tuple[Process, Figures]]:
        """Adds records, and starts the job. The block begins when all are committed, and its end stops the job."""
        self.broker.call("fill-ids", self.source, "--first", self.filled, "--records", self.filled + records)
        self.filled += records
        if self.limited:
            self.drop_cache(self.state)
        self.counts_file.write_bytes(bytes(COUNTS.size))
        watch = self.broker.watch(self.source, self.name, self.bench.log(self.bench.fresh("watch")),
                                  self.filled + self.probed, 100, self.options.limit)
        job = Process([*self.limited, "env", f"LD_PRELOAD={self.bench.programs}/count_writes.so",
                       f"BENCH_WRITES_FILE={self.counts_file}", f"BENCH_WRITES_UNDER={self.state}",
                       *self.command(list(settings))], self.bench.log(self.bench.fresh(self.name)))
        wait_beside(watch, job)
        at, committed = timeline(watch)[-1]
        if watch.code != 0:
            raise Failure(f"{committed} of {self.filled + self.probed} records are committed:\n{job.tail()}")
        figures = {"seconds": at - job.began}
        yield job, figures
        job.child.send_signal(signal.SIGTERM)
        if job.wait(self.options.limit) not in (0, 128 + signal.SIGTERM):
            raise Failure(f"the job has stopped with {job.code}:\n{job.tail()}")
        figures.update(cpu=job.cpu or 0, anonymous_mib=job.anonymous_mib, store_mib=self.store_mib())

    def catch_up(self) -> Figures:
        with self.running(NEW_RECORDS) as (_, figures):
            return figures

    def drain(self, records: int, *settings: str) -> Figures:
        with self.running(records, *settings) as (_, figures):
            figures["rate"] = records / figures["seconds"]
        size, writes, _ = self.counts()
        return {**figures, "bytes": size / records, "writes": writes / records}

    def probe(self, job: Process, command: str, until: Any = None) -> Figures:
        """Sends new ids at --rate, for --seconds or until the process `until` ends."""
        before = self.counts()
        probe = self.start_load(command, self.source, "--output", self.sink, "--rate", self.options.rate,
                                "--seconds", self.options.limit if until else self.options.seconds,
                                "--warm-up", WARM_UP_S, "--keys", 1 << 39, "--seed", self.bench.count)
        if until:
            wait_beside(until, job)
            until.expect(0)
            probe.child.send_signal(signal.SIGTERM)
        wait_beside(probe, job)
        found = last_line(probe)
        self.probed += found["sent"]
        seconds = now() - probe.began
        size, writes, syncs = (count - before[i] for i, count in enumerate(self.counts()))
        return {"seconds": seconds, "rate": found["sent"] / seconds, "bytes": size / found["sent"],
                "writes": writes / found["sent"], "syncs": syncs / seconds, "p50_ms": found["p50_ms"],
                "max_ms": found["max_ms"]}

    def backlog(self) -> Figures:
        return self.drain(self.options.keys)

    def replay(self) -> Figures:
        older = self.state.with_suffix(".older")
        shutil.copytree(self.state, older)
        limited, self.limited = self.limited, []
        self.drain(self.options.keys // STEP)
        self.limited = limited
        shutil.rmtree(self.state)
        older.rename(self.state)
        return self.catch_up()

    def restore(self) -> Figures:
        shutil.rmtree(self.state)
        return self.catch_up()

    def start_move(self, command: str, *words: str, delay_s: int = 0) -> Process:
        """Starts `topology export` or `import` with the directory of this job's export."""
        program, _, *rest = self.command([])
        return Process([*self.limited, "sh", "-c", f'sleep {delay_s} && exec "$@"', "sh",
                        program, command, rest[0], self.exported, *rest[1:], *words], self.bench.log(self.bench.fresh(command)))

    def live(self) -> Figures:
        """Time, CPU and memory are those of the export. It shares the job's cgroup, and begins after the probe's warm-up."""
        delay_s = WARM_UP_S + 2
        with self.running(NEW_RECORDS) as (job, _):
            self.probe(job, "probe-ids")  # A job that has just started is late by itself, while it builds its Bloom filters.
            export = self.start_move("export", "--live", delay_s=delay_s)
            probed = self.probe(job, "probe-ids", export)
        shutil.rmtree(self.exported)
        return {"seconds": probed["seconds"] - delay_s, "cpu": export.cpu or 0, "anonymous_mib": export.anonymous_mib,
                **{name: probed[name] for name in ("rate", "p50_ms", "max_ms")}}

    def move(self, command: str, *words: str) -> Figures:
        process = self.start_move(command, *words)
        if process.wait(self.options.limit) != 0:
            raise Failure(f"{command} has ended with {process.code}:\n{process.tail()}")
        return {"seconds": now() - process.began, "cpu": process.cpu or 0, "anonymous_mib": process.anonymous_mib}

    def export(self) -> Figures:
        """The stores are removed first, so that the state comes from the changelog, as in a restore."""
        shutil.rmtree(self.state)
        return self.move("export")

    def import_(self) -> Figures:
        if not self.exported.exists():
            self.move("export")
        self.drop_cache(self.exported)
        figures = self.move("import", "--execute")
        shutil.rmtree(self.exported)
        return figures

    def growth(self) -> Figures:
        if {"export", "import"} & set(self.options.phases):
            self.catch_up()  # The stores are built again first.
        before = self.store_mib()
        figures = self.drain(self.options.keys // STEP)
        return {**figures, "growth": figures["store_mib"] / before}

    def steady(self) -> Figures:
        with self.running(NEW_RECORDS) as (job, figures):
            figures.update(self.probe(job, "probe-ids"))
        return figures

    def stretch(self) -> Figures:
        return self.drain(self.options.records, f"commit.records={self.options.rate}", "state.flush_interval=0ms")

    def expiry(self) -> Figures:
        with self.running(NEW_RECORDS) as (job, figures):
            if self.system == "streams":  # It drops whole segments, and writes no tombstones.
                figures.update(self.probe(job, "probe-later-ids"))
            else:
                ids = self.filled - self.filled // 100 + self.probed
                removal = self.start_load("tombstones", self.changelog, "--records", ids,
                                          "--seconds", self.options.limit)
                figures.update(self.probe(job, "probe-later-ids", removal), removed=last_line(removal)["tombstones"])
        return figures


def wait_beside(process: Process, job: Process) -> None:
    while not process.poll():
        if job.poll():
            how = "was killed, probably for memory" if job.code == -signal.SIGKILL else f"has ended with {job.code}"
            raise Failure(f"after {now() - job.began:.0f} s the job {how}:\n{job.tail()}")
        time.sleep(0.05)


def last_line(process: Process) -> Any:
    process.expect(0)
    return json.loads(process.tail().splitlines()[-1])


def run_phases(job: Job, limited: list[str], results: dict[str, Figures]) -> None:
    if "backlog" not in job.options.phases:
        job.drain(job.options.keys, "state.durability=fast")
    job.limited = limited
    for phase in PHASES:
        applies = (phase != "expiry" or job.kind == "distinct") and (
            phase not in ("live", "export", "import") or job.system not in ("streams", "before"))
        if phase in job.options.phases and applies:
            print(f"{phase:9}", end="", flush=True)
            figures = results[phase] = getattr(job, "import_" if phase == "import" else phase)()
            print(", ".join(text.format(figures[name]) for name, text in FORMATS.items() if name in figures), flush=True)
    if job.options.phases[-1] == "import":
        job.catch_up()  # The output must show that the imported state is whole.
    exact = job.bench.verify(f"{job.kind}_ids", job.broker, job.sink, job.filled, job.filled)
    print(f"output exact: {exact}", flush=True)


def measure(bench: Any, place: str) -> None:
    options, broker = bench.options, bench.broker(place)
    wanted = {"leat": True, "before": options.before, "streams": options.peers and place == "kafka"}
    systems = [name for name in wanted if wanted[name] and name in (options.only or wanted)] + (options.settings or [])
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The cgroup is then removed too.
    for kind, partitions, system in itertools.product(options.jobs, options.partitions, systems):
        mib = options.peer_memory if system == "streams" else options.memory
        title = f"{system}: {kind} on {place}, {options.keys} keys, {partitions} partitions, {mib or 'unlimited'} MiB"
        print(f"\n{title}", flush=True)
        job = Job(bench, broker, system, kind, partitions)
        with memory_limit(mib, [each.pid for each in bench.brokers.values() if each.pid]) as limited:
            try:
                run_phases(job, limited, bench.results.setdefault(title, {}))
            except Failure as failure:
                print(f"FAILED: {failure}", flush=True)
                bench.exact = False
            finally:
                for process in list(Process.living):
                    process.kill()
        broker.delete(job.source)
        broker.delete(job.sink)
        broker.call("delete", job.changelog)
        if not options.keep:
            shutil.rmtree(job.state, ignore_errors=True)
            shutil.rmtree(job.exported, ignore_errors=True)
