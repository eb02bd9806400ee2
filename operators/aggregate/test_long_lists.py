#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Long lists and sets of hot keys have the right items, and cost about as much as short ones."""
import json
import os
import random
import unittest

import harness

LIMIT = 40


def topology(columns, **params):
    return {"application": "lists", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "n"}},
            "operators": {"n": {"use": "aggregate", "from": "in", "params": {"columns": columns, **params}}}}


def seconds_for(call, keys, **params):
    with harness.Job(topology([f"{call} AS items"], window="session", gap="30m", **params)) as job:
        job.create_topics()
        job.produce("in", ({"key": f"k{i % keys}", "value": {"x": {"n": i, "a": [1, 2, 3, 4]}}, "timestamp_ms": 10**12 + i}
                           for i in range(6000)))
        before = os.times()
        job.run("--close-windows")
        after = os.times()
    return after.children_user - before.children_user


class LongLists(harness.TestCase):
    def test_each_update_has_the_first_items(self):
        """There are more keys than the cache has room for, and their lists begin alike."""
        values = [1, 12, 'a,"', "\\", '\\",[', [1, [2, "]"]], {"a": ",", "b": {}}, *(f"{n}".ljust(30, ",") for n in range(50))]
        chance = random.Random(1)
        rows = [(f"k{key}", value) for value in values[-20:] for key in range(20)]
        rows += [(f"k{min(chance.randrange(20), chance.randrange(20))}", chance.choice(values)) for _ in range(1500)]
        self.job.write(topology(["list(x) AS l", "set(x) AS s"], list_limit=LIMIT))
        self.job.create_topics()
        self.job.produce("in", ({"key": key, "value": {"x": value}} for key, value in rows))
        self.job.run()
        kept = {}
        for (key, value), result in zip(rows, self.job.consume("out"), strict=True):
            items = kept.setdefault(key, {"l": [], "s": []})
            items["l"] = [*items["l"], value][:LIMIT]
            items["s"] = items["s"] if value in items["s"] else [*items["s"], value][:LIMIT]
            self.assertEqual(json.loads(result["value"]), items)


class OrderedLists(harness.TestCase):
    COLUMNS = ("list(x ORDER BY n DESC) AS l", "count(DISTINCT x) AS d", "string_agg(DISTINCT x, '>' ORDER BY x) AS s")

    def expect(self, results, rows, limit):
        for result in results:
            own = [value for time, value in rows if result["window_start"] <= time < result["window_end"]]
            texts = sorted({value["x"] for value in own})
            items = [value["x"] for value in sorted(own, key=lambda value: (-value["n"], value["x"]))]
            self.assertEqual((result["l"], result["d"], result["s"]), (items[:limit], len(texts), ">".join(texts[:limit])))

    def feed(self, rows, *words):
        self.job.produce("in", ({"key": "k", "value": value, "timestamp_ms": time} for time, value in rows))
        return self.job.run(*words)

    def stored(self, store):
        return harness.objects(self.job.call("state", "scan", store, "--json").stdout)

    def test_open_and_closed_windows_have_the_first_items_and_leave_nothing(self):
        """The last record merges two long sessions. A change of `emit` meets stored chunks."""
        chance = random.Random(1)
        rows = [(10**12 + time, {"x": f"{chance.randrange(150):060}", "n": chance.randrange(100)})
                for time in [0, 1500] * 400 + [700]]
        for params, limit, emit, count in [
            ({"window": "session", "gap": "1s"}, 1000, "close", 1),
            ({"window": "session", "gap": "1s", "window_key": False}, LIMIT, "update", 1),
            ({"window": "tumbling", "size": "1s"}, LIMIT, "close", 2), ({"window": "tumbling", "size": "1s"}, 1000, "update", 1),
            ({"window": "hopping", "size": "2s", "advance": "1s"}, 100, "close", 3),
        ]:
            with self.subTest(params, emit=emit):
                self.job = self.enterContext(harness.Job(topology(self.COLUMNS, grace="1m", list_limit=limit, **params)))
                self.job.create_topics()
                self.assertEqual("was cut at `list_limit`" in self.feed(rows[:-1]), limit < 400)
                shown = [json.loads(row["value"]) for row in self.stored("n")]
                self.assertEqual(len(shown), max(count, 2))
                self.expect(shown, rows[:-1], limit)
                chunks = len(self.stored("n/entries")) - len({(time, value["x"]) for time, value in rows[:-1]})
                self.assertIn(chunks, range(4, limit // 2))
                self.job.write(topology(self.COLUMNS, grace="1m", list_limit=limit, emit=emit, **params))
                self.feed([rows[-1], (10**12 + 10**6, {})])
                results = [result for record in self.job.consume("out") if (result := json.loads(record["value"]))["l"]]
                self.assertEqual(len(results), count)
                self.expect(results, rows, limit)
                self.assertEqual(self.stored("n/entries"), [])

    def test_a_list_without_an_order_keeps_the_order_of_its_parts(self):
        """Each part has a chain and further items. The last record merges two long sessions."""
        rows = [(10**12 + time, {"x": f'{i:060}",'}) for i, time in enumerate([0, 1500] * 400 + [700])]
        for params, count in [({"window": "session", "gap": "1s"}, 1), ({"window": "tumbling", "size": "1s"}, 2),
                              ({"window": "hopping", "size": "2s", "advance": "1s"}, 3),
                              ({"window": "cumulating", "size": "4s", "advance": "1s"}, 4)]:
            for first_limit, limit in (1000, 1000), (450, 450), (1000, 100):
                with self.subTest(params, limit=limit):
                    columns = ["list(x) AS l", "count(*) AS n"]
                    self.job = self.enterContext(harness.Job(topology(columns, grace="1m", list_limit=first_limit, **params)))
                    self.job.create_topics()
                    self.feed(rows[:-1])
                    self.assertIn(len(self.stored("n/entries")), range(20, 30))
                    self.assertEqual(len(json.loads(self.stored("n")[0]["value"])["l"]), 400)
                    self.job.write(topology(columns, grace="1m", list_limit=limit, **params))
                    self.feed([rows[-1], (10**12 + 10**6, {})])
                    results = [json.loads(record["value"]) for record in self.job.consume("out")]
                    self.assertEqual(len(results), count)
                    parts = rows[:-1] if params["window"] == "session" else rows
                    parts = sorted(parts, key=lambda row: row[0] % 10**12 // 1000) + rows[len(parts):]
                    for result in results:
                        items = [value["x"] for time, value in parts if result["window_start"] <= time < result["window_end"]]
                        self.assertEqual((result["l"], result["n"]), (items[:limit], len(items)))
                    self.assertEqual(self.stored("n/entries"), [])


class Cost(unittest.TestCase):
    def test_a_hot_key_is_not_much_dearer(self):
        for call in "list(x)", "set(x)":
            self.assertLess(seconds_for(call, 1, list_limit=1000), 5 * seconds_for(call, 2000) + 0.1, call)

    def test_a_list_may_have_any_length(self):
        for call in "list(x)", "list(x ORDER BY x.n DESC)", "set(x ORDER BY x)":
            self.assertLess(seconds_for(call, 1, list_limit=10**6), 3 * seconds_for(call, 100) + 0.1, call)


if __name__ == "__main__":
    unittest.main()
