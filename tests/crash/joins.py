#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The three joins and `distinct` under SIGKILL, on two streams whose records are shuffled, late and doubled. Three
instances drain them, some lose their state. What comes out must equal a recomputation that knows nothing of Leat.

    tests/crash/joins.py [--seed N] [--records N] [--kills N] [--broker kafka:HOST:PORT]
"""
import argparse
import collections
import heapq
import json
import random
import sys

sys.dont_write_bytecode = True  # the clone stays as it is
from application import Application, expect

PARTITIONS, KEYS, START = 3, 300, 1781200000000
STEP, NEAR, GRACE, TTL = 100, 10000, 5000, 60000  # ms
SIDES = ("left", "right")
SOURCES = (*SIDES, "left_copy", "right_copy")  # join_table has its table read first, which the others must not feel
OPERATORS = {
    **{f"{side}_once": {"use": "distinct", "from": side, "params": {"field": "id", "ttl": f"{TTL}ms"}} for side in SIDES},
    "streams": {"use": "join_streams", "from": {side: f"{side}_once" for side in SIDES},
                "params": {"type": "outer", "before": f"{NEAR}ms", "after": f"{NEAR}ms", "grace": f"{GRACE}ms"}},
    "inner": {"use": "join_streams", "from": {side: f"{side}_once" for side in SIDES},
              "params": {"before": f"{NEAR}ms", "after": f"{NEAR}ms", "grace": f"{GRACE}ms"}},
    "table": {"use": "join_table", "from": {side: f"{side}_copy" for side in SIDES}, "params": {"type": "left"}},
    "tables": {"use": "join_tables", "from": {side: side for side in SIDES}, "params": {"type": "outer"}}}
OUTPUTS = ("streams", "streams.late", "inner", "table", "tables")
Record = collections.namedtuple("Record", "time side key id")


def make(dice, side, partition, count):
    """One partition. Left times are even and right ones odd, so that the order of the two sides is never open. The
    last record ends every wait."""
    records = []
    for number in range(count):
        luck = dice.random()
        if luck < 0.1 and number > 2000:  # again: at once, or when it is forgotten
            records.append(records[-dice.randrange(1, 20) if luck < 0.09 else -2000])
            continue
        behind = dice.randrange(10 * NEAR, 20 * NEAR) if luck > 0.98 and number > 100 else dice.randrange(GRACE)
        at = (START + number * STEP - behind) // 2 * 2 + SIDES.index(side)
        records.append(Record(at, side, f"{partition}-{dice.randrange(KEYS)}", f"{side}-{partition}-{number}"))
    return records + [Record(START + count * STEP + 10 * TTL + SIDES.index(side), side, "end", f"{side}-end")]


def sort_out(records):
    """Without duplicates: those that come in time, and the late ones."""
    passed, now, timely, late = {}, 0, [], []
    for record in records:
        now = max(now, record.time)
        if now - passed.get(record.id, 0) >= TTL:
            passed[record.id] = now
            (late if record.time + NEAR + GRACE < now else timely).append(record)
    return timely, late


def recompute(left, right):
    """(output, ids) of all that one partition gives."""
    by_key = collections.defaultdict(list)
    for timely, late in (sort_out(left), sort_out(right)):
        yield from (("streams.late", record.id) for record in late)
        for record in timely:
            by_key[record.key].append(record)
    for records in by_key.values():
        for one in records:
            partners = [other.id for other in records if other.side != one.side and abs(other.time - one.time) <= NEAR]
            if one.side == "left":
                yield from (("streams", one.id, partner) for partner in partners or [None])
                yield from (("inner", one.id, partner) for partner in partners)
            elif not partners:
                yield "streams", None, one.id
    rows = {}
    for record in heapq.merge(left, right):  # the side whose next record is the earlier
        rows[record.side, record.key] = record.id
        yield "tables", *(rows.get((side, record.key)) for side in SIDES)
    yield from (("table", record.id, rows.get(("right", record.key))) for record in left)


def read(application):
    for output in OUTPUTS:
        for *_, text in application.consume(application.topic(output)):
            value = json.loads(text)
            yield (output, value["id"]) if "id" in value else (output, *(value[side] and value[side]["id"] for side in SIDES))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--records", type=int, default=20000, help="of each side in each partition")
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--broker", default="local")
    options = parser.parse_args()
    dice = random.Random(options.seed)
    partitions = [[make(dice, side, number, options.records) for side in SIDES] for number in range(PARTITIONS)]
    application, exact = Application({"operators": OPERATORS, "commit": {"records": 200}}, options.broker, "joins"), False
    try:
        application.config["sources"] = {side: {"topic": application.topic(side)} for side in SOURCES}
        application.config["sinks"] = {f"out{n}": {"topic": application.topic(name), "from": name} for n, name in enumerate(OUTPUTS)}
        application.write()
        for name in SOURCES + OUTPUTS:
            application.create_topic(application.topic(name), PARTITIONS, "retention.ms=-1")
        for index, side in enumerate(SOURCES):
            application.produce(application.topic(side), form="json", lines=(
                json.dumps({"partition": number, "timestamp_ms": record.time, "key": record.key, "value": json.dumps({"id": record.id})})
                for number, both in enumerate(partitions) for record in both[index % 2]))
        kills = application.drain_killed(dice, options.kills)
        right = collections.Counter(result for both in partitions for result in recompute(*both))
        found = collections.Counter(read(application))
        missing, more = right - found, found - right
        print(f"seed {options.seed}, {kills} kills: {dict(collections.Counter(output for output, *_ in found.elements()))}; "
              f"{missing.total()} missing, {more.total()} too many")
        expect(found == right, f"missing {list(missing)[:5]}, too many {list(more)[:5]}; see {application.directory}")
        expect(kills > 0 or options.kills == 0, "it ended before the first kill; raise --records")
        exact = True
    finally:
        application.close(keep=not exact)


if __name__ == "__main__":
    main()
