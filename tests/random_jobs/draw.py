# SPDX-License-Identifier: Apache-2.0
"""Draws a job, node by node. A job is plain data: its "topology", and the "records" of each source.

Only what the manual determines is drawn. For that each output has the facts of a `Flow`, and each node gets the `by`, `grace`
and `order` that the manual asks for, often exactly. The oracle then sees the node, and refuses it if the records leave a choice.
"""
import copy
import dataclasses
import random

import connector
import data
import draw_deletions
import draw_keyed
import draw_nodes
import draw_plugins
import draw_sql
from draw_nodes import Flow
from oracle import Oracle, expected, feeds_of, needs_keys
from oracle_deletions import OpenPlace
from results import Undetermined

MOST_RESULTS = 800


class Drawing:
    """A job that is being drawn."""

    NODE_COUNTS = 1, 2, 2, 3, 3, 4, 5
    CONNECTED = 0.5  # The share of the tables that come from a connector.

    def __init__(self, seed):
        self.random = random.Random(f"job {seed}")
        self.data = data.Data(self.random)
        self.topology = {"sources": {}, "repartitions": {}, "operators": {}, "sinks": {}}
        self.job = {"topology": self.topology, "records": {}}
        self.oracle = Oracle(self.job)
        self.flows = []
        self.name_count = 0
        self.weights = draw_nodes.WEIGHTS | draw_plugins.WEIGHTS

    def chance(self, probability):
        return self.random.random() < probability

    def add(self, section, definition):
        self.name_count += 1
        name = f"{section[0]}{self.name_count}"
        self.topology[section][name] = definition
        return name

    # ---- Inputs ----

    def source(self, records, **facts):
        name = self.add("sources", {})
        self.topology["sources"][name]["topic"] = name
        self.job["records"][name] = records
        return Flow(name, data.FIELDS, **facts)

    def changes(self, disorder_ms=0, shift_ms=0, may_be_debezium=True):
        """A source with a time field and deletions. Only one node may read it, for which `results_of` may remove deletions."""
        keys, records = connector.send(self.data, connector.draw_changes(self.data, disorder_ms, shift_ms), may_be_debezium)
        flow = self.source(records, placement="hashed", disorder_ms=disorder_ms, in_time_order=disorder_ms == 0)
        self.topology["sources"][flow.name] |= keys
        return flow

    def new_table(self):
        flow = self.changes() if self.chance(self.CONNECTED) else self.source(self.data.table())
        return Flow(flow.name, flow.fields, is_table=True, placement="hashed")

    def loaded_table(self):
        if not self.chance(self.CONNECTED):
            return self.source(self.data.loaded_table(), placement="hashed")
        flow = self.changes(shift_ms=self.data.shift_ms())
        for record in self.job["records"][flow.name]:
            record["arrival"] = 0
        return flow

    def stream(self):
        """Mostly the newest stream, so that jobs grow deep."""
        streams = [flow for flow in self.flows if not flow.is_table]
        if streams and self.chance(0.85):
            return streams[-1] if self.chance(0.6) else self.random.choice(streams)
        return self.new_stream(keyed=self.chance(0.4))

    def new_stream(self, keyed):
        flow = self.source(self.data.stream(keyed), placement="hashed" if keyed else "scattered",
                           disorder_ms=self.data.disorder_ms, in_time_order=self.data.disorder_ms == 0)
        if self.chance(0.5):
            self.topology["sources"][flow.name]["timestamp"] = "t"
        self.flows.append(flow)
        return flow

    def streams(self):
        """One stream, or two that are merged."""
        one = self.stream()
        return one if self.chance(0.85) else self.merged(one, self.stream())

    def merged(self, one, other):
        """It is only the first stream if the two do not fit together."""
        shared = {name: kind for name, kind in one.fields.items() if other.fields.get(name) == kind}
        if one.name == other.name or not shared or one.own_width or other.own_width:
            return one
        delay_ms, disorder_ms = max(one.delay_ms, other.delay_ms), max(one.disorder_ms, other.disorder_ms)
        return Flow([one.name, other.name], shared, placement="hashed" if one.placement == other.placement == "hashed"
                    else "scattered", disorder_ms=disorder_ms, delay_ms=delay_ms, in_time_order=delay_ms + disorder_ms == 0)

    def table(self, may_be_mixed=True):
        tables = [flow for flow in self.flows if flow.is_table]
        if tables and self.chance(0.7):
            return self.random.choice(tables)
        if may_be_mixed and self.chance(0.5) and (flow := self.rekeyed_stream()):
            return flow
        flow = self.new_table()
        if may_be_mixed and self.chance(0.2):
            return dataclasses.replace(flow, name=[flow.name, self.new_table().name], is_mixed=True)
        return flow

    def rekeyed_stream(self):
        """A table whose row is the last record of a stream with that new key."""
        flow = self.stream()
        key = draw_sql.field(self, flow, "group")
        if key is None or flow.disorder_ms or flow.delay_ms:
            return None
        statement = f"SELECT {key} AS key FROM record WHERE {key} <> ''"
        name = self.add("operators", {"use": "sql", "from": flow.name, "params": {"select": statement}})
        return Flow(self.add("repartitions", {"from": name}), flow.fields, is_table=True, is_mixed=True, placement="hashed")

    # ---- Nodes ----

    def add_clauses(self, node, flow):
        """Draws `having` and `select`, and returns the flow after them."""
        is_table_of_ranks = flow.is_table and node["use"] == "aggregate" and "rank" in flow.fields
        if self.chance(0.15) and not is_table_of_ranks:
            node.setdefault("having", draw_sql.condition(self, flow))
        if self.chance(0.75):
            return flow
        names = self.random.sample(list(flow.fields), min(len(flow.fields), 4))
        node["select"] = [f"{name} AS f{i}" for i, name in enumerate(names)] + [f"{draw_sql.integer(self, flow)} AS computed"]
        fields = {f"f{i}": flow.fields[name] for i, name in enumerate(names)}
        return dataclasses.replace(flow, fields=fields | {"computed": "integer"})

    def weights_at(self, _place, _count):
        """How often each kind of node is drawn, for this place in a job of `count` nodes."""
        return self.weights

    def results_of(self, name):
        """A deletion whose place would leave the results open is taken out of its source, with the tombstone after it."""
        while True:
            try:
                return self.oracle.output(name)
            except OpenPlace as error:
                records = self.job["records"][error.change.source]
                removed = records[error.change.offset]["key"], error.change.arrival, None
                records[:] = [record for record in records if (record["key"], record["arrival"], record["value"]) != removed]
                for outdated in (error.change.source, *self.topology["repartitions"]):
                    self.oracle.outputs.pop(outdated, None)

    def try_node(self, weights):
        """A node that is refused stays in the topology, until `prune` finds that nothing reads it."""
        (draw_node,) = self.random.choices(list(weights), weights.values())
        node, flow = draw_node(self)
        flow = dataclasses.replace(self.add_clauses(node, flow), name=self.add("operators", node))
        try:
            if not 0 < len(self.results_of(flow.name)) <= MOST_RESULTS:
                return None
        except Undetermined:
            return None
        self.flows += [] if flow.is_last else [flow]
        return flow.name


class SwarmDrawing(Drawing):
    """A longer job that favours a few kinds of nodes and some rare options, so that these meet each other (swarm testing)."""

    NODE_COUNTS = 3, 4, 5

    def __init__(self, seed):
        super().__init__(seed)
        self.probabilities = {}
        self.weights |= dict.fromkeys(self.random.choices(list(self.weights), self.weights.values(), k=3), 100)

    def chance(self, probability):
        """Choices of one probability are all favoured in a job, or none of them is."""
        raised = self.random.choice((probability, max(probability, 0.6)))
        return super().chance(self.probabilities.setdefault(probability, raised))


class PluginDrawing(Drawing):
    """Mostly a chain of nodes, one of which is a user's plugin with state. The others are often windows or further plugins."""

    NODE_COUNTS = 1, 2, 2, 2, 3, 3
    PLUGINS = draw_plugins.WITH_STATE

    def __init__(self, seed):
        super().__init__(seed)
        self.place = self.random.randrange(6)
        self.weights |= {draw_nodes.window: 45, draw_plugins.timed: 12, draw_plugins.rekeyed_in_python: 3}

    def stream(self):
        streams = [flow for flow in self.flows if not flow.is_table]
        return streams[-1] if streams and self.chance(0.8) else super().stream()

    def weights_at(self, place, count):
        return self.PLUGINS if place == self.place % count else self.weights


class KeyedDrawing(PluginDrawing):
    """The plugin is a keyed one. The other nodes are often windows, joins or further keyed plugins."""

    PLUGINS = draw_keyed.WEIGHTS | dict.fromkeys(draw_deletions.KEYED, 1)

    def __init__(self, seed):
        super().__init__(seed)
        self.weights |= {draw_nodes.window: 20, draw_nodes.join_streams: 12, draw_plugins.timed: 4, draw_keyed.keyed: 35,
                         draw_keyed.keyed_pair: 8}


class DeletionDrawing(Drawing):
    """The first node reads deletions with a time field."""

    NODE_COUNTS = 1, 1, 1, 2
    CONNECTED = 1
    READERS = draw_deletions.WEIGHTS | {draw_nodes.join_table: 1.5, draw_nodes.join_tables: 1.5, draw_nodes.totals_of_rows: 1,
                                        draw_nodes.filtered_table: 0.3, draw_plugins.timed_with_table: 1}

    def weights_at(self, place, _count):
        return self.weights if place else self.READERS


def both(condition, other):
    return f"({condition}) AND {other}" if condition and other else condition or other


def set_guard(node, where):
    """The key "x-where" keeps the `where` that the node had without its guard."""
    if where and where != node.get("where"):
        node |= {"x-where": node.get("where"), "where": where}


def guard_keys(node, chance):
    """A node that needs keys fails a record whose `by` is NULL. It skips those, or leaves them out by `where`."""
    if not needs_keys(node) or "by" not in node or "x-where" in node or node.get("on_error") == "skip":
        return
    if node["use"] in ("distinct", "sql_keyed") and "on_error" not in node and node["by"] != "key" and chance.random() < 0.3:
        node["on_error"] = "skip"
        return

    def guarded(by, where):
        may_lack_key = node.keys() & {"on_error", "x-python"}
        items = [item for item in ([by] if isinstance(by, str) else by) if item != "key" or may_lack_key]
        return both(where, " AND ".join(f"({item}) IS NOT NULL" for item in items))

    if isinstance(node["by"], dict):
        before = node.get("where", {})
        where = before | {side: text for side, by in node["by"].items() if (text := guarded(by, before.get(side)))}
    else:
        where = guarded(node["by"], node.get("where"))
    set_guard(node, where)


def guard_join(node):
    """A join fails a record that it would drop for its null or empty key, unless its input has `by`."""
    kind = node["params"].get("type", "inner")
    dropping = {"join_streams": {"inner": ("left", "right"), "left": ("right",)}, "join_table": {"inner": ("left",)}}
    sides = [side for side in dropping.get(node["use"], {}).get(kind, ()) if side not in node.get("by", {})]
    if sides and "key" not in node["params"] and "x-where" not in node:
        before = node.get("where", {})
        set_guard(node, before | {side: both(before.get(side), "key <> ''") for side in sides})


def leave_out_defaults(name, node):
    """The choices follow from the node alone, so they are the same in each copy of the job."""
    chance = random.Random(f"{name} {node.get('by')} {node['params'].get('columns')}")
    if chance.random() < 0.7 and node["params"].get("grace") == "0ms" and not node.get("x-late"):
        del node["params"]["grace"]
    guard_keys(node, chance)


def prune(job, names):
    """A copy of the job with a sink for each of these nodes, and only what they need."""
    topology = job["topology"]
    nodes = topology["sources"] | topology["repartitions"] | topology["operators"]
    needed = list(names)
    for name in needed:
        needed += [feed for feed in feeds_of(nodes[name]) if feed not in needed]
    kept = {section: {name: copy.deepcopy(node) for name, node in topology[section].items() if name in needed}
            for section in ("sources", "repartitions", "operators")}
    lacks_keys = any(not record["key"] or '""' in (record["value"] or "")
                     for name in kept["sources"] for record in job["records"][name])
    kept["sinks"] = {f"to_{name}": {"topic": f"from_{name}", "from": name} for name in names}
    for name, node in kept["operators"].items():
        leave_out_defaults(name, node)
        if lacks_keys:
            guard_join(node)
        if node.get("x-late"):
            kept["sinks"][f"late_{name}"] = {"topic": f"late_{name}", "from": f"{name}.late"}
        if node.get("on_error") == "dead_letter":
            kept["dead_letter"] = "failed"
    return {"topology": kept, "records": {name: job["records"][name] for name in kept["sources"]}}


def is_spoilt_by_guards(job):
    """The guards of `prune` leave records out after the nodes were drawn, so the job may no longer have a single result."""
    if not any("x-where" in node for node in job["topology"]["operators"].values()):
        return False
    try:
        expected(job)
    except Undetermined:
        return True
    return False


def draw_job(seed, drawing_class=Drawing):
    drawing = drawing_class(seed)
    count, names = drawing.random.choice(drawing.NODE_COUNTS), []
    while len(names) < count:
        names += filter(None, [drawing.try_node(drawing.weights_at(len(names), count))])
    job = prune(drawing.job, names)
    read = {feed for section in ("repartitions", "operators") for node in job["topology"][section].values()
            for feed in feeds_of(node)}
    job = prune(job, [name for name in names if name not in read or drawing.chance(0.2)])
    return draw_job(f"{seed} again", drawing_class) if is_spoilt_by_guards(job) else job
