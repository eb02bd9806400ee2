#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A join gets only the declared fields of a ROW, unless something shows the others."""
import json
import unittest

import harness

SOURCES = """
CREATE SOURCE s (k TEXT, r ROW<a INT, "b c" TEXT, sub ROW<x INT>>, t BIGINT, WATERMARK FOR t AS t);
CREATE SOURCE u (k TEXT PRIMARY KEY, r ROW<a INT, sub ROW<x INT>>);
CREATE SINK of_s FROM s; CREATE SINK of_u FROM u;
"""
ROW = {"more": "OUTER", "sub": {"x": 2, "y": "INNER"}, "a": 1, "b c": "text"}
BOTH = {"OUTER", "INNER"}
PAIRS = "FROM s JOIN s b ON s.k = b.k AND s.t = b.t"
LOOKUP = "JOIN u FOR SYSTEM_TIME AS OF PROCTIME() USING (k)"
# Each view has its query, its `n`, and the undeclared fields in its repartitions.
VIEWS = {
    "streams": (f'SELECT s.r."b c" || b.r.sub.x AS n {PAIRS}', "text2", set()),
    "tables": ("SELECT u.r.a + b.r.a AS n FROM u JOIN u b USING (k)", 2, set()),
    "filtered": (f"SELECT f.r.a AS n FROM (SELECT * FROM s WHERE r IS NOT NULL) f {LOOKUP}", 1, set()),
    "spread": (f"SELECT f.r.a AS n FROM (SELECT k, r FROM s CROSS JOIN UNNEST(ARRAY[1]) AS x (i)) f {LOOKUP}", 1, set()),
    "passed_on": (f"SELECT sum(r.a) AS n FROM (SELECT b.r {PAIRS})", 1, set()),
    "of_operator": (f"SELECT o.r.a AS n FROM o {LOOKUP}", 1, set()),
    "part_shown": (f"SELECT b.r.sub AS n {PAIRS}", ROW["sub"], {"INNER"}),
    "shown": (f"SELECT r AS n FROM (SELECT b.* {PAIRS})", ROW, BOTH),
    "by_arrow": (f"SELECT 1 AS n {PAIRS} AND s.r->>'more' = 'OUTER'", 1, BOTH),
    "collected": (f"SELECT array_agg(b.r) AS n {PAIRS}", [ROW], BOTH),
    "lagged": (f"SELECT LAG(s.r, 1, s.r) OVER (ORDER BY t) AS n FROM s {LOOKUP}", ROW, BOTH),
    "united": (f"SELECT r.more AS n FROM (SELECT s.r FROM s {LOOKUP} UNION ALL SELECT r FROM o WHERE false)", "OUTER", BOTH),
}
OPERATOR = """CREATE OPERATOR o (k TEXT, r ROW<a INT>, t BIGINT, WATERMARK FOR t AS t)
  WITH (use = 'sql', from = 's', params.select = 'SELECT * FROM record');"""


def view(name, query):
    return f"CREATE VIEW {name} AS {query}; CREATE SINK out_{name} FROM {name};\n"


class RowFields(harness.TestCase):
    def start(self, sql):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("job.sql", sql)
        self.job.create_topics("--set", "retention.ms=-1")
        for topic in "u", "s":
            self.job.produce(topic, [{"key": "k", "value": {"k": "k", "r": ROW, "t": 1714554000000}}])
        self.job.run("--close-windows", *harness.NO_BYPASS)

    def undeclared(self, name):
        topics = [word for word in self.job.call("topics", "list").stdout.split()
                  if word.startswith(f"job-{name}_") and word.endswith("-repartition")]
        sent = b"".join(self.job.call("consume", topic, "--until-end", given=b"").stdout for topic in topics)
        self.assertIn(b'"a":1', sent)
        return {mark for mark in BOTH if mark.encode() in sent}

    def test_a_join_gets_the_undeclared_fields_only_if_a_result_may_show_them(self):
        for names in [name for name in VIEWS if name != "united"], ["united"]:
            self.start(SOURCES + OPERATOR + "".join(view(name, VIEWS[name][0]) for name in names))
            for name in names:
                with self.subTest(name):
                    _, result, undeclared = VIEWS[name]
                    self.assertEqual([json.loads(record["value"]) for record in self.job.consume(f"out_{name}")], [{"n": result}])
                    self.assertEqual(self.undeclared(name), undeclared)

    def test_late_records_and_dead_letters_have_the_whole_row(self):
        for more in "CREATE SINK late FROM v.late_left;", "SET dead_letter = 'failed'; SET on_error = 'dead_letter';":
            self.start(SOURCES + view("v", VIEWS["streams"][0]) + more)
            self.assertEqual(self.undeclared("v"), BOTH)

    def stale(self, sql):
        self.job.write_file("job.sql", sql)
        report = json.loads(self.job.call("check", "--online", "--json").stdout)
        return " ".join(change["text"] for change in report["changes"] if change["verdict"] == "stale")

    def test_an_edit_is_stale_only_if_it_reads_what_was_dropped(self):
        def job(column, declared="ROW<a INT, sub ROW<x INT>>"):
            return SOURCES.replace("ROW<a INT, sub ROW<x INT>>", declared) + view("v", f"SELECT {column} AS n FROM s {LOOKUP}")

        wider = "ROW<a INT, more TEXT, sub ROW<x INT, y TEXT>>"
        edits = {job("u.r.more", wider): 'field "r.more" is new', job("u.r.sub.y", wider): 'field "r.sub.y" is new',
                 job("u.r"): 'undeclared fields in "r" has', job("u.r.more", "JSON"): 'undeclared fields in "r" has',
                 job("u.r.sub"): 'undeclared fields in "r.sub" has'}
        self.start(job("u.r"))
        for sql in edits:
            self.assertEqual(self.stale(sql), "")
        self.start(job("u.r.a"))
        self.job.create_topics("failed")
        for sql, words in edits.items():
            self.assertIn(words, self.stale(sql))
        for sql in job("u.r.a", "ROW<a INT>"), job("u.r.a") + "SET dead_letter = 'failed';", job("u.r.sub.x", wider):
            self.assertEqual(self.stale(sql), "")
        self.job.run()
        self.assertIn('field "r.more" was changed or added by an earlier edit', self.stale(job("u.r.more", wider)))


class Keep(harness.TestCase):
    def write(self, column, keep, first="*"):
        self.job.write({"application": "keep", "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"topic": "out", "from": "b"}},
                        "operators": {"a": {"use": "sql", "from": "in", "params": {"select": f"SELECT {first} FROM record"}},
                                      "b": {"use": "sql", "from": "a",
                                            "params": {"select": f"SELECT {column} AS r FROM record", "keep": keep}}}})

    def test_each_way_to_write_a_column_keeps_the_same_fields(self):
        rows = {'{"z":1, "o": {"y":2,"x":[1, 2]},"a":1.10}': '{"a":1.10,"o":{"x":[1,2]}}', "{}": "{}", "null": "null",
                '{"o":"\\u00e9","w":{"q":1}}': '{"o":"\\u00e9","w":{"q":1}}', '[{"z":1}]': '[{"z":1}]',
                '{"o":{"y":1}}': '{"o":{}}'}
        for column, first in ("r", "*"), ("r::json", "r"), ("coalesce(r, NULL)", "*"):
            self.write(column, ["r.a", "r.o.x", "r.w.p", "r.w"], first)
            self.job.test([step for given, kept in rows.items()
                           for step in (harness.to("in", "k", f'{{"r":{given}}}'), harness.out("k", f'{{"r":{kept}}}'))])

    def test_a_wrong_path_is_refused(self):
        for path, words in *((path, "is not a path") for path in ("r", "r[0]", "r..a")), ("q.a", "does not begin"):
            self.write("r", [path])
            self.assertIn(f'keep: "{path}" {words}', self.job.check(code=2))


if __name__ == "__main__":
    unittest.main()
