# SPDX-License-Identifier: Apache-2.0
"""Draws a chain of nodes with durations in `order`, and changes that are dense in ties.

A chain is plain data. Its "steps" are the nodes, and its "changes" the input, with times in ms from the start.
Each partition is in order of time, so a duration has nothing to repair. Only a deletion may have a time that is off.
"""
import itertools
import json
import random

from data import START_MS

NAMES = ("one", "two", "three", "four")  # of the nodes
KEYS = ("a1", "a2", "a3", "b1", "b2")  # Merging keeps the first letter.
MARKS = ("x", "y", "z")  # Each partition has a key for the rows that end a run.
PARTITIONS = len(MARKS)
DURATIONS = (1, 2, 5, 5, 20, 20, 30)
MOST_SKEW_MS = 8

ALL = "SELECT key, value FROM record"
ROW_OF_TIMER = "SELECT key, json_object('v', '{name}@' || (timestamp - {start})) AS value FROM record"
TIMER = {"state": "timestamp", "select": ALL, "until": "state + {timeout}"}
# The parameters of `sql_keyed` for each kind of node, and how often it is drawn.
KINDS = {
    "pass": (3, {"state": "1", "select": ALL}),
    # The next sorter may repair a wrong order, so each row notes what this node has seen before it.
    "note": (3, {"state": "coalesce(value->>'v', 'deleted')",
                 "select": "SELECT key, json_set(value, '$.{name}', before) AS value FROM record"}),
    "merge": (2, {"state": "1", "select": "SELECT substr(key, 1, 1) AS key, value FROM record"}),
    "delete": (1, {"state": "1",
                   "select": "SELECT key, CASE WHEN TRY_CAST(v AS INT) % 3 <> 0 THEN value END AS value FROM record"}),
    "replace": (1, {"state": "1", "select": f"SELECT key, NULL AS value FROM record UNION ALL {ALL}"}),
    "revive": (1, {"state": "1", "select": "SELECT key, coalesce(value, json_object('v', '{name}')) AS value FROM record"}),
    "timeout": (3, TIMER | {"end": ROW_OF_TIMER}),
    "hold": (2, TIMER | {"state": "CASE WHEN value IS NOT NULL THEN timestamp END", "end": ROW_OF_TIMER}),
    "expire": (2, TIMER | {"end": "SELECT key, NULL AS value FROM record"}),
    "later": (0.3, {"state": "1", "select": "SELECT key, value, timestamp + {timeout} AS timestamp FROM record"}),
    "revive later": (1, {"state": "1", "select": "SELECT key, coalesce(value, json_object('v', '{name}')) AS value, "
                                                 "timestamp + {timeout} AS timestamp FROM record"}),
}
# Leat cannot tell that the first keeps the key, so both give a repartition.
BY = {"key": "key || ''", "letter": "substr(key, 1, 1)"}


def has_timers(step):
    return "until" in KINDS[step["kind"]][1]


def needs_whole_delay(step):
    return has_timers(step) or step["side"]


def is_valid(steps):
    """New keys need a repartition, or their order would depend on the tasks."""
    return bool(steps) and not steps[0]["side"] and steps[-1]["kind"] != "merge" and all(
        step["by"] for before, step in itertools.pairwise(steps) if before["kind"] == "merge" or step["side"])


def draw_steps(chance):
    """A duration of 0 stands for "time". With "side", a node also reads the source by a second path, under keys of its own."""
    steps = []
    for _ in range(chance.choice((1, 2, 2, 2, 3, 3, 4))):
        step = {"kind": chance.choices(list(KINDS), [weight for weight, _ in KINDS.values()])[0],
                "by": chance.choice((None, None, "key", "key", "key", "letter")),
                "duration": chance.choice((0, *DURATIONS)), "timeout": chance.choice((1, 3, 5, 10)),
                "side": chance.random() < 0.15}
        if needs_whole_delay(step) and chance.random() < 0.9:
            step["duration"] = max(one["duration"] for one in (*steps, step))
        steps.append(step)
    return steps if is_valid(steps) and any(step["duration"] for step in steps) else draw_steps(chance)


def marks(time_ms):
    return [{"ms": time_ms, "skew": 0, "key": key, "v": key, "partition": partition} for partition, key in enumerate(MARKS)]


def draw_changes(chance, partitions, skews, first_ms):
    """Equal times are listed by partition, as a sorter takes them. So one partition has the order of three."""
    changes, time_ms = [], first_ms
    gaps = chance.choice(((0, 0, 1), (0, 0, 1, 1, 2, 3), (0, 0, 1, 2, 5, 10), (0, 1, 4, 9, 10, 11, 25)))
    share = chance.choice((0, 0.2, 0.3, 0.5))
    for _ in range(chance.randint(10, 40)):
        time_ms += chance.choice(gaps)
        key, is_row = chance.choice(list(partitions)), chance.random() >= share
        changes.append({"ms": time_ms, "skew": 0 if is_row else chance.choice(skews), "key": key, "v": is_row or None,
                        "partition": partitions[key]})
    return sorted(changes, key=lambda change: (change["ms"], change["partition"]))


def draw_chain(seed):
    """The input has two parts, and a run may end at the time "pause". Each part ends with a row in each partition, since
    a deletion gets its place from the next row. The second begins with one, since a deletion may be behind."""
    chance = random.Random(f"chain {seed}")
    steps, has_field = draw_steps(chance), chance.random() < 0.5
    partitions = {key: chance.randrange(PARTITIONS) for key in chance.sample(KEYS, chance.randint(2, len(KEYS)))}
    skews = chance.choice(((0,), (0,), (0, 1, MOST_SKEW_MS), (0, 1, MOST_SKEW_MS, -1, -MOST_SKEW_MS))) if has_field else (0,)
    first = draw_changes(chance, partitions, skews, 100)
    pause_ms = first[-1]["ms"] + 1
    second = draw_changes(chance, partitions, skews, pause_ms + 2)
    changes = [*marks(99), *first, *marks(pause_ms), *marks(pause_ms + 1), *second, *marks(second[-1]["ms"] + 1)]
    changes = [change | {"v": number} if change["v"] is True else change for number, change in enumerate(changes)]
    return {"steps": steps, "has_field": has_field, "changes": changes, "pause": pause_ms}


# ---- The job of a chain, as running.py takes it ----

def as_node(name, step, tasks):
    texts = KINDS[step["kind"]][1]
    node = {"use": "sql_keyed", "order": f"{step['duration']}ms" if step["duration"] else "time",
            "params": {key: text.format(name=name, timeout=step["timeout"], start=START_MS) for key, text in texts.items()}}
    return node | ({"by": BY[step["by"]], "partitions": tasks} if step["by"] else {})


def as_record(change):
    time_ms = START_MS + change["ms"] + change["skew"]
    return {"key": change["key"], "value": change["v"] and json.dumps({"v": change["v"], "at": time_ms}),
            "timestamp_ms": time_ms, "sent_ms": START_MS if change["v"] else time_ms,
            "arrival": START_MS + change["ms"], "slot": change["partition"]}


def as_job(chain, tasks):
    """`tasks` is the number of partitions of each repartition."""
    operators, last = {}, "in"
    for number, (name, step) in enumerate(zip(NAMES, chain["steps"], strict=False)):
        if step["side"]:
            select = f"SELECT '{number}' || key AS key, value FROM record"
            operators[f"{name}_side"] = {"use": "sql", "from": "in", "params": {"select": select}}
        operators[name] = {"from": [last, f"{name}_side"] if step["side"] else last} | as_node(name, step, tasks)
        last = name
    topology = {"sources": {"in": {"topic": "in"} | ({"timestamp": "at"} if chain["has_field"] else {})},
                "repartitions": {}, "operators": operators, "sinks": {"out": {"topic": "out", "from": last}}}
    return {"topology": topology, "records": {"in": [as_record(change) for change in chain["changes"]]}}
