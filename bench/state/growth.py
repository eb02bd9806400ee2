# SPDX-License-Identifier: Apache-2.0
"""`bench/run growth`: a count at two sizes, and on a large store whose pages are not cached."""

import collections
import os
import shutil
import statistics
from collections.abc import Iterator
from pathlib import Path
from typing import Any

RUN_LIMIT_S = 1800


def evict(directory: Path) -> None:
    """Drops the files from the page cache. That has no effect on a file system in memory."""
    for file in directory.rglob("*.mdb"):
        with open(file, "rb") as opened:
            os.fsync(opened.fileno())
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def count(bench: Any, broker: Any, keys: int, steps: dict[str, int]) -> Iterator[tuple[str, dict[str, float]]]:
    """One application. Each step adds so many records to its input, and runs it to the end."""
    name, done = bench.fresh("growth"), 0
    source, sink, state = f"{name}-input", f"{name}-output", bench.work / f"{name}.state"
    broker.create(source)
    broker.create(sink)
    for step, records in steps.items():
        broker.call("fill", source, "--first", done, "--records", done + records, "--keys", keys)
        done += records
        if step == "not cached":
            evict(state)
        process = bench.ours("count", broker, name, source, sink, {})
        process.expect(RUN_LIMIT_S)
        yield step, {"k records/s": records / (process.ended - process.began) / 1e3, "CPU s/M": process.cpu / records * 1e6,
                     "RssAnon MiB": process.anonymous_mib}
    bench.verify("count", broker, sink, done, keys)
    broker.delete(source)
    broker.delete(sink)
    shutil.rmtree(state)


def measure(bench: Any, place: str) -> None:
    options, broker = bench.options, bench.broker(place)
    tenth = options.records // 10
    runs: dict[str, list[dict[str, float]]] = collections.defaultdict(list)
    for repetition in range(-options.warm_up, options.repetitions):
        found = dict(count(bench, broker, max(1, options.keys // 10), {"a tenth": tenth}))
        if repetition >= 0:
            found.update(count(bench, broker, options.keys, {"whole": options.records, "cached": tenth, "not cached": tenth}))
            for step, figures in found.items():
                runs[step].append(figures)
    bench.results[f"growth {place}"] = runs
    medians = {step: {title: statistics.median(run[title] for run in each) for title in each[0]} for step, each in runs.items()}
    print(f"growth on {place}: {options.records} records, {options.keys} keys, exec to exit; median of {options.repetitions}")
    print(f"{'':12}" + "".join(f"{title:>14}" for title in medians["whole"]))
    for step, figures in medians.items():
        print(f"{step:12}" + "".join(f"{figure:14.2f}" for figure in figures.values()))
    print(f"whole / a tenth, CPU a record: {medians['whole']['CPU s/M'] / medians['a tenth']['CPU s/M']:.2f}")
