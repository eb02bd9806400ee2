# SPDX-License-Identifier: Apache-2.0
"""Draws nodes with the users' plugins of plugins/: what they do, what they declare, and their place in a job."""
from dataclasses import replace

import draw_sql
from draw_nodes import join_key, join_node, keyed_node, ms, ordered

INT64_MAX = 2**63 - 1
FIELDS = {"cause": "text", "seen": "integer", "checksum": "integer", "at": "integer"}
BEHAVIOURS = {"timeout": 4, "chain": 2, "expiry": 3, "flush": 4, "flush and timers": 2, "no timers": 1}


def timers_give_results(params):
    return params.get("reports", 0) > 0 or "every" in params


def draw_behaviour(random, timeout_ms, every_ms):
    (kind,) = random.choices(list(BEHAVIOURS), BEHAVIOURS.values())
    params = {"passes": kind in ("expiry", "no timers") or random.random() < 0.3}
    if kind not in ("flush", "no timers"):
        reports = {"timeout": 1, "chain": random.randint(2, 4), "expiry": 0}.get(kind, random.randint(0, 2))
        params |= {"timeout": ms(timeout_ms), "next_record": random.choice(("moves", "keeps", "cancels")), "reports": reports}
    if kind.startswith("flush"):
        params |= {"every": ms(every_ms), "tick_clears": random.random() < 0.7}
    return params


def draw_declarations(random, params, grace_ms):
    """Only what is true of the behaviour is declared. Any part of it may be left out."""
    if random.random() < 0.15:
        return {}
    uses = ("expires", "expires", "releases") if "timeout" in params else ("unused", "unused")
    declared = {"time": random.choice(("absent", *(("releases",) * 3 if timers_give_results(params) else uses))),
                "input": random.choice(("absent", "any", "any", "ordered", "ordered")),
                "keeps_key": random.random() < 0.5, "at_close": not params["passes"] and random.random() < 0.5}
    if declared["input"] != "absent":
        declared["grace_ms"] = random.choice((-1, 0, grace_ms, grace_ms, INT64_MAX, INT64_MAX))
    return declared


def draw_plugin(random, timeout_ms, every_ms, grace_ms, may_be_python=True):
    """The parameters of plugins/timed.c, and the further keys that its node needs."""
    params = draw_behaviour(random, timeout_ms, every_ms)
    if may_be_python and "every" not in params and random.random() < 0.25:
        return params | {"time": "releases", "input": "ordered"}, {"x-python": "timed.py"}
    params |= draw_declarations(random, params, grace_ms)
    is_unsorted = params.get("time") == "unused" and params["input"] != "ordered"
    return params, {"order": "time"} if is_unsorted else {}


# ---- Nodes for the oracle. Each function is like those of draw_nodes.py. ----

def draw_for(drawing, flow, may_be_python=True):
    duration_ms = drawing.data.duration_ms
    params, keys = draw_plugin(drawing.random, duration_ms(2, 5, 12, 30), duration_ms(3, 10, 25), duration_ms(1, 4, 20),
                               may_be_python)
    return params | {"field": draw_sql.field(drawing, flow, "integer") or "absent"}, keys


def in_time(drawing, node, flow):
    """Gives the node its records in order, and returns the flow of its results."""
    # Like sql_keyed, python_keyed needs a duration in `order` for any delay.
    flow = ordered(drawing, node, flow, has_timers="x-python" in node)
    grace_ms = node["params"].get("grace_ms", -1)
    if "order" not in node and node["params"].get("input") == "any" and 0 < grace_ms < INT64_MAX and flow.delay_ms:
        node["x-lag"] = min(grace_ms, flow.delay_ms)
    return replace(flow, fields=FIELDS)


def timed(drawing):
    flow = drawing.streams()
    if isinstance(flow.name, str) and drawing.chance(0.12):
        flow = drawing.merged(flow, drawing.new_stream(keyed=drawing.chance(0.7)))
    params, keys = draw_for(drawing, flow)
    node, flow = keyed_node(drawing, "timed", flow, params)
    node |= keys
    return node, in_time(drawing, node, flow)


def timed_on_one_partition(drawing):
    """It has no `by`. With all records in one partition, its ticks and the end of its input are determined all the same."""
    records = [record | {"slot": 1} for record in drawing.data.stream(keyed=True)]
    flow = drawing.source(records, placement="together", disorder_ms=drawing.data.disorder_ms,
                          in_time_order=drawing.data.disorder_ms == 0)
    params, keys = draw_for(drawing, flow)
    node = {"use": "timed", "from": flow.name, "params": params} | keys
    if drawing.chance(0.2):
        node["where"] = draw_sql.condition(drawing, flow)
    return node, in_time(drawing, node, flow)


def timed_with_table(drawing):
    """The rows must not move the time, nor let a record overtake a timer."""
    left = drawing.stream()
    right = drawing.source(drawing.data.refreshed_table(), placement="hashed") if drawing.chance(0.6) else drawing.loaded_table()
    params, keys = draw_for(drawing, left, may_be_python=False)
    node, _ = join_node(drawing, "timed_with_table", left, right, params, {"left": join_key(drawing, left), "right": "key"})
    node |= keys
    return node, in_time(drawing, node, replace(left, placement="hashed", own_width=False))


def rekeyed_in_python(drawing):
    flow = drawing.streams()
    statement = f"SELECT {draw_sql.field(drawing, flow, 'group', 'text') or 'absent'} AS key FROM record"
    node = {"use": "sql", "from": flow.name, "params": {"select": statement}, "x-python": "rekey.py"}
    return node, replace(flow, placement="scattered")


WITH_STATE = {timed: 5, timed_on_one_partition: 0.5, timed_with_table: 1.5}
WEIGHTS = WITH_STATE | {rekeyed_in_python: 0.5}
