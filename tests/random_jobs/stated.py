# SPDX-License-Identifier: Apache-2.0
"""Decides which keys the file of a job states. The oracle always sees them all.

About half of the nodes leave out the `table`, `by` and `order` that Leat sets by itself. The choice takes no random number, so a
seed draws the same job either way.
"""
import re
import zlib

import user_plugins
from oracle import feeds_of


def is_table_node(node):
    return node.get("table") or node["params"].get("table")


def gives_rows(topology, feed):
    """Whether the manual calls this feed a table whose key names its rows."""
    if not isinstance(feed, str):
        return False
    if feed in topology["sources"]:
        return "unwrap" in topology["sources"][feed].get("format", {})
    node = topology["operators"].get(feed, {"use": None})
    if node["use"] == "aggregate":
        return "window" not in node["params"] or node["params"].get("window_key", False)
    return node["use"] in ("join_tables", "join_many") or (node["use"] == "sql" and is_table_node(node))


def leaves_out(topology, name):
    return zlib.crc32(f"{name} {len(topology['operators'])}".encode()) % 2


def asks_for_table(topology, name):
    """An aggregate that leaves out `table` relies on its input for it."""
    node = topology["operators"][name]
    if node["use"] == "aggregate":
        return is_table_node(node) and not (leaves_out(topology, name) and table_is_implied(topology, name, node))
    return node["use"] in ("join_tables", "join_many")


def table_is_implied(topology, name, node):
    if node["use"] == "aggregate":
        return gives_rows(topology, node["from"]) and re.search(r"(count|sum)\(", str(node["params"].get("columns")))
    readers = (reader for reader, other in topology["operators"].items() if name in feeds_of(other))
    return gives_rows(topology, node["from"]) or (
        isinstance(node["from"], str) and any(asks_for_table(topology, reader) for reader in readers))


def sets_key(topology, feed):
    node = topology["operators"].get(feed) if isinstance(feed, str) else None
    return node is not None and node["use"] == "sql" and "x-python" not in node and " AS key" in node["params"]["select"]


def without(keys, name):
    return {key: value for key, value in keys.items() if key != name}


def left_to_the_plan(topology, name, node):
    """Returns the nodes that stand for this one in the file."""
    if is_table_node(node):
        is_implied = table_is_implied(topology, name, node)
        return {name: without(node, "table") | {"params": without(node["params"], "table")} if is_implied else node}
    if node.get("x-waits-for-delay") and node["use"] == "sql_keyed" and not user_plugins.has_plugin(topology):
        node = without(node, "order")
    if "partitions" in node or node["use"] not in ("aggregate", "sql_keyed", "distinct"):
        return {name: node}
    if node.get("by") == "key" and sets_key(topology, node["from"]):
        return {name: without(node, "by")}
    if node.get("by") == "'all'" and "where" not in node:
        setter = {"use": "sql", "from": node["from"], "table": False, "params": {"select": "SELECT 'all' AS key FROM record"}}
        return {f"{name}_key": setter, name: without(node, "by") | {"from": f"{name}_key"}}
    return {name: node}


def lacks_history(topology, node):
    """Leat must refuse such a join, and name the `history` that gives the newest row."""
    def has_time(feed):
        nodes = topology["sources"] | topology["repartitions"] | topology["operators"]
        return "timestamp" in nodes[feed] or any(map(has_time, feeds_of(nodes[feed])))
    return node["use"] == "join_table" and not node["params"].keys() & {"history", "ttl"} and has_time(node["from"]["right"])


def operators(topology):
    found = {}
    for name, node in topology["operators"].items():
        if lacks_history(topology, node):
            node = node | {"params": node["params"] | {"history": "0ms"}}
        found |= left_to_the_plan(topology, name, node) if leaves_out(topology, name) else {name: node}
    return found
