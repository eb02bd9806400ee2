# SPDX-License-Identifier: Apache-2.0
"""Finds what moves the watermark of a node. A plugin's ticks count from its first time, and its last timers depend on its end."""
import collections

from connector import is_deletion
from user_plugins import IN_C, LOOKUPS

# One input of a node or of a repartition. `side` is None unless the node has two inputs.
Step = collections.namedtuple("Step", "name node side")
Path = collections.namedtuple("Path", "source steps")
Clock = collections.namedtuple("Clock", [
    "times",  # The timestamps of all sources upstream, apart from lookup tables and deletions.
    "is_shared",  # All records come through a repartition, so all tasks have one watermark.
    "is_one_partition",  # All records are in one partition.
    "is_direct",  # The node reads one source itself, and has no duration in `order`.
    "closed_upstream",  # The nodes upstream whose watermark closing may raise.
    "has_known_start", "has_known_end"])


def repartitions(step):
    return "use" not in step.node or (step.side in step.node.get("by", {}) if step.side else "by" in step.node)


def paths_to(job, name):
    """Each way on which event time gets from a source to this node."""
    topology = job["topology"]
    if name in topology["sources"]:
        return [Path(name, [])]
    node = (topology["operators"] | topology["repartitions"])[name]
    inputs = node["from"] if isinstance(node["from"], dict) else {None: node["from"]}
    return [Path(path.source, [*path.steps, Step(name, node, side)]) for side, feeds in inputs.items()
            if side != "right" or node["use"] not in LOOKUPS
            for feed in ([feeds] if isinstance(feeds, str) else feeds) for path in paths_to(job, feed)]


def table_moves_time(node):
    return "wait" in node.get("params", {})


def may_be_closed(node):
    return node.get("use") in IN_C or node.get("params", {}).keys() & {"window", "until", "wait", "after"} \
        or node.get("order", "time") != "time"


def pulled_plugins(job, name):
    """The upstream plugins in this node's task whose watermark the node may raise.

    That happens if the node also gets event time on a path that bypasses the plugin, or from its table."""
    paths = paths_to(job, name)
    in_task = {step.name for path in paths for i, step in enumerate(path.steps[:-1])
               if step.node.get("use") in IN_C and not any(map(repartitions, path.steps[i + 1:]))}
    return [plugin for plugin in sorted(in_task) if table_moves_time(job["topology"]["operators"][name])
            or any(plugin not in (step.name for step in path.steps) for path in paths)]


def clock_of(job, name, is_pulled):
    paths = paths_to(job, name)
    sources = {path.source for path in paths}
    records = [record for source in sources for record in job["records"][source] if not is_deletion(record)]
    slots = {record.get("slot") for record in records}
    is_one_partition = len(slots) == 1 and None not in slots
    is_shared = all(any(map(repartitions, path.steps)) for path in paths)
    is_direct = len(paths) == len(paths[0].steps) == 1 and paths[0].steps[0].node.get("order", "time") == "time"
    by_records = not any(table_moves_time(step.node) for path in paths for step in path.steps)
    closed = {step.name for path in paths for step in path.steps[:-1] if may_be_closed(step.node)}
    return Clock([record["timestamp_ms"] for record in records], is_shared, is_one_partition, is_direct, closed,
                 has_known_start=by_records, has_known_end=by_records and not is_pulled and (is_shared or is_one_partition))
