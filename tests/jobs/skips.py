#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`"on_error": "skip"` on a node drops only that node's input."""
import json
import unittest

import harness

SCRIPT = str(harness.BUILD / "tests" / "engine_operators" / "script.so")
ROWS = {"use": "sql", "from": "a", "params": {"select": "SELECT j.value AS n FROM record, json_each(record.value) j"}}
CHECK = {"use": "sql", "from": "rows", "params": {"select": "SELECT iif(n < 0, json('['), n) AS n FROM record"}}
SKIP = {"on_error": "skip"}


class Skips(harness.TestCase):
    def run_job(self, operators, *batches, outputs=("n",), **more):
        self.setUp()
        self.job.write({"application": "t", "sources": {"a": {"topic": "a"}}, "operators": {"rows": ROWS} | operators,
                        "sinks": {f"to_{name}": {"topic": name, "from": name} for name in outputs}, **more})
        self.job.create_topics()
        self.job.produce("a", [{"key": "k", "value": json.dumps(batch), "timestamp_ms": 1000} for batch in batches])
        return self.job.run("--close-windows")

    def numbers(self, topic="n"):
        return [json.loads(record["value"])["n"] for record in self.job.consume(topic)]

    def test_the_other_rows_and_readers_stay(self):
        for more in ({}, SKIP):
            log = self.run_job({"n": CHECK | SKIP}, [1, -2, 3, -4], [5], outputs=("rows", "n"), **more)
            self.assertEqual((self.numbers(), self.numbers("rows")), ([1, 3, 5], [1, -2, 3, -4, 5]))
            self.assertEqual(log.count('skipped topic a partition 0 offset 0: node "n"'), 2)
            self.assertIn("skipped=2", log)

    def test_the_policy_of_the_file_and_dead_letters_concern_the_whole_record(self):
        for node, more in ((CHECK, SKIP), (CHECK | {"on_error": "dead_letter"}, {"dead_letter": "dead"})):
            self.run_job({"n": node}, [1, -2, 3], [5], **more)
            self.assertEqual(self.numbers(), [5])

    def test_a_later_failure_takes_the_skips_of_its_record_back(self):
        other = CHECK | {"params": {"select": "SELECT iif(n = 3, json('['), n) AS n FROM record"}}
        log = self.run_job({"n": CHECK | SKIP, "other": other}, [1, -2, 3], [5], outputs=("n", "other"), **SKIP)
        self.assertEqual(self.numbers(), [5])
        self.assertIn("skipped=1", log)

    def test_what_the_nodes_after_it_did_for_the_input_is_undone(self):
        """The plugin forwards each row before it fails on a negative one."""
        check = {"use": SCRIPT, "from": "rows", "params": {"do": 'pass;on {"n":-2};bad negative'}} | SKIP
        total = {"use": "aggregate", "from": "check", "params": {"columns": ["sum(n) AS n"]}}
        window = total | {"params": total["params"] | {"window": "tumbling", "size": "1s"}}
        join = {"use": "join_streams", "from": {"left": "check", "right": "check"}, "params": {"after": "1s"},
                "select": "10 * left.n + right.n AS n"}
        for node, numbers in ((total, [1, 4]), (total | {"order": "1s"}, [1, 4]), (window, [4]), (join, [11, 13, 31, 33]),
                              (total | {"params": total["params"] | {"emit": "commit"}}, [4]),
                              (total | {"by": "key", "params": total["params"] | {"emit": "commit"}}, [4])):
            with self.subTest(node=node):
                self.run_job({"check": check, "n": node}, [1, -2, 3])
                self.assertEqual(sorted(self.numbers()), numbers)

    def test_retries_come_first(self):
        log = self.run_job({"n": CHECK | SKIP | {"retries": 2, "backoff": "1ms"}}, [1, -2, 3])
        self.assertEqual((self.numbers(), log.count("retry "), log.count("skipped topic")), ([1, 3], 2, 1))


if __name__ == "__main__":
    unittest.main()
