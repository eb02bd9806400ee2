# SPDX-License-Identifier: Apache-2.0
"""`bench/run jobs`: the CPU time of ordinary jobs on payments, with the broker's. bench/README.md describes the jobs."""

import collections
import functools
import json
import shutil
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from comparison import Figures, Rows, Runs, delete_topics, in_turn, median, print_ratio, same_rows
from jobs import joins, payments, scaling
from measure import ROOT, Failure, Process, command, output_lines
from nexmark import canonical

FOLDER = ROOT / "bench/jobs"
PARTITIONS = 4
RUN_LIMIT_S = 1800
LARGE = "large_payments"
LARGE_SHARE = 50  # There is one large payment for this many small ones.
RATIOS = (("leat", "before", "total_cpu"), ("leat", "before", "cpu"), ("fields", "before", "total_cpu"),
          ("fields", "leat", "total_cpu"))


class Job(NamedTuple):
    file: str
    expected: Callable[[list[payments.Payment]], Iterator[payments.Row]]
    topics: tuple[str, ...] = ("payments",)  # The first topic has the payments.
    fields: tuple[str, ...] = ()  # The system "fields" is Leat with these as the source's `fields`.


JOBS = {"hourly": Job("hourly.json", payments.hourly),
        "hourly-20kb": Job("hourly.json", payments.hourly, (LARGE,), ("id", "customer", "amount")),
        "keyed": Job("keyed.json", payments.thirds),
        "sessions": Job("sessions.json", payments.sessions),
        "sliding": Job("sliding.json", payments.sliding),
        "table": Job("table.json", payments.table, ("payments", "invoices"))}


def counted(rows: Iterable[payments.Row]) -> Rows:
    return collections.Counter(map(canonical, rows))


@functools.cache
def row_of(key: str, value: str) -> str:
    """Returns the canonical text of a result. It is cached, since all runs of a job write the same results."""
    row: str = canonical({"key": key, **json.loads(value)})
    return row


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def records_of(topic: str, paid: list[payments.Payment]) -> Iterator[dict[str, object]]:
    """Returns the records of a topic as `topology produce --format json` takes them."""
    for place, payment in enumerate(paid):
        if topic == "invoices":
            yield {"key": str(place), "timestamp_ms": payments.START_MS, "value": compact(payments.invoice(place))}
        else:
            basket = {"basket": payments.basket(payment)} if topic == LARGE else {}
            yield {"partition": place % PARTITIONS, "value": compact(payment.fields() | basket)}


class Comparison:
    def __init__(self, bench: Any, place: str) -> None:
        self.bench, self.broker = bench, bench.broker(place)
        self.programs = {"leat": bench.programs / "topology", "fields": bench.programs / "topology"}
        if bench.options.before:
            self.programs["before"] = ROOT / bench.options.before / "topology"

    def fill(self, job: Job, paid: list[payments.Payment]) -> None:
        file = self.bench.work / "input.jsonl"
        for topic in job.topics:
            if topic not in self.broker.live:
                self.broker.create(topic, PARTITIONS)
                with open(file, "w") as out:
                    out.writelines(json.dumps(record) + "\n" for record in records_of(topic, paid))
                command(self.programs["leat"], "produce", FOLDER / job.file, topic, file, "--format", "json",
                        "--broker", self.broker.place)
                file.unlink()

    def rows(self, job: Job, topic: str) -> Rows:
        lines = output_lines(self.programs["leat"], "consume", FOLDER / job.file, topic, "--until-end", "--format", "json",
                             "--broker", self.broker.place)
        return collections.Counter(row_of(record["key"], record["value"]) for record in map(json.loads, lines))

    def run(self, job: Job, system: str, records: int) -> tuple[Figures, Rows]:
        name = self.bench.fresh(system).replace("-", "_")
        output, state = f"{name}_results", self.bench.work / f"{name}.state"
        self.broker.call("create", output, "--partitions", PARTITIONS)
        plugins = str(self.programs[system].with_name("bench"))
        settings = [f"application={name}", f"state.directory={state}", f"sources.payments.topic={job.topics[0]}",
                    f"sinks.results.topic={output}", f"operator_directories={json.dumps([plugins])}"]
        if system == "fields":
            settings.append(f"sources.payments.fields={json.dumps(job.fields)}")
        argv = [self.programs[system], "run", FOLDER / job.file, "--broker", self.broker.place, "--until-end", "--close-windows"]
        before = self.broker.cpu()
        process = Process(argv + [part for setting in settings for part in ("--set", setting)], self.bench.log(name))
        process.expect(RUN_LIMIT_S)
        assert process.cpu is not None
        cpu, broker_cpu = process.cpu / records * 1e6, (self.broker.cpu() - before) / records * 1e6
        rows = self.rows(job, output)
        delete_topics(self.bench, self.broker, FOLDER / job.file, output, name)
        shutil.rmtree(state)
        return {"rate": records / (process.ended - process.began), "cpu": cpu, "broker_cpu": broker_cpu,
                "total_cpu": cpu + broker_cpu, "peak_mib": process.peak_mib}, rows

    def compare(self, name: str) -> Runs:
        job, options = JOBS[name], self.bench.options
        paid = payments.generate(max(1, options.records // LARGE_SHARE) if LARGE in job.topics else options.records)
        self.fill(job, paid)
        expected = counted(job.expected(paid))
        runs: Runs = {system: [] for system in self.programs if system != "fields" or job.fields}
        for repetition in range(-options.warm_up, options.repetitions):
            for system in in_turn(list(runs), repetition):
                run, rows = self.run(job, system, len(paid) * len(job.topics))
                if not same_rows(name, system, rows, "Python", expected):
                    self.bench.exact = False
                if repetition >= 0:
                    runs[system].append(run)
        row_of.cache_clear()
        for system, figures in runs.items():
            print(f"{name:13}{system:8}{median(figures, 'rate') / 1e3:12.1f}" +
                  "".join(f"{median(figures, figure):12.2f}" for figure in ("cpu", "broker_cpu", "total_cpu")) +
                  f"{median(figures, 'peak_mib'):12.0f}{expected.total():12}", flush=True)
        return runs


def measure(bench: Any, place: str) -> None:
    options = bench.options
    known = [*JOBS, *scaling.JOBS, *joins.JOBS]
    names = options.only or known
    if not set(names) <= set(known):
        raise Failure(f"--only takes the jobs {', '.join(known)}")
    comparison = Comparison(bench, place)
    print(f"jobs on {place}: {options.records} payments in {PARTITIONS} partitions; median of {options.repetitions}\n{'':21}" +
          "".join(f"{title:>12}" for title in ("k records/s", "CPU s/M", "broker s/M", "both s/M", "peak MiB", "rows")),
          flush=True)
    results = bench.results[f"jobs {place}"] = {}
    for name in names:
        module = scaling if name in scaling.JOBS else joins
        results[name] = comparison.compare(name) if name in JOBS else module.compare(bench, comparison.broker, name)
    for ratio in RATIOS:
        print_ratio(results, *ratio)
