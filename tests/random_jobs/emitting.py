# SPDX-License-Identifier: Apache-2.0
"""The kind `emit`: the aggregates without a window get "emit": "commit", and each run may switch some of them back."""
import itertools
import random

import harness
import ways
from draw import Drawing, SwarmDrawing, draw_job
from results import Table
from splitting import GrowingTrial, growing
from verdict import Judge


def updating_nodes(topology):
    """A node with `ttl` is left out, since the oracle compares each of its updates."""
    return [name for name, node in topology["operators"].items()
            if node["use"] == "aggregate" and not node["params"].keys() & {"window", "ttl"}]


def draw_emit_job(seed):
    """Every third job has records that fail."""
    jobs = (draw_job(f"emit {seed}.{n}", (Drawing, SwarmDrawing)[seed % 2]) for n in itertools.count())
    return next(job for job in jobs if updating_nodes(job["topology"])
                and (seed % 3 or any("on_error" in node for node in job["topology"]["operators"].values())))


class SwitchingJob(harness.Job):
    """Each process draws the `emit` of each node, so two instances may differ too."""

    def __init__(self, topology, events):
        super().__init__(topology)
        self.nodes, self.events = updating_nodes(topology), events
        self.chance = random.Random(str(topology["operators"].keys()))

    def switches(self, command):
        names = [name for name in self.nodes if command == "run" and self.chance.random() < 0.25]
        self.events["switches"] += len(names)
        return [word for name in names for word in ("--set", f"operators.{name}.params.emit=update")]

    def call(self, command, *words, **options):
        return super().call(command, *words, *self.switches(command), **options)

    def start(self, command, *words, **options):
        return super().start(command, *words, *self.switches(command), **options)


class EmitTrial(GrowingTrial):
    def create_program(self):
        return SwitchingJob(self.file(), self.events)

    def file(self):
        file = super().file()
        for name in updating_nodes(self.topology):
            node = file["operators"][name]
            file["operators"][name] = node | {"params": node["params"] | {"emit": "commit"}}
        return file


class EmitJudge(Judge):
    trial_class = EmitTrial

    def expected(self, job):
        """The number of a table's updates now depends on the commits."""
        return {topic: Table(rows) if isinstance(rows, Table) else rows for topic, rows in super().expected(job).items()}

    def choose_ways(self, job, seed, report, is_passed, in_one_run):
        chosen = super().choose_ways(job, seed, report, is_passed, in_one_run)
        return chosen + [growing(ways.draw_way(job, -seed, in_one_run), job, seed)] * (not in_one_run)
