# SPDX-License-Identifier: Apache-2.0
"""What the stateful operators make of the stored input, in plain Python. Results are (key, value) pairs."""
import collections

START, END = 1_700_000_040_000, 1_700_003_640_000
KEYS = ["ann", "bob", "cem", "dee", "eva", "fay", "gus"]
SIZE, ADVANCE, GRACE, GAP, NEAR = 20000, 10000, 2000, 8500, 3000

Record = collections.namedtuple("Record", "key value time")


def columns(records, count=None):
    numbers = [record.value["n"] for record in records]
    return dict(list({"count": len(numbers), "sum": sum(numbers), "min": min(numbers), "max": max(numbers),
                      "avg": round(sum(numbers) / len(numbers), 9), "first": numbers[0], "last": numbers[-1],
                      "list": numbers}.items())[:count])


def so_far(records):
    """For each record, those of its key up to it."""
    return [(now.key, [record for record in records[:index + 1] if record.key == now.key])
            for index, now in enumerate(records)]


def windows(records, advance, summary=columns):
    found = collections.defaultdict(list)
    for record in records:
        for start in range(record.time // advance * advance, record.time - SIZE, -advance):
            found[record.key, start].append(record)
    return [(key, {"window_start": start, "window_end": start + SIZE} | summary(inside))
            for (key, start), inside in found.items() if start + SIZE + GRACE <= END]


def sessions(records, gap):
    """The runs of one key's records that are at most `gap` apart and have ended."""
    found = collections.defaultdict(list)
    for record in records:
        runs = found[record.key]
        if not runs or record.time - runs[-1][-1].time > gap:
            runs.append([])
        runs[-1].append(record)
    return [(key, run) for key, runs in found.items() for run in runs if run[-1].time < END]


def distinct(records, ttl):
    passed = {}
    for record in records:
        if record.value["id"] not in passed or record.time - passed[record.value["id"]] > ttl:
            passed[record.value["id"]] = record.time
            yield record.key, record.value


def pairs(lefts, rights):
    def partners(record, others):
        return [other.value for other in others if other.key == record.key and abs(other.time - record.time) <= NEAR]
    return ([(left.key, {"left": left.value, "right": right})
             for left in lefts if left.time < END for right in partners(left, rights) or [None]]
            + [(right.key, {"left": None, "right": right.value}) for right in rights if not partners(right, lefts)])


def newest(records, key, time):
    return next((record.value for record in reversed(records) if record.key == key and record.time <= time), None)


def tables(lefts, rights):
    for key, _, time in lefts + rights:
        left, right = newest(lefts, key, time), newest(rights, key, time)
        if left and right:
            yield key, {"left": left, "right": right}
        elif left and newest(rights, key, time - 1):
            yield key, None
