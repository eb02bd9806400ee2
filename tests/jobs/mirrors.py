#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""After a move, `import` proves the position of each source partition and of each sink, or refuses.

LEAT_TEST_KAFKA=HOST:PORT runs the job on that Kafka. The mirror is always an embedded broker.
"""
import contextlib
import json
import sqlite3
import unittest

import harness
from moving_state import ELSEWHERE, START_MS, TOTALS, Case


class MirrorCase(Case):
    def sell(self, numbers, *words, topic="sales"):
        """The total has bit N once sale N has counted. Odd sales are in partition 1, whose clock is behind."""
        self.job.produce(self.topic(topic), [{"key": f"sale {n}", "value": {"shop": "a", "n": 1 << n}, "partition": n % 2,
                                              "timestamp_ms": START_MS + n * 100 - n % 2 * 5000} for n in numbers], *words)

    def export_ten(self, *words, **more):
        self.write(**more)
        self.job.create_topics(partitions=2)
        self.job.create_topics(*ELSEWHERE, partitions=2)
        self.sell(range(10), *words)
        self.job.run()
        self.job.call("export", "monday")

    def assert_counted(self, numbers):
        self.job.run(*ELSEWHERE)
        totals = [json.loads(record["value"])["n"] for record in self.job.consume(self.topic("out"), *ELSEWHERE)]
        self.assertEqual(totals[-1], sum(1 << n for n in numbers))


class Sources(MirrorCase):
    def test_each_partition_finds_its_place(self):
        self.export_ten()
        self.sell(range(3, 20), *ELSEWHERE)
        self.assertIn("is a copy with other offsets, and goes on at 3, 4\n", self.restore(*ELSEWHERE))
        self.assert_counted(range(20))

    def test_a_mirror_has_no_transaction_markers(self):
        self.export_ten("--transactional")
        self.sell(range(20), *ELSEWHERE)
        self.restore(*ELSEWHERE)
        self.assert_counted(range(20))

    def test_a_place_that_is_missing_or_ambiguous_is_refused_and_can_be_given(self):
        self.export_ten()
        self.sell(range(4, 9), *ELSEWHERE)
        self.assertIn("read of partition 1 is at no offset there", self.restore(*ELSEWHERE, code=1))
        self.sell([9, 7, 9, *range(10, 20)], *ELSEWHERE)
        refusal, sales = self.restore(*ELSEWHERE, code=1), self.topic("sales")
        self.assertIn("read of partition 1 is there more than once, at offsets 2 and 4", refusal)
        self.assertIn(f"add these to the list: {sales}:0=3", refusal)
        for sources, code, text in ((f"{sales}:1=5", 1, "has other records"), (f"{sales}:2=0", 2, "no source of the file"),
                                    (f"{sales}:0=99,end", 2, "from 0 to 8"), (f"{sales}=3", 2, "TOPIC:PARTITION=OFFSET"),
                                    (f"{sales}:0=3,{sales}:0=4", 2, "twice")):
            self.assertIn(text, self.restore(*ELSEWHERE, "--sources", sources, code=code))
        self.restore(*ELSEWHERE, "--sources", f"{sales}:0=3,{sales}:1=5")
        self.assert_counted(range(20))

    def test_with_sources_nothing_is_searched_and_a_matching_partition_does_not_go_back(self):
        self.export_ten()
        self.sell([0, 2, 4, 6, *range(8, 20)], *ELSEWHERE)
        self.assertNotIn("count twice", self.job.call("import", "monday").stdout)
        self.assertIn("count twice", self.job.call("import", "monday", *ELSEWHERE, "--sources", "beginning").stdout)
        self.assertIn("since the state has the records before",
                      self.restore(*ELSEWHERE, "--sources", f"{self.topic('sales')}:0=4,beginning", code=2))
        self.restore(*ELSEWHERE, "--sources", "beginning")
        self.assert_counted([9, *range(20)])

    def test_a_table_that_the_job_sums_is_not_read_again(self):
        self.export_ten(sources={name: {"topic": self.topic(name)} for name in ("sales", "questions")},
                        operators={"asked": {"use": "join_table", "from": {"left": "questions", "right": "totals"},
                                             "by": {"left": "shop"}, "partitions": TOTALS["partitions"],
                                             "select": "right.n AS n"}},
                        sinks={"out": {"topic": self.topic("out"), "from": "asked"}})
        self.sell(range(4, 10), *ELSEWHERE)
        self.restore(*ELSEWHERE, "--sources", "end")
        self.sell([20], *ELSEWHERE, topic="questions")
        self.assert_counted(range(10))


class Sinks(MirrorCase):
    def sql(self, statement):
        with contextlib.closing(sqlite3.connect(self.job.folder / "shop.db")) as database:
            return [row[0] for row in database.execute(statement)]

    def database(self, node):
        self.sql("CREATE TABLE rows (n)")
        return {"use": "sqlite", "from": node, "params": {"file": "shop.db", "write": "INSERT INTO rows VALUES (:value.n)"}}

    def assert_rows(self, numbers):
        self.assertEqual(self.sql("SELECT n FROM rows ORDER BY n"), sorted(1 << n for n in numbers))

    def test_files_of_a_source_get_each_record_once(self):
        self.export_ten(totals=None,
                        sinks={"lake": {"use": "files", "from": "sales", "params": {"folder": "lake", "compression": "none"}}})
        self.sell(range(4, 14), *ELSEWHERE)  # The next batches end at the same offsets as the first ones.
        self.restore(*ELSEWHERE, "--rewind")
        self.job.run(*ELSEWHERE)
        rows = [row for path in self.job.folder.glob("lake/**/*.jsonl") for row in harness.objects(path.read_text())]
        self.assertEqual(sorted(row["n"] for row in rows), [1 << n for n in range(14)])

    def test_a_database_that_is_ahead_of_the_export_moves_and_returns(self):
        self.export_ten(totals=None, sinks={"db": self.database("sales")})
        self.sell([10, 11])
        self.job.run()
        self.sell(range(4, 16), *ELSEWHERE)
        for _ in range(2):
            self.restore(*ELSEWHERE)
        self.job.run(*ELSEWHERE)
        self.assert_rows(range(16))
        self.sell(range(12, 20))
        self.restore()
        self.job.run()
        self.assert_rows(range(20))

    def take_a_move_back(self, end):
        self.export_ten(totals={**TOTALS, "by": "n"} | {"params": {"columns": ["max(n) AS n"]}},
                        sinks={"db": self.database("totals")})
        self.sell(range(end), *ELSEWHERE)
        self.restore(*ELSEWHERE, "--rewind")
        self.job.run(*ELSEWHERE)
        self.assertIn("add --rewind", self.restore(code=1))
        self.restore("--rewind")
        self.sell(range(10, 14))
        self.job.run()
        self.assert_rows([*range(end), *range(10, 14)])

    def test_a_move_is_taken_back_at_once(self):
        self.take_a_move_back(10)

    def test_a_move_is_taken_back_after_some_results(self):
        self.take_a_move_back(14)

    def test_a_move_is_taken_back_after_more_results_than_at_home(self):
        self.take_a_move_back(40)


if __name__ == "__main__":
    unittest.main()
