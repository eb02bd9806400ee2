#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nexmark: bench/nexmark/README.md says what it is.

    bench/nexmark.py                runs all queries on the stored sample and compares their results
    bench/nexmark.py --kills 10     the same, and ends each run that often by SIGKILL
    bench/nexmark.py --sql          the same with the jobs in SQL
    bench/nexmark.py --events N     the same on N new events, which needs cargo and pip
    bench/nexmark.py --make-sample  makes that sample again, from the generator and DuckDB
"""

import argparse
import collections
import functools
import io
import json
import os
import random
import re
import statistics
import sys
import tarfile
import tempfile
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent))
from measure import ROOT, Broker, Failure, Process, command, output_lines  # noqa: E402

FOLDER = ROOT / "bench/nexmark"
SQL_FOLDER = FOLDER / "sql"
SAMPLE = FOLDER / "sample.tar.xz"
QUERIES = sorted((file.stem for file in FOLDER.glob("q*.json")), key=lambda name: int(name[1:]))
SIDE_ROWS = 10000
RUN_LIMIT_S = 300
EVENTS_A_SECOND = 1000  # of event time
KILLED_COMMIT = {"local": 5, "kafka": 20}  # records a transaction for each SAMPLE_EVENTS, in a run that is killed
SAMPLE_EVENTS = 2500


def generate(number, rate):
    """The events, one a line."""
    return command("cargo", "run", "--release", "--quiet", "--target-dir", ROOT / "build/nexmark/cargo",
                   "--manifest-path", FOLDER / "events/Cargo.toml", "--", number, rate)


def make_events(directory, number, rate):
    """Files with the events and with the rows that a batch computation makes of them."""
    build = ROOT / "build/nexmark"
    python = build / "venv/bin/python"
    installed = build / "venv/installed"  # An interrupted installation leaves a Python without DuckDB.
    if not installed.exists():
        command(sys.executable, "-m", "venv", build / "venv")
        command(python, "-m", "pip", "install", "duckdb==2.0.1")
        installed.touch()
    events, rows = Path(directory) / "events.jsonl", Path(directory) / "rows.jsonl"
    events.write_text(generate(number, rate))
    rows.write_text(command(python, FOLDER / "batch.py", events))
    return events, rows


def canonical(value):
    """The same text for the same row: fields in order of name, numbers by value."""
    def plain(part):
        if isinstance(part, dict):
            return {name: plain(field) for name, field in part.items()}
        if isinstance(part, list):
            return [plain(field) for field in part]
        if isinstance(part, float):
            return int(part) if part.is_integer() else round(part, 6)
        return part
    return json.dumps(plain(value), sort_keys=True)


@functools.cache
def canonical_text(text):
    """The same for a row in JSON. The systems that take turns on a query write mostly the same texts."""
    return canonical(json.loads(text))


def ranked_bids(auction):
    """The rows of q19 in SQL, from the list that q19.json writes."""
    return [{**bid, "rank_number": rank} for rank, bid in enumerate(auction["bids"], 1)]


def expected_rows(file):
    rows = {query: collections.Counter() for query in QUERIES}
    for line in file.read_text().splitlines():
        row = json.loads(line)
        if row["query"] in rows:
            rows[row["query"]][canonical(row["row"])] += 1
    return rows


class Nexmark:
    """The events on a broker, and the queries that run on them."""

    def __init__(self, topology, place, work, events, partitions=1, folder=FOLDER):
        self.topology, self.place, self.work = topology, place, Path(work)
        self.partitions, self.folder, self.started = partitions, folder, 0
        self.events = len(Path(events).read_text().splitlines())
        self.create("events")
        self.create("side_input")
        with open(events) as lines:
            self.call("produce", "q0", "events", "--format", "json", stdin=lines)
        side = "".join(f'{{"key": "{n}", "timestamp_ms": 0, "value": "{n * n}"}}\n'
                       for n in range(SIDE_ROWS))
        self.call("produce", "q0", "side_input", "--format", "json", input=side)

    def file(self, query):
        return self.folder / f"{query}.{'sql' if self.folder.name == 'sql' else 'json'}"

    def call(self, name, query, *argv, **options):
        return command(self.topology, name, self.file(query), *argv, "--broker", self.place, **options)

    def create(self, topic):
        self.call("topics", "q0", "create", topic, "--partitions", self.partitions)

    def start(self, query, name, *more):
        """`name` is that of the application and its output."""
        self.started += 1
        return Process([self.topology, "run", self.file(query), "--broker", self.place,
                        "--set", f"application=nexmark_{name}", "--set", f"sinks.{query}.topic={name}",
                        "--set", f"state.directory={self.work / 'state'}", "--until-end", *more],
                       self.work / f"{name}-{self.started}.log")

    def run(self, query, name):
        """The process, ended: its time and CPU are known."""
        self.create(name)
        process = self.start(query, name)
        process.expect(RUN_LIMIT_S)
        return process

    def run_killed(self, query, name, kills, dice):
        """The same, but each process before the last one is killed after some of its transactions: at any moment of
        the next one. Together they have done about half of the work then."""
        self.create(name)
        records = KILLED_COMMIT[self.place.partition(":")[0]] * max(1, self.events // SAMPLE_EVENTS)
        for kill in range(kills):
            process = self.start(query, name, "--set", f"commit.records={records}", "--debug", "transaction")
            commits = dice.randrange(1, self.events // records // kills)
            while len(re.findall("committed units=[1-9]", process.log.read_text())) < commits:
                if process.poll():
                    raise Failure(f"{query} came to its end after {kill} of {kills} kills:\n{process.tail()}")
                time.sleep(0.001)
            time.sleep(dice.random() * 0.005)
            process.kill()
        self.start(query, name).expect(RUN_LIMIT_S)

    def rows(self, query, name):
        """What the query has written. Of a table the newest row of each key counts. `outputs` gets the number of records."""
        records = map(json.loads, output_lines(self.topology, "consume", self.file(query), name, "--until-end",
                                               "--format", "json", "--broker", self.place))
        is_table = json.loads((FOLDER / f"{query}.json").read_text()).get("x-output") == "table"
        values, self.outputs = {}, 0
        for self.outputs, record in enumerate(records, 1):
            values[record["key"] if is_table else self.outputs] = record["value"]
        return collections.Counter(canonical_text(value) for value in values.values() if value is not None)

    def difference(self, query, name, expected):
        """An empty text, or what is wrong with the query's rows."""
        found = self.rows(query, name)
        canonical_text.cache_clear()
        missing, more = expected - found, found - expected
        if expected and not missing and not more:
            return ""
        return "\n".join([f"{query}: of {expected.total()} rows {missing.total()} are missing, "
                          f"{more.total()} are wrong"] +
                         [f"- {row}" for row in list(missing)[:3]] + [f"+ {row}" for row in list(more)[:3]])


def check(nexmark, rows, options):
    """Runs the queries and says which are right; returns how many are wrong."""
    expected, wrong = expected_rows(rows), 0
    if options.sql:  # ROW_NUMBER gives a row for each bid, where q19.json gives a list for each auction.
        expected["q19"] = collections.Counter(canonical(bid) for row in expected["q19"] for bid in ranked_bids(json.loads(row)))
    dice = random.Random(options.seed)
    for query in options.only or QUERIES:
        nexmark.run(query, query) if options.kills == 0 else nexmark.run_killed(query, query, options.kills, dice)
        difference = nexmark.difference(query, query, expected[query])
        wrong += difference != ""
        print(difference or f"{query}: {expected[query].total()} rows are right", flush=True)
    return wrong


def measure(bench, place):
    """`bench/run nexmark`: speed and CPU time of each query, and whether its rows are right."""
    options, broker = bench.options, bench.broker(place)
    events, rows = make_events(bench.work, options.records, EVENTS_A_SECOND)
    nexmark = Nexmark(bench.programs / "topology", broker.place, bench.work, events)
    expected, million = expected_rows(rows), options.records / 1e6
    print(f"nexmark on {place}: {options.records} events; median of {options.repetitions}\n"
          f"{'':6}{'k records/s':>12}{'CPU s/M':>10}{'peak MiB':>10}{'outputs':>10}   exact", flush=True)
    for query in options.only or QUERIES:
        runs, exact = [], True
        for repetition in range(options.repetitions):
            name = f"{query}_{repetition}"
            process = nexmark.run(query, name)
            difference = nexmark.difference(query, name, expected[query])
            if difference:
                exact = bench.exact = False
                print(difference, flush=True)
            runs.append({"rate": options.records / (process.ended - process.began),
                         "cpu": process.cpu / million, "peak_mib": process.peak_mib})
        rate, cpu, peak = (statistics.median(run[figure] for run in runs) for figure in runs[0])
        print(f"{query:6}{rate / 1e3:12.0f}{cpu:10.2f}{peak:10.0f}{nexmark.outputs:10}   {'yes' if exact else 'NO'}", flush=True)
        bench.results[f"nexmark {place} {query}"] = runs


def make_sample():
    with tempfile.TemporaryDirectory(prefix="leat-nexmark.") as work:
        files = make_events(work, SAMPLE_EVENTS, 50)
        with tarfile.open(SAMPLE, "w:xz", preset=9) as archive:
            for file in files:
                entry = tarfile.TarInfo(file.name)
                entry.size = file.stat().st_size
                archive.addfile(entry, io.BytesIO(file.read_bytes()))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--make-sample", action="store_true")
    parser.add_argument("--events", type=int, help="so many new events in place of the stored sample")
    parser.add_argument("--kills", type=int, default=0, help="of each query, by SIGKILL")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="of the kills")
    parser.add_argument("--broker", choices=["local", "kafka"], default="local")
    parser.add_argument("--partitions", type=int, default=1)
    parser.add_argument("--long", action="store_true", help="run the files of long/")
    parser.add_argument("--sql", action="store_true", help="run the files of sql/")
    parser.add_argument("--only", action="append", choices=QUERIES, help="repeatable")
    options = parser.parse_args()
    if options.make_sample:
        make_sample()
        return 0
    build = Path(os.environ.get("LEAT_BUILD", ROOT / "build/dev")).resolve()
    with tempfile.TemporaryDirectory(prefix="leat-nexmark.") as work:
        events, rows = Path(work) / "events.jsonl", Path(work) / "rows.jsonl"
        if options.events:
            make_events(work, options.events, EVENTS_A_SECOND)
        else:
            with tarfile.open(SAMPLE) as archive:
                for file in events, rows:
                    file.write_bytes(archive.extractfile(file.name).read())
        broker = Broker(options.broker, work, build, 20000 + os.getpid() % 5000 * 2)
        try:
            if options.kills:
                print(f"{options.kills} kills of each query on {options.broker}, --seed {options.seed}", flush=True)
            nexmark = Nexmark(build / "topology", broker.place, work, events, options.partitions,
                              SQL_FOLDER if options.sql else FOLDER / "long" if options.long else FOLDER)
            return 1 if check(nexmark, rows, options) else 0
        except Failure as failure:
            print(failure, file=sys.stderr)
            return 1
        finally:
            for process in list(Process.living):
                process.kill()
            broker.down()


if __name__ == "__main__":
    sys.exit(main())
