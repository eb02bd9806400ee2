# SPDX-License-Identifier: Apache-2.0
"""`bench/run nexmark --peers`: Leat and Flink SQL in turns, from Kafka to Kafka. bench/nexmark/README.md has the rules.

With `--before` alone, two builds of Leat take turns without Flink.
"""

import argparse
import collections
import copy
import json
import re
import select
import shutil
import string
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import nexmark
from comparison import Figures, Rows, Runs, delete_topics, in_turn, median, print_ratio, same_rows
from measure import ROOT, Failure, memory_mib, now

SCRIPTS = ROOT / "bench/flink/queries"
QUERIES = nexmark.QUERIES
# Earlier releases were compared on these nine queries alone, so their ratio is printed too.
NINE_QUERIES = ("q1", "q2", "q3", "q5", "q7", "q8", "q11", "q17", "q20")
# The system "fields" is Leat with this list as the source's `fields`.
FIELDS = {"q4": ["Auction.id", "Auction.category", "Auction.expires", "Bid.auction", "Bid.price", "Bid.date_time"]}
RATIOS = (("leat", "flink", "total_cpu"), ("leat", "flink", "cpu"), ("leat", "flink", "rate"), ("leat-w2", "flink", "rate"),
          ("leat-w2", "flink", "peak_mib"), ("leat", "before", "total_cpu"), ("leat", "before", "cpu"),
          ("leat", "before", "broker_cpu"), ("leat", "before", "rate"), ("fields", "before", "total_cpu"),
          ("fields", "leat", "total_cpu"))
WARM_UP = ("q20", "q17")
PARTITIONS = 2
STEADY_FROM = 0.3  # of the input
OPENED = ("lang", "net", "nio", "time", "util", "util.concurrent", "util.concurrent.atomic")


def write_events(file: Path, number: int) -> None:
    """Deals the events to the partitions in turn. Each ends with a bid a minute later, which closes all windows."""
    lines = nexmark.generate(number, nexmark.EVENTS_A_SECOND).splitlines()
    end = json.loads(lines[-1])["timestamp_ms"] + 60000
    bid = {"auction": 1, "channel": "", "url": "https://example.com/a/b/c/item.htm", "date_time": end, "extra": ""}
    for partition in range(PARTITIONS):
        # The bids differ in bidder and price, so that no query has to break a tie between them.
        closing = json.dumps({"Bid": {**bid, "bidder": 1 + partition, "price": 1 + partition}})
        lines.append(json.dumps({"timestamp_ms": end, "value": closing}))
    with open(file, "w") as out:
        out.writelines(f'{{"partition": {i % PARTITIONS}, {line[1:]}\n' for i, line in enumerate(lines))


def with_options(options: Mapping[str, object]) -> str:
    return ", ".join(f"'{name}' = '{value}'" for name, value in options.items())


class Flink:
    """One JVM for all jobs."""

    def __init__(self, work: Path, address: str, events: int) -> None:
        self.work, self.address, self.events, self.log = work, address, events, work / "flink.log"
        jars = ROOT / "build/flink"
        with open(self.log, "w") as log:
            self.jvm = subprocess.Popen(
                ["java", "-Xmx2g", *(f"--add-opens=java.base/java.{name}=ALL-UNNAMED" for name in OPENED),
                 "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", f"-Djava.io.tmpdir={work}",
                 "-cp", f"{jars}/classes:{jars}/dependency/*", "Jobs", str(work / "checkpoints"), str(events)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def close(self) -> None:
        self.jvm.kill()
        self.jvm.wait()

    def script(self, query: str, name: str) -> str:
        kafka = {"properties.bootstrap.servers": self.address}
        source = {**kafka, "connector": "kafka", "topic": "events", "format": "json",
                  "scan.startup.mode": "earliest-offset", "properties.group.id": name,
                  "properties.isolation.level": "read_committed", "properties.max.poll.records": 5000}
        sink = {**kafka, "topic": name, "sink.delivery-guarantee": "exactly-once", "sink.transactional-id-prefix": name,
                "properties.transaction.timeout.ms": 600000, "properties.linger.ms": 20, "properties.batch.size": 131072}
        side_input = {**kafka, "connector": "upsert-kafka", "topic": "side_input", "key.format": "raw", "value.format": "raw",
                      "value.fields-include": "EXCEPT_KEY", "scan.bounded.mode": "latest-offset"}
        return string.Template((SCRIPTS / f"{query}.sql").read_text()).substitute(
            time="ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' VIRTUAL, WATERMARK FOR ts AS ts - INTERVAL '0.001' SECOND",
            source=with_options(source), side_input=with_options(side_input),
            sink=with_options({**sink, "connector": "kafka", "format": "json", "json.encode.decimal-as-plain-number": "true"}),
            table_sink=with_options({**sink, "connector": "upsert-kafka", "key.format": "json", "value.format": "json"}))

    def run(self, query: str, name: str) -> Figures:
        assert self.jvm.stdin is not None and self.jvm.stdout is not None
        file = self.work / f"{name}.sql"
        file.write_text(self.script(query, name))
        Path(f"/proc/{self.jvm.pid}/clear_refs").write_text("5")  # The peak starts anew.
        print(file, file=self.jvm.stdin, flush=True)
        answered = select.select([self.jvm.stdout], [], [], nexmark.RUN_LIMIT_S)[0]
        line = self.jvm.stdout.readline() if answered else ""
        if not line.startswith("[["):
            causes = [line[:400] for line in self.log.read_text().splitlines() if not line.startswith("\t")]
            raise Failure("\n".join([f"Flink did not finish {query}:", *causes[-10:]]))
        samples = json.loads(line)
        steady = [sample for sample in samples if STEADY_FROM * self.events <= sample[2] < self.events]
        if len(steady) < 3 or steady[0][2] == steady[-1][2]:
            print(f"# {query} is too short for a steady part in Flink; its whole run counts", flush=True)
            steady = samples
        seconds, cpu, records = (last - first for first, last in zip(steady[0], steady[-1], strict=True))
        return {"rate": records / seconds, "cpu": cpu / records * 1e6, "seconds": samples[-1][0] - samples[0][0],
                "peak_mib": memory_mib(self.jvm.pid, "VmHWM")}


def earlier(leat: nexmark.Nexmark, build: Path) -> nexmark.Nexmark:
    """The program of another build on the same events, with the job files of the tree that it was built from."""
    source = re.search(r"^CMAKE_HOME_DIRECTORY:INTERNAL=(.*)$", (build / "CMakeCache.txt").read_text(), re.MULTILINE)
    if source is None:
        raise Failure(f"{build} is no build directory of CMake")
    other = copy.copy(leat)
    other.topology, other.folder = build / "topology", Path(source[1]) / "bench/nexmark"
    return other


def ranked_bids(lists: Rows) -> Rows:
    """Leat's q19 writes a list for each auction. This returns a row for each bid in these lists, as Flink writes them."""
    return collections.Counter(nexmark.canonical({**bid, "rank_number": rank})
                               for row in lists.elements() for rank, bid in enumerate(json.loads(row)["bids"], 1))


class Comparison:
    def __init__(self, bench: Any) -> None:
        self.bench, self.broker = bench, bench.broker("kafka")
        events = bench.work / "events.jsonl"
        write_events(events, bench.options.records)
        self.leat = nexmark.Nexmark(bench.programs / "topology", self.broker.place, bench.work, events, PARTITIONS)
        self.programs = {"leat": self.leat, "leat-w2": self.leat, "fields": self.leat}
        if bench.options.before:
            self.programs["before"] = earlier(self.leat, ROOT / bench.options.before)
        peers = bench.options.peers
        wanted = {"leat-w2": peers, "leat": True, "before": bench.options.before, "fields": True, "flink": peers}
        self.systems = [system for system, is_wanted in wanted.items() if is_wanted]
        self.reference = "flink" if bench.options.peers else "before"
        self.flink = Flink(bench.work, self.broker.address, self.leat.events) if bench.options.peers else None

    def run_leat(self, query: str, name: str, system: str) -> Figures:
        settings = {"leat-w2": ["--set", "workers=2"],
                    "fields": ["--set", f"sources.events.fields={json.dumps(FIELDS.get(query))}"]}
        process = self.programs[system].start(query, name, *settings.get(system, []))
        limit = now() + nexmark.RUN_LIMIT_S
        while "task running" not in process.log.read_text() and not process.poll() and now() < limit:
            time.sleep(0.005)
        began = now()
        process.expect(nexmark.RUN_LIMIT_S)
        seconds = process.ended - began
        return {"rate": self.leat.events / seconds, "cpu": process.cpu / self.leat.events * 1e6, "seconds": seconds,
                "peak_mib": process.peak_mib}

    def run(self, query: str, system: str, read: bool) -> tuple[Figures, Rows | None]:
        """The figures of one run, and its rows if they are to be read."""
        name = self.bench.fresh(f"{query}-{system}").replace("-", "_")
        self.leat.create(name)
        before = self.broker.cpu()
        figures = self.flink.run(query, name) if self.flink and system == "flink" else self.run_leat(query, name, system)
        figures["broker_cpu"] = (self.broker.cpu() - before) / self.leat.events * 1e6
        figures["total_cpu"] = figures["cpu"] + figures["broker_cpu"]
        rows = self.leat.rows(query, name) if read else None
        if rows and query == "q19" and system != "flink":
            rows = ranked_bids(rows)
        delete_topics(self.bench, self.broker, self.leat.file(query), name, f"nexmark_{name}")
        shutil.rmtree(self.bench.work / "state", ignore_errors=True)
        return figures, rows

    def compare(self, query: str, repetitions: int) -> Runs:
        """The rows of the first repetition are compared, since reading them takes longer than the runs."""
        systems = [system for system in self.systems if system != "fields" or query in FIELDS]
        runs: Runs = {system: [] for system in systems}
        rows = {}
        for repetition in range(repetitions):
            for system in in_turn(systems, repetition):
                figures, found = self.run(query, system, read=repetition == 0)
                runs[system].append(figures)
                if found is not None:
                    rows[system] = found
        nexmark.canonical_text.cache_clear()
        for system in systems:
            if not same_rows(query, system, rows[system], self.reference, rows[self.reference]):
                self.bench.exact = False
            print(f"{query:5}{system:9}{median(runs[system], 'rate') / 1e3:12.0f}" +
                  "".join(f"{median(runs[system], name):12.2f}" for name in ("seconds", "cpu", "broker_cpu")) +
                  f"{median(runs[system], 'peak_mib'):12.0f}{rows[system].total():12}", flush=True)
        return runs


def print_summary(results: dict[str, Runs]) -> None:
    for ratio in RATIOS:
        print_ratio(results, *ratio)
    if set(NINE_QUERIES) < set(results):
        print("Of the nine queries that earlier releases were compared on:")
        for other in "flink", "before":
            print_ratio({query: results[query] for query in NINE_QUERIES}, "leat", other, "total_cpu")


def measure(bench: Any) -> None:
    options: argparse.Namespace = bench.options
    queries = options.only or QUERIES
    if not set(queries) <= set(QUERIES):
        raise Failure(f"--peers has the queries {', '.join(QUERIES)}")
    comparison = Comparison(bench)
    try:
        for query in WARM_UP * options.warm_up:
            for system in (comparison.reference, "leat"):
                comparison.run(query, system, read=False)
        print(f"nexmark on kafka: {options.records} events in {PARTITIONS} partitions; median of {options.repetitions}\n{'':14}" +
              "".join(f"{title:>12}" for title in ("k events/s", "whole run s", "CPU s/M", "broker s/M", "peak MiB", "rows")),
              flush=True)
        results = bench.results["nexmark peers"] = {}
        for query in queries:
            results[query] = comparison.compare(query, options.repetitions)
    finally:
        if comparison.flink:
            comparison.flink.close()
    print_summary(results)
