#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The meanings that differ from those of Flink and DuckDB: their warnings, the fixes in these, and the standard dialect."""
import json
import re
import unittest

import harness

SOURCE = """CREATE SOURCE s (tags ARRAY<TEXT>, items ARRAY<ROW<sizes ARRAY<INT>>>, n INT, absent INT, city TEXT,
    price DECIMAL(9,2), x DOUBLE, paid BOOLEAN, t TIMESTAMP, fine TIMESTAMP, names MAP<INT, TEXT>);""".replace("\n", "")
ROW = {"tags": ["a", "b", "c"], "items": [{"sizes": [5, 7]}, {"sizes": [1, 2, 9]}], "n": 2, "absent": None, "city": "Köln",
       "price": 12.5, "x": 2.75, "paid": True, "t": "2024-01-31T10:00:00", "fine": "2024-01-31T10:00:05.25",
       "names": {"1": "one"}}
STANDARD = "SET dialect = 'standard';"
# Each expression has its result in Leat's dialect and in the standard one, words of its warning, and its form with that fix.
DIFFERENCES = {
    "tags[1]": ("b", "a", "item_at(", "item_at(tags, 1)"),
    "tags[n]": ("c", "b", "item_at(", "item_at(tags, n)"),
    "split('a,b', ',')[1]": ("b", "a", "item_at(", "item_at(split('a,b', ','), 1)"),
    "items[1].sizes[2] / 2": (4, 3, "item_at(", "item_at(items[0].sizes, 2) / 2"),
    "city LIKE 'kö%'": (True, False, "GLOB", "city GLOB 'kö*'"),
    "city NOT LIKE 'k_ln' ESCAPE '!'": (False, True, "like_with_case(", "NOT like_with_case(city, 'k_ln', '!')"),
    "upper(city)": ("KöLN", "KÖLN", "ucase", "ucase(city)"),
    "lower('ÄB')": ("Äb", "äb", "lcase", "lcase('ÄB')"),
    "2 * ((price + 1) % 5)": (6, 7, "mod(", "2 * mod(price + 1, 5)"),
    "substring(city FROM -2)": ("Köln", "ln", "substr(", "substr(city, -2)"),
    "regexp_replace(chr(10), '.', 'x')": ("x", "\n", "(?-s)", "regexp_replace(chr(10), '(?-s).', 'x')"),
    "CAST(t AS TEXT)": ("2024-01-31T10:00:00", "2024-01-31 10:00:00", "date_format(", "date_format(t, 'yyyy-MM-dd HH:mm:ss')"),
    "'T' || t": ("T2024-01-31T10:00:00", "T2024-01-31 10:00:00", "date_format(", "'T' || date_format(t, 'yyyy-MM-dd HH:mm:ss')"),
    "CAST(paid AS VARCHAR)": ("1", "true", "::text", "paid::text"),
    "CAST(round(x) AS TEXT)": ("3", "3.0", "::double::text", "round(x)::double::text"),
    "CAST(tags AS TEXT)": (["a", "b", "c"], "[a, b, c]", "array_join(", "'[' || array_join(tags, ', ') || ']'"),
    "names[1]": (None, "one", "item_at(map", "item_at(names, 1)"),
    "hex(n + 15)": ("3137", "11", "printf(", "printf('%X', n + 15)"),
    "EXTRACT(SECOND FROM fine) / 2": (2.625, 2, "second(", "second(fine) / 2"),
    "json_array(n > 1)::text": ("[1]", "[true]", "json_build_array", "json_build_array(n > 1)::text"),
}
# These give no warning. Each has its result in the standard dialect.
QUIET = {"tags[0]": None, "tags[-1]": "c", "tags[n - 1]": "a", "n % 2": 0, "floor(x) % 2": 0, "city LIKE '%_'": True,
         "city ILIKE 'k%'": True, "substring(city FROM n FOR 1)": "ö", "regexp_extract('1.5', '\\d[.]')": "1.",
         "CAST(x AS INT)": 2, "CAST('1.25' AS DECIMAL(3,1))": 1.3, "date(t)": "2024-01-31", "'/*+ NO_HINT */'": "/*+ NO_HINT */"}


class Dialect(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def write(self, expressions, setting="", rest=""):
        """The expressions stand one on each line, from the second line on."""
        items = ",\n".join(f"{expression} AS c{i}" for i, expression in enumerate(expressions))
        self.job.write_file("job.sql",
                            f"{SOURCE} CREATE VIEW v AS SELECT\n{items} FROM s {rest}; CREATE SINK out FROM v; {setting}")

    def call_try(self, code=0):
        rows = self.job.write_file("s.jsonl", json.dumps(ROW))
        return self.job.call("try", f"--input=s={rows}", "--show=v", "--output=json", code=code)

    def results(self, is_quiet=True):
        done = self.call_try()
        self.assertEqual("warn" not in done.stderr, is_quiet, done.stderr)
        return list(json.loads(done.stdout)["value"].values())

    def warnings(self):
        report = json.loads(self.job.call("check", "--json").stdout)
        self.assertTrue(report["repeatable"])
        return report["warnings"]

    def test_each_difference_keeps_its_result_and_has_a_warning(self):
        self.write(DIFFERENCES)
        for line, (warning, (_, _, words, _)) in enumerate(zip(self.warnings(), DIFFERENCES.values(), strict=True), 2):
            self.assertRegex(warning, rf"job.sql:{line}:\d+: .*; write .*{re.escape(words)}.*, or SET dialect = 'standard'$")
        self.assertEqual(self.results(is_quiet=False), [own for own, *_ in DIFFERENCES.values()])

    def test_the_standard_dialect_and_the_local_fixes_give_the_common_meaning(self):
        expected = [standard for _, standard, *_ in DIFFERENCES.values()]
        self.write([*DIFFERENCES, *QUIET, "hex(absent)", "tags[absent]"], STANDARD)
        self.assertEqual(self.results(), [*expected, *QUIET.values(), None, None])
        self.write(DIFFERENCES, STANDARD, f"GROUP BY {', '.join(DIFFERENCES)}")
        self.assertEqual(self.results(), expected)
        self.write(fixed for *_, fixed in DIFFERENCES.values())
        self.assertEqual(self.results(), expected)

    def test_other_expressions_and_a_chosen_dialect_are_quiet(self):
        self.write(QUIET, "-- /*+ NO_HINT */\n;")
        self.assertEqual(self.warnings(), [])
        self.write([*DIFFERENCES, "now()"], "SET dialect = 'leat';")
        self.assertEqual(self.warnings(), [])
        self.write(["n"], "SET dialect = 'flink';")
        self.assertIn("there is no such dialect; write 'standard'", self.job.call("check", code=2).stderr)

    def test_a_text_that_does_not_convert_fails_in_the_standard_dialect(self):
        self.write(["CAST(city AS INT)"])
        self.assertRegex(*self.warnings(), "gives a value such as 0, .* TRY_CAST")
        self.write(["CAST(city AS INT)"], STANDARD)
        self.assertIn("Köln", self.call_try(code=1).stderr)

    def test_the_present_time_and_hints_warn_in_both_dialects(self):
        for setting in "", STANDARD:
            self.write(["now()", "CURRENT_DATE", "unixepoch('now')", "/*+ STATE_TTL('s' = '1d') */ n"], setting)
            self.assertEqual([re.search(r"job.sql:(.*?) is ", warning)[1] for warning in self.warnings()],
                             ["2:1: now()", "3:1: CURRENT_DATE, like now(),", "4:1: unixepoch('now'), like now(),",
                              "5:1: the hint STATE_TTL"])

    def test_a_word_of_a_join_is_an_alias_if_it_is_used_as_one(self):
        self.write(["semi.n"], rest="semi JOIN s other USING (n)")
        self.assertEqual(json.loads(self.call_try().stdout)["value"], {"c0": 2})


if __name__ == "__main__":
    unittest.main()
