#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What an edit of a job in SQL does to the state that the job has stored."""
import json
import unittest

import harness

JOB = """
CREATE SOURCE sales (shop TEXT, item TEXT, qty INT, sold TIMESTAMP, WATERMARK FOR sold AS sold);
CREATE VIEW totals AS SELECT shop, count(*) AS n, sum(qty * 2) AS pieces FROM sales WHERE qty > 0 GROUP BY shop
  HAVING max(qty) > 0;
CREATE VIEW hours AS SELECT window_end, count(*) AS n FROM TUMBLE(sales, sold, INTERVAL '1' HOUR) GROUP BY window_end;
CREATE VIEW pairs AS SELECT a.qty FROM sales a JOIN sales b ON a.item = b.item
  AND b.sold BETWEEN a.sold AND a.sold + INTERVAL '1' DAY;
CREATE SINK out FROM totals;
CREATE SINK out_hours FROM hours;
CREATE SINK out_pairs FROM pairs;
"""
KEPT = {"totals_groups": "kept", "hours_groups": "kept", "pairs_join_b": "kept"}
REFUSED = {"totals_groups": "refused"}
GONE = {"a new name": "totals_groups", "a new alias": "pairs_join_b"}  # The report cannot name the state of these.
# Each edit has pairs of old and new text, and the verdicts other than `kept`.
EDITS = {
    "layout and case": ([("count(*) AS n, sum(qty * 2)", "COUNT( * ) as n,\n Sum(/* twice */ QTY*2)"),
                         ("BY shop", "BY Sales.Shop"),
                         ("VIEW totals", "VIEW Totals"), ("sales b ON", "SALES B on")], {}),
    "WHERE": ([("qty > 0 GROUP", "item <> 'x' GROUP")], {"totals_groups": "stale"}),
    "HAVING": ([("max(qty) > 0", "max(qty) < 99 AND count(*) > 0")], {}),
    "narrower bounds of a join": ([("'1' DAY", "'2' HOUR")], {}),
    "wider bounds of a join": ([("'1' DAY", "'2' DAY")], {"pairs_join_b": "stale"}),
    "aliases and arithmetic": ([("count(*) AS n, sum(qty * 2) AS pieces",
                                 "count(*) + 0 AS m, sum(qty * 2) / count(*) AS mean")], {}),
    "another view": ([("CREATE VIEW totals", "CREATE VIEW big AS SELECT * FROM (SELECT * FROM sales); CREATE SINK b FROM big;"
                                             "CREATE VIEW totals")], {}),
    "an appended aggregate": ([("max(qty) > 0", "max(qty) > 0 AND min(qty) > 0")], {"totals_groups": "extended"}),
    "an inserted aggregate": ([("AS pieces", "AS pieces, min(qty) AS least")], REFUSED),
    "a changed aggregate": ([("qty * 2", "qty * 3")], REFUSED),
    "other groups": ([("BY shop", "BY shop, item")], REFUSED),
    "the name of a group": ([("SELECT shop,", "SELECT shop AS store,")], REFUSED),
    "another window": ([("'1' HOUR", "'2' HOUR")], {"hours_groups": "refused"}),
    "a new name": ([("totals", "sums")], {None: "refused", "sums_groups": "new"}),
    "a new alias": ([("sales b", "sales c"), ("b.", "c.")], {None: "refused", "pairs_join_c": "new"}),
}


class Edits(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("job.sql", JOB)
        self.job.create_topics("sales", "out", "out_hours", "out_pairs", "b")
        self.sell()

    def sell(self):
        self.job.produce("sales", [{"key": None, "value": {"shop": "a", "item": "tea", "qty": 1, "sold": "2024-05-01T09:00:00"}}])
        self.job.run()

    def test_the_verdict_of_each_edit(self):
        for name, (replacements, verdicts) in EDITS.items():
            with self.subTest(name):
                text = JOB
                for old, new in replacements:
                    self.assertIn(old, text)
                    text = text.replace(old, new)
                self.job.write_file("job.sql", text)
                refused = [node for node, verdict in verdicts.items() if verdict == "refused"]
                code = 0 if not refused else 1 if "group" in name else 2
                kept = {node: verdict for node, verdict in KEPT.items() if node != GONE.get(name)}
                report = json.loads(self.job.call("check", "--online", "--json", code=code).stdout)
                self.assertEqual({entry["node"]: entry["verdict"] for entry in report["changes"]}, kept | verdicts)
                for node in refused:
                    self.assertRegex(report["mistakes"][0], "removed or renamed.* --accept-loss" if node is None
                                     else "undo that.*--keep-state.*topology reset" if name == "a changed aggregate"
                                     else f'append.* rename the view "{node.removesuffix("_groups")}"')

    def test_the_compiled_file_takes_over_the_state(self):
        self.job.file = self.job.write_file("other.json", self.job.call("compile").stdout)
        self.sell()
        self.assertEqual([(record["key"], record["value"]) for record in self.job.consume("out")],
                         [('{"shop":"a"}', '{"shop":"a","n":1,"pieces":2}'), ('{"shop":"a"}', '{"shop":"a","n":2,"pieces":4}')])


if __name__ == "__main__":
    unittest.main()
