#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job whose SQL changes its meaning waits for the user. With the old meaning written out, it gives the last release's rows."""
import json
import unittest

import harness
from upgrade_case import OLD_BUILD, UpgradeCase

ROWS = [{"shop": "ab"[n % 2], "level": ["ERROR", "error", "Köln"][n % 3], "n": 7 * n + 1, "d": n + 0.5, "text": str(n),
         "path": f"x/{n % 3}/y", "tags": [f"t{n % 3}", "z"], "at": f"2024-05-01T10:00:0{n % 10}.250",
         "more": {"n": n, "on": n > 5}} for n in range(12)]
SOURCE = """CREATE SOURCE s (shop TEXT, level TEXT, n INT, d DOUBLE, text TEXT, path TEXT, tags ARRAY<TEXT>, at TIMESTAMP);"""

# Each construct has the spelling of its old meaning, or None.
IN_BOTH = {
    "CASE WHEN level LIKE 'err%' THEN 1 ELSE 0 END": "CASE WHEN level ILIKE 'err%' THEN 1 ELSE 0 END",
    "CASE WHEN level NOT LIKE 'err%' THEN 1 ELSE 0 END": "CASE WHEN level NOT ILIKE 'err%' THEN 1 ELSE 0 END",
    "upper(level)": None,
    "lower(level)": None,
    "d % 5": "trunc(d) % trunc(5)",
    "hex(n)": "hex(n::text)",
    "split(path, '/')[1]": "split(path, '/')[2]",
    "substring(path FROM -2)": None,
    "json_array(n > 20)": "json_array((n > 20)::int)",
    "CAST(n > 20 AS TEXT)": "(n > 20)::int::text",
    "regexp_extract(path, 'x|x/')": "regexp_extract(path, 'x/|x')",
}
IN_JSON = {
    "n / 4": "n // 4",
    "n > 20": "(n > 20)::int",
    "'1' || n + 1": "('1' || n) + 1",
}
IN_SQL = {
    "tags[0]": "tags[1]",
    "CAST(text AS DOUBLE)": None,
    "CAST(text AS INT)": None,
    "CAST(text AS DECIMAL(10, 2))": None,
    "CAST(at AS TEXT)": "replace(at::text, ' ', 'T')",
    "date_part('second', at)": "extract(microsecond from at) / 1000000.0",
}
# The dialect 'standard' of 0.6.0 had left these as they were.
IN_STANDARD = ("like('err%', level)", "date_part('s', at)", "json_set('{}', '$.a', n > 20)", "hex(more.n)", "more.on || ''",
               "substring(path FROM more.n - 3)", "timestampadd(HOUR, 1, at::date)::text")
REFUSED = ("tags[0]",)
# The hash that 0.6.0 has stored for a column does not show that only these edits were made.
TWO_STEPS = ("regexp_extract(path, 'x|x/')", "date_part('second', at)")


def in_json(place, sql):
    node = {"select": {"use": "sql", "params": {"select": f"SELECT {sql} AS x FROM record"}},
            "by": {"use": "aggregate", "by": sql, "params": {"columns": ["count(*) AS x"]}},
            "column": {"use": "aggregate", "params": {"columns": [f"last({sql}) AS x", "count(*) AS c"]}}}[place]
    return json.dumps({"application": "job", "instance": "a", "broker": {"kind": "local", "directory": "data"},
                       "state": {"directory": "state"}, "sources": {"s": {"topic": "s"}},
                       "operators": {"v": node | {"from": "s"}}, "sinks": {"out": {"topic": "out", "from": "v"}}}, indent=1)


def in_sql(place, sql):
    query = {"select": f"SELECT {sql} AS x FROM s",
             "by": f"SELECT {sql} AS x, count(*) AS c FROM s GROUP BY 1",
             "column": f"SELECT shop, count(DISTINCT {sql}) AS x, count(*) AS c FROM s GROUP BY shop"}[place]
    return f"{SOURCE} CREATE VIEW v AS {query}; CREATE SINK out FROM v;"


def feed(job, rows):
    job.produce("s", [{"key": row["shop"], "value": row, "timestamp_ms": row["n"]} for row in rows])


def results(job):
    return [(record["key"], record["value"]) for record in job.consume("out")]


class Meanings(UpgradeCase):
    def start(self, file, text, signs=False):
        self.setUp()
        self.job.file = self.job.write_file(file, text)
        self.job.create_topics()
        feed(self.job, ROWS[:6])
        self.job.run()
        if signs:
            self.upgrade()
            self.job.run("--keep-state")
        feed(self.job, ROWS[6:9])
        self.upgrade()

    def undisturbed(self, file, text):
        with harness.Job(file=file, build=OLD_BUILD) as job:
            job.write_file(file, text)
            job.create_topics()
            for rows in (ROWS[:6], ROWS[6:9], ROWS[9:]):
                feed(job, rows)
                job.run()
            return results(job)

    def keep_state(self):
        self.assertNotRegex(self.job.run("--keep-state"), "level=warn(?!.*has had no effect)")
        feed(self.job, ROWS[9:])
        self.job.run()

    def keep_keys(self, file, write, place, sql):
        """A remainder was stored as a key such as 2.0, which only a text still gives."""
        if place == "by" and file == "job.json" and "%" in sql and "LIKE" not in sql:
            self.assertRegex(self.job.run("--keep-state", code=2), r"has stored the key \d\.0.*::text")
            self.job.write_file(file, write(place, f"({sql})::double::text"))

    def follow(self, file, write, constructs):
        for place in ("select", "by", "column"):
            for sql, former in constructs.items():
                if place == "by" and sql == "n > 20":  # A key keeps 1 and 0.
                    continue
                with self.subTest(place=place, sql=sql):
                    text = write(place, sql)
                    if sql not in REFUSED:
                        self.start(file, text)
                        before = results(self.job)
                        self.assertIn("--keep-state", self.job.check("--online", code=2))
                        self.assertIn("--keep-state", self.job.run(code=2))
                        self.assertEqual(results(self.job), before)
                        self.keep_keys(file, write, place, sql)
                        self.keep_state()
                        self.assertGreater(len(results(self.job)), len(before))
                    if former is not None:
                        self.start(file, text, signs=place == "column" and sql in TWO_STEPS)
                        self.job.write_file(file, write(place, former))
                        self.keep_keys(file, write, place, former)
                        self.keep_state()
                        self.assertEqual(results(self.job), self.undisturbed(file, text))

    def test_in_json(self):
        self.follow("job.json", in_json, IN_BOTH | IN_JSON)

    def test_in_sql(self):
        self.follow("job.sql", in_sql, IN_BOTH | IN_SQL)

    def test_a_job_that_has_set_the_dialect_just_goes_on(self):
        for place in ("select", "by", "column"):
            for sql in (IN_BOTH | IN_SQL).keys() - set(REFUSED):
                with self.subTest(place=place, sql=sql):
                    text = "SET dialect = 'standard';" + in_sql(place, sql)
                    self.start("job.sql", text)
                    self.assertNotIn("level=warn", self.job.run())
                    feed(self.job, ROWS[9:])
                    self.job.run()
                    self.assertEqual(results(self.job), self.undisturbed("job.sql", text))

    def test_a_job_in_sql_meets_it_for_what_no_dialect_has_rewritten(self):
        for head in ("", "SET dialect = 'standard';"):
            for sql in IN_STANDARD:
                with self.subTest(head=head, sql=sql):
                    self.start("job.sql", head + in_sql("select", sql).replace("at TIMESTAMP", "at TIMESTAMP, more JSON"))
                    self.assertIn("--keep-state", self.job.run(code=2))
                    self.keep_state()

    def test_the_edit_of_a_column_that_a_message_names_keeps_the_state(self):
        edits = [("job.sql", in_sql("column", old), in_sql("column", new)) for old, new in (
            ("dayofweek(at)", "EXTRACT(DOW FROM at) + 1"), ("length(tags)", "cardinality(tags)"))]
        edits += [("job.json", in_json("column", "n/4"), in_json("column", "n // 4")),
                  ("job.sql", in_sql("column", "lower(level)"), "SET dialect = 'standard';" + in_sql("column", "lower(level)"))]
        for file, old, new in edits:
            with self.subTest(new=new):
                self.start(file, old)
                self.job.write_file(file, new)
                self.keep_state()
                self.assertEqual([row["c"] for row in self.table("out").values()], [6, 6])

    def test_other_columns_are_refused_with_the_option_too(self):
        self.start("job.json", in_json("column", "n / 4"))
        self.job.write_file("job.json", in_json("column", "n // 4").replace("last(", "first("))
        self.assertIn("its parameters changed", self.job.run("--keep-state", code=2))

    def test_a_node_that_is_refused_does_not_spare_the_others(self):
        text = in_json("select", "upper(level) AS y, split(path, '/')[0]")
        self.start("job.json", text)
        self.job.run(code=2)
        self.job.write_file("job.json", text.replace("[0]", "->>0"))
        self.assertIn("upper(level)", self.job.run(code=2))

    def test_an_older_export_meets_it_at_the_first_run_and_a_newer_one_does_not(self):
        self.start("job.sql", in_sql("by", "upper(shop)"))
        self.job.program = OLD_BUILD / "topology"
        self.job.call("export", "older")
        self.upgrade()
        self.job.call("import", "older", "--execute")
        self.assertIn("upper(shop)", self.job.run(code=2))
        self.job.run("--keep-state")
        self.job.call("export", "newer")
        self.job.call("import", "newer", "--execute")
        feed(self.job, ROWS[9:])
        self.job.run()
        self.assertEqual(sorted(row["c"] for row in self.table("out").values()), [6, 6])

    def test_a_reset_needs_no_option(self):
        self.start("job.sql", in_sql("by", "upper(level)"))
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assertEqual(self.table("out")['{"x":"KÖLN"}']["c"], 3)


if __name__ == "__main__":
    unittest.main()
