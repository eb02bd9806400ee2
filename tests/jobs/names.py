#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`select` and `having` see the items of `by`, and `check` knows the fields that a node gives."""

import json
import unittest

import harness

SALES = [
    {"shop": "Ulm@1#2", "zip": "10115", "price": 2.5, "paid": True, "at": "2024-05-01T10:00:00Z"},
    {"shop": "Ulm@1#2", "zip": "10115", "price": 4, "paid": True, "at": "2024-05-01T12:00:00Z"},
    {"shop": 'K"ln', "zip": "01067", "price": 1, "at": "2024-05-02T10:00:00Z"},
]
ULM, KOLN = SALES[0]["shop"], SALES[2]["shop"]
DAYS = {"window": "tumbling", "size": "1d"}


def aggregate(by, *columns, params=None, **keys):
    return {
        "use": "aggregate",
        "from": "in",
        "by": by,
        "params": {"columns": list(columns or ["count(*) AS n"]), **(params or {})},
        **keys,
    }


def sql(source, select):
    return {"use": "sql", "from": source, "params": {"select": select}}


class Names(harness.TestCase):
    def write(self, nodes):
        self.job.write(
            {
                "application": "t",
                "sources": {"in": {"topic": "in", "timestamp": "at"}},
                "operators": nodes,
                "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes},
            }
        )

    def test_items_of_by_and_columns_are_read_by_their_sql(self):
        cases = {
            "plain": (aggregate("shop", select="shop, n"), [{"shop": ULM, "n": 2}, {"shop": KOLN, "n": 1}]),
            "tested": (aggregate("shop", having="shop LIKE 'U%' AND COUNT(*) > 1"), [{"n": 2}]),
            "listed": (
                aggregate(["zip", "paid"], select="zip, paid, count(*)"),
                [{"zip": "10115", "paid": True, "n": 2}, {"zip": "01067", "paid": None, "n": 1}],
            ),
            "single": (
                aggregate("zip", select="zip::text AS t"),
                [{"t": "10115"}, {"t": "01067"}],
            ),
            "computed": (
                aggregate("CAST(at AS DATE)", "sum(price) AS s", select="cast(at as date) + 1 AS d, sum(price) * 2 AS s"),
                [{"d": "2024-05-02", "s": 13}, {"d": "2024-05-03", "s": 2}],
            ),
            "shadowed": (aggregate("shop", "count(*) AS shop", select="shop"), [{"shop": 2}, {"shop": 1}]),
            "windowed": (
                aggregate(
                    "shop",
                    params={**DAYS, "window_key": True},
                    having=f"shop = '{ULM}'",
                    select="shop, date(window_start) AS day",
                ),
                [{"shop": ULM, "day": "2024-05-01"}],
            ),
            "ranked": (
                aggregate("shop", "row_number(price, 1) AS top", select="shop, rank, top"),
                [{"shop": ULM, "rank": 1, "top": 4}, {"shop": KOLN, "rank": 1, "top": 1}],
            ),
            "nested": (aggregate("shop", select="json_object('s', shop) AS o"), [{"o": {"s": ULM}}, {"o": {"s": KOLN}}]),
        }
        self.write({name: node for name, (node, _) in cases.items()})
        self.job.create_topics(partitions=1)
        for sales, options in (SALES[:1], []), (SALES[1:], ["--close-windows"]):
            self.job.produce("in", [{"value": sale} for sale in sales])
            self.assertNotIn("field", self.job.run(*options))
        for name, (_, expected) in cases.items():
            rows = {record["key"]: record["value"] for record in self.job.consume(name)}
            self.assertCountEqual([json.loads(row) if isinstance(row, str) else row for row in rows.values()], expected, name)

    def test_a_key_that_a_number_would_change_is_a_text(self):
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"out": {"topic": "out", "from": "n"}},
                        "operators": {"n": {"use": "aggregate", "from": "in", "by": "id", "select": "id",
                                            "params": {"columns": ["count(*) AS n"]}}}})
        read = {"1.1": 1.1, "-5": -5, "9007199254740993": 9007199254740993,
                **{text: text for text in ("1.10", "-0", "89014103211118510720", "0.1234567890123456789")}}
        self.job.test([step for key, value in read.items()
                       for step in (harness.to("in", None, {"id": value}), harness.out(key, {"id": value}))])
        for text in "1.1", "-5.0", "0.00001":
            failed = self.job.test([harness.to("in", None, {"id": text})], code=4)
            self.assertIn("write (id)::text", failed.stdout + failed.stderr)

    def test_check_refuses_a_field_that_cannot_exist(self):
        join = {"use": "join_streams", "from": {"left": "in", "right": "in"}, "params": {"before": "1s", "after": "1s"}}
        cases = {
            "counts": (aggregate("shop", params=DAYS), None),
            "selects": (aggregate("shop", select="n, qty"), ("qty", "n")),
            "tests": (aggregate("shop", having="total > 1"), ("total", "n")),
            "filters": (sql("counts", "SELECT * FROM record WHERE n > 1"), None),
            "adds": (sql("filters", "SELECT *, n * 2 AS twice FROM record"), None),
            "misses": (sql("adds", "SELECT twice, shop.id FROM record"), ("shop", "window_start, window_end, n, twice")),
            "sums": ({**aggregate("twice", "sum(n) AS s"), "from": "misses"}, ("n", "twice, id")),
            "chooses": (sql("counts", "SELECT coalesce(old, n) AS n FROM record"), None),
            "merges": (sql(["counts", "in"], "SELECT shop FROM record"), None),
            "builds": (sql("counts", "SELECT json_object('x', n) AS value FROM record"), None),
            "trusts": (sql("builds", "SELECT x FROM record"), None),
            "joins": ({**join, "select": "left.shop, price"}, ("price", "left, right")),
        }
        self.write({name: node for name, (node, _) in cases.items()})
        lines = [line for line in self.job.check(code=2).splitlines() if "always NULL" in line]
        for name, (_, expected) in cases.items():
            own = [line for line in lines if f"$.operators.{name}:" in line]
            self.assertEqual(len(own), expected is not None, (name, lines))
            if expected:
                self.assertRegex(own[0], f'the field "{expected[0]}" .* are: {expected[1]}(; an aggregate also has .*)?$')


if __name__ == "__main__":
    unittest.main()
