#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""top_n in jobs of JSON: each result of a change, the order of values, state, failures and parameters."""
import decimal
import json
import random
import unittest

import harness
from harness import out, text_of, to


def ranked(rank, row, group="a", **fields):
    return out(text_of({"g": group, "rank": rank}), row and text_of(row | {"rank": rank}), **fields)


def row(x, group="a"):
    return {"g": group, "x": x}


class TopN(harness.TestCase):
    def write(self, keys=None, **params):
        node = {"use": "top_n", "from": "in", "by": "g", "params": {"order_by": ["x"], "limit": 2, **params}, **(keys or {})}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "top"}},
                        "operators": {"top": {name: value for name, value in node.items() if value is not None}}})

    def feed(self, pairs, *words):
        self.job.produce("in", [{"key": key, "value": value} for key, value in pairs])
        self.job.run(*words)
        last = {record["key"]: record["value"] for record in self.job.consume("out")}
        return {key: json.loads(value) for key, value in last.items() if value is not None}

    def test_a_change_of_a_table_sends_only_the_changed_ranks(self):
        self.write(table=True)
        self.job.test([to("in", "1", row(5)), ranked(1, row(5)), to("in", "2", row(3)), ranked(1, row(3)), ranked(2, row(5)),
                       to("in", "3", row(9)), to("in", "2", row(3)), to("in", "4", None),
                       to("in", "1", None), ranked(2, row(9)),
                       to("in", "2", row(3, "b")), ranked(1, row(9)), ranked(2, None), ranked(1, row(3, "b"), "b"),
                       to("in", "3", None), ranked(1, None)])

    def test_values_have_all_their_digits_and_keys_break_ties(self):
        values = ["-1e40", "-1.5", "0", "1e-30", "1.0", "1", "1.00000000000000000001", "12", '"2024-01-01T10:00:00+02:00"',
                  '"2024-01-01T09:00:00Z"', '""', '"B"', '"a"', '"a\\u0000"', '"ab"', '"\\u00e4"', "null"]
        given = harness.json_lines({"key": str(5 + i), "value": f'{{"i":{i},"x":{values[i]}}}'} for i in reversed(range(17)))
        self.job.write_file("in.jsonl", given)
        for term, expected in (("x", [*range(17)]), ("x desc nulls first", [*range(16, 5, -1), 4, 5, 3, 2, 1, 0]),
                               ("x COLLATE BINARY NULLS FIRST", [16, *range(8), 10, 9, 8, *range(11, 16)])):
            self.write({"by": "'all'"}, table=True, order_by=[term], limit=20)
            done = self.job.call("try", "--input=in=in.jsonl", "--format", "json", "--output", "json")
            self.assertEqual({line["value"]["rank"]: line["value"]["i"] for line in harness.objects(done.stdout)},
                             dict(enumerate(expected, 1)), term)

    def test_numbers_of_any_sign_length_and_magnitude_go_by_value(self):
        dice = random.Random(1)
        values = [f"{dice.choice(('', '-'))}{dice.choice((0, 1, 10, 11, 99, 101, 1001, 10001, 999))}"
                  f"e{dice.choice((-18, -2, 38)) + dice.randint(-2, 2)}" for _ in range(200)]
        self.write({"by": "'all'"}, order_by=["x", "i DESC"], limit=200, window_end="1000")
        self.job.create_topics()
        self.job.produce("in", [{"key": None, "value": f'{{"i":{i},"x":{x}}}', "timestamp_ms": 1} for i, x in enumerate(values)])
        self.job.run("--close-windows")
        self.assertEqual([json.loads(record["value"])["i"] for record in self.job.consume("out")],
                         sorted(range(200), key=lambda i: (decimal.Decimal(values[i]), -i)))

    def test_a_stream_keeps_equal_rows_until_its_ttl(self):
        self.write(ttl="10s")
        self.job.test([to("in", None, row(5), 1000), ranked(1, row(5)), to("in", None, row(5), 1000), ranked(2, row(5)),
                       to("in", None, row(7), 9000), to("in", None, row(4), 18_999), ranked(1, row(4)),
                       to("in", None, row(1, "b"), 30_000), ranked(1, None, timestamp_ms=28_999), ranked(2, None),
                       ranked(1, row(1, "b"), "b"), to("in", None, row(8), 31_000), ranked(1, row(8))])

    def test_a_window_is_ranked_once_and_leaves_no_state(self):
        self.write(window_end="timestamp / 1000 * 1000 + 1000", grace="1s")
        self.job.create_topics()
        for rows, words in ([(7, 100), (3, 1500), (6, 900), (5, 200), (9, 2500)], []), ([(1, 300)], ["--close-windows"]):
            self.job.produce("in", [{"key": None, "value": row(x), "timestamp_ms": ms} for x, ms in rows])
            log = self.job.run(*words)
        self.assertRegex(log, "level=warn.*late")
        self.assertEqual([(record["timestamp_ms"], *json.loads(record["value"]).values()) for record in self.job.consume("out")],
                         [(999, "a", 5, 1), (999, "a", 6, 2), (1999, "a", 3, 1), (2999, "a", 9, 1)])
        self.assertEqual(self.job.call("state", "scan", "top").stdout, "")

    def test_state_is_split_and_shown_and_keeps_its_parameters(self):
        dice, table = random.Random(1), {}
        for partitions in 2, 4:
            self.write({"by": ["g", "x % 2"], "partitions": partitions}, table=True, order_by=["x DESC"])
            if partitions == 2:
                self.job.create_topics(partitions=2)
            else:
                self.assertIn("split from 2 to 4", self.job.call("import", "saved2", "--execute").stdout)
            changes = [(str(dice.randrange(60)), row(dice.randrange(99), dice.choice("abcd")) if dice.random() < 0.7 else None)
                       for _ in range(100)]
            table |= dict(changes)
            expected = {text_of({"g": group, "key_2": odd, "rank": rank}): row(x, group) | {"rank": rank}
                        for group in "abcd" for odd in (0, 1) for rank, x in enumerate(sorted(
                            (one["x"] for one in table.values() if one and (one["g"], one["x"] % 2) == (group, odd)),
                            reverse=True)[:2], 1)}
            self.assertEqual(self.feed(changes), expected)
            self.job.call("export", f"saved{partitions}")
        shown = self.job.call("state", "scan", "top").stdout.splitlines()
        self.assertCountEqual([json.loads(line.split("\t")[1]) for line in shown], expected.values())
        self.write({"by": ["g", "x % 2"], "partitions": 4}, table=True)
        self.assertIn("one of these: order_by, limit", self.job.check("--online", code=None))

    def test_ranks_that_a_failure_has_left_out_come_with_the_next_change(self):
        self.write({"on_error": "skip", "select": "x, coalesce(y, 0)::int AS y"}, table=True)
        self.job.create_topics()
        found = self.feed([("1", row(5)), ("2", row(1) | {"y": "bad"}), ("3", row(3)), ("4", row([1])), ("5", "7"),
                           ("6", row(0) | {"rank": 1}), ("7", row("x" * 70_000)), ("2", row(1))])
        self.assertEqual(found, {'{"g":"a","rank":1}': {"x": 1, "y": 0}, '{"g":"a","rank":2}': {"x": 3, "y": 0}})

    def test_a_row_keeps_the_large_value_that_debezium_leaves_out(self):
        self.write(table=True)
        self.job.test([to("in", "1", row(5) | {"notes": "long"}), ranked(1, row(5) | {"notes": "long"}),
                       to("in", "1", row(6)) | {"headers": [{"name": "leat.unchanged", "value": '{"notes":true}'}]},
                       ranked(1, row(6) | {"notes": "long"})])

    def test_wrong_parameters_are_refused(self):
        for keys, params, words in (({}, {"limit": 1001}, "from 1 to 1000"), ({}, {"order_by": ["x"] * 5}, "1 to 4 terms"),
                                    ({}, {"order_by": ["x DOWN"]}, "order_by"), ({}, {"grace": "1s"}, "only with `window_end`"),
                                    ({}, {"table": True, "ttl": "1s"}, "a ttl does not apply"),
                                    ({"by": None}, {"table": True}, 'expected "by"'), ({}, {"by": ["g"]}, 'beside "use"')):
            self.write(keys, **params)
            self.assertIn(words, self.job.check(code=2))


if __name__ == "__main__":
    unittest.main()
