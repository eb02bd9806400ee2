# SPDX-License-Identifier: Apache-2.0
"""Draws nodes that read a source from connector.py. Each function in `WEIGHTS` is like those of draw_nodes.py."""
from dataclasses import replace

import draw_keyed
import draw_plugins
from draw_nodes import grace_ms, join_key, join_node, ms


def lookup_node(drawing, left, right, params):
    params["type"] = drawing.random.choice(("inner", "left", "left"))
    keys = {"left": join_key(drawing, left), "right": "key"} if "history" in params else {}
    node, fields = join_node(drawing, "join_table", left, right, params, keys)
    return node, replace(left, fields=fields, own_width=False, placement="scattered")


def join_with_history(drawing):
    left = drawing.new_stream(keyed=drawing.chance(0.8))
    history_ms = grace_ms(drawing, left) + drawing.data.duration_ms(1, 1000)
    return lookup_node(drawing, left, drawing.changes(), {"history": ms(history_ms)})


def join_with_history_and_wait(drawing):
    """The changes arrive after the records of their time, but within `wait`."""
    left, right, lag_ms = drawing.new_stream(keyed=drawing.chance(0.8)), drawing.changes(), drawing.data.duration_ms(0, 3, 20)
    for record in drawing.job["records"][right.name]:
        record["arrival"] += lag_ms
    wait_ms = lag_ms + drawing.data.duration_ms(1, 10)
    node, flow = lookup_node(drawing, left, right, {"history": ms(max(grace_ms(drawing, left), 1)), "wait": ms(wait_ms)})
    return node, replace(flow, delay_ms=wait_ms, in_time_order=False)


def ordered_stream(drawing):
    records = sorted((record | {"arrival": record["timestamp_ms"]} for record in drawing.data.stream(keyed=True)),
                     key=lambda record: record["arrival"])
    return drawing.source(records, placement="hashed", in_time_order=True)


def join_in_order(drawing):
    """Without `history`, a record finds the row of its time if the job has run before, and no input is repartitioned."""
    node, flow = lookup_node(drawing, ordered_stream(drawing), drawing.changes(), {})
    return node | {"x-started": True}, flow


def plugin_lookup_in_order(drawing):
    """The same for a plugin. It has no `order`, since its table would bypass the sorter."""
    left = ordered_stream(drawing)
    params, _ = draw_plugins.draw_for(drawing, left, may_be_python=False)
    node, _ = join_node(drawing, "timed_with_table", left, drawing.changes(), params, {})
    return node | {"x-started": True}, replace(left, fields=draw_plugins.FIELDS)


def finished(drawing, node, flow, source):
    """Only sinks read the keyed plugin, since the results of a deletion have its time, which may be far from its place.

    Leat refuses a duration in `order` on Debezium's events, so they are drawn only in jobs without disorder.
    """
    node, flow = draw_keyed.finished(drawing, node, flow, may_fail=node["use"] == "keyed")
    if "order" in node and "format" in drawing.topology["sources"][source]:
        node["order"] = "time"
    return node, replace(flow, is_last=True)


def keyed_on_changes(drawing):
    flow = drawing.changes(drawing.data.disorder_ms, may_be_debezium=not drawing.data.disorder_ms)
    if drawing.chance(0.4):
        for record in drawing.job["records"][flow.name]:
            record["slot"] = 1
    node = {"use": "keyed", "from": flow.name, "params": draw_keyed.draw_params(drawing, flow)}
    node |= {"by": "key"} if drawing.chance(0.5) else {}
    return finished(drawing, node, flow, flow.name)


def keyed_pair_on_changes(drawing):
    left = drawing.new_stream(keyed=drawing.chance(0.8))
    right = drawing.changes(may_be_debezium=not drawing.data.disorder_ms)
    node, _ = join_node(drawing, "keyed_pair", left, right, draw_keyed.draw_params(drawing, left),
                        {"left": join_key(drawing, left), "right": "key"})
    return finished(drawing, node, left, right.name)


def checksum_of_changes(drawing):
    """It reads one source or two. Only sinks read it, as with a keyed plugin."""
    flows = [drawing.changes() for _ in range(drawing.random.randint(1, 2))]
    params = {"state": "(coalesce(state, 0) * 31 + coalesce(id, 7)) % 1009", "select": "SELECT state AS now FROM record"}
    node = {"use": "sql_keyed", "from": [flow.name for flow in flows], "params": params}
    return node | ({"by": "key"} if drawing.chance(0.5) else {}), replace(flows[0], fields={"now": "integer"}, is_last=True)


KEYED = {keyed_on_changes: 3, keyed_pair_on_changes: 4}
WEIGHTS = KEYED | {join_with_history: 4, join_with_history_and_wait: 2, join_in_order: 2, plugin_lookup_in_order: 3,
                   checksum_of_changes: 1.5}
