# SPDX-License-Identifier: Apache-2.0
"""The kind `emit`: the aggregates without a window get "emit": "commit", and each run may switch some of them."""
import itertools
import json
import random
import re
from dataclasses import replace

import draw_nodes
import harness
import ways
from data import START_MS
from draw import Drawing, SwarmDrawing, draw_job
from oracle_aggregate import SLIDING_FAILURE
from results import Table
from splitting import GrowingTrial, growing
from verdict import Judge

LAST_KEYS = [f"last{number}" for number in range(24)]  # Each partition gets one of these.


def expiring_table(drawing):
    """Totals with `ttl`, as a table. All partitions end at one time, "x-end", which decides the keys that are left.

    If other sources go on after it, a join waits for the keys that may still expire, so the job needs `--close-windows`."""
    keyed = drawing.chance(0.4)
    records = drawing.data.stream(keyed)
    ends_last = drawing.chance(0.5)
    others_end_ms = START_MS + drawing.data.span * drawing.data.unit_ms
    end_ms = (others_end_ms if ends_last else records[-1]["arrival"]) + drawing.data.duration_ms(1, 2, 5)
    last = {"value": drawing.data.value(end_ms), "timestamp_ms": end_ms, "arrival": end_ms}
    records += [last | {"key": key} for key in LAST_KEYS] if keyed else [last | {"key": "last", "slot": n} for n in range(4)]
    flow = drawing.source(records, placement="hashed" if keyed else "scattered", in_time_order=True)
    node, flow = draw_nodes.keyed_node(drawing, "aggregate", flow, {"ttl": draw_nodes.ms(drawing.data.duration_ms(8, 20, 40))})
    node |= {"x-end": end_ms} | ({} if ends_last else {"x-closes": True})
    if drawing.chance(0.2):
        node["params"]["columns"] = [draw_nodes.rank_column(drawing, flow, "row_number")]
        return node, replace(flow, fields={"ranked": "integer", "rank": "integer"}, is_table=True, placement="together")
    if drawing.chance(0.4):
        node["having"] = draw_nodes.failing(drawing, node, SLIDING_FAILURE, "1")
    choices = draw_nodes.SUMS + draw_nodes.EXTREMES + draw_nodes.LISTS + draw_nodes.BY_ARRIVAL
    return node, replace(flow, fields=draw_nodes.add_columns(drawing, node, flow, choices), is_table=True)


class ExpiryDrawing(Drawing):
    """The first node has a `ttl`, and the others often read its table."""

    NODE_COUNTS = 1, 2, 2, 3

    def __init__(self, seed):
        super().__init__(seed)
        self.data.disorder_ms = 0  # The oracle takes a record's timestamp for the stream time.
        self.weights |= dict.fromkeys((draw_nodes.totals_of_rows, draw_nodes.filtered_table, draw_nodes.join_tables), 30)

    def weights_at(self, place, _count):
        return self.weights if place else {expiring_table: 1}


def updating_nodes(topology):
    """A node with `ttl` needs "x-end", since the oracle otherwise compares each of its updates."""
    return [name for name, node in topology["operators"].items()
            if node["use"] == "aggregate" and ("x-end" in node or not node["params"].keys() & {"window", "ttl"})]


def feeds_ttl(topology, name):
    """Leat refuses "emit": "change" on such a node."""
    nodes = topology["operators"] | topology.get("repartitions", {})
    return any("ttl" in node.get("params", {}) or feeds_ttl(topology, other) for other, node in nodes.items()
               if re.search(rf'"{name}[".]', json.dumps(node["from"])))


def draw_emit_job(seed):
    """Every third job has records that fail, and every fifth has keys that expire."""
    drawing_class = (Drawing, SwarmDrawing)[seed % 2] if seed % 5 else ExpiryDrawing
    jobs = (draw_job(f"emit {seed}.{n}", drawing_class) for n in itertools.count())
    return next(job for job in jobs if updating_nodes(job["topology"])
                and (seed % 3 or any("on_error" in node for node in job["topology"]["operators"].values())))


class SwitchingJob(harness.Job):
    """Each process draws the `emit` of each node, so two instances may differ too."""

    def __init__(self, topology, events):
        super().__init__(topology)
        self.events = events
        self.others = {name: ["update"] + ["change"] * 2 * (not feeds_ttl(topology, name)) for name in updating_nodes(topology)}
        self.chance = random.Random(str(topology["operators"].keys()))

    def switches(self, command):
        chosen = {name: self.chance.choice(others) for name, others in self.others.items()
                  if command == "run" and self.chance.random() < 0.5}
        self.events.update(f"switches to {emit}" for emit in chosen.values())
        return [word for name, emit in chosen.items() for word in ("--set", f"operators.{name}.params.emit={emit}")]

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

    def choose_ways(self, job, seed, report):
        chosen = super().choose_ways(job, seed, report)
        return [*chosen, growing(ways.draw_way(job, -seed), job, seed)]
