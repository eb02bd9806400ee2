# SPDX-License-Identifier: Apache-2.0
"""Makes the records of a table with a time column into the changes that a connector sends.

Rows are deleted and inserted again, and an update may take the time of its row back. The broker's timestamps lag behind, or
are those of the end of an outage, or of today. Half of the tables have Debezium's events, which give a deletion its own time.
"""
TODAY_MS = 1757754000000  # It is later than all records.


def draw_clock(chance, records):
    """A function that gives the broker's timestamp for an arrival."""
    lag_ms, (begin_ms, end_ms) = chance.choice((300, 20000)), sorted(record["arrival"] for record in chance.sample(records, 2))
    return chance.choice((lambda time_ms: time_ms, lambda time_ms: time_ms + lag_ms, lambda _: TODAY_MS,
                          lambda time_ms: end_ms if begin_ms < time_ms < end_ms else time_ms))


def send(chance, records, is_debezium):
    """Each change gets its "time_ms", which counts for a join, and its "timestamp_ms" becomes that of the broker."""
    clock, changes = draw_clock(chance, records), []
    for record in records:
        change = record | {"time_ms": record["timestamp_ms"], "timestamp_ms": clock(record["arrival"])}
        deletes = chance.random() < 0.3
        if deletes:
            change |= {"row": None, "value": None, "time_ms": change["arrival" if is_debezium else "timestamp_ms"]}
        if deletes and is_debezium and change["time_ms"] % 1000 == 0:  # A whole second stands for its end.
            change["time_ms"] = min(change["time_ms"] + 999, max(change["time_ms"], change["timestamp_ms"]))
        event = {"op": "d" if deletes else "u", "after": change["value"], "source": {"ts_ms": record["arrival"]},
                 "ts_ms": change["timestamp_ms"]}
        changes += [change | {"value": event}] * is_debezium + [change] * (deletes or not is_debezium)
    return changes


def versions_of(changes):
    """For the changes of one key, the row from each time on, or None.

    A deletion never precedes the newest row, and never outlasts a change that follows it. It goes away if no version lies
    between them. Otherwise the change takes its place, if that is the newest.
    """
    versions, deleted, newest_ms = {}, set(), 0
    for change in changes:
        time_ms, row = change.get("time_ms", change["timestamp_ms"]), change["row"]
        if row is None:
            time_ms = max(time_ms, newest_ms)
            last_ms = max((since_ms for since_ms in versions if since_ms <= time_ms), default=time_ms)
            time_ms = last_ms if versions.get(last_ms) is None else time_ms
            deleted.add(time_ms)
        else:
            newest_ms = max(newest_ms, time_ms)
            deleted.discard(time_ms)
        later = sorted(since_ms for since_ms in versions if since_ms > time_ms)
        while later and later[0] in deleted:
            deleted.remove(later[0])
            del versions[later.pop(0)]
        if later and later[-1] in deleted:
            versions[later[-1]] = row
        versions[time_ms] = row
    return versions
