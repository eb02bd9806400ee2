#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The manual's replay of dead letters is exact for a source that feeds several nodes."""
import collections
import json
import re
import unittest

import harness

PAGE = (harness.ROOT / "docs" / "guides" / "error-handling.md").read_text(encoding="utf-8")
RESEND = re.search(r"^```json resend\.json\n(.*?)^```", PAGE, re.S | re.M)[1]
NINE = 1714554000000
HOURLY = {"window": "tumbling", "size": "1h"}
NODES = {
    "customers": ("customer", {"columns": "sum(amount) AS total"}),
    "shops": ("shop", {"columns": "sum(amount) AS total"}),
    "counts": ("shop", {"columns": "count(*) AS total"}),
    "sorted": ("customer", {"columns": ["sum(amount) AS total", "latest(shop) AS shop"]}),
}


def written(order, n):
    """Every seventh amount has a comma, and every eleventh order single quotes."""
    text = json.dumps({**order, "amount": f"{order['amount']:.2f}".replace(".", ",")} if n % 7 == 0 else order)
    return text.replace('"', "'") if n % 11 == 0 else text


class Replay(harness.TestCase):
    def replay(self, nodes):
        """Runs the job, the replay and the job again, and compares the last total of each key of each node."""
        self.job.write({
            "application": "shop", "broker": {"directory": "shop.data"}, "on_error": "dead_letter", "dead_letter": "bad_orders",
            "sources": {"orders": {"topic": "orders"}},
            "operators": {name: {"use": "aggregate", "from": "orders", "by": by, "params": params}
                          for name, (by, params) in nodes.items()},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes}})
        self.job.create_topics(partitions=3)
        orders = [{"customer": f"c{n % 5}", "shop": f"s{n % 3}", "amount": n + 0.5} for n in range(100)]
        self.job.produce("orders", [{"key": None, "value": written(order, n), "timestamp_ms": NINE + n}
                                    for n, order in enumerate(orders)])
        self.job.run()
        letters = len(self.job.consume("bad_orders"))
        self.assertGreater(letters, len([n for n in range(100) if n % 7 == 0 or n % 11 == 0]) - 1)
        for _ in range(2):  # The second replay finds nothing new.
            self.job.execute("run", self.job.write_file("resend.json", RESEND), "--until-end")
        self.job.run("--close-windows")
        self.assertEqual(len(self.job.consume("bad_orders")), letters)
        for name, (by, _) in nodes.items():
            right = collections.Counter()
            for order in orders:
                right[order[by]] += 1 if name == "counts" else order["amount"]
            totals = {record["key"]: json.loads(record["value"])["total"] for record in self.job.consume(name)}
            self.assertEqual(totals, dict(right), name)

    def test_each_order_counts_once_in_each_running_total(self):
        self.replay(NODES)

    def test_each_order_counts_once_in_each_window(self):
        self.replay({name: (by, {**params, **HOURLY}) for name, (by, params) in NODES.items()})

    def test_a_record_that_other_nodes_have_taken_is_not_sent_back(self):
        """The sorter of `total` keeps the record, so `counts` has it by the time it fails."""
        self.job.write({
            "application": "shop", "broker": {"directory": "shop.data"}, "on_error": "dead_letter", "dead_letter": "bad_orders",
            "sources": {"orders": {"topic": "orders"}},
            "operators": {"clean": {"use": "sql", "from": "orders", "by": "shop",
                                    "params": {"select": "SELECT amount FROM record"}},
                          "counts": {"use": "aggregate", "from": "clean", "params": {"columns": "count(*) AS n"}},
                          "total": {"use": "aggregate", "from": "clean",
                                    "params": {"columns": ["sum(amount) AS total", "latest(amount) AS last"]}}},
            "sinks": {"out": {"topic": "out", "from": "counts"}}})
        self.job.create_topics(partitions=2)
        self.job.produce("orders", [{"key": None, "value": json.dumps({"shop": "a", "amount": amount}), "timestamp_ms": NINE + n}
                                    for n, amount in enumerate([1, "2,5", 3])])
        self.job.run("--close-windows")
        (letter,) = self.job.consume("bad_orders")
        self.assertIn({"name": "leat.error.partial", "value": "true"}, letter["headers"])
        done = self.job.execute("run", self.job.write_file("resend.json", RESEND), "--until-end", code=1)
        self.assertIn("topic_by", done.stderr)
        self.job.run("--close-windows")
        self.assertEqual(json.loads(self.job.consume("out")[-1]["value"]), {"n": 3})


if __name__ == "__main__":
    unittest.main()
