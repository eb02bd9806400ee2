# SPDX-License-Identifier: Apache-2.0
"""Exports a job while input keeps coming, live or after a kill. Then it and an imported copy end the input."""
import math

import busy_export
from sources import SPAN_SECONDS, START_MS
from ways import final_rows, produce, rows_of


def with_backup(job, program, chance):
    """Returns what the functions of ways.py do, and then the final rows of the copy."""
    partitions, is_live = chance.randint(1, 3), chance.random() < 0.6
    on_topics = [view for view in job.sinks if not view.primary_key]
    for view in on_topics:
        program.create_topics(f"out_{view.name}", "--set", "retention.ms=-1")
    program.create_topics("--set", "retention.ms=-1", partitions=partitions)
    cut = START_MS + SPAN_SECONDS * chance.randint(500, 900)
    produce(job, program, chance, partitions, (0, cut))
    group = ["--set", f"workers={chance.randint(1, 3)}", "--set", "broker.session_timeout=300ms"]
    # One topic is written after the other. However long that takes, the second must not count as idle.
    settings = [f"commit.records={chance.choice((3, 10))}", *(f"sources.{source.name}.idle=1h" for source in job.sources)]
    options = [*group, *(word for setting in settings for word in ("--set", setting))]
    options += ["--until-end", "--close-windows"] * (cut == math.inf)
    log = busy_export.export(program, options, is_live, chance.randint(1, 30),
                             lambda: produce(job, program, chance, partitions, (cut, math.inf)))
    log += program.run(*group, "--close-windows")
    original = {view.name: program.consume(f"out_{view.name}") for view in on_topics}
    rows = {view.name: final_rows(program, view) for view in job.sinks}
    program.call("import", busy_export.DIRECTORY, "--rewind", "--execute")
    log += program.run("--close-windows")
    inexact = busy_export.stateless_nodes(program) if is_live else set()
    copy = {name: busy_export.results_of_copy(program, f"out_{name}", records, f"out_{name}" in inexact)
            for name, records in original.items()}
    return rows, log, [], {view.name: final_rows(program, view) if view.primary_key else rows_of(view, copy[view.name])
                           for view in job.sinks}
