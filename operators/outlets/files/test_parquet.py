# SPDX-License-Identifier: Apache-2.0
"""Parquet and zstd of the sink files, as DuckDB reads them. It needs the Python of build/tools/peers."""
import datetime
import subprocess
import unittest

import web_mock
from parquet_case import DATABASE, Case, read_with_duckdb

MISFITS = {
    "boolean": ["1", '"true"'], "long": ["1.5", "9223372036854775808", '"1"', "[1]"], "text": ["1", "true"],
    "double": ["1e999", "1e-999", "9007199254740993", "9007199254740993.00", "7" * 39, "{}"],
    "decimal(18,2)": ["12.345", "1e16", "-1e16"],
    "date": ["19844", '"2023-02-29"', '"2024-05-01T10:00:00Z"', '""'], "date(ms)": ["1"], "date(days)": ["0.5", "1e12"],
    "timestamp": ["1", '"1714560101"', '"2024-05-01T10:00:00"', '"2024-05-01T10:00:00.1234567Z"', "true"],
    "timestamp(ns)": ["1001"], "timestamp(us)": ["9223372036854775807"]}


class Directory(Case):
    def test_random_columns_read_back(self):
        for seed, row_count in enumerate((150, 1, 64)):
            self.check_seed(seed, row_count)

    def test_several_pages_and_their_statistics(self):
        rows = [{"n": n - 5 if n % 3 else None, "b": n % 7 == 0} for n in range(16400)]
        self.write(["n long", "b BOOLEAN"])
        self.assertNotIn("level=warn", self.load(rows))
        self.assert_rows(rows)
        facts = "compression, stats_min_value, stats_max_value, stats_null_count"
        self.assertEqual(DATABASE.sql(f"SELECT {facts} FROM parquet_metadata('{self.paths()[0]}')").fetchall(),
                         [("ZSTD", "-4", "16394", 5467), ("ZSTD", None, None, 0)])

    def test_a_value_that_does_not_fit_fails_before_any_file(self):
        columns = [f"c{n} {kind}" for n, kind in enumerate(MISFITS)]
        cases = {f'{{"c{n}":{text}}}': f'column "c{n}": {text} does not fit {kind}'
                 for n, (kind, texts) in enumerate(MISFITS.items()) for text in texts}
        cases |= dict.fromkeys(["[1]", "{oops", "", '{"c2":"\\ud800"}'], "not a JSON object")
        self.write(columns)
        self.load([{"c1": 1}, *cases, {"c1": 2}], code=1)
        self.assertEqual(self.paths(), [])
        self.write(columns, {"on_error": "dead_letter", "dead_letter": "bad"})
        self.load([])
        for letter, message in zip(self.job.consume("bad"), cases.values(), strict=True):
            self.assertIn(message, " ".join(header["value"] for header in letter["headers"]))
        self.assertEqual([row["c1"] for path in self.paths() for row in read_with_duckdb(path)], [1, 2])

    def test_the_casts_that_the_messages_advise_work(self):
        select = "CAST(a AS TIMESTAMPTZ) AS a, CAST(b AS TIMESTAMPTZ) AS b, CAST(c AS TEXT) AS c, CAST(d AS BOOLEAN) AS d"
        cast = {"use": "sql", "from": "in", "params": {"select": f"SELECT {select} FROM record"}}
        self.write(["a timestamp", "b timestamp", "c text", "d boolean"], {"operators": {"cast": cast}}, "cast")
        self.load([{"a": "2024-05-01 10:00:00.123456", "b": "2024-05-01T10:00:00.1234561Z", "c": 7, "d": "true"}])
        time = datetime.datetime.fromisoformat("2024-05-01T10:00:00.123456Z")
        self.assert_rows([{"a": time, "b": time, "c": "7", "d": True}])

    def test_a_time_without_an_offset_is_in_the_zone_of_the_job(self):
        self.write(["a timestamp"], {"time_zone": "Europe/Berlin"})
        self.load([{"a": "2024-05-01T12:00:00"}])
        self.assert_rows([{"a": datetime.datetime.fromisoformat("2024-05-01T10:00:00Z")}])

    def test_a_text_takes_json_and_a_number_takes_a_boolean(self):
        self.write(["a text", "b long", "c double", "d decimal(3,1)"])
        self.load([{"a": {"x": [1]}, "b": True, "c": False, "d": True}])
        self.assert_rows([{"a": '{"x":[1]}', "b": 1, "c": 0.0, "d": 1}])

    def test_a_field_without_a_column_fails_until_it_is_ignored(self):
        self.write(["n long", "typo decimal( 4, 1 )"], path="k=:value.k", tombstones="skip")
        log = self.load([*({"n": n, "k": n % 2} for n in range(1001)), None, None, *[{"n": 0, "k": 2, "late": 1}] * 2], code=1)
        self.assertEqual([log.count(word) for word in ("level=warn", '"typo"', '"ignore": ["late"]')], [1, 1, 1])
        self.write(["n long", "typo decimal( 4, 1 )"], path="k=:value.k", tombstones="skip", ignore=["late"])
        self.load([])
        self.assert_rows([{"n": n, "typo": None} for n in (*range(0, 1001, 2), *range(1, 1001, 2), 0, 0)])

    def test_a_tombstone_fails_and_names_both_ways_on(self):
        self.write(["n long"])
        self.assertRegex(self.load([{"n": 1}, None], code=1), 'is a tombstone.*"tombstones": "skip".*"lines": "record"')
        self.write(["n long"], tombstones="skip")
        self.load([])
        self.assert_rows([{"n": 1}])

    def test_a_fraction_is_rounded_only_if_the_type_says_so(self):
        self.write(["x double"])
        exact = ("0.30000000000000004", "0.10000000000000001", "1152921504606847000", "5e-324", "-0.0e5", str(2**200))
        self.assertNotIn("level=warn", self.load([f'{{"x":{text}}}' for text in exact]))
        self.assertIn("double(round)", self.load(['{"x":1234567890123456.78}'], code=1))
        self.write(["x double(round)"])
        self.assertNotIn("level=warn", self.load(['{"x":9007199254740993}']))
        self.assert_rows([{"x": float(text)} for text in (*exact, "1234567890123456.78", "9007199254740993")])

    def test_a_value_that_debezium_left_out_is_not_stored_as_null(self):
        keys = {"sources": {"in": {"topic": "in", "format": {"type": "connect_json", "unwrap": "debezium"}}}}
        update = {"op": "u", "source": {}, "before": None, "after": {"n": 1, "bio": "__debezium_unavailable_value"}}
        self.write(["n long", "bio text"], keys)
        self.assertRegex(self.load([update], code=1), '"bio" is unavailable.*REPLICA IDENTITY FULL')
        self.write(["n long"], keys)
        self.assertNotIn("TOAST", self.load([]))
        self.assert_rows([{"n": 1}])
        self.write([], {**keys, "sinks": {"lake": {"from": "in", "use": "files", "params": {"folder": "out"}}}})
        self.assertIn('would lack the unchanged large values (TOAST) {"bio":', self.load([update], code=1))

    def test_a_directory_keeps_only_the_field_that_it_is_made_of(self):
        self.write(["n long"], path="day=%d/land=:value.country")
        self.assertIn('the field "day"', self.load([{"n": 1, "day": "Monday", "country": "no"}], code=1))

    def test_the_plan_warns_of_a_table(self):
        for window, warns in (({}, True), ({"window": "tumbling", "size": "1h", "emit": "close"}, False)):
            node = {"use": "aggregate", "from": "in", "params": {"columns": ["count(*) AS n"], **window}}
            self.write(["n long"], {"operators": {"count": node}}, "count")
            self.assertEqual("deletes none" in self.job.check(), warns)
        self.write(["n long"], {"sources": {"in": {"topic": "in", "format": {"type": "connect_json", "unwrap": "debezium"}}}})
        self.assertIn("deletes none", self.job.check())

    def test_errors_in_the_columns(self):
        for columns, params, message in (
                (["amount money"], {}, '"parquet": "amount money": expected one of boolean, long, '),
                (["id long", "ID text"], {}, "only in case"), (["Day date"], {"path": "a/day=%d"}, '"path" also has'),
                (["id long"], {"lines": "value"}, "exclude each other"), ([], {}, "1 to 10,000"), ([""], {}, "a name"),
                (["a decimal(19,2)"], {}, "1 to 18"), (["a decimal(2,3)"], {}, "1 to 18"), (["a date(h)"], {}, "units"),
                (["a long, b text"], {}, "one column in each item")):
            self.write(columns, **params)
            self.assertIn(message, self.job.check(code=2))


class Bucket(web_mock.TestCase):
    def put(self, params, values):
        """The first request fails, and its repetition must be the same."""
        self.answer = lambda _: web_mock.s3_error(503, "SlowDown") if len(self.requests) == 1 else (200, "")
        self.write_sink("files", {"url": "/bucket", **params})
        self.job.create_topics()
        self.job.produce("in", [{"value": value} for value in values])
        self.job.run()
        first, second = self.requests
        self.assertEqual((first.path, first.body), (second.path, second.body))
        return (first.path.split(".", 1)[1], first.headers["Content-Type"]), first.body

    def test_parquet(self):
        kind, body = self.put({"parquet": ["n long"]}, [{"n": 1}])
        self.assertEqual(kind, ("parquet", "application/vnd.apache.parquet"))
        self.assertEqual(read_with_duckdb(self.job.folder / self.job.write_file("got", body)), [{"n": 1}])

    def test_lines_with_zstd(self):
        lines = [str(7**n) for n in range(800)]
        kind, body = self.put({"compression": "zstd"}, lines)
        self.assertEqual(kind, ("jsonl.zst", "application/zstd"))
        self.assertEqual(subprocess.check_output(["zstd", "-d"], input=body).decode().splitlines(), lines)


if __name__ == "__main__":
    unittest.main()
