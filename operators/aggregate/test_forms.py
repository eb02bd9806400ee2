#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Shared entries and short sliding windows, beside the forms that they replace, against brute force.

Release 0.5.0 wrote the fixture, with: LEAT_BUILD=ITS_BUILD test_forms.py record
"""
import json
import pathlib
import random
import shutil
import subprocess
import sys
import unittest

import harness
from test_model import OF_ROWS, Record, in_ms, named, of_key, panes, random_value, result, sessions

FIXTURE = pathlib.Path(__file__).with_name("test_forms.tar.gz")
KEYS = "abcdef"
SHAPES = {
    "running": {},
    "expiring": {"ttl": "1h"},
    "tumbling": {"window": "tumbling", "size": 100, "grace": 900},
    "hopping": {"window": "hopping", "size": 90, "advance": 15, "grace": 900},
    "session": {"window": "session", "gap": 25, "grace": 900},
    "cumulating": {"window": "cumulating", "size": 200, "advance": 20, "grace": 900},
    "sliding": {"window": "sliding", "size": 40},
    "table": {},
}
RELEASED = [name for name in SHAPES if name != "cumulating"]
RELEASED_WIDTH = 5


def distinct_count(field, least):
    return lambda values: len({value[field] for value in values if value["x"] >= least})


# The first two have different arguments, so alone they share no entries.
COLUMNS = {"count(DISTINCT u) FILTER (WHERE x >= 7)": distinct_count("u", 7),
           "count(DISTINCT x) FILTER (WHERE x >= 2)": distinct_count("x", 2),
           "count(DISTINCT u)": distinct_count("u", 0),
           "sum(DISTINCT u)": lambda values: sum({value["u"] for value in values}) or None,
           "count(DISTINCT u) FILTER (WHERE x >= 4)": distinct_count("u", 4),
           "count(DISTINCT x)": distinct_count("x", 0)}


def first(width):
    return dict(list(COLUMNS.items())[:width])


def make_input(stage, width):
    """The times of the stages overlap in `mixed`, so that panes and sessions of both forms meet."""
    dice, keys = random.Random(stage), KEYS[:4 + stage]

    def value():
        return {"u": dice.randrange(1, 12), "x": dice.randrange(10), "g": dice.choice(keys), "width": width}

    return {"mixed": [Record(dice.choice(keys), 1000 + stage // 2 * 400 + dice.randrange(500), value()) for _ in range(80)],
            "sliding": [Record(min(dice.choices(keys, k=2)), 1000 + 80 * stage + i, value()) for i in range(80)],
            "table": [Record(str(dice.randrange(20)), 1000 + 80 * stage + i, value() if i % 3 else None) for i in range(80)]}


def write(job, names, width, partitions=1, appends=False):
    def node(name):
        keys = {"table": {"from": "table", "table": True, "by": "g"}, "sliding": {"from": "sliding"}}.get(name, {})
        extend = {"extend": True} if name == "table" and appends else {}
        return {"use": "aggregate", "from": "mixed", "by": "key", "partitions": partitions,
                "params": in_ms(SHAPES[name]) | extend | {"columns": named(first(width))}} | keys

    job.write({"application": "forms", "instance": "a", "sources": {name: {"topic": name} for name in make_input(0, 0)},
               "operators": {f"{name}_node": node(name) for name in names},
               "sinks": {f"{name}_out": {"topic": f"{name}_out", "from": f"{name}_node"} for name in names}})


def feed(job, topics):
    for topic, records in topics.items():
        job.produce(topic, [{"key": key, "value": value, "timestamp_ms": time} for key, time, value in records])
    job.run()


def begin(job, names, width):
    write(job, names, width)
    job.create_topics(*make_input(0, 0), *(f"{name}_out" for name in names), "--set", "retention.ms=-1")
    feed(job, make_input(0, width))


def of_window(records):
    return result(first(min(record.value["width"] for record in records)), [record.value for record in records])


def of_group(values):
    return {f"c{i}": compute([value for value in values if value["width"] > i]) for i, compute in enumerate(COLUMNS.values())}


def expected(name, key, topics):
    params, records = SHAPES[name], of_key(topics.get(name, topics["mixed"]), key)
    if name == "table":
        rows = [row for row in {record.key: record.value for record in topics[name]}.values() if row and row["g"] == key]
        return [of_group(rows)] if rows else []
    if name == "sliding":
        return [of_window([one for one in records if 0 <= record.time - one.time < params["size"]]) for record in records]
    if "window" not in params:
        return [of_group([record.value for record in records])]
    if name == "session":
        windows = sessions(records, params["gap"])
    elif name == "cumulating":
        windows = [(start, end, [one for one in inside if one.time < end])
                   for start, last, inside in panes(records, params["size"], params["size"], 0, 0)
                   for end in range(start, last + 1, params["advance"])]
    else:
        windows = panes(records, params["size"], params.get("advance", params["size"]), 0, 0)
    return [{"window_start": start, "window_end": end} | of_window(inside) for start, end, inside in windows if inside]


def without_nulls(rows):
    return [{name: value for name, value in row.items() if value is not None} for row in rows]


class Forms(harness.TestCase):
    def count(self, store):
        return int(self.job.call("state", "count", store).stdout.split()[-1])

    def compare(self, name, records, topics):
        for key in KEYS:
            found = [json.loads(record["value"]) for record in records if record["key"] == key]
            self.assertEqual(without_nulls(found), without_nulls(expected(name, key, topics)), (name, key))

    def go_on(self, names, first_width, partitions=1):
        topics = make_input(0, first_width)
        for stage, width in (1, RELEASED_WIDTH), (2, len(COLUMNS)):
            write(self.job, names, width, partitions, appends=True)
            feed(self.job, more := make_input(stage, width))
            topics = {topic: records + more[topic] for topic, records in topics.items()}
        for name in sorted(set(names) - {"sliding", "cumulating"}):
            self.compare(name, harness.objects(self.job.call("state", "scan", f"{name}_node", "--json").stdout), topics)
        nothing = {"width": len(COLUMNS)}
        feed(self.job, {"mixed": [Record("end", 10**8, nothing)], "sliding": [Record("end", 10**8, nothing)],
                        "table": [Record(str(row), 2000, None) for row in range(20)]})
        for name in names:
            if "window" in SHAPES[name]:
                self.compare(name, self.job.consume(f"{name}_out"), topics)
            if name != "running":
                self.assertEqual(self.count(f"{name}_node/entries"), 0, name)

    def test_the_state_of_a_release_goes_on(self):
        subprocess.run(["tar", "--no-same-owner", "-xzf", FIXTURE, "-C", self.job.folder], check=True)
        self.go_on(RELEASED, RELEASED_WIDTH)

    def test_appended_columns_begin_to_share_entries(self):
        begin(self.job, SHAPES, 2)
        self.go_on(SHAPES, 2)

    def test_both_new_forms_are_split(self):
        begin(self.job, SHAPES, RELEASED_WIDTH)
        self.job.call("export", "exported")
        write(self.job, SHAPES, RELEASED_WIDTH, 2)
        self.job.call("import", "exported", "--execute")
        self.go_on(SHAPES, RELEASED_WIDTH, 2)

    def write_nodes(self, **nodes):
        self.job.write({"application": "forms", "sources": {"in": {"topic": "in"}},
                        "operators": {name: {"use": "aggregate", "from": "in", "params": one} for name, one in nodes.items()},
                        "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes}})
        self.job.create_topics()

    def values(self, topic):
        return [json.loads(record["value"]) for record in self.job.consume(topic)]

    def test_a_value_has_one_entry_for_64_columns(self):
        self.write_nodes(n={"columns": named(f"count(DISTINCT u) FILTER (WHERE u >= {least})" for least in range(66))})
        feed(self.job, {"in": [Record("k", 1, {"u": u % 70}) for u in range(140)]})
        self.assertEqual(list(self.values("n")[-1].values()), list(range(70, 4, -1)))
        self.assertEqual(self.count("n/entries"), 70 + 6 + 5)

    def test_only_a_new_form_gives_a_store_a_format_that_stops_an_older_release(self):
        self.write_nodes(own={"columns": named(first(2)), "window": "tumbling", "size": "1h"},
                         shared={"columns": named(first(3))}, short={"window": "sliding", "size": "1h"})
        feed(self.job, {"in": make_input(0, 0)["sliding"]})
        self.job.call("export", "exported")
        stored = b"".join(file.read_bytes() for file in (self.job.folder / "exported").glob("*.state"))
        formats = {f"{node}/{store}": number for node in ("own", "shared", "short") for store in ("windows", "entries")
                   for number in (1, 2) if f".formats\0{node}/{store}\0\0\0{number:c}".encode() in stored}
        self.assertEqual(formats, {"own/windows": 1, "shared/entries": 1, "short/windows": 2})

    def test_a_sliding_window_becomes_long_and_short_again_with_each_function(self):
        nodes = {f"n{i}": dict(list(OF_ROWS.items())[i::8]) for i in range(8)}
        self.write_nodes(**{name: {"window": "sliding", "size": "100ms", "list_limit": 6, "columns": named(columns)}
                            for name, columns in nodes.items()})
        dice, records = random.Random(1), []
        for times, stored in (range(10, 500, 10), 1), (range(500, 640, 2), 51), (range(640, 900, 30), 1):
            records += (more := [Record("k", time, random_value(dice)) for time in times])
            feed(self.job, {"in": more})
            self.assertEqual((self.count("n3/windows"), self.count("n3/entries") > 0), (stored, stored > 1))
        for name, columns in nodes.items():
            self.assertEqual(self.values(name), [result(columns, [one.value for one in records if 0 <= now.time - one.time < 100])
                                                 for now in records], name)


def record_fixture():
    with harness.Job() as job:
        begin(job, RELEASED, RELEASED_WIDTH)
        shutil.rmtree(job.folder / "forms.state")  # The changelogs have the same entries.
        subprocess.run(["tar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=@0", "-I", "gzip -9n",
                        "-cf", FIXTURE, "-C", job.folder, "."], check=True)


if __name__ == "__main__":
    if sys.argv[1:] == ["record"]:
        record_fixture()
    else:
        unittest.main()
