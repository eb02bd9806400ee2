# SPDX-License-Identifier: Apache-2.0
"""Sends the changes of a database to a topic, as a connector does: with lag, after outages, and perhaps as Debezium's events.

The records are those of data.py. Each also has "sent_ms", its timestamp on the broker. The "timestamp_ms" of a deletion is the
time that Leat must give it. With Debezium a record has the other fields of its "event", unless it is the tombstone after one.
"""
import json

from data import DAY_MS, START_MS

TODAY_MS = START_MS + 500 * DAY_MS  # It is later than all records.
DEBEZIUM = {"type": "raw", "unwrap": "debezium"}


def draw_changes(data, disorder_ms=0, shift_ms=0):
    """Inserts, updates and deletions. A deleted row often comes back at once, and one key has no records in any stream."""
    random, keys, changes = data.random, [*filter(None, data.keys), "unused"], []
    for arrival, timestamp_ms in data.times(data.count * 2 // 3, disorder_ms):
        is_replaced = changes and changes[-1]["value"] is None and random.random() < 0.4
        deletes = changes and not is_replaced and random.random() < 0.35
        changes.append({"key": changes[-1]["key"] if is_replaced else random.choice(keys), "arrival": arrival,
                        "value": None if deletes else data.value(timestamp_ms + shift_ms),
                        "timestamp_ms": (arrival if deletes else timestamp_ms) + shift_ms})
    return changes


def draw_clock(data):
    """A function that gives the broker's timestamp for the time of a change."""
    random, lag_ms = data.random, data.duration_ms(1, 5, 20)
    begin_ms, end_ms = sorted(START_MS + random.randint(0, data.span) * data.unit_ms for _ in "12")
    clocks = {"exact": lambda time_ms: time_ms,
              "lag": lambda time_ms: time_ms + lag_ms,
              "outage": lambda time_ms: end_ms if begin_ms < time_ms < end_ms else time_ms,
              "today": lambda _: TODAY_MS,
              "slow clock": lambda time_ms: time_ms - lag_ms,
              "several writers": lambda time_ms: random.choice((time_ms, time_ms, time_ms + lag_ms, TODAY_MS))}
    return random.choices(list(clocks.values()), (2, 3, 3, 2, 1, 1))[0]


def time_of_deletion(database_ms, sent_ms):
    """A whole second stands for its end, unless the connector has sent the event before that."""
    return database_ms if database_ms % 1000 else min(database_ms + 999, max(database_ms, sent_ms))


def send(data, changes, may_be_debezium):
    """The keys that the source needs, and its records."""
    random, clock, records = data.random, draw_clock(data), []
    is_debezium = may_be_debezium and random.random() < 0.5
    has_time, has_tombstones = is_debezium and random.random() < 0.85, is_debezium and random.random() < 0.8
    for change in changes:
        record, deletes = change | {"sent_ms": clock(change["timestamp_ms"])}, change["value"] is None
        if deletes and not has_time:
            record["timestamp_ms"] = record["sent_ms"]
        if deletes and has_time:
            record["timestamp_ms"] = time_of_deletion(change["timestamp_ms"], record["sent_ms"])
        event = {"op": "d" if deletes else "u", "source": {"ts_ms": change["timestamp_ms"]} if has_time else {}}
        records.append(record | {"event": event} if is_debezium else record)
        if deletes and has_tombstones:
            records.append(record | {"sent_ms": record["sent_ms"] + data.duration_ms(0, 1)})
    return {"timestamp": "t"} | ({"format": DEBEZIUM} if is_debezium else {}), records


def is_deletion(record):
    return "sent_ms" in record and record["value"] is None


def has_deletions(job):
    return any(is_deletion(record) for records in job["records"].values() for record in records)


def without(records, start, end):
    """Leaves out a range of the records, but never only the event before a tombstone."""
    splits = end < len(records) and "event" in records[end - 1] and "event" not in records[end]
    return records[:start] + records[end + splits:]


def value_on_topic(record):
    if "event" not in record:
        return record["value"]
    return json.dumps(record["event"] | {"ts_ms": record["sent_ms"], "after": record["value"] and json.loads(record["value"])})
