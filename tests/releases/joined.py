# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores of `join_many`: rows with and without a join key, long keys, and a change that has given half its results.

A failing result stops the release within that change, so later changes are left unread in the repartitions.
For the fixture `divided`, the release has then split that state, and has not run again.
"""
import json
import shutil

import forms
from outputs import compare, final_rows, finish, produce, read, stop_at
from recomputed import START, Record
from release import create

LONG_KEY, LONG_CITY = "o" * 250, "c" * 250  # The stores have these under their SHA-256.
CITIES = ["ulm", "", None, LONG_CITY]
PARTITIONS = 3
CROWD = 130  # So many orders in one city are more than one step gives results for.


def make_topology(partitions):
    def join(kind):
        return {"use": "join_many", "from": {"left": "orders", "right": "offers"}, "by": {"left": "city", "right": "city"},
                "partitions": partitions, "params": {"type": kind, "on": "left.total >= right.least"}}

    nodes = {"outer": join("outer") | {"having": "true"}, "exists": join("exists")}  # The stop replaces this clause.
    return {"application": "joined", "instance": "a", "operators": nodes,
            "sources": {name: {"topic": name} for name in ("orders", "offers")},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in ("outer", "exists")}}


def make_changes(prefix, field, count, turn):
    """Each turn moves, changes or deletes some rows, and leaves the others."""
    keys = [f"{prefix}{number}" for number in range(count)] + [LONG_KEY]
    return [(key, None if turn and (number + turn) % 5 == 0 else
             {"city": CITIES[(number + turn * (number % 2)) % len(CITIES)], field: (number * 7 + turn * 11) % 20})
            for number, key in enumerate(keys) if turn == 0 or (number + turn) % 3]


# The release reads the first part and stops within the second. The third is today's.
PARTS = [{"orders": make_changes("o", "total", 16, turn), "offers": make_changes("f", "least", 7, turn)} for turn in range(3)]
PARTS[0]["orders"] += [(f"crowd{number:03}", {"city": "rome", "total": 1000 + number}) for number in range(CROWD)]
PARTS[0]["offers"].append(("wide", {"city": "rome", "least": 1100}))
PARTS[1]["offers"] += [("wide", {"city": "rome", "least": 1}), ("narrow", {"city": "rome", "least": 1125})]
PARTS[2]["orders"].append(("crowd129", None))


def feed(job, turn):
    for topic, changes in PARTS[turn].items():
        produce(job, topic, [Record(key, row, START + turn) for key, row in changes])


def check_contents(job):
    for store in "left_rows", "right_rows", "left", "right":
        keys = [key for key, _ in forms.entries(job, f"outer/{store}")]
        assert any(key.startswith(b"\xff") for key in keys), f"{store} has no hashed key"
    assert any(b"\0\0n" in key for key, _ in forms.entries(job, "outer/left")), "no row has NULL as its join key"
    assert forms.entries(job, "outer/scan"), "no change is under way"
    assert forms.unread(job, "outer_right"), "no change waits in a repartition"


def check_split(job):
    counts = [forms.count_tasks(job, database) for database in ("outer/left", ".timers", "outer/scan")]
    assert counts == [PARTITIONS, PARTITIONS, 1], f"rows and timers are not in all tasks, or the change is not in one: {counts}"


def record(release):
    with release.job() as job:
        create(job, make_topology(1), 1)
        feed(job, 0)
        job.run()
        feed(job, 1)
        stop_at(job, "outer", "having", "right.least = 1 AND left.total = 1120")
        job.call("export", "exported")
        check_contents(job)
        release.pack(job, "joined")
        job.write(make_topology(PARTITIONS))
        job.call("import", "exported", "--execute")
        shutil.rmtree(job.folder / "exported")
        job.call("export", "exported")
        check_split(job)
        release.pack(job, "divided")


def recompute():
    orders, offers = (final_rows([change for part in PARTS for change in part[topic]]) for topic in ("orders", "offers"))
    pairs = [(left, right) for left, order in orders.items() for right, offer in offers.items()
             if order["city"] is not None and order["city"] == offer["city"] and order["total"] >= offer["least"]]
    lefts, rights = map(set, zip(*pairs, strict=True))
    pairs += [(left, None) for left in orders.keys() - lefts] + [(None, right) for right in offers.keys() - rights]
    return {"outer": [([(orders.get(left) or offers[right])["city"], left, right],
                       {"left": orders.get(left), "right": offers.get(right)}) for left, right in pairs],
            "exists": [([order["city"], left, None], {"left": order, "right": left in lefts}) for left, order in orders.items()]}


def go_on(way, job):
    feed(job, 2)
    finish(job, way)
    for name, rows in recompute().items():
        compare(f"{way}: {name}", [(json.loads(key), row) for key, row in final_rows(read(job, name)).items()], rows)


def check(release):
    for way, job in release.continuations("joined"):
        go_on(way, job)


def check_divided(release):
    """An import leaves the state in the changelogs, so all ways would begin alike."""
    with release.job("divided") as job:
        go_on("divided", job)
