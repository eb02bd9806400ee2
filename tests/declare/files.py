#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`topology declare` on files: the types, the comments, the names and the refusals."""
import csv
import gzip
import io
import re
import unittest
from decimal import Decimal

import harness
from declaring import columns_of, select_all

# Each column has its cells, its type, a part of its comment, and the first value of SELECT *.
CELLS = {
    "whole": (["-3", "", "9223372036854775807"], "BIGINT", "", -3),
    "huge": (["9223372036854775808", "1", "2"], "DECIMAL(38, 0)", "", 9223372036854775808),
    "zip": (["10115", "00501", "1"], "TEXT", "leading zero", "10115"),
    "price": (["12.50", "7", "0.125"], "DECIMAL(18, 3)", "", Decimal("12.5")),
    "long": (["12345678901234567.25", "1", "2"], "DECIMAL(38, 2)", "", Decimal("12345678901234567.25")),
    "loose": ([".5", "2.", "1"], "DECIMAL(18, 1)", "", Decimal("0.5")),
    "fine": (["0.1234567", "1", "2"], "DOUBLE", "", Decimal("0.1234567")),
    "exponent": (["1.5e3", "1", "2"], "DOUBLE", "", 1500),
    "code": (["0E8", "1E1", "2"], "TEXT", "0E8", "0E8"),
    "paid": (["TRUE", "false", ""], "BOOLEAN", "", True),
    "agreed": (["Yes", "no", ""], "TEXT", "BOOLEAN", "Yes"),
    "day": (["2024-05-01", "", "0001-01-01"], "DATE", "", "2024-05-01"),
    "local": (["2024-05-01", "2024-05-01 10:00:00.25", ""], "TIMESTAMP", "", "2024-05-01T00:00:00"),
    "instant": (["2024-05-01T10:00:00+02:00", "2024-05-01T10:00:00Z", ""], "TIMESTAMP WITH TIME ZONE", "",
                "2024-05-01T08:00:00Z"),
    "nanos": (["2024-05-01T10:00:00.123456789", "", ""], "TIMESTAMP", "nanoseconds", "2024-05-01T10:00:00.123456"),
    "clock": (["09:30:00", "23:59:59.5", ""], "TIME", "", "09:30:00"),
    "german": (["01.05.2024", "31.5.2024", ""], "DATE WITH (format = '%d.%m.%Y')", "", "2024-05-01"),
    "us": (["5/1/2024 1:05 PM", "5/13/2024 12:00 AM", ""], "TIMESTAMP WITH (format = '%m/%d/%Y %I:%M %p')", "",
           "2024-05-01T13:05:00"),
    "short": (["5/13/24", "", ""], "DATE WITH (format = '%m/%d/%y')", "two digits", "2024-05-13"),
    "words": (["Jan 1 2000", "March 15 2001", ""], "DATE WITH (format = '%b %d %Y')", "", "2000-01-01"),
    "log": (["01/May/2024:12:00:00 +0200", "", ""], "TIMESTAMP WITH TIME ZONE WITH (format = '%d/%b/%Y:%H:%M:%S %z')", "",
            "2024-05-01T10:00:00Z"),
    "mail": (["Wed, 01 May 2024 12:00:00 GMT", "", ""], "TIMESTAMP WITH TIME ZONE WITH (format = '%a, %d %b %Y %H:%M:%S %z')", "",
             "2024-05-01T12:00:00Z"),
    "java": (["Wed May 01 12:00:00 UTC 2024", "", ""], "TIMESTAMP WITH TIME ZONE WITH (format = '%a %b %d %H:%M:%S %z %Y')", "",
             "2024-05-01T12:00:00Z"),
    "rare": (["2024-05-01T10:00:00+02:00[Europe/Berlin]", "", ""], "TEXT", "", "2024-05-01T10:00:00+02:00[Europe/Berlin]"),
    "open": (["01/02/2024", "03/04/2024", ""], "TEXT", "'%d/%m/%Y') or DATE WITH (format = '%m/%d/%Y')", "01/02/2024"),
    "both": (["13/01/2024", "01/13/2024", ""], "TEXT", '"01/13/2024"', "13/01/2024"),
    "late": (["unknown", "2024-05-01", ""], "TEXT", 'has times, and texts such as "unknown"', "unknown"),
    "stamp": (["2024-05-01", "20240501", ""], "TEXT", "has numbers, and texts", "2024-05-01"),
    "signs": (["1.5", "1,5", ""], "TEXT", '"1,5" is not written', "1.5"),
    "packed": (["AeJA", "AJiW", ""], "TEXT", "base64", "AeJA"),
    "town": (["Jena", "Bonn", "KIEL"], "TEXT", "", "Jena"),
    "tiny": (["1e-400", "1", ""], "DOUBLE", "DOUBLE keeps", 0),
    "unset": (["1714557600000", "0", "1714557600001"], "BIGINT", "unit = 'ms'", 1714557600000),
    "born": (["-486400000000", "86400000", "686400000000"], "BIGINT", "unit = 'ms'", -486400000000),
    "people": (["1400000000", "83000000", "5000"], "BIGINT", "", 1400000000),
    "version": (["1.20.10", "1.21.11", ""], "TEXT", "may be numbers", "1.20.10"),
    "missing": (["1.10", "NA", ""], "TEXT", '"NA"', "1.10"),
    "grouped": (["1,234.50", "5", ""], "DECIMAL(18, 2)", "", Decimal("1234.5")),
    "seconds": (["1714557600", "1714557601", ""], "BIGINT", "unit = 's'", 1714557600),
    "digits": (["20240501", "20240502", ""], "BIGINT", "'%Y%m%d'", 20240501),
    "empty": (["", "", ""], "TEXT", "no value", None),
    "order": (["a", "b", "c"], "TEXT", "", "a"),
    'unit "price"': (["1", "2", "3"], "BIGINT", "", 1),
}


def csv_text(rows):
    text = io.StringIO()
    csv.writer(text).writerows(rows)
    return text.getvalue()


class Files(harness.TestCase):
    def declare(self, name, content, *words):
        done = self.job.execute("declare", self.job.write_file(name, content), *words)
        self.assertEqual(done.stderr, "")
        return done.stdout

    def select(self, statement, *words):
        rows, log = select_all(self.job, statement, *words)
        self.assertNotIn("level=warn", log)
        return rows

    def test_cells_get_their_types_and_keep_their_values(self):
        statement = self.declare("a.csv", csv_text([CELLS, *zip(*(column[0] for column in CELLS.values()), strict=True)]))
        types, comments = columns_of(statement)
        self.assertEqual(types, {name: column[1] for name, column in CELLS.items()})
        for name, (_, _, comment, _) in CELLS.items():
            self.assertTrue(comment in comments[name] if comment else comments[name] == "", f"{name}: {comments[name]}")
        self.assertEqual(self.select(statement, "a.csv")[0], {name: column[3] for name, column in CELLS.items()})

    def test_a_later_number_with_more_places_fails_and_is_not_rounded(self):
        statement = self.declare("a.jsonl", '{"n": 1, "price": 1.25, "items": [{"kg": 0.5}], "box": {"cm": 1}, "unread": 1}')

        def run(row, declaration=statement, query="SELECT n, price, items[1].kg, box.cm FROM a;", code=0):
            job = self.job.write_file("a.sql", declaration + query)
            return self.job.execute("try", job, self.job.write_file("a.jsonl", row), code=code)

        fitting = run('{"n": 300e-2, "price": "1.2500", "items": [{"kg": 1.25e1}, null], "unread": 0.5}')
        self.assertIn('{"n":3,"price":1.25,"kg":12.5,"cm":null}', fitting.stdout)
        for row, column in (('{"n": 2.5}', "n"), ('{"n": "-25E-1"}', "n"), ('{"price": 0.125}', "price"),
                            ('{"items": [{"kg": 1}, {"kg": 0.25}]}', "items.*.kg"), ('{"box": {"cm": 1.5}}', "box.cm")):
            with self.subTest(row):
                self.assertIn(f"the column {column} would round ", run(row, code=1).stderr)
        for query in "SELECT sum(n) AS s FROM a;", "SELECT price FROM a WHERE n > 2;", "SELECT * FROM a;":
            self.assertIn("the column n would round 2.5", run('{"n": 2.5}', query=query, code=1).stderr)
        self.assertIn('"price":0.125', run('{"price": 0.125}', statement.replace("(18, 2)", "(18, 3)")).stdout)
        self.assertIn('"price":0.13', run('{"price": 0.125}', statement.replace("exact = true", "exact = false")).stdout)
        self.assertIn("exact is true or false", run("{}", statement.replace("exact = true", "exact = 'yes'"), code=2).stderr)
        self.assertNotIn("exact", self.declare("b.jsonl", '{"name": "a", "ratio": 1e-9}'))

    def test_decimal_commas_come_from_a_pipe(self):
        statement = self.job.execute("declare", "-", "--format", "csv", given="Ort;Preis\nUlm;12,5\nJena;3,25\n").stdout
        self.assertEqual(columns_of(statement)[0], {"Ort": "TEXT", "Preis": "DECIMAL(18, 2)"})

    def test_an_amount_with_a_currency_is_not_told_to_give_its_decimal_sign(self):
        comment = columns_of(self.declare("a.csv", "shop;sum\nUlm;1.200,50 €\nJena;3,25 €\n", "--decimal", "comma"))[1]["sum"]
        self.assertEqual(comment, 'may be numbers, but "1.200,50 €" is not written as one')

    def test_all_samples_of_a_column_decide_its_decimal_sign(self):
        text = "shop;known;open\nUlm;1.300;1.300\nJena;12,5;7\n"
        statement = self.declare("a.csv", text)
        types, comments = columns_of(statement)
        self.assertEqual(types, {"shop": "TEXT", "known": "DECIMAL(18, 1)", "open": "TEXT"})
        self.assertIn("--decimal", comments["open"])
        self.assertEqual(self.select(statement, "a.csv")[0], {"shop": "Ulm", "known": 1300, "open": "1.300"})
        self.assertEqual(columns_of(self.declare("a.csv", text, "--decimal", "comma"))[0]["open"], "BIGINT")
        self.assertIn("--header", self.job.execute("declare", self.job.write_file("b.csv", "Ulm,5\nJena,7\n"), code=1).stderr)

    def test_nested_and_mixed_values(self):
        rows = [{"user": {"id": 1, "seen": "31.05.2024"}, "items": [{"n": 1.5}], "any": 1, "none": [], "sum": "Eg==", "n": "7"},
                {"user": None, "items": [], "any": "x", "odd": {"a": 1, "A": 2}, "wide": {str(n): n for n in range(401)}}]
        statement = self.declare("a.jsonl", harness.json_lines(rows))
        types, comments = columns_of(statement)
        self.assertEqual(types, {"user": "ROW<id BIGINT, seen DATE> WITH (format = '%d.%m.%Y')",
                                 "items": "ARRAY<ROW<n DECIMAL(18, 1)>>", "any": "JSON", "none": "ARRAY<JSON>", "sum": "TEXT",
                                 "n": "TEXT", "odd": "JSON", "wide": "JSON"})
        self.assertEqual([name for name in comments if not comments[name]], ["user", "items"])
        self.assertIn("base64", comments["sum"])
        found = self.select(statement, "a.jsonl")
        self.assertEqual((found[0]["user"], found[1]["any"], found[1]["odd"]),
                         ({"id": 1, "seen": "2024-05-31"}, "x", rows[1]["odd"]))

    def test_a_record_that_only_resembles_an_envelope_keeps_its_fields(self):
        for row in ({"op": "u", "before": {"n": 1}, "after": {"n": 2}, "user": "ann"},
                    {"schema": None, "payload": {"n": 1}, "id": 7}, {"schema": {"type": "v1"}, "payload": 1, "id": 7}):
            with self.subTest(row):
                self.assertEqual(self.select(self.declare("a.json", harness.json_lines([row])), "a.json"), [row])

    def test_change_events_without_keys_pass_the_check(self):
        for more in ({"source": {}, "tenant": 1}, {"ts_ms": 1}):
            events = [{"op": "u", "before": None, "after": {"n": 1}, **more},
                      {"op": "d", "before": {"n": 1}, "after": None, **more}]
            self.assertEqual(columns_of(self.declare("a.json", harness.json_lines(events)))[0], {"n": "BIGINT"})

    def test_each_proposed_watermark_is_valid_and_covers_the_disorder(self):
        rows = [{"end": f"2024-05-01T10:0{minute}:00Z", "meta": {"sent": f"2{day}.05.2024"}} for minute, day in [(5, 1), (0, 2)]]
        statement = self.declare("a.json", harness.json_lines(rows))
        proposals = re.findall(r"-- (WATERMARK .*?),", statement)
        self.assertEqual(proposals, ["WATERMARK FOR \"end\" AS \"end\" - INTERVAL '5' MINUTE",
                                     "WATERMARK FOR meta.sent AS meta.sent"])
        for proposal in proposals:
            self.assertEqual(len(self.select(statement.replace(f"-- {proposal}", proposal), "a.json")), 2)

    def test_names_and_values_stay_text(self):
        name = 'a" INT); SET workers = 2;\n-- ${HOME}'
        rows = [{name: "2024-05-01", "t": "2024-05-01", "": 1, "T": 2, "\x1b[2J": 3},
                {name: "2024-05-02", "t": "x\nSET workers = 2;\u2028"}]
        statement = self.declare("line\nbreak.json", harness.json_lines(rows))
        self.assertNotRegex(statement, r"(?m)^SET|^break|[\x1b\u2028]")
        self.assertEqual(statement.count("is left out"), 3)
        self.assertEqual(self.select(statement, "line\nbreak.json"), [{name: row[name], "t": row["t"]} for row in rows])

    def test_sources_are_named_after_their_files(self):
        names = [self.job.write_file("Käse-2024.v1.csv.gz", gzip.compress(b"a\n1\n")),
                 self.job.write_file("select.tsv", "a\n1\n"),
                 self.job.write_file("SELECT.json", '{"a": 1}'), self.job.write_file("2024 (1).csv", "a\n1\n")]
        found = harness.objects(self.job.execute("declare", *names, "--json").stdout)
        self.assertEqual([item["source"] for item in found], ["K_se_2024_v1", "select", "SELECT_2", "2024__1_"])
        self.assertEqual(sorted(path.name for path in self.job.folder.iterdir()), sorted(names))

    def test_only_the_first_records_are_read(self):
        statement = self.declare("a.csv", 'a\n1\n2\nx\n"broken', "--last", 2)
        self.assertEqual(columns_of(statement)[0], {"a": "BIGINT"})
        self.assertIn("the first 2 records", statement)

    def test_a_source_has_at_most_400_columns(self):
        statement = self.declare("a.csv", csv_text([[f"c{n}" for n in range(402)], range(402)]))
        self.assertEqual(len(columns_of(statement)[0]), 400)
        self.assertIn("Further fields are left out", statement)

    def test_fewer_wide_records_are_read(self):
        statement = self.declare("a.json", harness.json_lines([{"a": [0] * 300000}] * 3))
        self.assertIn("the first 2 records", statement)

    def test_refusals(self):
        for name, content, words, code, message in [
                ("a.csv", "a,b\n", [], 1, "no records"), ("a.json", "", [], 1, "no records"), ("a.json", "{}", [], 1, "no field"),
                ("a.txt", "a,b\n1,2\n", [], 1, "--format csv"), ("a.csv", "a,b\n1,2\n3\n", [], 1, "a.csv: line 3"),
                ("a.txt", '{"a": 1}\nbroken\n', [], 1, "does not read all samples: line 2"),
                ("a.json", '{"a": 1}', ["b.json"], 1, "no file b.json"), ("a.json", "{}", ["--last", "0"], 2, "--last"),
                ("a.json", '{"a": 1}', ["in/b.json", "--broker", "local:none"], 1, "no file in/b.json"),
                ("a.csv", "city,size\n,km\nUlm,119\nJena,114\n", [], 1, "the units of the header"),
                ("a.json", "{}", ["--separator", ";"], 2, "--separator")]:
            with self.subTest(message):
                self.assertIn(message, self.job.execute("declare", self.job.write_file(name, content), *words, code=code).stderr)

    def test_a_value_that_does_not_fit_names_the_command(self):
        self.job.write_file("a.sql", "CREATE SOURCE a (n INT, d DATE, r ROW<a INT>, t TIMESTAMP, WATERMARK FOR t AS t); "
                                     "SELECT * FROM a;")
        for row in ({"n": "NA"}, {"d": "31.05.2024"}, {"d": 20240531}, {"r": 1}, {"t": "31.05.2024"}, {"t": 1714557600}):
            self.job.write_file("a.json", harness.json_lines([{"t": "2024-05-01", **row}]))
            done = self.job.execute("try", "a.sql", "a.json", code=1)
            self.assertIn("topology declare", done.stderr)


if __name__ == "__main__":
    unittest.main()
