# SPDX-License-Identifier: Apache-2.0
"""The kind `many`: jobs that begin with `join_many`. Further joins, totals and filters read its results or its inputs."""
import json
import random

import draw_nodes
import draw_sql
import harness
import ways
from backups import BackupJudge, BackupTrial
from data import START_MS
from draw import Drawing, draw_job
from draw_nodes import Flow
from emitting import EmitTrial
from splitting import GrowingTrial, growing
from verdict import Judge


def wide_table(drawing):
    """It has up to some hundred rows, so that one join key may have more than a batch of them."""
    dice, data = drawing.random, drawing.data
    row_count = dice.choice((4, 12, 12, 40, 300))
    form = dice.choice(("{}", "{}", '{{"id":{}}}', "[{}", "{:k>300}"))
    step_ms = max(data.span * data.unit_ms // (2 * row_count), 1)
    records = []
    for number in range(2 * row_count):
        time_ms = START_MS + number * step_ms
        value = json.loads(data.value(time_ms))
        value.pop("padding", None)
        record = {"key": form.format(dice.randrange(row_count)), "value": None if drawing.chance(0.15) else json.dumps(value)}
        record = dice.choice(records) if records and drawing.chance(0.1) else record  # It may repeat the present row.
        records.append(record | {"timestamp_ms": time_ms, "arrival": time_ms})
    flow = drawing.source(records)
    return Flow(flow.name, flow.fields, is_table=True, placement="hashed")


def join_keys(drawing, left, right):
    def both(form):
        return [form(draw_sql.field(drawing, flow, "group") or "key", draw_sql.field(drawing, flow, "integer") or "1")
                for flow in (left, right)]

    forms = (lambda group, _: group, lambda group, _: group, lambda _, number: f"{number} % 3",
             lambda group, number: [group, f"{number} % 2"], lambda _, number: f"CASE WHEN {number} IS NOT NULL THEN 'all' END")
    keys = both(drawing.random.choice(forms))
    return {"left": keys[0], "right": "key" if drawing.chance(0.1) else keys[1]}


def draw_failures(drawing, node, inputs):
    """A result fails by its key alone, since an earlier result of that key would stay otherwise."""
    numbers = [draw_sql.field(drawing, flow, "integer") or "1" for flow in inputs.values()]
    if drawing.chance(0.25):
        condition = " + ".join(f"{side}.{number}" if number != "1" else "1" for side, number in zip(inputs, numbers, strict=True))
        node["params"]["on"] = draw_nodes.failing(drawing, node, f"({condition}) % 5 = 0", f"({node['params'].get('on', '1')})")
    if drawing.chance(0.15):
        node["having"] = draw_nodes.failing(drawing, node, "length(key) % 3 = 0", "1")
    for (side, flow), number in zip(inputs.items(), numbers, strict=True):
        is_plain_source = isinstance(flow.name, str) and drawing.topology["sources"].get(flow.name, {}).keys() == {"topic"}
        if is_plain_source and isinstance(node["by"][side], str) and node["by"][side] != "key" and drawing.chance(0.15):
            node["by"][side] = draw_nodes.failing(drawing, node, f"{number} % 5 = 0", node["by"][side])


def join_many(drawing):
    inputs = {"left": drawing.table(), "right": drawing.table()}
    fields = {f"{side}.{name}": kind for side, flow in inputs.items() for name, kind in flow.fields.items()}
    flow = Flow("", fields, is_table=True)
    node = {"use": "join_many", "from": {side: one.name for side, one in inputs.items()},
            "by": join_keys(drawing, *inputs.values()),
            "params": {"type": drawing.random.choice(("inner", "left", "outer", "exists"))}}
    if drawing.chance(0.5) and any(kind == "text" for kind in fields.values()):
        node["params"]["on"] = draw_sql.condition(drawing, flow)
    if where := {side: draw_sql.condition(drawing, one) for side, one in inputs.items() if drawing.chance(0.2)}:
        node["where"] = where
    draw_failures(drawing, node, inputs)
    if not any(one.disorder_ms for one in inputs.values()) and draw_nodes.forked(drawing).chance(0.15):
        node["order"] = "time"
    if node["params"]["type"] == "exists":
        flow = Flow("", {name: kind for name, kind in fields.items() if name.startswith("left.")}, is_table=True)
    return node, flow


class ManyDrawing(Drawing):
    NODE_COUNTS = 1, 2, 2, 3, 3, 4

    def __init__(self, seed):
        super().__init__(seed)
        self.weights = {join_many: 5, draw_nodes.totals_of_rows: 2, draw_nodes.join_tables: 1, draw_nodes.filtered_table: 0.5}

    def new_table(self):
        return wide_table(self) if self.chance(0.6) else super().new_table()

    def weights_at(self, place, _count):
        return self.weights if place else {join_many: 1}


def draw_many_job(seed):
    return draw_job(f"many {seed}", ManyDrawing)


def draw_way(job, seed):
    """Large tables have tens of thousands of results, and a commit for each would pass the limit for a hang."""
    way = ways.draw_way(job, seed)
    if sum(map(len, job["records"].values())) > 500 and way["settings"].get("commit.records", 10) < 10:
        way["settings"]["commit.records"] = 10
    return way


class ManyJudge(Judge):
    """Each job also runs with a split, or with an export in the midst of its work. A way with "merges" holds totals back."""

    def __init__(self, kafka=None):
        super().__init__(kafka)
        # A join of a join's results with themselves may take half a minute of CPU time, while many jobs share a core.
        harness.HANG_SECONDS = 600

    def try_way(self, job, way):
        self.trial_class = BackupTrial if "backup" in way else EmitTrial if "merges" in way else GrowingTrial
        return super().try_way(job, way)

    def choose_ways(self, job, seed, report):
        moved = BackupJudge().choose_ways(job, seed, report) if seed % 3 == 0 else [growing(draw_way(job, -seed), job, seed)]
        return [draw_way(job, seed) | {"merges": True}, *moved,
                random.Random(seed).choice((ways.TEST, ways.TRY))]
