#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`ttl` of aggregate and join_table: results against a model, changes on existing state, and the size of the stores."""
import json
import os
import random
import subprocess
import unittest

import harness

TTL_MS = 80


def expiry(time_ms, ttl_ms=TTL_MS):
    step_ms = ttl_ms // 8
    return -(-time_ms // step_ms) * step_ms + ttl_ms


def counts(records):
    """The model: for each key its counts and tombstones as (time, count), up to the last record's time."""
    results, state, now = {}, {}, 0
    for key, time in records:
        now = max(now, time)
        count, end = state.get(key, (0, None))
        if count and end <= now:
            results[key].append((end, None))
            count = 0
        state[key] = count + 1, expiry(now)
        results.setdefault(key, []).append((time, count + 1))
    for key, (_, end) in state.items():
        results[key] += [(end, None)] * (end <= now)
    return results


class Case(harness.TestCase):
    def write(self, **nodes):
        self.job.write({"application": "ttl", "sources": {"in": {"topic": "in"}} | (
                            {"rows": {"topic": "rows"}} if "join" in nodes else {}),
                        "operators": nodes, "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes}})

    def write_count(self, ttl_ms):
        self.write(n=aggregate(ttl_ms))

    def feed(self, records, *words, topic="in"):
        self.job.produce(topic, [{"key": key, "value": {"x": time, "k": key}, "timestamp_ms": time} for key, time in records])
        return self.job.run(*words)

    def results(self, topic="n"):
        found = {}
        for record in self.job.consume(topic):
            found.setdefault(record["key"], []).append((record["timestamp_ms"], record["value"] and json.loads(record["value"])))
        return found

    def size(self, store):
        return int(self.job.call("state", "count", store).stdout.split()[-1])


def aggregate(ttl_ms=TTL_MS, keys=None, **params):
    return {"use": "aggregate", "from": "in", "params": {"ttl": f"{ttl_ms}ms", **params}, **(keys or {})}


def join(ttl_ms=TTL_MS, **params):
    return {"use": "join_table", "from": {"left": "in", "right": "rows"},
            "params": {"type": "left", "ttl": f"{ttl_ms}ms", **params}}


class Results(Case):
    def test_counts_agree_with_the_model_through_a_restore(self):
        dice, clock, records = random.Random(3), 100, []
        for _ in range(400):
            clock += dice.randrange(20)
            records.append((dice.choice("abcdefg"), clock - dice.randrange(15)))
        self.write(n=aggregate(), having=aggregate(keys={"having": "value % 3 = 2"}),
                   columns=aggregate(columns=["count(*) AS n", "count(DISTINCT x) AS different"]),
                   ranks=aggregate(columns=["row_number(x, 2) AS x"]))
        self.job.create_topics()
        self.feed(records[:200], "--close-windows")
        records.append(("last", clock + 1000))
        self.feed(records[200:], "--set", "state.directory=other")
        wanted = counts(records)
        self.assertEqual(self.results(), wanted)
        self.assertEqual({key: [(time, value and value["n"]) for time, value in found]
                          for key, found in self.results("columns").items()}, wanted)
        having, ranks = self.results("having"), self.results("ranks")
        for key in "abcdefg":
            pairs = zip(wanted[key], [(0, None), *wanted[key]], strict=False)
            steps = [(time, count, before) for (time, count), (_, before) in pairs]
            self.assertEqual(having[key], [(time, count if (count or 0) % 3 == 2 else None) for time, count, before in steps
                                           if 2 in ((count or 0) % 3, (before or 0) % 3)])
            for rank in (1, 2):
                self.assertEqual([time for time, value in ranks[f"{key}#{rank}"] if value is None],
                                 [time for time, count, before in steps if count is None and before >= rank])
        listed = self.job.call("state", "list", "--json", "--set", "state.directory=other").stdout
        self.assertEqual({row["count"] for row in harness.objects(listed) if "/" in row["store"]}, {0, 1})

    def test_a_rejected_tombstone_does_not_keep_its_key(self):
        self.write(n=aggregate(),
                   sum={"use": "aggregate", "from": "n", "params": {"function": "sum", "table": False}})
        self.job.create_topics()
        self.feed([("a", 10), ("b", 100), ("a", 110)], "--set", "on_error=skip")
        self.assertEqual(self.results()["a"], [(10, 1), (110, 1)])

    def test_a_record_that_is_undone_does_not_extend_its_key(self):
        """Its three parts each touch the key, and the last one fails."""
        statement = "SELECT item.value AS value FROM record, json_each(record.value) AS item"
        self.write(n=aggregate(keys={"from": "parts"}, function="sum"),
                   parts={"use": "sql", "from": "in", "params": {"select": statement}})
        self.job.create_topics()
        self.job.produce("in", [{"key": key, "value": value, "timestamp_ms": time} for key, value, time in (
            ("a", [1], 10), ("a", [1, 1, "x"], 51), ("a", [1], 52), ("b", [1], 200))])
        self.job.run("--set", "on_error=skip")
        self.assertEqual(self.results()["a"], [(10, 1), (52, 2), (140, None)])

    def test_a_lookup_changes_no_row_and_closing_expires_none(self):
        self.write(join=join(wait="5ms"))
        self.job.create_topics()
        self.job.produce("rows", [{"key": key, "value": 7, "timestamp_ms": time}
                                  for key, time in (("a", 1), ("b", 1), ("b", 51))])
        self.feed([("a", 84), ("a", 86), ("b", 100)], "--close-windows")
        self.assertEqual({key: [value["right"] for _, value in found] for key, found in self.results("join").items()},
                         {"a": [7, None], "b": [7]})
        self.assertEqual((self.size("join/table"), self.size("join/touched")), (1, 1))

    def test_a_table_that_expires_at_once_is_not_blamed_on_its_keys(self):
        self.write(join=join())
        self.job.create_topics()
        self.job.produce("rows", [{"key": "a", "value": 7, "timestamp_ms": 1}])
        self.assertIn("the join has matched no left record, and rows have expired", self.feed([("a", 10 * TTL_MS)]))

    def test_mistakes(self):
        for node, part in ((aggregate(window="tumbling", size="1h"), "`ttl` does not work with a window"),
                           (aggregate(table=True), '`ttl` does not work with "table"'),
                           (join(history="1h"), "`ttl` does not work with `history`")):
            self.write(**{"join" if node["use"] == "join_table" else "n": node})
            self.assertIn(part, self.job.check(code=2))


class Changes(Case):
    def stages(self, *stages):
        for i, (ttl_ms, records) in enumerate(stages):
            self.write_count(ttl_ms)
            if i == 0:
                self.job.create_topics()
            self.feed(records)
        return self.results()

    def test_older_keys_count_from_the_first_record_with_a_ttl(self):
        old = [(f"k{i}", 1) for i in range(2100)]
        results = self.stages((0, old), (TTL_MS, [("new", 1001), ("k7", 1089), ("new", 1090)]))
        self.assertEqual(results.pop("k7"), [(1, 1), (1089, 2)])
        self.assertEqual(results.pop("new"), [(1001, 1), (1090, None), (1090, 1)])
        self.assertEqual({tuple(found) for found in results.values()}, {((1, 1), (1090, None))})
        self.assertEqual(self.size("n/state"), 2)

    def test_a_ttl_that_comes_back_begins_anew(self):
        results = self.stages((TTL_MS, [("a", 10)]), (0, [("b", 20), ("b", 500)]), (TTL_MS, [("c", 1000), ("c", 1080)]))
        self.assertEqual((results["a"], results["b"]), ([(10, 1), (1080, None)], [(20, 1), (500, 2), (1080, None)]))

    def test_a_changed_ttl_applies_with_the_next_record_or_timer(self):
        results = self.stages((800, [("a", 100), ("b", 100), ("c", 100)]), (TTL_MS, [("a", 150), ("b", 400), ("d", 890)]),
                              (1600, [("e", 3000)]))
        self.assertEqual(results["a"], [(100, 1), (150, 2), (230, None)])
        self.assertEqual(results["b"], [(100, 1), (180, None), (400, 1), (480, None)])
        self.assertEqual((results["c"], results["d"]), ([(100, 1), (1700, None)], [(890, 1), (2490, None)]))

    def test_a_ttl_adds_a_sorter_to_a_node_with_state(self):
        for ttl_ms, times in ((0, [1, 2]), (TTL_MS, [500, 590]), (0, [2000])):
            self.write(n=aggregate(ttl_ms, {"by": "k"}))
            if times[0] == 1:
                self.job.create_topics(partitions=2)
            self.feed([("a", time) for time in times], "--close-windows")
        self.assertEqual(self.results()["a"], [(1, 1), (2, 2), (500, 3), (580, None), (590, 1), (2000, 2)])

    def test_rows_from_before_a_ttl_expire_too(self):
        self.write(join=join(0))
        self.job.create_topics()
        self.feed([("a", 1), ("b", 1)], topic="rows")
        self.write(join=join())
        self.feed([("a", 1000), ("a", 1079), ("a", 1080)])
        self.assertEqual([value["right"] is None for _, value in self.results("join")["a"]], [False, False, True])
        self.assertEqual(self.size("join/table"), 0)

    def test_a_reader_leaves_out_what_has_expired_although_its_timer_has_not_fired(self):
        def write(ttl_ms):
            self.write(n=aggregate(ttl_ms), columns=aggregate(ttl_ms, columns=["count(*) AS n"]), join=join(ttl_ms),
                       keyed={"use": "sql_keyed", "from": "in", "params": {"state": "timestamp", "until": f"state + {ttl_ms}"}})

        def keys():
            return [[row["key"] for row in harness.objects(self.job.call("state", "scan", node, "--json").stdout)]
                    for node in ("n", "columns", "join", "keyed")]

        write(800)
        self.job.create_topics()
        self.job.produce("rows", [{"key": key, "value": 7, "timestamp_ms": time} for key, time in (("a", 100), ("b", 500))])
        self.feed([("a", 100), ("b", 500)])
        self.assertEqual(keys(), [["a", "b"]] * 4)
        write(TTL_MS)
        self.assertEqual(keys(), [["b"]] * 4)

    def test_distinct_forgets_only_with_accept_loss(self):
        stages = (("0ms", False), ("1h", True), ("1h", False), ("2h", True), ("0ms", True), ("0ms", False))
        for i, (ttl, forgets) in enumerate(stages):
            self.write(n={"use": "distinct", "from": "in", "params": {"ttl": ttl}})
            if i == 0:
                self.job.create_topics()
            if forgets:
                self.assertRegex(self.job.run(code=2), "ttl.*--accept-loss")
            self.feed([(f"k{i}", 1)], *["--accept-loss"] * forgets)
        self.assertEqual(len(self.job.consume("n")), len(stages))


class Size(Case):
    def test_keys_that_come_once_over_ten_ttl(self):
        keys = int(os.environ.get("KEYS", 4000))
        ttl_ms, runs = keys // 10, 4 if keys < 10**5 else 25  # One key comes each ms.
        self.write(n=aggregate(ttl_ms), join=join(ttl_ms))
        self.job.create_topics()
        for run in range(runs):
            times = range(1 + run * keys // runs, 1 + (run + 1) * keys // runs)
            records = [{"key": str(time), "value": "1", "timestamp_ms": time} for time in times]
            self.job.produce("rows", records)
            self.job.produce("in", records)
            self.job.run()
            for row in harness.objects(self.job.call("state", "list", "--json").stdout):
                self.assertLess(row["count"], 1.5 * ttl_ms * (1 if "/" in row["store"] else 2), row)
        seen = [0, 0]
        results = self.job.start("consume", "n", "--until-end", "--format", "json", stdout=subprocess.PIPE).stdout
        for record in map(json.loads, results):
            time, ended = int(record["key"]), record["value"] is None
            self.assertEqual((record["timestamp_ms"], record["value"]), (expiry(time, ttl_ms), None) if ended else (time, "1"))
            seen[ended] += 1
        self.assertEqual(seen, [keys, keys - ttl_ms])


if __name__ == "__main__":
    unittest.main()
