#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Files as people have them, and the exact records, warnings and refusals that they give."""
import codecs
import gzip
import os
import signal
import subprocess
import sys
import unittest
import zlib

sys.dont_write_bytecode = True
from broker import Broker
from harness import HANG_SECONDS

TABLE = ['{"a":1,"b":"x"}', '{"a":2.5,"b":"ü"}']


class Case(unittest.TestCase):
    def setUp(self):
        self.broker = self.new_broker()

    def new_broker(self, *options, partitions=1):
        broker = Broker(*options, partitions=partitions)
        self.addCleanup(broker.close)
        return broker

    def reads(self, name, content, values, *options, warns=()):
        """`name` is None for standard input. Each of `warns` is part of one warning, and there are no others."""
        with self.subTest(content=content[:80], options=options):
            done = self.broker.load(*options, stdin=content) if name is None else \
                self.broker.load(self.broker.write_file(name, content), *options)
            self.assertEqual(self.broker.values(), values, done.stderr)
            self.assertEqual(done.returncode, 0, done.stderr)
            warnings = done.stderr.splitlines()
            self.assertEqual(len(warnings), len(warns), done.stderr)
            for warning, part in zip(warnings, warns, strict=True):
                self.assertIn("level=warn", warning)
                self.assertIn(part, warning)

    def refuses(self, name, content, parts, *options):
        with self.subTest(content=content[:80], options=options):
            done = self.broker.load(self.broker.write_file(name, content), *options)
            self.assertEqual(done.returncode, 1, done.stderr)
            for part in [f"topology: {name}: ", *parts, "nothing was written"]:
                self.assertIn(part, done.stderr)

    def assert_nothing_written(self):
        self.assertEqual(self.broker.values(), [])


class Csv(Case):
    def test_separators_and_line_ends(self):
        for separator, end in zip(",;\t|", ("\n", "\r\n", "\r", "\n\n"), strict=True):
            self.reads("t.csv", end.join(["a,b", "1,x", "2.5,ü"]).replace(",", separator), TABLE)
        self.reads("t.TSV", "a,c\tb\np,q\tx\n", ['{"a,c":"p,q","b":"x"}'])
        self.reads("t.tsv", "name\nDoe, Jane\nRoe, Tim\n", ['{"name":"Doe, Jane"}', '{"name":"Roe, Tim"}'])
        self.reads("t.txt", "a:b\n1:x\n2.5:ü\n", TABLE, "--format", "csv", "--separator", ":")
        self.reads(None, "a\tb\n1\tx\n2.5\tü\n", TABLE, "--format", "csv", "--separator", "tab")

    def test_the_separator_is_not_the_most_frequent_character(self):
        self.reads("t.csv", 'id;"name, first, last"\n1;"a, b, c"\n', ['{"id":1,"name, first, last":"a, b, c"}'])
        self.reads("t.csv", "a;b\n1,5;2,5\n", ['{"a":1.5,"b":2.5}'])
        self.reads("t.csv", "tags,n\na|b|c,1\nd;e;f,2\n", ['{"tags":"a|b|c","n":1}', '{"tags":"d;e;f","n":2}'])

    def test_an_ambiguous_separator_is_not_guessed_in_silence(self):
        self.refuses("t.csv", "a,b;c\n1,2;3\n", ["line 1", "',' and ';'", "--separator"])
        self.reads("t.csv", "a,b;c\n1,2;3\n", ['{"a,b":1.2,"c":3}'], "--separator", ";")
        self.reads("t.csv", "a;b;c, net\nx;y;1,5\n", ['{"a":"x","b":"y","c, net":1.5}'], warns=["--separator"])

    def test_one_column(self):
        self.reads("t.csv", 'n\n1\n\n""\na|b\nc\nd\n', ['{"n":1}', '{"n":null}', '{"n":"a|b"}', '{"n":"c"}', '{"n":"d"}'])
        self.refuses("t.csv", "amount\n12,5\n13,5\n", ["line 2", "--separator"])
        self.reads("t.csv", "amount\n12,5\n", ['{"amount":12.5}'], "--separator", ";")

    def test_titles_blank_rows_and_names(self):
        self.reads("t.csv", 'a|b\nx|"p,q\nr,s\nt,u"\n', [r'{"a":"x","b":"p,q\nr,s\nt,u"}'])
        self.reads("t.csv", 'a|b\nx|"p,q\nr,s\nt,u"\ny|5" z,w\n', [r'{"a":"x","b":"p,q\nr,s\nt,u"}', r'{"a":"y","b":"5\" z,w"}'])
        self.reads("t.csv", 'id;lat,lon\n1;"52,13\n48,2"\n', [r'{"id":1,"lat,lon":"52,13\n48,2"}'])
        self.reads("t.csv", 'Report\na|b\nx|"p;q\nr;s\nt;u\nv"\n', [r'{"a":"x","b":"p;q\nr;s\nt;u\nv"}'],
                   warns=['skipped "Report"'])
        self.reads("t.csv", "\nSales, May\nAll shops;\n;\n a ;\tb\n1;x\n;\n  \n2,5;ü\n\n", TABLE,
                   warns=["t.csv: line 2: skipped", "t.csv: line 3: skipped"])
        self.reads("t.csv", "a,b\nonly,\n", ['{"a":"only","b":null}'])
        self.reads("t.csv", "a,b,,\n1,x,,\n2.5,ü,,\n", TABLE)
        self.reads("t.csv", ",a\n0,x\n", ['{"":0,"a":"x"}'])
        self.reads("t.csv", "a,b\n", [])
        self.reads("t.csv", "", [])

    def test_cells(self):
        cells = {'"12"': "12", "-0": "-0", "1.50": "1.50", "1E+400": "1E+400", "+1": '"+1"', "1.": '"1."',
                 ".5": '".5"', "true": '"true"', "null": '"null"', "": "null", '""': "null", " 1": '" 1"', '"12,5"': '"12,5"',
                 "123456789012345678901234567890": "123456789012345678901234567890", '5" nail': r'"5\" nail"',
                 '"say ""hi"",\r\nthen go"': r'"say \"hi\",\r\nthen go"', "a\\b\0": r'"a\\b\u0000"', ' "q" ': '"q"'}
        self.reads("t.csv", "k,v\n" + "".join(f"k,{cell}\n" for cell in cells), [f'{{"k":"k","v":{v}}}' for v in cells.values()])

    def column(self, separator, cells, values, *options):
        """`values` is None if the column is refused."""
        content = f"k{separator}n\n" + "".join(f'k{separator}"{cell}"\n' for cell in cells.split("|"))
        if values is None:
            self.refuses("t.csv", content, ['column "n"', "--decimal"], *options)
        else:
            self.reads("t.csv", content, [f'{{"k":"k","n":{value}}}' for value in values.split("|")], *options)

    def test_all_cells_of_a_column_decide_its_decimal_sign(self):
        self.column(";", "1.300|12,5|-2.450.000|1.000,25|1 300|1,300", "1300|12.5|-2450000|1000.25|1300|1.300")
        self.column(";", "1.300|12.5|1,300.5|1'000", "1.300|12.5|1300.5|1000")
        self.column(";", "1.5|12,5", "1.5|12.5")
        self.column(";", "192.168.100.200|10.0.0.1|1,5", '"192.168.100.200"|"10.0.0.1"|1.5')
        self.column(",", "1.300|7", "1.300|7")
        self.column(",", "1,300|1,234.5", "1300|1234.5")
        self.column(",", "1,2|3,4,5|100,200", '"1,2"|"3,4,5"|"100,200"')
        for separator, cells in ((";", "7|1.300"), (";", "1.300|1.5|1,5"), (";", "1.300,5|1.5|1,300"), (";", "1.300.000|7"),
                                 (",", "1,300|7"), ("\t", "1.300|12,5"), (",", "1\u00a0300|7")):
            self.column(separator, cells, None)
        self.assert_nothing_written()

    def test_the_option_decimal(self):
        self.column(";", "7|1.300", "7|1300", "--decimal", "comma")
        self.column(";", "7|1.300|1,300", "7|1.300|1300", "--decimal", "point")
        self.column(",", "1.300|12,5", "1300|12.5", "--decimal", "comma")
        self.column(",", "1,300|7", '"1,300"|7', "--decimal", "plain")
        self.column(";", "7|1.300", "7|1300", "--decimal", ",")
        self.column(";", "7|1.300", "7|1.300", "--decimal=.")
        self.column(";", "52.130|52.13", "52.130|52.13", "--decimal", "comma")

    def test_a_code_makes_its_column_text(self):
        self.column(",", "10001|00501", '"10001"|"00501"')
        for code in "0E8", "0E0":
            self.column(",", f"12|{code}", f'"12"|"{code}"')
        self.column(",", "12|3E8|SFO", '"12"|"3E8"|"SFO"')
        self.column(",", "0|0.50|0e0|1e5", "0|0.50|0e0|1e5")

    def test_input_that_is_read_once_is_refused_where_a_cell_changes_the_meaning_of_earlier_ones(self):
        self.reads(None, "a;b\n007;1,5\n12;1.300\n", ['{"a":"007","b":1.5}', '{"a":"12","b":1300}'], "--format", "csv")
        self.reads(None, "a;b\n12;1.300\n007;1,5\n", ['{"a":"12","b":1300}', '{"a":"007","b":1.5}'], "--format", "csv", "-")
        for content, options, part in (("a;b\n12;x\n007;y\n", [], "- for standard input"),
                                       ("a;b\n1;x\n1.300;y\n", [], "--decimal"),
                                       ("a;b\n52.130;x\n52.13;y\n", ["--decimal", "comma"], "- for standard input"),
                                       ("a;b\nx;1\nTotal;1\n", [], "--total")):
            done = self.broker.load("--format", "csv", *options, stdin=content)
            self.assertEqual((done.returncode, len(self.broker.values())), (1, 1), done.stderr)
            self.assertIn(part, done.stderr)

    def test_joined_files_and_blanks_after_separators(self):
        self.reads("t.csv", 'a, b\n1, x\n\ufeffa, b\n"a","b"\n2.5, ü\n', TABLE)
        self.reads("t.csv", 'a, b, c\n1, , " x, y"\n', ['{"a":1,"b":null,"c":" x, y"}'])
        self.reads("t.csv", "a,b\n1,x\na, b\n2.5, ü\n", TABLE)
        self.reads("t.csv", "a\nb\na\n", ['{"a":"b"}', '{"a":"a"}'])

    def test_a_total(self):
        for total in ("Total,3\n", "\r\n,SUMME:\r\n\r\n", "total\n"):
            self.refuses("t.csv", "a,b\n1,x\n2.5,ü\n" + total, ["looks like a total", "--total"])
            self.reads("t.csv", f"a,b\n1,x\n{total}a,b\n2.5,ü\n{total}", TABLE, "--total", "skip")
        self.reads("t.csv", "a,b\nsum,1\n", ['{"a":"sum","b":1}'], "--total", "keep")
        self.reads("t.csv", "a,b\nsum,1\nmax,2\n", ['{"a":"sum","b":1}', '{"a":"max","b":2}'], "--total", "skip",
                   warns=["line 3: --total skip keeps the last row"])

    def test_a_total_is_known_by_its_sums(self):
        rows = ['{"a":"x","b":1200.50}', '{"a":"y","b":3.25}']
        for last in ("Gesamtergebnis;1.203,75", "Yhteensä;1203,75", ";1.203,75", "Razem;1.203,76"):
            self.refuses("t.csv", f"a;b\nx;1.200,50\ny;3,25\n{last}\n", ["line 4", "--total skip"])
            self.reads("t.csv", f"a;b\nx;1.200,50\ny;3,25\n{last}\n" * 2, rows * 2, "--total", "skip")
        for text in ("a,b\nx,1\ny,2\nTOTAL (EUR),3", "a,b\nx,1\ny,2\n,3", "a,b\nx,$1.25\ny,$-7\nz,$-5.75", "a\n17\n120\n137"):
            self.refuses("t.csv", text, ["line 4", "--total skip"])
        self.reads("t.csv", "a,b\nx,1\ny,2\nRazem,3\n", ['{"a":"x","b":1}', '{"a":"y","b":2}'], "--total", "skip")
        self.refuses("t.csv", "a,b\nx,1\ny,2\nSumme 2024,9\n", ["does not have the sums", "--total keep"], "--total", "skip")

    def test_a_sum_by_chance_is_data(self):
        for numbers in ((1, 2, 3), (0, 0, 0, 0, 0, 0), (125, 250, 375), (0, 0, 1234, 1234), (1, -1, 1, -1, 1, 1, 2),
                        (17, 120, 137, 5)):
            self.reads("t.csv", "a,b\n" + "".join(f"x,{n}\n" for n in numbers), [f'{{"a":"x","b":{n}}}' for n in numbers])

    def test_a_short_row_is_told_to_end_with_separators(self):
        self.refuses("t.csv", "a,b,c\nx,y,z\nx,y\n", ["line 3", "end the row with a ',' for each"])

    def test_a_file_without_a_header(self):
        for first in ("1,x", "x,5", "x;y;1,5", "x,2024-05-01", "x,00501", "x,2024"):
            self.refuses("t.csv", f"{first}\n", ["line 1", "--header"])
        self.reads("t.csv", "1,x\r\n2.5,ü\r\n", TABLE, "--header", "a, b")
        self.reads("t.csv", "1,\n2,y\n", ['{"a":1,"b":null}', '{"a":2,"b":"y"}'], "--header", "a,b")
        self.reads("t.csv", "1,x\n2,y\n", ['{"1":2,"x":"y"}'], "--header", "yes")
        self.reads("t.csv", "land,2020,2025\nx,1,2\n", ['{"land":"x","2020":1,"2025":2}'])
        self.reads("t.csv", "land,1990,2020,2025\nx,1950,1,2\n", ['{"land":"x","1990":1950,"2020":1,"2025":2}'])
        self.refuses("t.csv", "Ann,2019,2021\nBo,2018,2024\n", ["line 2", "years", "--header"])
        self.reads("t.csv", "a,b\n1,x\n2.5,ü\n", TABLE, "--header", "a,b")
        self.reads("t.csv", "1;x\n2,5;ü\n", TABLE, "--header", "a;b")
        self.refuses("t.csv", "1,x\n", ["line 1", "--header expects yes, no, or"], "--header", "none")
        self.refuses("t.csv", "1,x\n", ["line 1", "--header has 3"], "--header", "a,b,c")
        self.refuses("t.csv", "1,x\n", ["declares none"], "--header", "no")

    def test_a_row_of_units(self):
        for content in "a,b\n,kg\nx,1\n", "a;b\ns;°C\n1;2,5\n2;NA\n":
            self.refuses("t.csv", content, ["line 2", "units", "--header yes"])
        self.reads("t.csv", "a,b\n,kg\nx,1\n", ['{"a":null,"b":"kg"}', '{"a":"x","b":1}'], "--header", "yes")
        self.reads("t.csv", "a,b\nx,low\ny,1\n", ['{"a":"x","b":"low"}', '{"a":"y","b":1}'])
        self.reads("t.csv", "a,b\n?,?\n1,2\n", ['{"a":"?","b":"?"}', '{"a":1,"b":2}'])
        self.reads("t.csv", "a,b\n,x\n,1\n,y\n", ['{"a":null,"b":"x"}', '{"a":null,"b":1}', '{"a":null,"b":"y"}'])

    def test_marks_and_truth_values_stay_text_with_a_hint(self):
        self.reads("t.csv", "a,b\nNA,NA\n7,EU\nNA,\n", ['{"a":"NA","b":"NA"}', '{"a":7,"b":"EU"}', '{"a":"NA","b":null}'],
                   warns=['line 2: column "a" has numbers, but "NA" stays text'])
        self.reads("t.csv", "a,b\n,true\nTRUE,maybe\nfalse,\n",
                   ['{"a":null,"b":"true"}', '{"a":"TRUE","b":"maybe"}', '{"a":"false","b":null}'],
                   warns=['line 3: column "a" has only true and false'])

    def test_mistakes_name_their_line(self):
        self.refuses("t.csv", 'a,b\r\n1,"x\r\ny"\r\n\r\n1,2,3\r\n', ["line 5: the row has 3 cells, but the header has 2"])
        self.refuses("t.csv", "a;b\n1,5;2,5\n3\n", ["line 3: the row has 1 cell,"])
        self.refuses("t.csv", "\na,b, a\n1,2,3\n", ['line 2: the header has the name "a" twice'])
        self.refuses("t.csv", 'a,b\n1,2\n3,"x\n4,5\n', ["line 3", "never closed"])
        self.refuses("t.csv", 'a,b\n1,"x"y\n', ["line 2", "closing quote"])
        self.refuses("t.csv", 'a;"b"c\n1;2\n', ["line 1", "closing quote"])
        self.refuses("t.csv", "a,,\n1,2,3\n", ["line 2: cell 2 is filled"])
        self.refuses("t.csv", ";".join(f"c{i}" for i in range(16385)), ["line 1", "more than 16384 cells"])
        self.refuses("t.csv", "a," + "b" * (1 << 20) + "\n1,2\n", ["line 1", "1 MiB"])
        self.assert_nothing_written()


class Objects(Case):
    def test_layouts(self):
        self.reads("t.jsonl", '{"a":1,"b":"x"}\r\n\r\n{ "a": 2.5, "b": "ü" }', TABLE)
        self.reads("t.json", '[\n {\n  "a": 1,\n  "b": "x"\n },\n {"a":2.5,"b":"ü"}\n]\n', TABLE)
        self.reads("t.ndjson", '\ufeff{"a":1,"b":"x"}\ufeff{"a":2.5,\n"b":"ü"}', TABLE)
        self.reads(None, '[{"n": [1.0E7, -0.10, 1e400], "s": "} \\" \\\\", "o": {}}] []',
                   ['{"n":[1.0E7,-0.10,1e400],"s":"} \\" \\\\","o":{}}'], "--format", "objects")

    def test_mistakes_name_their_line(self):
        self.refuses("t.jsonl", '{"a":1}\n{"a":2\n{"a":3}\n', ["line 3: not JSON", "begins on line 2"])
        self.refuses("t.json", '[{"a":1},\n {"a":\n  NaN}]', ["line 3", '"NaN}]"'])
        self.refuses("t.json", '[{"a":1},\n 2]', ["line 2: expected a JSON object"])
        self.refuses("t.json", '[{"a":1}\n{"a":2}]', ['line 2: expected "," or "]"'])
        self.refuses("t.json", '[{"a":1},\n{"a":2}', ["closed the array of line 1"])
        self.refuses("t.json", '{"a":1}\n{"a":', ["line 2: the input ends within"])
        self.refuses("t.json", "time,place\n", ['line 1: expected a JSON object or an array of objects, found "time,place"'])
        self.refuses("t.json", b'{"a":"\xfc"}', ["line 1", "--encoding"])
        self.refuses("t.json", '{"a":' + "[" * 100000, ["line 1", "nested too deeply"])
        self.assert_nothing_written()


class Lines(Case):
    def test_marks_and_carriage_returns(self):
        self.reads(None, "\ufeffa\r\n\r\nb\rc\r\n\ufeffd", ["a", "", "b\rc", "d"])
        self.reads(None, "\ufeffa\r\n\nb", ["\ufeffa\r", "", "b"], "--raw")
        self.reads("t.jsonl", '{ }\r\n\n', ["{ }\r", ""], "--raw")
        self.reads(None, '\ufeff{"value":"v"}\r\n\r\n', ["v"], "--json")
        self.broker.load("--format", "key-value", stdin="\ufeffk\tv\r\n\r\n\t\r\n")
        self.assertEqual([(r["key"], r["value"]) for r in self.broker.records()], [("k", "v"), ("", "")])

    def test_blank_lines_are_skipped_only_among_objects(self):
        self.reads(None, '\n \r\n{"a": 1}\n\n\t\nx\n', ['{"a": 1}', "x"])
        self.reads(None, '\n{a}\n\n{"a":1}\n', ["", "{a}", "", '{"a":1}'])
        self.reads(None, "\n \n", ["", " "])


class Encodings(Case):
    def test_marks_and_names(self):
        table = "a,b\r\n1,x\r\n2.5,ü\r\n"
        for encoding in ("utf-8", "utf-16-le", "utf-16-be", "utf-32-le"):
            self.reads("t.csv", ("\ufeff" + table).encode(encoding), TABLE)
        self.reads("t.csv", table.encode("cp1252"), TABLE, "--encoding", "windows-1252")
        self.reads("t.csv", table.encode("utf-8-sig"), TABLE, "--encoding", "latin1")
        self.reads(None, "😀\r\n\u0a0a".encode("utf-16"), ["😀", "\u0a0a"])

    def test_wrong_encodings(self):
        self.refuses("t.csv", 'a,b\n1,x\n2,"y\nü"\n'.encode("cp1252"), ["line 4", "--encoding"])
        self.refuses("t.csv", "a,b\n1,x\n".encode("utf-16-le"), ["line 1", "--encoding UTF-16LE"])
        self.refuses("t.txt", codecs.BOM_UTF16_LE + b"a\0\n\0\0\xdc", ["line 2", "UTF-16LE"])
        self.refuses("t.txt", codecs.BOM_UTF16_LE + b"a\0b", ["line 1", "ends within a character"])
        self.refuses("t.txt", b"a\n\xfc", ["line 2", "--encoding"], "--encoding", "ascii")
        self.refuses("t.xlsx", b"PK\3\4\x14\0", ["save it as CSV"])
        self.assert_nothing_written()

    def test_an_avro_container_is_not_cut_into_lines(self):
        container = b"Obj\1\2\x16avro.schema\x0a\"int\"\0"
        self.refuses("t.avro", container, ["Avro container"], "--raw")
        for options in (), ("--raw",):
            done = self.broker.load(*options, stdin=container)
            self.assertEqual(done.returncode, 1)
            self.assertIn("Avro container", done.stderr)
        self.assert_nothing_written()
        self.reads(None, "PK\3\4\nO", ["PK\3\4", "O"], "--raw", warns=["begins as if it were a zip archive"])

    def test_gzip(self):
        packed = gzip.compress("a,b\n1,x\n2.5,ü\n".encode("utf-16"))
        self.reads("t.csv.gz", packed, TABLE)
        self.reads(None, packed, TABLE, "--format", "csv")
        self.reads("t.log.gz", gzip.compress(b"a\nb") + gzip.compress(b"c\r\n") + bytes(9), ["a", "bc\r"], "--raw")
        self.refuses("t.csv.gz", packed[:-3], ["gzip data is cut off"])
        self.refuses("t.csv.gz", packed[:-8] + bytes(8), ["gzip data is damaged"])
        self.refuses("t.csv.gz", packed + b"more", ["gzip data is damaged"])
        self.assert_nothing_written()


class Keys(Case):
    def keys(self, *words, stdin=b""):
        done = self.broker.load(*words, stdin=stdin)
        self.assertEqual(done.returncode, 0, done.stderr)
        return [record["key"] for record in self.broker.records()]

    def test_every_format_takes_a_path_or_a_name(self):
        self.assertEqual(self.keys(self.broker.write_file("t.csv", "unit price,b\n1.50,x\n007,y\n"), "--key", "unit price"),
                         ["1.50", "007"])
        self.assertEqual(self.keys("--key", "a.b[1]", stdin='{"a":{"b":[0,"\\u00fc"]}}\n{"a.b[1]":true}'), ["ü", "true"])
        self.assertEqual(self.keys("--key", "id", "--format", "key-value", stdin='old\t{"id":""}'), [""])
        self.assertEqual(self.keys("--key", "$.id", "--json", stdin='{"value":"{\\"id\\":5}"}'), ["5"])

    def test_a_missing_field_is_an_error_and_null_a_warning(self):
        self.refuses("t.jsonl", '{"user":1}\n{"usr":2}\n', ["line 2", 'no field "user"', 'did you mean "usr"'], "--key", "user")
        self.refuses("t.txt", "plain text", ["line 1", 'begins with "plain text"'], "--key", "user")
        self.reads("t.csv", "a,b\n,1\n,2\n", ['{"a":null,"b":1}', '{"a":null,"b":2}'], "--key", "a", warns=["have no key"])

    def test_partitioners(self):
        def fnv1a(key):
            value = 0x811C9DC5
            for byte in key:
                value = (value ^ byte) * 0x01000193 % 2**32
            return min(value, 2**32 - value)

        for name, hash_of in (("crc32", zlib.crc32), ("fnv1a", fnv1a)):
            broker = self.new_broker(partitions=7)
            broker.load("--key", "k", "--partitioner", name, stdin="".join(f'{{"k":"key{i}"}}\n' for i in range(40)))
            self.assertEqual({r["key"]: r["partition"] for r in broker.records()},
                             {f"key{i}": hash_of(b"key%d" % i) % 7 for i in range(40)})


class Inputs(Case):
    def test_all_files_are_checked_before_the_first_is_written(self):
        good = [self.broker.write_file("a.csv", "a,b\n1,x\n"), self.broker.write_file("b.json", '[{"a":2.5,"b":"ü"}]')]
        self.broker.write_file("large.txt", "x\n" + "x" * 2000000)
        self.broker.write_file("short.csv", "a,b\n" + "1,2\n" * 5000 + "1\n")
        for bad, part in (("short.csv", "line 5002"), ("large.txt", "line 2: a record of"),
                          ("none.csv", "No such"), (".", "directory")):
            done = self.broker.load(*good, bad)
            self.assertEqual(done.returncode, 1)
            self.assertIn(part, done.stderr)
        self.assert_nothing_written()
        self.assertEqual(self.broker.load(*good, "--transactional").returncode, 0)
        self.assertEqual(self.broker.values(), TABLE)

    def test_a_compacted_topic_needs_every_key(self):
        self.broker = self.new_broker("--set", "cleanup.policy=compact")
        self.refuses("t.csv", "a,b\n1,x\n,y\n", ["line 3", "compacted"], "--key", "a")
        self.assert_nothing_written()

    def test_inputs_that_can_be_read_only_once(self):
        lines = [f"line {i}" for i in range(30000)]
        self.assertEqual(self.broker.load("/dev/stdin", stdin="\n".join(lines)).returncode, 0)
        self.assertEqual(self.broker.values(), lines)
        self.assertEqual(self.broker.load("-", "--format", "csv", stdin="a,b\n1,2\n3\n").returncode, 1)
        self.assert_nothing_written()
        os.mkfifo(self.broker.folder / "fifo.csv.gz")
        pipe, writer = os.pipe()
        os.write(writer, b"last")
        os.close(writer)
        with self.broker.start("produce", "in", "fifo.csv.gz", f"/dev/fd/{pipe}", pass_fds=[pipe]) as producer:
            self.broker.write_file("fifo.csv.gz", gzip.compress("a,b\n1,x\n2.5,ü\n".encode()))
            self.assertEqual(producer.wait(HANG_SECONDS), 0)
        os.close(pipe)
        self.assertEqual(self.broker.values(), [*TABLE, "last"])

    def between_the_passes(self, action):
        """Opening the FIFO waits until `produce` has checked the file before it."""
        os.mkfifo(self.broker.folder / "fifo")
        words = ("produce", "in", self.broker.write_file("t.log", "a\n"), "fifo")
        with self.broker.start(*words, stderr=subprocess.PIPE, text=True) as producer:
            with open(self.broker.folder / "fifo", "wb"):
                action(producer)
            errors = producer.communicate(timeout=HANG_SECONDS)[1]
        return producer.returncode, errors, self.broker.values()

    def test_a_file_that_grows_is_written_as_it_was_checked(self):
        self.assertEqual(self.between_the_passes(lambda _: self.broker.write_file("t.log", "a\nb\n")), (0, "", ["a"]))

    def test_a_file_that_changes_otherwise_is_refused(self):
        self.assertEqual(self.between_the_passes(lambda _: self.broker.write_file("t.log", "b")),
                         (1, "topology: t.log: it changed after it was checked\n", []))

    def test_a_signal_before_the_end_is_a_failure(self):
        code, errors, values = self.between_the_passes(lambda producer: producer.send_signal(signal.SIGTERM))
        self.assertEqual((code, values), (1, []))
        self.assertIn("stopped before the end: nothing was written", errors)

    def test_rows_of_an_open_pipe_arrive(self):
        with self.broker.start("produce", "in", "--format", "csv", stdin=subprocess.PIPE) as producer:
            producer.stdin.write(b"a;b\n1;x\n")
            producer.stdin.flush()
            self.assertEqual(self.broker.call("consume", "in", "--count", "1", given=b"").stdout, b'{"a":1,"b":"x"}\n')

    def test_wrong_usage(self):
        for words in (["--separator", ";"], ["t.csv", "--separator", ";;"], ["--encoding", "none"], ["--key", ""],
                      ["--encoding", "latin1//IGNORE"], ["--raw", "--encoding", "latin1"], ["--raw", "--format", "csv"],
                      ["--decimal", "comma"], ["t.csv", "--decimal", ";"], ["t.csv", "--header", ""],
                      ["t.csv", "--total", "drop"], ["--finished"]):
            self.assertEqual(self.broker.load(*words).returncode, 2, words)


class CsvOutput(Case):
    def test_columns_quotes_and_formulas(self):
        self.broker.load(stdin='{"a":1.50,"=b":"x, \\"y\\"\\n","c":{"d":[1]}}\n{"c":-1,"\\u0061":"-1","=b":null}\n'
                                  '{"a":"=1+1","=b":"@x,y","c":"+"}\n{"a":true}\n')
        done = self.broker.dump("--format", "csv")
        self.assertEqual(done.stdout.decode(),
                         'a,\'=b,c\n1.50,"x, ""y""\n","{""d"":[1]}"\n\'-1,,-1\n\'=1+1,"\'@x,y",\'+\ntrue,,\n')
        self.assertEqual(done.stderr, "")

    def test_a_new_field_stops_the_output(self):
        self.broker.load(stdin='{"a":1}\n{"a":1,"b":2}\n')
        done = self.broker.call("consume", "in", "--until-end", "--format", "csv", given=b"", code=1)
        self.assertIn('offset 1: the field "b" has no column', done.stderr)

    def test_a_null_needs_no_column(self):
        self.broker.load(stdin='{"a":null}\n{"a":1,"b":null}\n{}\n')
        done = self.broker.dump("--format", "csv")
        self.assertEqual((done.stdout, done.stderr), (b'a\n""\n1\n""\n', ""))

    def test_a_record_that_is_no_row_stops_the_output(self):
        self.broker.load("--json", stdin='{"value":"{}"}\n{"value":"[1]"}\n{"value":null}\n')
        for offset, cause in enumerate(("the value is not", "the value is not", "the record is a tombstone")):
            done = self.broker.call("consume", "in", "--until-end", "--from", str(offset), "--format", "csv", given=b"", code=1)
            self.assertRegex(done.stderr, f"offset {offset}: {cause}.*--format json")


if __name__ == "__main__":
    unittest.main()
