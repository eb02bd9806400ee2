#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Random windows and joins whose `grace` changes from run to run, with kills and lost state in between.

A record is *on time* if no `grace` so far has passed it. Such a record must count in full. Any other is either late or
in a result, and nothing is reported twice.
"""
import argparse
import collections
import json
import random
import shutil
import subprocess
import time
from typing import NamedTuple

import harness

RUNS = 5
GRACES_MS = [0, 0, 50, 250, 1000]
STEP_MS, SIZE_MS, GAP_MS, BEFORE_MS, AFTER_MS = 100, 300, 50, 30, 80
HOPPING = {"window": "hopping", "size": f"{SIZE_MS}ms", "advance": f"{STEP_MS}ms"}
WINDOWS = {"tumbling": {"window": "tumbling", "size": f"{STEP_MS}ms"},
           "hopping": HOPPING,
           "filled": HOPPING | {"fill": "200ms"},
           "cumulating": HOPPING | {"window": "cumulating"},
           "session": {"window": "session", "gap": f"{GAP_MS}ms"}}
WITH_UPDATES = ["tumbling", "hopping", "session"]  # The others refuse `"emit": "update"`.
JOINS = ["inner", "left", "outer"]


class Record(NamedTuple):
    id: int
    key: str
    ms: int
    topic: str
    passed_ms: int  # The latest event time less `grace` that any run had seen when the record came.


def job_file(shape, updates, grace_ms):
    params, topics = {"grace": f"{grace_ms}ms"}, ["left"]
    if shape in JOINS:
        topics = ["left", "right"]
        node = {"use": "join_streams", "from": {topic: topic for topic in topics},
                "params": params | {"type": shape, "before": f"{BEFORE_MS}ms", "after": f"{AFTER_MS}ms"}}
    elif shape == "ranks":
        node = {"use": "top_n", "from": "left",
                "params": params | {"order_by": ["id"], "limit": 100, "window_end": f"ms - ms % {STEP_MS} + {STEP_MS}"}}
    else:
        params |= {"emit": "update", "window_key": True} if updates else {}
        node = {"use": "aggregate", "from": "left",
                "params": params | WINDOWS[shape] | {"columns": ["array_agg(value.id) AS ids"]}}
    return {"application": "a", "sources": {topic: {"topic": topic} for topic in topics}, "operators": {"n": node},
            "sinks": {"out": {"topic": "out", "from": "n"}, "late": {"topic": "late", "from": "n.late"}},
            "state": {"directory": "state"}}


def disturb(job, rng):
    kind = rng.choice(["none", "kill", "lost state"])
    if kind == "kill":
        process = job.start("run", stderr=subprocess.DEVNULL)
        time.sleep(rng.uniform(0, 0.08))
        process.kill()
        process.wait()
    elif kind == "lost state":
        shutil.rmtree(job.folder / "state")


def run_all(job, rng, shape, updates):
    """Returns the records in the order in which the node met them. Each run reads one topic, so that order is known."""
    records, front_ms, latest_ms, passed_ms = [], 1000, 0, 0
    padding = "x" * rng.choice([0, 40000]) if shape in JOINS else ""  # A join keeps large records in another form.
    for run in range(RUNS):
        grace_ms, first = rng.choice(GRACES_MS), len(records)
        topic = rng.choice(["left", "right"]) if shape in JOINS else "left"
        job.write(job_file(shape, updates, grace_ms))
        job.create_topics()
        passed_ms = max(passed_ms, latest_ms - grace_ms)
        for _ in range(rng.randint(0 if run else 1, 7)):
            front_ms += rng.choice([0, 10, 40, 40, 120, 400])
            ms = front_ms - rng.choice([0, 0, rng.randint(0, 150), rng.randint(0, 700)])
            latest_ms = max(latest_ms, ms)
            passed_ms = max(passed_ms, latest_ms - grace_ms)
            records.append(Record(len(records), rng.choice("ab"), ms, topic, passed_ms))
        job.produce(topic, [{"key": key, "value": {"id": number, "ms": ms, "padding": padding}, "timestamp_ms": ms}
                            for number, key, ms, *_ in records[first:]])
        if run > 0:
            disturb(job, rng)
        job.run(*(["--close-windows"] if run == RUNS - 1 else []))
    return records


def is_on_time(record):
    return record.ms >= record.passed_ms


def assert_distinct(items):
    twice = [item for item, count in collections.Counter(items).items() if count > 1]
    assert not twice, f"reported twice: {twice}"


def check_join(shape, records, results, late):
    pairs = [tuple((row[side] or {}).get("id") for side in ("left", "right")) for _, row in results]
    assert_distinct(pairs)
    for record in records:
        own = [pair for pair in pairs if record.id in pair]
        is_reported = shape in ("outer", record.topic)
        assert not (own and record.id in late), f"{record} is late and in a result"
        assert own or record.id in late or not is_reported, f"{record} is lost"
        assert len(own) == 1 or all(None not in pair for pair in own), f"{record} is reported with and without a partner"
        if not is_on_time(record):
            continue
        assert record.id not in late, f"{record} is late"
        for other in records[:record.id]:
            left, right = (record, other) if record.topic == "left" else (other, record)
            if other.topic != record.topic and other.key == record.key and -BEFORE_MS <= right.ms - left.ms <= AFTER_MS:
                assert other.id in late or (left.id, right.id) in pairs, f"{record} has missed {other}"


def window_ends(shape, ms):
    first = ms - ms % STEP_MS + STEP_MS
    last = {"tumbling": first, "cumulating": ms - ms % SIZE_MS + SIZE_MS}.get(shape, first - STEP_MS + SIZE_MS)
    return set(range(first, last + 1, STEP_MS))


def check_windows(shape, records, results, late):
    assert_distinct((key, row["window_start"], row["window_end"]) for key, row in results)
    for record in records:
        ends = [row["window_end"] for _, row in results if record.id in (row["ids"] or [])]
        assert bool(ends) != (record.id in late), f"{record} is in the windows {ends}, and the late records are {late}"
        if shape == "session":
            assert len(ends) == 1 or (not ends and record.ms + GAP_MS < record.passed_ms), f"{record} is in the sessions {ends}"
        else:
            possible = window_ends(shape, record.ms)
            assert {end for end in possible if end > record.passed_ms} <= set(ends) <= possible, f"{record} is in {ends}"


def last_updates(results):
    """A window that opened again would lose the records of its earlier updates."""
    last = {}
    for key, row in results:
        assert row is None or set(last.get(key, {}).get("ids", [])) <= set(row["ids"]), f"{key} went back to {row}"
        last[key] = row or {}
    return [(key.partition("@")[0], row) for key, row in last.items() if row]


def check_ranks(records, results, late):
    assert_distinct((records[row["id"]].key, row["ms"] // STEP_MS, row["rank"]) for _, row in results)
    assert sorted([row["id"] for _, row in results] + late) == list(range(len(records))), "a record is lost or doubled"
    for number in late:
        assert max(window_ends("tumbling", records[number].ms)) <= records[number].passed_ms, f"{records[number]} is late"


def check_gaps(records, results):
    whole = sorted((key, row["window_start"], row["window_end"]) for key, row in results
                   if all(is_on_time(records[number]) for number in row["ids"]))
    for (key, _, end), (next_key, next_start, _) in zip(whole, whole[1:], strict=False):
        assert key != next_key or next_start >= end + GAP_MS, f"the session of {key} is split at {next_start}"


def check(seed):
    rng = random.Random(seed)
    shape = rng.choice([*WINDOWS, *JOINS, "ranks"])
    updates = shape in WITH_UPDATES and rng.random() < 0.5
    print(f"seed {seed}: {shape}{', updates' * updates}", flush=True)
    with harness.Job() as job:
        records = run_all(job, rng, shape, updates)
        results = [(record["key"], json.loads(record["value"] or "null")) for record in job.consume("out")]
        late = [json.loads(record["value"])["id"] for record in job.consume("late")]
    assert_distinct(late)
    results = last_updates(results) if updates else results
    if shape == "ranks":
        check_ranks(records, results, late)
    else:
        (check_join if shape in JOINS else check_windows)(shape, records, results, late)
    if shape == "session":
        check_gaps(records, results)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=200)
    options = parser.parse_args()
    for seed in range(options.first_seed, options.first_seed + options.count):
        check(seed)
    print(f"{options.count} jobs were right")


if __name__ == "__main__":
    main()
