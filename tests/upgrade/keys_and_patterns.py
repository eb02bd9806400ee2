#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job of 0.6.0 stops at a stored key that is now written otherwise, and at a pattern that POSIX has read."""
import unittest

import harness
from upgrade_case import OLD_BUILD, UpgradeCase

COUNT = {"use": "aggregate", "params": {"columns": ["count(*) AS n"]}}
HOURLY = {"use": "aggregate", "params": {"columns": ["count(*) AS n"], "window": "tumbling", "size": "1h"}}


def job(source=None, **nodes):
    return {"sources": {"in": {"topic": "in", **(source or {})}}, "sinks": {"out": {"topic": "out", "from": list(nodes)[-1]}},
            "operators": {name: {"from": "in", **node} for name, node in nodes.items()}}


def records(*texts):
    return [{"key": f"k{i}", "value": f'{{"x": {text}, "y": "a"}}', "timestamp_ms": 1000} for i, text in enumerate(texts)]


class Case(UpgradeCase):
    def begin_anew(self, topology, given):
        self.job = self.enterContext(harness.Job(build=OLD_BUILD))
        self.begin(topology, {"in": given})


class Keys(Case):
    def test_the_named_by_keeps_the_old_keys(self):
        for by, text, advice, edited in [("x", "21.0", "(x)::text", "(x)::text"), ("x", '"1.10"', "(x)::text", "(x)::text"),
                                         ("x", '{"b":1,"a":2}', "(x)::text", "(x)::text"),
                                         ("round(x)", "21", "(round(x))::double::text", "(round(x))::double::text"),
                                         (["y", "x"], "1.50", "json(x::text)", ["y", "json(x::text)"]),
                                         ("json_array(y, x)", "2.0", "to_json(x)", "json_array(y, to_json(x))")]:
            with self.subTest(by, text=text):
                self.begin_anew(job(n=COUNT | {"by": by}), records(text))
                self.job.produce("in", records(text))
                for words in (), ("--keep-state",):
                    self.assertIn(advice, self.job.run(*words, code=2))
                self.edit("operators.n.by", edited)
                self.job.run("--keep-state")
                self.assertEqual(list(self.table("out").values()), [{"n": 2}])
                self.job.run()

    def test_only_a_reset_replaces_an_object_with_spaces(self):
        self.begin_anew(job(n=COUNT | {"by": "x"}), records('{"a": 1}'))
        self.assertRegex(self.job.run(code=2), "now has no spaces.*topology reset")

    def test_each_kind_of_store_is_searched(self):
        keyed = {"use": "sql_keyed", "params": {"state": "1", "select": "SELECT 1 AS n"}}
        join = {"use": "join_streams", "from": {"left": "in", "right": "in"}, "by": {"left": "x", "right": "x"},
                "params": {"before": "1h", "after": "1h"}}
        shapes = [{"n": node | {"by": "x"}} for node in (HOURLY, COUNT | {"table": True}, {"use": "distinct"}, keyed)]
        select = {"use": "sql", "by": "x", "params": {"select": "SELECT y FROM record"}}
        shapes += [{"n": join}, {"s": select, "n": COUNT | {"from": "s"}}]
        for nodes in shapes:
            for texts, code in (("7", "21.0"), 2), (("7", "21.5", '"a"'), 0):
                with self.subTest(nodes, texts=texts):
                    self.begin_anew(job(**nodes), records(*texts))
                    self.assertEqual("has stored the key 21.0" in self.job.run(code=code), code == 2)

    def test_declared_columns_keep_their_keys_unless_they_had_the_quotes_of_a_key(self):
        sql = "CREATE SOURCE s ({}) WITH (topic = 'in'); CREATE VIEW v AS SELECT {}; CREATE SINK out FROM v;"
        groups, join = "x, count(*) AS n FROM s GROUP BY x", "a.x FROM s a JOIN s b ON a.id = b.id"
        table = "id TEXT PRIMARY KEY, x INT"
        for columns, query, key, code in [("x DOUBLE", groups, "k", 0), ("x DECIMAL(4,2)", groups, "k", 0),
                                          ("x JSON", groups, "k", 2), (table, join, "k", 0), (table, join, '"k"', 2)]:
            with self.subTest(columns, key=key):
                self.begin_anew(sql.format(columns, query), [{"key": key, "value": '{"x": 21.0}'}])
                self.assertEqual("has stored the key" in self.job.run(code=code), code == 2)


class Arguments(Case):
    def test_a_field_that_now_needs_quotes_keeps_its_state(self):
        given = [{"key": "k", "value": {"v*": 2}}]
        self.begin_anew(job(n={"use": "aggregate", "params": {"columns": ["sum(v*) AS total"]}}), given)
        self.assertIn("double quotes", self.job.run(code=2))
        self.edit("operators.n.params.columns", ['sum("v*") AS total'])
        self.job.produce("in", given)
        self.job.run()
        self.assertEqual(self.table("out"), {"k": {"total": 4}})


class Patterns(Case):
    def check(self, topology, is_marked):
        self.begin_anew(topology, records("1"))
        self.assertEqual("is now one of PCRE2" in self.job.run(code=2 if is_marked else 0), is_marked)

    def test_a_pattern_of_posix_is_marked_if_it_may_match_otherwise(self):
        marked = "(x|y)", "(x.)", "([^a])", r"(\w)", "([xö])"
        for pattern in *marked, "([x-z]+)":
            for topology in (job(n={"use": "filter", "params": {"match": "regex", "pattern": pattern}}),
                             job({"format": {"type": "regex", "pattern": pattern, "columns": ["x"]}}, n=COUNT),
                             job(n=COUNT | {"where": f"y REGEXP '{pattern}'"}),
                             job(n=COUNT | {"by": f"regexp_extract(y, '{pattern}', 1)"})):
                with self.subTest(topology):
                    self.check(topology, pattern in marked)

    def test_a_pattern_that_pcre2_has_read_is_not(self):
        for test in r"y REGEXP '\d.'", r"y REGEXP '[\w.]'", "y REGEXP '(?i)a|b'", "y ~ 'a|b'", "y REGEXP ('(?s)' || trim(y))":
            with self.subTest(test):
                self.check(job(n=COUNT | {"where": test}), False)
        sql = """SET dialect = 'standard'; CREATE SOURCE s (y TEXT) WITH (topic = 'in');
                 CREATE VIEW v AS {}; CREATE SINK out FROM v;"""
        self.check(sql.format("SELECT regexp_extract(y, 'a|b.') AS m FROM s"), False)
        self.check(sql.format("SELECT y FROM s WHERE y REGEXP 'a|b.'"), True)


if __name__ == "__main__":
    unittest.main()
