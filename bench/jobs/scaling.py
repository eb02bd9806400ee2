# SPDX-License-Identifier: Apache-2.0
"""The jobs of `bench/run jobs` that run with a small and a large state, since a record should cost about the same in both."""

import collections
import json
import random
import shutil
import time
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from comparison import Figures, Runs, delete_topics, median, same_rows
from measure import ROOT, Process, command, output_lines

RUN_LIMIT_S = 1800
MEASURED_SHARE = 10  # One record is measured for this many of --records.
MEMORY_BAR_MIB = 256
RANGE_MS = 10_000  # This is the interval in range.sql.

Row = dict[str, int]


class Load(NamedTuple):
    """A first run reads `loaded`, and the measured run `measured`. A score of None is a tombstone."""
    loaded: list[tuple[int, int | None]]
    measured: list[tuple[int, int | None]]
    step_ms: int
    expected: list[Row]


def top_ten(rows: int, changes: int) -> Load:
    """In turn, a row gets the best score, a row gets any score, and the best row is deleted and comes back with a low score."""
    dice = random.Random(1)
    loaded: list[tuple[int, int | None]] = [(row, dice.randrange(10**9)) for row in range(rows)]
    measured: list[tuple[int, int | None]] = []
    while len(measured) < changes:
        best = dice.randrange(rows)
        measured += [(best, 10**9), (dice.randrange(rows), dice.randrange(10**9)), (best, None), (best, dice.randrange(10**8))]
    ranked = sorted((-score, row) for row, score in dict(loaded + measured).items() if score is not None)
    return Load(loaded, measured, 0, [{"id": row, "score": -score} for score, row in ranked[:10]])


def time_range(rows: int, records: int) -> Load:
    """The scores fall, so that `max` must keep each row of the frame too."""
    count = rows + records
    scores: list[tuple[int, int | None]] = [(row, count - row) for row in range(count)]
    frames = ((row, count - row, count - max(row - rows, 0)) for row in range(count))
    return Load(scores[:rows], scores[rows:], RANGE_MS // rows,
                [{"id": row, "total": (least + most) * (most - least + 1) // 2, "most": most} for row, least, most in frames])


class Scaling(NamedTuple):
    load: Callable[[int, int], Load]
    large: int | None  # The large state has so many rows, or --records. The small one has 1,000.
    bar: float
    is_table: bool


JOBS = {"top-ten": Scaling(top_ten, None, 3, True), "range": Scaling(time_range, 10_000, 1.5, False)}


def counted(rows: Iterable[Row]) -> collections.Counter[str]:
    return collections.Counter(map(json.dumps, rows))


def run(bench: Any, broker: Any, name: str, load: Load) -> Figures:
    program, job = bench.programs / "topology", ROOT / f"bench/jobs/{name}.sql"
    application = bench.fresh(name).replace("-", "_")
    source, output = f"{application}_input", f"{application}_results"
    file, state = bench.work / "input.jsonl", bench.work / f"{application}.state"
    settings = (f"application={application}", f"state.directory={state}", f"sources.input.topic={source}",
                f"sinks.results.topic={output}")
    options = ["--broker", broker.place, *(part for setting in settings for part in ("--set", setting))]
    for topic in source, output:
        broker.call("create", topic, "--partitions", 1)
    start_ms, memory_mib = int(time.time() - 86_400) * 1000, 0.0
    for records, words in (load.loaded, []), (load.measured, ["--close-windows"]):
        with open(file, "w") as out:
            out.writelines(json.dumps({"key": str(row), "timestamp_ms": start_ms + row * load.step_ms,
                                       "value": None if score is None else f'{{"id":{row},"score":{score}}}'}) + "\n"
                           for row, score in records)
        command(program, "produce", job, source, file, "--format", "json", *options)
        process = Process([program, "run", job, "--until-end", *words, *options], bench.log(application))
        process.expect(RUN_LIMIT_S)
        memory_mib = max(memory_mib, process.anonymous_mib)
    results = map(json.loads, output_lines(program, "consume", job, output, "--until-end", "--format", "json", *options))
    last = {result["key"] if JOBS[name].is_table else place: result["value"] for place, result in enumerate(results)}
    if not same_rows(name, "leat", counted(json.loads(value) for value in last.values() if value), "Python",
                     counted(load.expected)):
        bench.exact = False
    delete_topics(bench, broker, job, output, application)
    broker.call("delete", source)
    shutil.rmtree(state)
    file.unlink()
    assert process.cpu is not None
    return {"cpu": process.cpu / len(load.measured) * 1e6, "anonymous_mib": memory_mib, "peak_mib": process.peak_mib}


def compare(bench: Any, broker: Any, name: str) -> Runs:
    scaling, options = JOBS[name], bench.options
    runs: Runs = {}
    for size, rows in ("small", 1000), ("large", scaling.large or options.records):
        load = scaling.load(rows, max(1, options.records // MEASURED_SHARE))
        runs[size] = [run(bench, broker, name, load) for _ in range(options.warm_up + options.repetitions)][options.warm_up:]
        print(f"{name} of {rows} rows: {median(runs[size], 'cpu'):.1f} CPU s/M, "
              f"peak RssAnon {median(runs[size], 'anonymous_mib'):.0f} MiB, "
              f"with mapped files {median(runs[size], 'peak_mib'):.0f} MiB", flush=True)
    ratio = median(runs["large"], "cpu") / median(runs["small"], "cpu")
    is_met = ratio <= scaling.bar and median(runs["large"], "anonymous_mib") <= MEMORY_BAR_MIB
    print(f"{name}: large / small {ratio:.2f}; the target of {scaling.bar} within {MEMORY_BAR_MIB} MiB is "
          f"{'met' if is_met else 'MISSED'}", flush=True)
    return runs
