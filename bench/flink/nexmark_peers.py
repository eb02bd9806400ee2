# SPDX-License-Identifier: Apache-2.0
"""`bench/run nexmark --peers`: the SQL of Leat and of Flink in turns, on Kafka. bench/nexmark/README.md has the rules.

With `--before`, another build of Leat takes turns too, and both builds also run the JSON jobs that update a table.
"""

import argparse
import collections
import copy
import json
import re
import shutil
import time
from pathlib import Path
from typing import Any, NamedTuple

import nexmark
from comparison import Figures, Rows, Runs, delete_topics, in_turn, median, print_ratio, same_rows
from flink.nexmark_flink import STEADY_FROM, script
from flink.runner import Flink
from measure import ROOT, Failure, Process, now, output_lines, transactions_of

QUERIES = nexmark.QUERIES
JSON_JOBS = {query: json.loads((nexmark.FOLDER / f"{query}.json").read_text()) for query in QUERIES}
# Only these queries update their results, so the others have nothing to merge.
TABLES = [query for query, job in JSON_JOBS.items() if job.get("x-output") == "table"]
# Flink takes a checkpoint each second.
SAME_INTERVAL = ("commit.interval=1s", "commit.records=10000000", "commit.size=1GiB")
RATIOS = (("leat", "flink", "total_cpu"), ("leat-merged", "flink-merged", "total_cpu"),
          ("leat-merged", "flink-best", "total_cpu"), ("leat", "flink", "cpu"), ("leat-merged", "flink-merged", "cpu"),
          ("leat", "flink", "peak_mib"), ("leat", "before", "total_cpu"),
          ("leat-2", "before-2", "total_cpu"), ("leat-2", "flink", "total_cpu"), ("leat", "loop", "total_cpu"),
          ("json", "json-before", "total_cpu"), ("json-merged", "json-before", "total_cpu"))
COLUMNS = {"interval": "commit s", "cpu": "CPU s/M", "broker_cpu": "broker s/M", "jit_percent": "JIT %", "peak_mib": "peak MiB"}
LOOP_QUERIES = ("q0", "q4", "q9")  # raw_nexmark.c has these.
WARM_UP = ("q20", "q17")
PARTITIONS = 2


class System(NamedTuple):
    program: str  # This is "leat", "before", "flink" or "loop".
    in_sql: bool = True
    merged: bool = False
    workers: int = 1


SYSTEMS = {"leat": System("leat"), "flink": System("flink"), "before": System("before"),
           "leat-merged": System("leat", merged=True), "flink-merged": System("flink", merged=True),
           "json": System("leat", in_sql=False), "json-before": System("before", in_sql=False),
           "json-merged": System("leat", in_sql=False, merged=True),
           "leat-2": System("leat", workers=2), "before-2": System("before", workers=2), "loop": System("loop")}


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


def source_of(build: Path) -> Path:
    source = re.search(r"^CMAKE_HOME_DIRECTORY:INTERNAL=(.*)$", (build / "CMakeCache.txt").read_text(), re.MULTILINE)
    if source is None:
        raise Failure(f"{build} is no build directory of CMake")
    return Path(source[1])


def merging_settings(query: str) -> list[str]:
    """Returns the settings with which a JSON job merges its updates."""
    return [f"operators.{name}.params.emit=commit" for name, node in JSON_JOBS[query]["operators"].items()
            if node["use"] == "aggregate" and "window" not in node["params"]]


def systems_of(query: str, options: argparse.Namespace) -> list[str]:
    def runs(system: System) -> bool:
        if (system.program == "flink" and not options.peers) or (system.program == "before" and not options.before):
            return False
        if system.program == "loop":
            return query in LOOP_QUERIES
        if system.in_sql:
            return query in TABLES or not system.merged
        return bool(options.before and query in TABLES and (not system.merged or merging_settings(query)))
    chosen = SYSTEMS.keys() & (options.only or ()) or SYSTEMS.keys()
    return [name for name, system in SYSTEMS.items() if name == "leat" or (name in chosen and runs(system))]


def agree(query: str, system: str, found: Rows, expected: Rows) -> bool:
    """Compares rows with Leat's. Only texts that differ are parsed, since that takes longer than the runs."""
    def parsed(texts: Rows) -> Rows:
        rows = [json.loads(text) for text in texts.elements()]
        if query == "q19":
            rows = [bid for row in rows for bid in (nexmark.ranked_bids(row) if "bids" in row else [row])]
        return collections.Counter(map(nexmark.canonical, rows))
    if found and found == expected:
        return True
    return same_rows(query, system, parsed(found - expected), "leat", parsed(expected - found))


class Comparison:
    def __init__(self, bench: Any) -> None:
        self.bench, self.broker = bench, bench.broker("kafka")
        events = bench.work / "events.jsonl"
        write_events(events, bench.options.records)
        self.leat = nexmark.Nexmark(bench.programs / "topology", self.broker.place, bench.work, events, PARTITIONS)
        self.flink = Flink(bench.work, self.broker.address, self.leat.events) if bench.options.peers else None

    def prepare(self, query: str, system: System) -> tuple[nexmark.Nexmark, list[str]]:
        """Returns the program with its job files, and its settings. Another build has the files of its own tree."""
        leat = copy.copy(self.leat)
        if system.program == "before":
            build = ROOT / self.bench.options.before
            leat.topology, leat.folder = build / "topology", source_of(build) / "bench/nexmark"
        settings = [setting for given in self.bench.options.settings or [] for setting in given.split(",")]
        settings += [f"workers={system.workers}"] * (system.workers > 1)
        if not system.in_sql:
            return leat, settings + (merging_settings(query) if system.merged else [])
        leat.folder /= "sql"
        if system.merged:
            text = leat.file(query).read_text()
            leat.folder = self.bench.work / "sql"
            leat.folder.mkdir(exist_ok=True)
            leat.file(query).write_text(f"SET emit = 'commit';\n{text}")
        return leat, [*SAME_INTERVAL, *settings]

    def run_leat(self, query: str, name: str, system: System) -> Figures:
        leat, settings = self.prepare(query, system)
        process = leat.start(query, name, "--debug", "transaction", *(f"--set={setting}" for setting in settings))
        limit = now() + nexmark.RUN_LIMIT_S
        while "task running" not in process.log.read_text() and not process.poll() and now() < limit:
            time.sleep(0.005)
        began = now()
        process.expect(nexmark.RUN_LIMIT_S)
        seconds = process.ended - began
        return {"rate": leat.events / seconds, "cpu": process.cpu / leat.events * 1e6, "jit_percent": 0,
                "interval": seconds / len(re.findall("committed units=[1-9]", process.log.read_text())),
                "peak_mib": process.peak_mib, "anonymous_mib": process.anonymous_mib}

    def run_loop(self, query: str, name: str) -> Figures:
        changelog = f"nexmark_{name}-changelog"
        self.leat.call("topics", "q0", "create", changelog, "--partitions", PARTITIONS, "--set", "cleanup.policy=compact")
        process = Process([self.bench.programs / "raw_nexmark", query, "--brokers", self.broker.address, "--input", "events",
                           "--output", name, "--changelog", changelog, "--group", name, "--interval", 1000,
                           "--records", self.leat.events], self.bench.log(name))
        process.expect(nexmark.RUN_LIMIT_S)
        seconds = process.ended - process.began
        return {"rate": self.leat.events / seconds, "cpu": (process.cpu or 0) / self.leat.events * 1e6, "jit_percent": 0,
                "interval": seconds / transactions_of(process), "peak_mib": process.peak_mib}

    def rows(self, query: str, topic: str) -> tuple[Rows, int]:
        """Returns the texts of the results, and the number of records. Of a table, the newest row of each key counts."""
        lines = output_lines(self.leat.topology, "consume", self.leat.file(query), topic, "--until-end", "--broker",
                             self.broker.place, "--format", "key-value" if query in TABLES else "value")
        texts: dict[str | int, str] = {}
        outputs = 0
        for outputs, line in enumerate(lines, 1):
            key, _, value = line.partition("\t") if query in TABLES else (outputs, "", line)
            texts[key] = value
        return collections.Counter(text for text in texts.values() if text.strip()), outputs

    def run(self, query: str, system: System, read: bool) -> tuple[Figures, Rows | None]:
        """The figures of one run, and its rows if they are to be read."""
        name = self.bench.fresh(query).replace("-", "_")
        self.leat.create(name)
        before = self.broker.cpu()
        if self.flink and system.program == "flink":
            figures = self.flink.run(script(self.flink, query, name), name, system.merged, STEADY_FROM)
        elif system.program == "loop":
            figures = self.run_loop(query, name)
        else:
            figures = self.run_leat(query, name, system)
        figures["broker_cpu"] = (self.broker.cpu() - before) / self.leat.events * 1e6
        figures["total_cpu"] = figures["cpu"] + figures["broker_cpu"]
        rows = None
        if read:
            rows, figures["outputs"] = self.rows(query, name)
        delete_topics(self.bench, self.broker, self.leat.file(query), name, f"nexmark_{name}")
        shutil.rmtree(self.bench.work / "state", ignore_errors=True)
        return figures, rows

    def compare(self, query: str, options: argparse.Namespace) -> Runs:
        """The rows of the first repetition are compared."""
        runs: Runs = {system: [] for system in systems_of(query, options)}
        rows = {}
        for repetition in range(options.repetitions):
            for system in in_turn(list(runs), repetition):
                figures, found = self.run(query, SYSTEMS[system], read=repetition == 0)
                runs[system].append(figures)
                if found is not None:
                    rows[system] = found
        compared: list[Rows] = []
        for system, measured in runs.items():
            if rows[system] not in compared:
                compared.append(rows[system])
                self.bench.exact &= agree(query, system, rows[system], rows["leat"])
            print(f"{query:5}{system:13}{median(measured, 'rate') / 1e3:12.0f}" +
                  "".join(f"{median(measured, name):12.2f}" for name in COLUMNS) +
                  f"{measured[0]['outputs']:12.0f}{rows[system].total():12}", flush=True)
        return runs


def print_summary(results: dict[str, Runs]) -> None:
    """A query without updates counts in both columns with the same runs."""
    both = {query: {f"{name}-merged": runs[name] for name in ("leat", "flink") if name in runs and query not in TABLES} | runs
            for query, runs in results.items()}
    for runs in both.values():
        if "flink-merged" in runs:  # Mini-batches slow some queries down, and an expert would then leave them off.
            runs["flink-best"] = min(runs["flink"], runs["flink-merged"], key=lambda measured: median(measured, "total_cpu"))
    for ratio in RATIOS:
        print_ratio(both, *ratio)
    flink = [run for runs in results.values() for system in runs if SYSTEMS[system].program == "flink" for run in runs[system]]
    if flink:
        print(f"The JIT compilers took a median of {median(flink, 'jit_percent'):.0f} % of Flink's CPU time. It is subtracted.")


def measure(bench: Any) -> None:
    options: argparse.Namespace = bench.options
    queries = [name for name in options.only or () if name not in SYSTEMS] or QUERIES
    if not set(queries) <= set(QUERIES):
        raise Failure(f"--only takes the queries {', '.join(QUERIES)}, and the systems {', '.join(SYSTEMS)}")
    comparison = Comparison(bench)
    try:
        for query in WARM_UP * options.warm_up:
            for system in ("flink" if options.peers else "before", "leat"):
                comparison.run(query, SYSTEMS[system], read=False)
        print(f"nexmark on kafka: {options.records} events in {PARTITIONS} partitions; median of {options.repetitions}\n{'':18}" +
              "".join(f"{title:>12}" for title in ("k events/s", *COLUMNS.values(), "outputs", "rows")), flush=True)
        results = bench.results["nexmark peers"] = {}
        for query in queries:
            results[query] = comparison.compare(query, options)
    finally:
        if comparison.flink:
            comparison.flink.close()
    print_summary(results)
