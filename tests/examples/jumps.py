#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs examples/jumps in three partitions under SIGKILL, and compares its results with a plain computation."""
import argparse
import collections
import csv
import datetime
import itertools
import json
import pathlib
import random
import shutil
import subprocess
import sys
import uuid
from decimal import Decimal

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import harness

SENSORS = ("Temperature", "Humidity", "Light", "CO2")
KILLS = 4


def made_up_rows():
    """Four days, with few different readings, so that jumps tie."""
    chance, start = random.Random(1), datetime.datetime(2024, 3, 29)
    lines = [",".join(("row", "date", *SENSORS))]
    for row in range(380):
        time = start + datetime.timedelta(minutes=15 * row)
        if (time.day, time.hour) != (31, 2):  # Summer time skips this hour.
            lines.append(",".join((str(row), str(time), *(str(chance.randint(200, 230) / 10) for _ in SENSORS))))
    return "\n".join(lines) + "\n"


def largest_jumps(rows):
    days = collections.defaultdict(list)
    for before, row in itertools.pairwise(sorted(rows, key=lambda row: row["date"])):
        for sensor in SENSORS:
            was, now = Decimal(before[sensor]), Decimal(row[sensor])
            if was != now:
                days[sensor, row["date"][:10]].append((-round(abs(now - was), 6), row["date"], was, now))
    return sorted((sensor, rank, *jump[1:]) for (sensor, _), jumps in days.items()
                  for rank, jump in enumerate(sorted(jumps)[:3], 1))


def kill_a_run(job, options, commits):
    """Kills the run when it has logged so many commits with records, and returns its log."""
    run = job.start("run", "--until-end", *options, "--debug", "transaction", stderr=subprocess.PIPE, pipesize=4096, text=True)
    log = ""
    for line in run.stderr:
        log += line
        commits -= "committed units=" in line and "units=0" not in line
        if commits == 0:
            break
    run.kill()
    assert run.wait() == -9, f"the run ended before the kill:\n{log}"
    return log


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", nargs="?", type=pathlib.Path, help="a CSV file of readings; by default made-up ones")
    parser.add_argument("--kafka", metavar="HOST:PORT")
    arguments = parser.parse_args()
    text = arguments.file.read_text() if arguments.file else made_up_rows()
    rows = list(csv.DictReader(text.splitlines()))
    topology = json.loads((harness.ROOT / "examples" / "jumps" / "topology.json").read_text())
    name = f"jumps_{uuid.uuid4().hex[:12]}"
    topology["application"], topology["sources"]["rows"]["topic"], topology["sinks"]["jumps"]["topic"] = name, f"{name}_in", name
    if arguments.kafka:
        topology["broker"] = {"kind": "kafka", "properties": {"bootstrap.servers": arguments.kafka}}
    options = ["--close-windows", "--set", "workers=2", "--set", f"commit.records={len(rows) // 20}"]
    with harness.Job(topology) as job:
        job.check("--strict")
        job.create_topics("--set", "retention.ms=-1", partitions=3)
        job.call("produce", f"{name}_in", job.write_file("rows.csv", text), "--key", "row")
        assert {record["partition"] for record in job.consume(f"{name}_in")} == {0, 1, 2}
        log = ""
        for kill in range(KILLS):
            log += kill_a_run(job, options, 4 + 3 * kill)
            if kill == 2:
                shutil.rmtree(job.folder / "jumps.state")
        log += job.run(*options)
        values = (json.loads(record["value"], parse_float=Decimal) for record in job.consume(name))
        results = sorted(tuple(value.values()) for value in values)
    assert "level=warn component=node" not in log and "late" not in log, log
    expected = largest_jumps(rows)
    assert results == expected, f"missing: {set(expected) - set(results)}\ntoo many: {set(results) - set(expected)}"
    print(f"{len(rows)} rows, {KILLS} kills: all {len(results)} results are right")


if __name__ == "__main__":
    main()
