#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""join_many: each result of a change, keys, chains of joins, failures, state and parameters."""
import collections
import contextlib
import json
import random
import re
import sqlite3
import unittest

import harness
from harness import out, text_of, to


def join(left="a", right="b", by=("k", "k"), **params):
    return {"use": "join_many", "from": {"left": left, "right": right}, "by": {"left": by[0], "right": by[1]},
            "params": params}


def row(k, x=0):
    return {"k": k, "x": x}


def pair(key, left, right):
    return out(text_of(key), text_of({"left": left, "right": right}))


def gone(key):
    return out(text_of(key), None)


def nested_loop(kind, lefts, rights, match):
    """Returns the values of the results."""
    if kind == "exists":
        return [{"left": a, "right": any(match(a, b) for b in rights)} for a in lefts]
    pairs = [(a, b) for a in lefts for b in rights if match(a, b)]
    pairs += [(a, None) for a in lefts if kind != "inner" and not any(match(a, b) for b in rights)]
    pairs += [(None, b) for b in rights if kind == "outer" and not any(match(a, b) for a in lefts)]
    return [{"left": a, "right": b} for a, b in pairs]


class JoinMany(harness.TestCase):
    def write(self, operators, sources="ab", **keys):
        self.job.write({"application": "t", "sources": {name: {"topic": name} for name in sources}, "operators": operators,
                        "sinks": {"out": {"topic": "out", "from": list(operators)[-1]}}, **keys})

    def feed(self, topic, pairs):
        self.job.produce(topic, [{"key": key, "value": value} for key, value in pairs])

    def rows(self, topic="out"):
        last = {record["key"]: record["value"] for record in self.job.consume(topic)}
        return {key: json.loads(value) for key, value in last.items() if value is not None}

    def test_an_inner_join_has_a_result_for_each_pair(self):
        self.write({"j": join()})
        self.job.test([to("a", "1", row(7)), to("a", "2", row(7)), to("a", "3", row(None)), to("b", "n", row(None)),
                       to("b", "p", row(7)), pair(["7", "1", "p"], row(7), row(7)), pair(["7", "2", "p"], row(7), row(7)),
                       to("b", "p", row(7)), to("b", "q", row(8)), to("b", "r", None),
                       to("a", "1", row(8)), gone(["7", "1", "p"]), pair(["8", "1", "q"], row(8), row(8)),
                       to("a", "1", row(8, 1)), pair(["8", "1", "q"], row(8, 1), row(8)),
                       to("b", "p", None), gone(["7", "2", "p"])])

    def test_rows_stand_alone_while_nothing_meets_the_condition(self):
        self.write({"j": join(type="outer", on="left.x <= right.x")})
        self.job.test([to("a", "1", row(7, 5)), pair(["7", "1", None], row(7, 5), None),
                       to("b", "p", row(7, 4)), pair(["7", None, "p"], None, row(7, 4)),
                       to("b", "p", row(7, 5)), pair(["7", "1", "p"], row(7, 5), row(7, 5)),
                       gone(["7", "1", None]), gone(["7", None, "p"]),
                       to("a", "1", row(None)), pair(["7", None, "p"], None, row(7, 5)), gone(["7", "1", "p"]),
                       pair([None, "1", None], row(None), None), to("a", "1", None), gone([None, "1", None])])

    def test_exists_repeats_no_result(self):
        self.write({"j": join(type="exists") | {"where": {"right": "x < 9"}}})
        key = ["7", "1", None]
        self.job.test([to("a", "1", row(7)), pair(key, row(7), False), to("b", "p", row(7)), pair(key, row(7), True),
                       to("b", "q", row(7)), to("b", "q", row(7, 1)), to("b", "p", None),
                       to("a", "1", row(7, 2)), pair(key, row(7, 2), True),
                       to("b", "q", row(7, 9)), pair(key, row(7, 2), False), to("a", "1", None), gone(key)])

    def test_keys_of_any_form_and_size(self):
        self.write({"j": join()})
        long = "x" * 70000
        for k, key, written in (("", "", ""), (long, long + "1", long + "1"), ([1], '{"id":1}', {"id": 1}), ("null", "[1", "[1"),
                                ('"', " []", " []")):
            self.job.test([to("a", key, row(k)), to("b", key, row(k)), pair([k, written, written], row(k), row(k)),
                           to("b", key, None), gone([k, written, written])])

    def test_a_chain_equals_a_nested_loop(self):
        dice = random.Random(1)
        for first, second in (("inner", "outer"), ("left", "exists"), ("outer", "left"), ("exists", "inner")):
            self.setUp()
            self.write({"j": join(type=first, on="left.x <> right.x"), "twice": join("j", "a", ("left.x", "k"), type=second),
                        "n": {"use": "aggregate", "from": "twice", "by": "value::text",
                              "params": {"columns": ["count(*) AS n"]}}})
            self.job.create_topics(partitions=3)
            tables = {"a": {}, "b": {}}
            for _ in range(2):
                for topic, count in ("a", 12), ("b", 400):
                    changes = [(str(dice.randrange(count)), row(dice.choice((1, 1, 1, 1, 2, None)), dice.randrange(3))
                                if dice.random() < 0.8 else None) for _ in range(count * 2)]
                    self.feed(topic, changes)
                    tables[topic].update(changes)
                self.job.run()
            a, b = ([value for value in table.values() if value] for table in tables.values())
            joined = nested_loop(first, a, b, lambda p, q: p["k"] is not None and p["k"] == q["k"] and p["x"] != q["x"])
            twice = nested_loop(second, joined, a, lambda p, q: p["left"] is not None and p["left"]["x"] == q["k"])
            self.assertEqual({key: value["n"] for key, value in self.rows().items()}, collections.Counter(map(text_of, twice)))

    def test_binary_keys_stay_apart(self):
        self.write({"j": join(type="left")})
        self.job.create_topics()
        self.job.call("produce", "a", "--format", "json", given=harness.json_lines(
            {"key_base64": key, "value": text_of(row(1))} for key in ("6Q==", "6g==", "w6k=")))
        self.job.run()
        self.assertCountEqual(self.rows(), ['["1","\\u00e9",null]', '["1","\\u00ea",null]', '["1","é",null]'])

    def test_failures_change_no_count(self):
        node = join(type="left", on="right.x::int > 0") | {"select": "left.x::int AS x", "on_error": "dead_letter"}
        self.write({"j": node}, dead_letter="failed")
        self.job.create_topics()
        for topic, changes, expected, failures in (
                ("a", [("1", row(7, 1)), ("2", row(7, "bad")), ("3", row(7, 3)), ("4", "{")],
                 {'["7","1",null]': 1, '["7","3",null]': 3}, 2),
                ("b", [("p", row(7, 1)), ("q", row(7, "bad"))], {'["7","1","p"]': 1, '["7","3","p"]': 3}, 6),
                ("a", [("2", row(7, 2)), ("3", None)], {'["7","1","p"]': 1, '["7","2","p"]': 2}, 7),
                ("b", [("q", None), ("p", None)], {'["7","1",null]': 1, '["7","2",null]': 2}, 7)):
            self.feed(topic, changes)
            self.job.run()
            self.assertEqual({key: value["x"] for key, value in self.rows().items()}, expected)
            self.assertEqual(len(self.job.consume("failed")), failures)

    def test_results_are_the_same_with_timers_and_without(self):
        outputs = []
        for on_error in "fail", "skip":
            self.job = self.enterContext(harness.Job())
            self.write({"j": join(type="outer", on="left.x <> right.x")}, on_error=on_error)
            self.job.create_topics()
            for topic, changes in (("a", [(f"{x:03}", row(7, x % 3)) for x in range(150)]),
                                   ("b", [("p", row(7, 0)), ("p", row(7, 1)), ("p", None)])):
                self.feed(topic, changes)
                self.job.run()
            outputs.append([(record["key"], record["value"]) for record in self.job.consume("out")])
        self.assertEqual(outputs[0], outputs[1])
        self.assertEqual(len(outputs[0]), 150 + 200 + 250 + 200)

    def test_each_pair_has_its_own_limit_of_patterns(self):
        self.write({"j": join(on="regexp_matches(left.x, 'a+b')")}, limits={"pattern_steps": 1000000})
        self.job.create_topics()
        self.feed("a", [(str(number), row(1, "a" * 20000 + "b")) for number in range(150)])
        for changes, count in ([], 0), ([("p", row(1))], 150), ([("p", None)], 0):
            self.feed("b", changes)
            self.job.run()
            self.assertEqual(len(self.rows()), count)

    def test_an_import_splits_a_stopped_scan_and_writes_all_rows_again(self):
        def write(partitions, select):
            self.write({"j": join(type="outer") | {"partitions": partitions, "select": select},
                        "n": {"use": "aggregate", "from": "j", "by": "'all'", "params": {"columns": ["count(*) AS n"]}}},
                       sinks={f"to_{name}": {"topic": name, "from": name} for name in "jn"})

        write(1, "left.x AS x, coalesce(right.x * 0 + left.x, 0)::int AS y")
        self.job.create_topics()
        keys = ["\t\"é", "", "x" * 300, [1], None, 8]
        self.feed("a", [(f"{x:03}", row(7, x if x != 120 else 1e30)) for x in range(250)] +
                  [(f"k{x}", row(k, x)) for x, k in enumerate(keys)])
        self.job.run()
        self.feed("b", [("p", row(7))])
        self.job.run(code=1)
        self.job.call("export", "saved")
        self.feed("a", [("k0", None)])  # The import must go back to write the rows again.
        self.job.run("--set", "on_error=skip")
        write(5, "left.x AS x, CASE WHEN left.x = 7 THEN json('[') ELSE 'new' END AS y")
        self.assertIn("split from 1 to 5", self.job.call("import", "saved", "--rewind", "--execute").stdout)
        self.job.run("--set", "on_error=skip")
        self.assertCountEqual([value["y"] for value in self.rows("j").values()], ["new"] * 254 + [7])
        self.feed("a", [(f"k{x}", None) for x in range(len(keys))])
        self.job.run()
        self.assertEqual((len(self.rows("j")), self.rows("n")), (250, {"all": {"n": 250}}))

    def test_a_change_is_sent_once_or_twice_if_it_moves(self):
        self.write({"j": join()})
        self.job.create_topics()
        self.feed("a", [("1", row(7)), ("1", row(7)), ("1", row(7, 1)), ("1", row(8)), ("1", row(None)), ("2", None)])
        self.job.run(*harness.NO_BYPASS)
        self.assertEqual([record["key"] for record in self.job.consume("t-j_left-repartition")], ["7", "7", "7", "8", "8"])

    def test_a_row_keeps_the_large_values_that_debezium_leaves_out(self):
        def lacking(step, *names):
            return step | {"headers": [{"name": "leat.unchanged", "value": text_of(dict.fromkeys(names, True))}]}

        self.write({"j": join(on="length(left.notes) > 0")})
        key, whole = ["7", "1", "p"], {"x": 1, "k": 7, "notes": "long"}
        self.job.test([to("b", "p", row(7)), to("a", "1", whole | {"x": 0}), pair(key, whole | {"x": 0}, row(7)),
                       lacking(to("a", "1", {"x": 1}), "k", "notes"), pair(key, whole, row(7))])
        for step in lacking(to("a", "1", {"x": 1}), "k"), lacking(to("a", "1", row(7)), "notes"):
            done = self.job.test([to("b", "p", row(7)), step], code=4)
            self.assertIn("REPLICA IDENTITY FULL", done.stdout + done.stderr)

    def test_new_keys_on_both_inputs_get_a_repartition(self):
        rekeyed = {"use": "sql", "from": "a", "table": False, "params": {"select": "SELECT x AS key FROM record"}}
        self.write({"new": rekeyed, "j": join("new", "new")}, "a")
        parts = json.loads(self.job.call("describe", "--json").stdout)["sub_topologies"]
        self.assertCountEqual([read["node"] for part in parts for read in part["inputs"]],
                              ["a", "j_left_rows", "j_right_rows", "j_left", "j_right"])

    def test_state_keeps_its_parameters(self):
        self.write({"j": join(on="left.x < 5")})
        self.job.create_topics()
        self.feed("a", [("1", row(7))])
        self.job.run()
        for nodes, verdicts in (({"j": join(on="left.x<5 -- the same")}, set()), ({"j": join(on="left.x < 6")}, {"refused"}),
                                ({"j": join(on="left.x < 5", type="left")}, {"refused"}),
                                ({"j": join(on="left.x < 5", by=("k", "x"))}, {"refused"}),
                                ({"j": join(on="left.x < 5") | {"where": {"left": "x > 0"}}}, set())):
            self.write(nodes)
            changes = json.loads(self.job.call("check", "--online", "--json", code=None).stdout)["changes"]
            self.assertEqual({change["verdict"] for change in changes} - {"kept"}, verdicts, changes)
        self.write({"j": join(on="left.x < 5"), "later": join()})
        self.assertIn("--accept-loss", self.job.run(code=2))

    def test_an_upsert_sink_needs_a_key_of_its_own(self):
        with contextlib.closing(sqlite3.connect(self.job.folder / "t.db", isolation_level=None)) as database:
            database.execute("CREATE TABLE t (id integer PRIMARY KEY, x integer)")
            nodes = {"j": join() | {"select": "left.x AS id, right.x AS x"}}
            sink = {"use": "sqlite", "from": "j", "params": {"file": "t.db", "upsert": "t"}}
            self.write(nodes, sinks={"out": sink})
            self.job.create_topics(partitions=3)
            advice = re.search(r'"out_keyed": ({.*"rank": ""}})', self.job.check("--online", code=2))
            self.write(nodes | {"keyed": json.loads(advice[1])}, sinks={"out": sink | {"from": "keyed"}})
            self.feed("b", [(str(k), row(k, k)) for k in range(9)])
            self.feed("a", [(str(x), row(k, x)) for k in range(9) for x in (1, 2)] + [("2", None)])
            self.job.run()
            self.assertEqual(database.execute("SELECT * FROM t").fetchall(), [(1, 8)])

    def test_wrong_files_are_refused(self):
        for node, keys, words in ((join() | {"by": {"left": "k"}}, {}, 'found none for "right"'), (join(ttl="1h"), {}, '"ttl"'),
                                  (join(on="left.x < timestamp"), {}, "only the fields"), (join(on="lfet.x"), {}, "lfet"),
                                  (join(on="left.day < date('now')"), {}, "only the fields"),
                                  (join() | {"order": "1s"}, {}, "found a duration"),
                                  (join(), {"http": 1, "queries": {"nodes": ["j"]}}, "cannot be read")):
            self.write({"j": node}, **keys)
            self.assertIn(words, self.job.check(code=2))


if __name__ == "__main__":
    unittest.main()
