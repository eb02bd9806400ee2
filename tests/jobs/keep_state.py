#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`run --keep-state` accepts another text of an expression, and nothing that would misread the state."""
import json
import subprocess
import unittest

import harness

HOUR = 3600000
COLUMNS = ["sum(n + 0) AS total", "count(*) FILTER (WHERE n > 1) AS large"]
EDITED = ["sum(0 + n) AS total", "count(*) FILTER (WHERE 1 < n) AS large"]


def job(use="aggregate", by="lower(shop)", instance="a", **params):
    return {"application": "job", "instance": instance, "broker": {"kind": "local", "directory": "data"},
            "state": {"directory": "state"}, "sources": {"in": {"topic": "in"}},
            "operators": {"node": {"use": use, "from": "in", "params": params} | ({"by": by} if by else {})},
            "sinks": {"out": {"topic": "out", "from": "node"}}}


class KeepState(harness.TestCase):
    def begin(self, topology):
        self.job.write(topology)
        self.job.create_topics(partitions=1)
        self.go_on(("a", 1), ("b", 2))

    def go_on(self, *sales, words=()):
        self.job.produce("in", [{"key": shop, "value": {"shop": shop, "n": n}, "timestamp_ms": HOUR} for shop, n in sales])
        return self.job.run(*words)

    def last(self):
        return {record["key"]: json.loads(record["value"]) for record in self.job.consume("out")}

    def test_edited_columns_and_by_go_on_also_for_groups_that_change_later(self):
        self.begin(job(columns=COLUMNS))
        self.job.write(job(columns=EDITED))
        self.assertIn("--keep-state", self.job.run(code=2))
        self.job.write(job(by="lcase(shop)", columns=EDITED))
        self.assertIn("--keep-state", self.job.run(code=1))
        self.assertNotIn("no effect", self.go_on(("a", 4), words=["--keep-state"]))
        self.job.call("export", "backup")
        self.job.call("import", "backup", "--execute")
        self.go_on(("b", 8))
        self.assertEqual(self.last(), {"a": {"total": 5, "large": 1}, "b": {"total": 10, "large": 2}})
        self.assertIn("--keep-state has had no effect", self.job.run("--keep-state"))

    def test_what_would_misread_the_state_is_refused(self):
        window = {"window": "tumbling", "size": "1h", "columns": COLUMNS}
        self.begin(job(**window))
        for change, code in (({"size": "2h"}, 2), ({"offset": "5m"}, 2), ({"time_zone": "Asia/Kathmandu"}, 2),
                             ({"columns": ["max(n + 0) AS total", COLUMNS[1]]}, 2), ({"columns": COLUMNS[::-1]}, 2),
                             ({"columns": COLUMNS[:1]}, 2), ({"by": None}, 1)):
            with self.subTest(change):
                self.job.write(job(**window | change))
                self.assertIn("Nothing was processed", self.job.run("--keep-state", code=code))

    def test_over_takes_another_argument_but_no_other_function(self):
        self.begin(job("over", None, columns=["sum(n + 0) OVER (ROWS BETWEEN 5 PRECEDING AND CURRENT ROW) AS total"]))
        self.job.write(job("over", None, columns=["max(n + 0) OVER (ROWS BETWEEN 5 PRECEDING AND CURRENT ROW) AS total"]))
        self.job.run("--keep-state", code=2)
        self.job.write(job("over", None, columns=["sum(0 + n) OVER (ROWS BETWEEN 5 PRECEDING AND CURRENT ROW) AS total"]))
        self.go_on(("a", 4), words=["--keep-state"])
        self.assertEqual(self.last()["a"]["total"], 5)

    def test_another_key_format_is_refused_if_a_node_copies_the_key_into_the_value(self):
        def write(key_format):
            self.job.file = self.job.write_file("job.sql", f"""
                CREATE SOURCE s (k TEXT METADATA FROM 'key', n INT) WITH (key_format = '{key_format}');
                CREATE VIEW v AS SELECT k, sum(n) AS n FROM s GROUP BY k; CREATE SINK out FROM v;""")

        write("raw")
        self.job.create_topics(partitions=1)
        self.job.produce("s", [{"key": "aaaa", "value": {"n": 1}}], "--raw")
        self.job.run()
        write("int")
        self.assertIn('of source "s" has changed', self.job.run(code=1))

    def test_another_key_format_is_refused_where_state_lies_under_those_keys(self):
        def recoded(by, key_format):
            topology = job(by=by, columns=COLUMNS[:1])
            topology["sources"]["in"]["key_format"] = key_format
            return topology

        for by, way_on, expected in ((None, "reset", {"7": 3}), ("length(key)", "reset", {"1": 3}),
                                     (None, "keep", {"7": 2}), ("shop", None, {"a": 3})):
            with self.subTest(by=by, way_on=way_on), harness.Job() as self.job:
                self.job.write(recoded(by, "raw"))
                self.job.create_topics(partitions=1)
                self.job.produce("in", [{"key": "\0\0\0\7", "value": {"shop": "a", "n": 1}}], "--raw")
                self.job.run()
                self.job.write(recoded(by, "int"))
                self.job.produce("in", [{"key": "\0\0\0\7", "value": {"shop": "a", "n": 2}}], "--raw")
                if way_on is not None:
                    self.assertRegex(self.job.run(code=1), '"key_format" of source "in" has changed.* --keep-state.* reset')
                    self.assertIn("key_format", self.job.call("check", "--online", code=1).stderr)
                if way_on == "reset":
                    self.job.call("reset", "--to", "beginning", "--execute")
                self.assertNotIn("no effect", self.job.run(*["--keep-state"] * (way_on == "keep")))
                self.job.run()
                self.assertEqual({key: self.last()[key]["total"] for key in expected}, expected)

    def test_it_is_refused_beside_another_instance(self):
        self.begin(job(columns=COLUMNS))
        self.job.start("run", stderr=subprocess.DEVNULL)
        self.job.produce("in", [{"key": "c", "value": {"shop": "c", "n": 1}}])
        harness.wait_until(lambda: "c" in self.last(), lambda: "the first instance gives no result")
        self.job.file = "other.json"
        self.job.write(job(instance="b", columns=EDITED))
        self.assertIn("--keep-state needs the job to itself", self.job.run("--keep-state", code=2))


if __name__ == "__main__":
    unittest.main()
