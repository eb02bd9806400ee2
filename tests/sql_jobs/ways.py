# SPDX-License-Identifier: Apache-2.0
"""Runs a job in one way. Each function in WAYS returns the final rows of each view with a sink, the log, and the
arrivals after which the job has seen the end of its input."""
import itertools
import json
import math
import shutil
import subprocess
import threading
import time

import fine
import harness
import upserts
from sources import SPAN_SECONDS, START_MS


def lines_of(records):
    return [{"key": record.get("sent_key", record["key"]), "value": harness.text_of(value),
             "timestamp_ms": record["timestamp_ms"], "headers": record.get("headers", [])}
            for record in records for value in (record["value"], *record.get("others", ()))]


def parsed(text):
    return json.loads(text, parse_float=fine.Number)


def with_try(job, program, _):
    inputs = [f"--input={source.name}={program.write_file(source.name, harness.json_lines(lines_of(source.records)))}"
              for source in job.sources]
    done = program.call("try", "--format", "json", "--output", "json", *inputs)
    results = list(map(parsed, done.stdout.splitlines()))
    return {view.name: [result["value"] for result in results if result["node"] == f"out_{view.name}"]
            for view in job.sinks}, done.stderr, []


def final_rows(program, view, skipped=0):
    if view.primary_key:
        return upserts.rows(program, view)
    return rows_of(view, program.consume(f"out_{view.name}")[skipped:])


def rows_of(view, records):
    if not view.is_table:
        return [record["value"] and parsed(record["value"]) for record in records]
    return [parsed(value) for value in {record["key"]: record["value"] for record in records}.values() if value is not None]


def kill(program, options, steps):
    """Kills a run after so many steps of its transactions, and returns its log. A small pipe keeps it from getting ahead."""
    process = program.start("run", "--until-end", "--debug", "transaction", *options, stderr=subprocess.PIPE, pipesize=4096)
    watchdog = threading.Timer(harness.HANG_SECONDS, process.terminate)
    watchdog.start()
    log = b""
    for line in process.stderr:
        log += line
        steps -= b"component=transaction" in line
        if steps == 0:
            process.kill()
    process.wait()
    watchdog.cancel()
    return log.decode(errors="replace")


def produce(job, program, chance, partitions, span):
    for source in job.sources:
        if lines := lines_of(record for record in source.records if span[0] < record["arrival"] <= span[1]):
            program.produce(source.name, [line if source.is_table else line | {"partition": chance.randrange(partitions)}
                                          for line in lines], "--transactional")


def after_first_run(job, program, chance, is_live):
    """The first run gets only the early tables. All else is a backlog for the next run, or comes in parts while that runs."""
    partitions = chance.randint(1, 4)
    program.create_topics("--set", "retention.ms=-1", partitions=partitions)
    produce(job, program, chance, partitions, (0, START_MS - 1))
    log = program.run()
    if is_live:
        # One topic is written after the other. However long that takes, the second must not count as idle.
        options = [word for source in job.sources for word in ("--set", f"sources.{source.name}.idle=1h")]
        file = program.folder / "live.log"
        with file.open("w") as stderr:
            process = program.start("run", *options, stderr=stderr)
        harness.wait_until(lambda: "component=runtime starting" in file.read_text(), file.read_text)
        cuts = sorted(START_MS + chance.randrange(SPAN_SECONDS * 1000) for _ in "12")
        for span in itertools.pairwise([START_MS - 1, *cuts, math.inf]):
            produce(job, program, chance, partitions, span)
            time.sleep(chance.choice((0, 0.3)))
        process.terminate()
        code = process.wait(harness.HANG_SECONDS)
        assert code == 0, f"exit code {code}, not 0\n{file.read_text()}"
        log += file.read_text()
    else:
        produce(job, program, chance, partitions, (START_MS - 1, math.inf))
    log += program.run("--close-windows")
    return {view.name: final_rows(program, view) for view in job.sinks}, log, []


def on_broker(job, program, chance, cuts, kills):
    """Each round produces the records that arrive up to a time, and runs the job to their end."""
    partitions, log = chance.randint(1 if cuts else 2, 4), ""
    program.create_topics("--set", "retention.ms=-1", partitions=partitions)
    arrivals = [record["arrival"] for source in job.sources for record in source.records]
    ends = [*sorted(chance.choices(arrivals, k=cuts)), max(arrivals) + 1]
    for begin, end in zip([0, *ends], ends, strict=False):
        produce(job, program, chance, partitions, (begin, end))
        # A short session lets the group go on soon after a kill.
        settings = (f"workers={chance.randint(1, 3)}", f"commit.records={chance.choice((3, 10) if kills else (10, 1000))}",
                    "broker.session_timeout=300ms")
        options = [word for setting in settings for word in ("--set", setting)]
        for _ in range(kills):
            log += kill(program, options, chance.randint(1, 80))
            if chance.random() < 0.3:
                shutil.rmtree(program.folder / "state", ignore_errors=True)
        log += program.run(*options, *["--close-windows"] * (end == ends[-1]))
    return {view.name: final_rows(program, view) for view in job.sinks}, log, ends


WAYS = {
    "try": with_try,
    "partitions": lambda job, program, chance: on_broker(job, program, chance, cuts=0, kills=0),
    "runs": lambda job, program, chance: on_broker(job, program, chance, cuts=chance.randint(1, 3), kills=0),
    "later": lambda job, program, chance: after_first_run(job, program, chance, is_live=chance.random() < 0.5),
    "kills": lambda job, program, chance: on_broker(job, program, chance, cuts=chance.randint(0, 1), kills=chance.randint(1, 2)),
}
