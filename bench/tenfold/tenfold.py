# SPDX-License-Identifier: Apache-2.0
"""`bench/run tenfold`: the CPU time of a record or a cell at a usual size, and at ten times that size."""

import contextlib
import itertools
import json
import shutil
import sqlite3
from dataclasses import replace
from pathlib import Path
from typing import Any

from measure import Failure, Process, command

from tenfold.cases import CASES, Case
from tenfold.inputs import TOPICS, Size, row, sizes

BAR = 2.0
LIMIT_S = 120
START_RECORDS = 20  # These reach each of the usual partitions.
NOISE_S = 0.01  # A smaller difference between two runs says nothing.


def write_files(folder: Path, case: Case, size: Size, records: int, programs: Path) -> Path:
    """Returns the job."""
    files = case.files(size)
    for name, text in files.items():
        (folder / name).write_text(text.replace("BUILD", str(programs)))
    if "out.db.sql" in files:
        with contextlib.closing(sqlite3.connect(folder / "out.db")) as database:
            database.execute(files["out.db.sql"])
    rows = (row(size, number) for number in range(records))
    if "s.jsonl" in case.commands[-1]:
        (folder / "s.jsonl").write_text("".join(json.dumps(value) + "\n" for value in rows))
    elif "s.csv" in case.commands[-1]:
        lines = itertools.chain([list(row(size, 0))], (list(value.values()) for value in rows))
        (folder / "s.csv").write_text("".join(",".join(map(str, line)) + "\n" for line in lines))
    return folder / next(iter(files))


def cpu_seconds(bench: Any, case: Case, size: Size, records: int) -> float:
    """Runs the case with the first records of its input."""
    folder, program = bench.work / bench.fresh("tenfold"), bench.programs / "topology"
    folder.mkdir()
    job = write_files(folder, case, size, records, bench.programs)
    command(program, "topics", job, "create", "--partitions", size.partitions, "--set", "retention.ms=-1")
    listed = command(program, "topics", job, "list").split()
    for topic in TOPICS.keys() & listed if " s." not in case.commands[-1] else ():
        lines = "\n".join(map(json.dumps, TOPICS[topic](replace(size, records=records))))
        command(program, "produce", job, topic, "--format", "json", input=lines)
    for line in case.commands:
        words = [job if word == "JOB" else folder / word if word.startswith(("s.", "backup")) else word for word in line.split()]
        with open("/dev/null", "w") as nowhere:
            process = Process([program, *words], folder / "log", nowhere)
            process.expect(LIMIT_S)
    shutil.rmtree(folder)
    return float(process.cpu or 0)


def cost_us(bench: Any, case: Case, size: Size) -> float:
    """The least of the repetitions, since other programs only add to it. The cost of a start is taken off."""
    whole, start = (min(cpu_seconds(bench, case, size, records) for _ in range(bench.options.repetitions))
                    for records in (size.records, START_RECORDS))
    return max(whole - start, NOISE_S) / size.cells * 1e6


def measure(bench: Any) -> None:
    only = set(bench.options.only or ())
    dimensions = {dimension for case in CASES.values() for dimension in case.dimensions.split()}
    if unknown := only - CASES.keys() - dimensions:
        raise Failure(f"--only takes {', '.join([*CASES, *sorted(dimensions)])}, but not {', '.join(unknown)}")
    named = []
    print(f"{'':20}{'tenfold':12}{'usual µs':>10}{'then µs':>10}{'times':>8}")
    for name, case in CASES.items():
        for dimension in case.dimensions.split():
            if (only & CASES.keys() and name not in only) or (only & dimensions and dimension not in only):
                continue
            try:
                usual, large = (cost_us(bench, case, size) for size in sizes(dimension, bench.options.records))
            except Failure as failure:
                named.append(f"{name} ({dimension}, failed)")
                print(f"{name:20}{dimension:12}{failure}", flush=True)
                continue
            bench.results[f"tenfold {name} {dimension}"] = {"usual_us": usual, "tenfold_us": large}
            print(f"{name:20}{dimension:12}{usual:10.3f}{large:10.3f}{large / usual:8.2f}", flush=True)
            if large > BAR * usual:
                named.append(f"{name} ({dimension})")
    bench.exact = not named
    print(f"\nmore than {BAR} times: {', '.join(named) or 'none'}")
