#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Columns that are appended while there is state, and what a reader sees of that state, against brute force."""
import json
import random
import unittest

import harness
from test_model import AT_CLOSE, COLUMNS, END, OF_ROWS, in_ms, named, of_key, panes, random_records, result, sessions

KEYS = ["a", "a\0", "a\0b", "b" * 600]
SHAPES = {
    "running": ({}, COLUMNS),
    "tumbling": ({"window": "tumbling", "size": 40, "offset": 7, "grace": 90}, AT_CLOSE),
    "hopping": ({"window": "hopping", "size": 60, "advance": 15, "offset": 4, "grace": 90}, AT_CLOSE),
    "session": ({"window": "session", "gap": 14, "grace": 90}, AT_CLOSE),
}
SLIDING = {"window": "sliding", "size": 40}


def first(columns, count):
    return dict(list(columns.items())[:count])


def windows_of(params, records):
    if params["window"] == "session":
        return sessions(records, params["gap"])
    return panes(records, params["size"], params.get("advance", params["size"]), params["offset"], 0)


class Changes(harness.TestCase):
    def write(self, nodes, **keys):
        self.job.write({
            "application": "changes", "sources": {"in": {"topic": "in"}},
            "operators": {name: {"use": "aggregate", "from": "in", "params": in_ms(params), **keys}
                          for name, params in nodes.items()},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes}})

    def feed(self, records):
        self.job.produce("in", [{"key": record.key, "value": record.value, "timestamp_ms": record.time} for record in records])
        self.job.run()

    def results(self, topic):
        return [(record["key"], json.loads(record["value"])) for record in self.job.consume(topic)]

    def read(self, *words):
        rows = harness.objects(self.job.call("state", *words, "--json").stdout)
        return [(row["key"], json.loads(row["value"])) for row in rows]

    def run_in_stages(self, dice, shapes, records):
        """Columns are appended twice. Returns the records with the number of columns that each has met."""
        records = [record._replace(key=dice.choice(KEYS), value=record.value | {"width": (1, 8, 99)[i * 3 // len(records)]})
                   for i, record in enumerate(records)]
        for width in (1, 8, 99):
            self.write({name: params | {"columns": named(first(columns, width))} for name, (params, columns) in shapes.items()})
            if width == 1:
                self.job.create_topics()
            self.feed(record for record in records if record.value["width"] == width)
        return records

    def window_result(self, columns, records):
        known = first(columns, min(record.value["width"] for record in records))
        return dict.fromkeys(result(columns, [])) | result(known, [record.value for record in records])

    def rows_of(self, name, key, records):
        params, columns = SHAPES[name]
        if name == "running":
            return [{f"c{i}": compute([record.value for record in records if record.value["width"] > i])
                     for i, compute in enumerate(columns.values())}]
        return [{"window_start": start, "window_end": end} | self.window_result(columns, inside)
                for start, end, inside in windows_of(params, of_key(records, key))]

    def test_a_window_with_an_older_record_shows_null_and_a_running_key_begins_empty(self):
        dice = random.Random(1)
        records = self.run_in_stages(dice, SHAPES, random_records(dice, 150, 4, disorder=60))
        now = max(record.time for record in records)
        for name, (params, _) in SHAPES.items():
            rows = [(key, row) for key in KEYS for row in self.rows_of(name, key, of_key(records, key))
                    if name == "running" or row["window_end"] + params.get("gap", 0) + params["grace"] > now]
            self.assertEqual(self.read("scan", name), rows, name)
        self.assertEqual(self.read("scan", name, "--from", "hex:6100", "--to", "hex:610062"),
                         [row for row in rows if row[0] == "a\0"])
        self.feed([records[0]._replace(key="end", time=END // 10, value={})])
        for name in SHAPES:
            results = self.results(name)
            for key in KEYS:
                found = [value for own, value in results if own == key]
                wanted = self.rows_of(name, key, of_key(records, key))
                if name == "running":
                    found = found[-1:]
                else:  # A window that closed before a column came does not have it at all.
                    found = [dict.fromkeys(wanted[0]) | value for value in found]
                self.assertEqual(found, wanted, (name, key[:4]))
            if name != "running":
                self.assertEqual(self.job.call("state", "count", f"{name}/entries").stdout.split()[-1], "0", name)

    def test_a_sliding_window_shows_new_columns_when_its_older_records_have_left(self):
        dice = random.Random(2)
        records = self.run_in_stages(dice, {"sliding": (SLIDING | {"list_limit": 6}, OF_ROWS)}, random_records(dice, 150, 4))
        wanted = [(record.key, self.window_result(first(OF_ROWS, record.value["width"]), [
            one for one in of_key(records[:i + 1], record.key) if one.time > record.time - SLIDING["size"]]))
                  for i, record in enumerate(records)]
        self.assertEqual(self.results("sliding"), wanted)
        recent = {record.key for record in records if record.time + SLIDING["size"] >= records[-1].time}
        self.assertEqual(self.read("scan", "sliding"), sorted(row for row in dict(wanted).items() if row[0] in recent))

    def test_a_reader_sees_results_before_having_and_without_window_key(self):
        nodes = {"text": {"having": "value > 9"}, "table": {"table": True, "by": "g", "params": {"columns": ["max(x) AS x"]}},
                 "ranks": {"params": {"columns": ["row_number(x, 2) AS x"]}},
                 "month": {"having": "count > 9", "params": {"window": "tumbling", "size": "1mo", "offset": "1d", "grace": "9d",
                                                             "emit": "update", "window_key": True}}}
        self.job.write({"application": "changes", "sources": {"in": {"topic": "in"}},
                        "operators": {name: {"use": "aggregate", "from": "in", **node} for name, node in nodes.items()},
                        "sinks": {"out": {"topic": "out", "from": list(nodes)}}})
        self.job.create_topics()
        day, long = 86400000, "k" * 65000
        self.job.produce("in", [{"key": key, "value": {"g": "all", "x": x}, "timestamp_ms": time}
                                for key, x, time in (("a", 5, 1), ("a", 3, 2 * day), (long, 4, 2 * day))])
        self.job.run()
        self.assertEqual(self.read("scan", "text"), [("a", 2), (long, 1)])
        self.assertEqual(self.read("get", "table", "all"), [("all", {"x": 4})])
        self.assertEqual(self.read("get", "ranks", "a"), [("a", {"x": 5, "rank": 1}), ("a", {"x": 3, "rank": 2})])
        self.assertEqual([(key, row["window_start"] // day, row["window_end"] // day) for key, row in self.read("scan", "month")],
                         [("a", -30, 1), ("a", 1, 32), (long, 1, 32)])
        self.assertEqual(len(self.read("get", "month", long)), 1)

    def test_partials_from_before_the_change_count_also_where_it_adds_a_sorter(self):
        def write(*more):
            columns = ["sum(x) AS s", *more]
            self.write({"closes": {"window": "tumbling", "size": 10, "columns": columns}, "runs": {"columns": columns}}, by="key")

        def feed(*times):
            self.job.produce("in", [{"key": "a", "value": {"x": time, "pad": "p" * 99}, "timestamp_ms": time} for time in times])
            self.job.run(*harness.NO_BYPASS)

        write()
        self.job.create_topics()
        feed(11)
        # They are sent again, as if they had been waiting.
        for topic in ("changes-closes_by-repartition", "changes-runs_by-repartition"):
            (partials,) = self.job.consume(topic)
            self.job.produce(topic, [{name: partials[name] for name in ("key", "value_base64", "timestamp_ms")}])
        write("count(DISTINCT x) AS n", "list(x) AS all")
        feed(12, 21, 30)
        self.assertEqual([(value["s"], value["n"], value["all"]) for _, value in self.results("closes")],
                         [(34, None, None), (21, 1, [21])])
        self.assertEqual(self.results("runs")[-1], ("a", {"s": 85, "n": 3, "all": [12, 21, 30]}))

    def test_a_window_from_before_a_ranking_column_keeps_its_result(self):
        for columns, times in ((["count(*) AS n"], [1]), (["count(*) AS n", "rank(x, 2) AS best"], [2, 11, 20])):
            self.write({"n": {"window": "tumbling", "size": 10, "columns": columns}})
            if times == [1]:
                self.job.create_topics()
            self.job.produce("in", [{"key": "a", "value": {"x": time}, "timestamp_ms": time} for time in times])
            self.job.run()
        self.assertEqual([(value["n"], value["best"], value["rank"]) for _, value in self.results("n")],
                         [(2, None, None), (1, 11, 1)])

    def test_a_signature_changes_only_where_state_would_be_misread(self):
        count, both = ["count(*) AS n"], {"left": "in", "right": "rows"}
        changes = [("aggregate", {}, {"columns": count}, "refused"), ("aggregate", {"columns": count}, {}, "refused"),
                   ("aggregate", {}, {"function": "sum"}, "refused"), ("aggregate", {}, {"ttl": "1h", "places": 3}, "kept"),
                   ("aggregate", {"columns": count}, {"columns": [*count, "max(x) AS x"]}, "extended"),
                   ("aggregate", {"columns": count}, {"columns": ["max(x) AS x", *count]}, "refused"),
                   ("aggregate", {"columns": count, "table": True}, {"columns": [*count, "max(x) AS x"], "table": True},
                    "refused"),
                   ("distinct", {"field": "x"}, {"field": "y", "ttl": "1h"}, "kept"),
                   ("sql_keyed", {"state": "1"}, {"state": "2"}, "kept"),
                   ("join_table", {}, {"type": "left", "ttl": "1h"}, "kept"), ("join_table", {"history": "1h"}, {}, "refused"),
                   ("join_tables", {"key": "x"}, {"key": "value.x"}, "kept"),
                   ("join_tables", {"key": "x"}, {"key": "y"}, "refused"),
                   ("join_streams", {"before": "1h", "after": "1h"}, {"before": "2h", "after": "2h"}, "kept")]

        def write(stage):
            nodes = {f"n{i}": {"use": use, "from": both if "join" in use else "in", "params": params[stage]}
                     for i, (use, *params) in enumerate(changes)}
            for node in nodes.values():
                node |= {"table": node["params"].pop("table")} if "table" in node["params"] else {}
            self.job.write({"application": "changes", "sources": {name: {"topic": name} for name in both.values()},
                            "operators": nodes, "sinks": {"out": {"topic": "out", "from": list(nodes)}}})

        write(0)
        self.job.create_topics()
        for topic in both.values():
            self.job.produce(topic, [{"key": "a", "value": {"x": "a"}, "timestamp_ms": 1}])
        self.job.run()
        write(1)
        found = json.loads(self.job.call("check", "--online", "--json", code=2).stdout)["changes"]
        self.assertEqual({change["node"]: change["verdict"] for change in found},
                         {f"n{i}": verdict for i, (*_, verdict) in enumerate(changes)})


if __name__ == "__main__":
    unittest.main()
