#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The errors and warnings of a job in SQL speak of the user's text, in each command."""
import json
import re
import unittest

import harness

SOURCES = """CREATE SOURCE s (k TEXT, t TIMESTAMP, WATERMARK FOR t AS t); CREATE SINK of_s FROM s;
CREATE SOURCE z (k TEXT, t TIMESTAMP, WATERMARK FOR t AS t) WITH (timestamp_zone = 'Europe/Berlin'); CREATE SINK of_z FROM z;
CREATE SOURCE u (k TEXT, t TIMESTAMP, PRIMARY KEY (k), WATERMARK FOR t AS t - INTERVAL '1' SECOND); CREATE SINK of_u FROM u;
"""
WINDOWS = "SELECT window_time AS t, k FROM TUMBLE({}, t, INTERVAL '1' {}) GROUP BY window_time, k"
# Each query has an error, a warning or a note with this fix.
FIXES = {
    "SELECT s.k FROM s JOIN u FOR SYSTEM_TIME AS OF PROCTIME() USING (k)": "write FOR SYSTEM_TIME AS OF the stream's time column",
    "SELECT s.k FROM s JOIN u FOR SYSTEM_TIME AS OF s.t USING (k)": "the interval in the table's WATERMARK",
    WINDOWS.format("z", "DAY"): "SET time_zone = 'Europe/Berlin'",
}


class Messages(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.rows = self.job.write_file("s.csv", "k,t\na,2024-05-01T10:00:00\na,2024-05-01T08:59:00\n")

    def test_a_finding_has_a_fix_in_sql(self):
        for query, fix in FIXES.items():
            with self.subTest(query):
                self.job.write_file("job.sql", f"{SOURCES}CREATE VIEW v AS {query}; CREATE SINK out FROM v;")
                said = self.job.call("check", code=2 if "time_zone" in fix else 0).stderr
                self.assertIn(fix, said)
                self.assertNotRegex(said, r'; .*"(grace|history|wait|time_zone|order)"')

    def test_a_late_record_is_told_the_interval_that_it_needed(self):
        self.job.write_file("job.sql", f"{SOURCES.splitlines()[0]} CREATE VIEW v AS {WINDOWS.format('s', 'HOUR')};"
                                       "CREATE SINK out FROM v;")
        self.job.create_topics()
        self.job.produce("s", [{"key": None, "value": {"t": f"2024-05-01T{time}:00"}} for time in ("10:00", "08:59")])
        self.assertRegex(self.job.run(code=1), r"write INTERVAL '\d+' \w+ in the WATERMARK of source \"s\"")

    def test_each_command_gives_an_error_of_init_its_place(self):
        for statement, said in [
            ("CREATE VIEW v AS SELECT k, lower(regexp_extract(k, '(a')) AS x FROM s", '2:34: pattern "(a" is not'),
            ("CREATE VIEW v AS SELECT max(t) + max(t) AS x FROM s", "2:25: max(t) cannot be computed with"),
            ("CREATE OPERATOR v (k TEXT) WITH (use = 'sql', from = 's', params.select = 'SELECT k FROM r')", "2:59: "),
        ]:
            self.job.write_file("job.sql", f"{SOURCES.splitlines()[0]}\n{statement};\nCREATE SINK out FROM v;")
            for command in ["check"], ["compile"], ["run"], ["try", f"--input=s={self.rows}"]:
                with self.subTest(f"{command[0]}: {statement}"):
                    error = self.job.call(*command, code=2).stderr
                    self.assertIn(f"job.sql:{said}", error)
                    self.assertNotIn("value.", error)

    def test_compile_writes_its_options_into_the_json(self):
        self.job.write_file("job.sql", SOURCES)
        expected = json.loads(self.job.call("compile").stdout) | {"workers": 2, "broker": {"kind": "local", "directory": "$${b}"}}
        expected["sources"]["s"]["topic"] = "7"
        compiled = self.job.call("compile", "--set=workers=2", "--set=sources.s.topic=7", "--broker=local:${b}").stdout
        self.assertEqual(json.loads(compiled), expected)
        self.assertIn("--set sources.s.idle", self.job.call("compile", "--set=sources.s.idle=x", code=2).stderr)

    def test_the_input_of_an_operator_may_be_a_variable(self):
        self.job.write_file("job.sql", SOURCES + """CREATE OPERATOR v (k TEXT)
            WITH (use = 'sql', from = '${LEAT_INPUT}', params.select = 'SELECT k FROM record'); CREATE SINK out FROM v;""")
        self.assertRegex(self.job.call("compile", code=2).stderr, r"job.sql:5:32: [^$]*LEAT_INPUT")
        self.job.environment["LEAT_INPUT"] = "Z"
        self.assertEqual(json.loads(self.job.call("compile").stdout)["operators"]["v"]["from"], "z")

    def test_an_alias_may_have_any_characters_unless_it_names_state(self):
        self.job.write_file("job.sql", SOURCES + 'CREATE VIEW v AS SELECT x FROM (SELECT lcase(k) AS x FROM s) "é x";'
                                                 "CREATE SINK out FROM v;")
        self.assertEqual(re.sub(r"note: job.sql:[123]:.*\n", "", self.job.call("check").stderr), "")


if __name__ == "__main__":
    unittest.main()
