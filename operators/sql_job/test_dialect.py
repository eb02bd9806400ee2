#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The standard meanings of expressions, and the expressions that are refused by their types."""
import json
import re
import unittest

import harness

SOURCE = """CREATE SOURCE s (tags ARRAY<TEXT>, items ARRAY<ROW<sizes ARRAY<INT>>>, n INT, absent INT, city TEXT, doc JSON,
    price DECIMAL(9,2), x DOUBLE, paid BOOLEAN, t TIMESTAMP, fine TIMESTAMP, names MAP<INT, TEXT>, docs ARRAY<JSON>,
    WATERMARK FOR t AS t);""".replace("\n", "")
ROW = {"tags": ["a", "b", "c"], "items": [{"sizes": [5, 7]}, {"sizes": [1, 2, 9]}], "n": 2, "absent": None, "city": "Köln",
       "price": 12.5, "x": 2.75, "paid": True, "t": "2024-01-31T10:00:00", "fine": "2024-01-31T10:00:05.25",
       "names": {"0": "none", "1": "one"}, "doc": {"l": [7, 8]}, "docs": [[7, 8]]}
MEANINGS = {
    "tags[1]": "a", "tags[n]": "b", "tags[-1]": "c", "tags[n - 2]": None, "tags[absent]": None, "items[1].sizes[2] / 2": 3,
    "split('a,b', ',')[1]": "a", "coalesce(tags, ARRAY[])[2]": "b", "array_reverse(tags)[1]": "c", "(tags || tags)[4]": "a",
    "names[0]": "none", "names[1]": "one", "doc.l[0]": 7, "doc.l[n - 1]": 8, "(doc -> 'l')[1]": 8, "docs[1][0]": 7,
    "city LIKE 'kö%'": False, "city NOT LIKE 'k_ln' ESCAPE '!'": True, "city LIKE '%_'": True, "city ILIKE 'k%'": True,
    "upper(city)": "KÖLN", "lower('ÄB')": "äb", "substring(city FROM -2)": "ln", "substring(city FROM n FOR 1)": "ö",
    "regexp_replace(chr(10), '.', 'x')": "\n", "regexp_extract('a12', '\\d+') > 8": True, "n = '2'": True,
    "2 * ((price + 1) % 5)": 7, "n % 2": 0, "floor(x) % 2": 0, "hex(n + 15)": "11", "hex(absent)": None, "CAST(x AS INT)": 2,
    "CAST(t AS TEXT)": "2024-01-31 10:00:00", "'T' || t": "T2024-01-31 10:00:00", "CAST(paid AS VARCHAR)": "true",
    "CAST(round(x) AS TEXT)": "3.0", "CAST(tags AS TEXT)": "[a, b, c]", "CAST(doc AS TEXT)": '{"l":[7,8]}',
    "'n=' || n + 1": "n=3", "nullif(city, '') > left(CAST(t AS TEXT), 19)": True,
    "EXTRACT(SECOND FROM fine) / 2": 2, "json_array(n > 1)::text": "[true]", "CAST('1.25' AS DECIMAL(3,1))": 1.3,
    "fine > now()": True, "'/*+ NO_HINT */'": "/*+ NO_HINT */",
}
# Each has the column of its error, and words of it.
REFUSED = {
    "city > 8": (1, "write city::int"), "8 IN (7, city)": (10, "write city::int"),
    "CASE tags[1] WHEN 1 THEN 2 END": (6, "tags[1]::int"),
    "nullif(city, n)": (8, "write city::int"), "tags[0]": (6, "counts from 1"), "items[1].sizes[0]": (16, "counts from 1"),
    "split(city, ',')[0]": (18, "counts from 1"), "length(tags)": (1, "cardinality(tags)"), "tags < tags": (1, "has no order"),
    "t > now() - INTERVAL '1' HOUR": (1, "equals the time column"), "date(t) = CURRENT_DATE": (1, "equals the time column"),
    "now() - t": (1, "equals the time column"), "dayofweek(t)": (1, "EXTRACT(DOW FROM time)"),
    "/*+ STATE_TTL('s' = '1d') */ n": (1, "the hint STATE_TTL"),
}


class Dialect(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def write(self, expressions, setting="", rest="FROM s"):
        """The expressions stand one on each line, from the second line on."""
        items = ",\n".join(f"{expression} AS c{i}" for i, expression in enumerate(expressions))
        self.job.write_file("job.sql", f"{SOURCE} CREATE VIEW v AS SELECT\n{items} {rest}; CREATE SINK out FROM v; {setting}")

    def call_try(self, code=0):
        rows = self.job.write_file("s.jsonl", json.dumps(ROW))
        return self.job.call("try", f"--input=s={rows}", "--show=v", "--output=json", code=code)

    def results(self):
        done = self.call_try()
        self.assertNotIn("warn", done.stderr)
        return list(json.loads(done.stdout)["value"].values())

    def test_expressions_have_the_standard_meanings(self):
        for rest in "FROM s", f"FROM s GROUP BY {', '.join(MEANINGS)}":
            self.write(MEANINGS, rest=rest)
            self.assertEqual(dict(zip(MEANINGS, self.results(), strict=True)), MEANINGS)

    def test_an_array_keeps_its_index_in_a_later_query(self):
        self.write(["parts[1]", "pairs[1][2]", "o.l[1]", "l[1]"],
                   rest="FROM (SELECT split(city, 'ö') AS parts, ARRAY[ARRAY[1, n]] AS pairs, "
                        "STRUCT(l := tags) AS o, doc.l FROM s)")
        self.assertEqual(self.results(), ["K", 2, "a", 8])

    def test_only_the_standard_dialect_can_be_set_and_it_changes_nothing(self):
        self.write(MEANINGS)
        compiled = json.loads(self.job.call("compile").stdout)["operators"]
        self.write(MEANINGS, "SET dialect = 'standard';")
        self.assertEqual(json.loads(self.job.call("compile").stdout)["operators"], compiled)
        for name, words in ("leat", "CHANGELOG.md"), ("flink", "only the dialect 'standard'"):
            self.write(["n"], f"SET dialect = '{name}';")
            self.assertIn(words, self.job.call("check", code=2).stderr)

    def test_what_cannot_be_right_is_refused(self):
        for expression, (column, words) in REFUSED.items():
            with self.subTest(expression):
                self.write([expression])
                self.assertRegex(self.job.call("check", code=2).stderr, f"job.sql:2:{column}: .*{re.escape(words)}")

    def test_not_null_is_refused_within_a_row(self):
        self.job.write_file("job.sql", "CREATE SOURCE s (r ROW<n INT NOT NULL>); CREATE SINK out FROM s;")
        self.assertIn("NOT NULL cannot be checked within a ROW", self.job.call("check", code=2).stderr)

    def test_a_text_that_does_not_convert_fails(self):
        self.write(["CAST(city AS INT)"])
        self.assertIn("Köln", self.call_try(code=1).stderr)

    def test_a_word_of_a_join_is_an_alias_if_it_is_used_as_one(self):
        self.write(["semi.n"], rest="FROM s semi JOIN s other USING (n)")
        self.assertEqual(json.loads(self.call_try().stdout)["value"], {"c0": 2})


if __name__ == "__main__":
    unittest.main()
