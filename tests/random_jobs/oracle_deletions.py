# SPDX-License-Identifier: Apache-2.0
"""Gives each deletion of a source with `timestamp` its place in time.

A deletion stands at its own time, but not before the earlier changes of its key, and not after its later changes.
That place is its timestamp in the oracle. A join with `history` goes by it alone.

Other nodes take a deletion no later than the next row of its partition, or when all input is idle. So the partitions and the
pauses of a run decide where it stands within a span, and a job has one result only if nothing of its key lies in that span.
"""
import itertools
import math

from expressions import parse
from results import Change, Record, Undetermined, by_key


class OpenPlace(Undetermined):
    """The results depend on where a deletion stands within its span."""

    def __init__(self, deletion):
        super().__init__("a record or timer lies in the span of a deletion of its key")
        self.change = deletion.change


def is_deletion(record):
    return record.change is not None and record.value is None


def as_delivered(record):
    """An operator sees the time of a deletion, wherever it stands."""
    return record._replace(timestamp=record.change.time_ms) if is_deletion(record) else record


def times_of_rows(records, key=None):
    return [record["timestamp_ms"] for record in records if record["value"] is not None and key in (None, record["key"])]


def placed(source, records):
    """The records of a source from connector.py, as the oracle takes them."""
    results, newest_ms, last_row = [], {}, {}
    disorder_ms = max([0] + [record["arrival"] - record["timestamp_ms"] for record in records if record["value"] is not None])
    for offset, record in enumerate(records):
        key, time_ms = record["key"], record["timestamp_ms"]
        change = Change(source, offset, time_ms, record["arrival"])
        if record["value"] is None:
            next_ms = min(times_of_rows(records[offset:], key), default=math.inf)
            own = (other for other in records[offset:] if other["key"] == key)
            time_ms = min(other["timestamp_ms"] for other in itertools.takewhile(lambda other: other["value"] is None, own))
            time_ms = max(min(time_ms, next_ms), newest_ms.get(key, 0))
            ahead_ms = max(other["timestamp_ms"] for other in records[last_row.get(key, 0):offset + 1])
            change = change._replace(earliest_ms=min(time_ms, record["arrival"] - disorder_ms),
                                     latest_ms=max(min(ahead_ms, next_ms), record["arrival"]),
                                     watermark_ms=max(times_of_rows(records[:offset]), default=0))
        else:
            last_row[key] = offset
        newest_ms[key] = max(newest_ms.get(key, 0), time_ms)
        results.append(Record(key, parse(record["value"]), time_ms, change))
    return results


def need_sorted_places(records):
    """For a node that takes all these records in order of time."""
    groups = by_key(records)
    for deletion in filter(is_deletion, records):
        change = deletion.change
        for other in groups[deletion.key]:
            if other.change is not None and other.change.source == change.source:
                is_open = other.value is not None and other.change.offset > change.offset and other.timestamp < change.arrival
            elif is_deletion(other):
                is_open = change.earliest_ms <= other.change.latest_ms and other.change.earliest_ms <= change.latest_ms
            else:
                is_open = change.earliest_ms <= other.timestamp <= change.latest_ms
            if is_open:
                raise OpenPlace(deletion)


def arrived_until(params, record):
    """The time up to which a lookup without `history` has got its table."""
    return record.timestamp if params["x-started"] else math.inf


def row_at(versions, time_ms, has_history, wait_ms=0):
    """The value that a record of this time finds among the ordered versions of its key, or None."""
    for deletion in filter(is_deletion, versions):
        change = deletion.change
        span = (deletion.timestamp, change.arrival - wait_ms) if has_history else (change.earliest_ms, change.latest_ms + 1)
        if span[0] <= time_ms < span[1]:
            raise OpenPlace(deletion)
    if not has_history and any(row.timestamp == time_ms for row in versions):
        raise Undetermined("only `history` orders a row and a record of the same time")
    return next((row.value for row in reversed(versions) if row.timestamp <= time_ms), None)
