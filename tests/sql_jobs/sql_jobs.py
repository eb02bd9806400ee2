#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Draws random jobs in SQL, and compares the final rows of their views with those of DuckDB. See README.md."""
import argparse
import collections
import concurrent.futures
import datetime
import decimal
import itertools
import math
import pathlib
import random
import re
import shutil
import sys

import backups
import draw
import edits
import emitting
import failing
import fine
import harness
import producers
import splits
import upserts
import ways
import zones
from relations import FINE, LONG, ROW, ROWS, TIMESTAMP

WAYS = ways.WAYS | {"edit": edits.with_edit, "split": splits.with_split, "backup": backups.with_backup,
                    "emit": emitting.with_emit, "json": zones.in_json}
SETTINGS = "SET state.directory = 'state';\n"


def plain(value, type_, suffix):
    """DuckDB's value as JSON has it. A fraction of a second loses its last zeros. Leat's times must end with the suffix."""
    if type_ == TIMESTAMP and isinstance(value, str):
        value = value.removesuffix(suffix) if value.endswith(suffix) else f"{value} without {suffix}"
    if type_ in (LONG, FINE) and value is not None:
        return repr(float(value)) if type_ == FINE else f"{decimal.Decimal(getattr(value, 'text', value)):z.30f}"
    if type_ in (ROW, ROWS):
        return fine.completed(value)
    if isinstance(value, datetime.datetime):
        value = value.isoformat()
    if type_ == TIMESTAMP and isinstance(value, str) and "." in value:
        return value.rstrip("0")
    return float(value) if type(value) in (int, decimal.Decimal) else value


def is_same(one, other):
    """The types count, so that 1 is not true."""
    if isinstance(one, float) and isinstance(other, float):
        return math.isclose(one, other, rel_tol=1e-8, abs_tol=1e-6)
    return one == other if isinstance(one, dict) else repr(one) == repr(other)


def difference(view, expected, found, suffix=""):
    names = [column.name for column in view.columns]
    for row in found:
        if not isinstance(row, dict) or list(row) != names:
            return f"the row {row} does not have the columns {names}"
    missing, found = ([[plain(row[column.name], column.type, suffix) for column in view.columns] for row in rows]
                      for rows in (expected, found))
    unexpected = []
    for row in found:
        place = next((i for i, other in enumerate(missing) if all(map(is_same, row, other))), None)
        if place is None:
            unexpected.append(row)
        else:
            del missing[place]
    if not missing and not unexpected:
        return None
    return (f"of {len(expected)} rows with {names}\n  {len(missing)} are missing: {sorted(missing, key=repr)[:3]}\n"
            f"  {len(unexpected)} are unexpected: {sorted(unexpected, key=repr)[:3]}")


def may_miss_rows(view, pauses):
    """A lookup does not wait for a table that is computed from an empty stream. That stream's first records may then be late."""
    if view.construct in ("lookup", "grouped_lookup") and not (stream := view.inputs[0]).is_table:
        first_ms = min(record["timestamp_ms"] for record in stream.records)
        if any(first_ms <= pause < stream.records[0]["arrival"] for pause in pauses):
            return True
    return any(may_miss_rows(other, pauses) for other in view.inputs)


def failure_of(job, program, way, seed, warnings):
    try:
        found, log, pauses, *copies = WAYS[way](job, program, random.Random(f"{way} {seed}"))
    except AssertionError as error:
        if producers.has_wrong_key(job) and "exit code 1," in str(error):
            return producers.wrong_warning(job, str(error))
        return "\n".join(line for line in str(error).splitlines() if "level=info" not in line)[:1500]
    warnings.update({re.sub(r'"[^"]*"|\d+', "_", line.split("level=warn")[-1])[:140]: seed
                     for line in log.splitlines() if "warn" in line})
    if (wrong := producers.wrong_warning(job, log)) or producers.has_wrong_key(job):
        return wrong
    if wrong := job.wrong_dead_letters(program, log):
        return wrong
    late = [line for line in log.splitlines() if "came too late for" in line]
    rounded = set(re.findall(r'view "(v\d+)".*keeps only 15 digits in a key', log))
    for rows, view in itertools.product([found, *copies], (view for view in job.sinks if not edits.is_told(view, rounded))):
        wrong = difference(view, job.rows[view.name], rows[view.name], "Z" * job.is_in_utc)
        if wrong and not (late and may_miss_rows(view, pauses)):
            return f"{view.name} ({view.construct}){'' if rows is found else ' of the copy'}: {wrong}"
    return f"a false warning: {late[0]}" if late and not any(may_miss_rows(view, pauses) for view in job.views) else None


def run_seed(seed, options):
    """Returns the text of a failure or None, the job's constructs, and its warnings."""
    job, warnings = options.job(seed, options.constructs), {}
    constructs = [view.construct for view in job.views]
    for way in options.ways if job.views else ():
        with harness.Job(file="job.sql") as program:
            program.write_file("job.sql", job.text() + SETTINGS)
            if not options.zones and not job.is_in_utc and "_zone" in job.text():  # An edit may add a calendar.
                job.is_in_utc = way == "edit" or "has no time_zone" in program.call("check", code=None).stderr
                program.write_file("job.sql", job.text() + SETTINGS)
            upserts.create_tables(program, job.sinks)
            if failure := failure_of(job, program, way, seed, warnings):
                if options.keep:
                    shutil.rmtree(options.keep / str(seed), ignore_errors=True)
                    shutil.copytree(program.folder, options.keep / str(seed))
                return f"seed {seed}, {way}: {failure}\n{'' if options.keep else job.text()}", constructs, warnings
    return None, constructs, warnings


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", required=True, help="N or FIRST..LAST")
    parser.add_argument("--ways", nargs="*", choices=WAYS)
    parser.add_argument("--failing", action="store_true", help="draw jobs with records that fail")
    parser.add_argument("--zones", action="store_true", help="draw jobs with a time zone")
    parser.add_argument("--constructs", nargs="*", help="draw only these functions of queries.py")
    parser.add_argument("--parallel", type=int, default=2)
    parser.add_argument("--keep", type=pathlib.Path, help="copy the folder of each failed job into this one")
    parser.add_argument("--warnings", action="store_true", help="list the kinds of warning, each with a seed")
    options = parser.parse_args()
    kind = failing if options.failing else zones if options.zones else draw
    options.job = kind.Job
    if options.ways is None:
        options.ways = [way for way in WAYS if way != "json"] if kind is draw else kind.WAYS
    bounds = [int(number) for number in options.seeds.split("..")]
    seeds = range(bounds[0], bounds[-1] + 1)
    failed, drawn, warned = 0, collections.Counter(), {}
    with concurrent.futures.ProcessPoolExecutor(options.parallel) as pool:
        for failure, constructs, warnings in pool.map(run_seed, seeds, [options] * len(seeds)):
            drawn.update(constructs)
            warned |= warnings
            if failure:
                failed += 1
                print(failure, flush=True)
    for text, seed in sorted(warned.items()) if options.warnings else ():
        print(f"seed {seed} warns:{text}")
    print(", ".join(f"{count} {name}" for name, count in drawn.most_common()))
    print(f"{len(seeds) - failed} seeds passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
