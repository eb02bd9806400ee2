#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The messages of a run speak SQL. Each test takes the advice from a message, follows it, and expects the right rows."""
import json
import re
import unittest

import harness

SINK = " CREATE SINK out FROM v;"
TIMED = "CREATE SOURCE s (n INT, t TIMESTAMP, WATERMARK FOR t AS t{}){}; CREATE VIEW v AS SELECT {};"
GENERATED = re.compile(r'[ (]value\.\w|::|__|\$\.|"\w+": ("|true|false)|topology file|'
                       r'\ba\d\b|leat_\w|: (select|by|columns): |record\.key|node "|all_digits')
DEBEZIUM = "CREATE SOURCE s (id INT PRIMARY KEY, {}) WITH (format.unwrap = 'debezium' {}); CREATE VIEW v AS SELECT {};"


def inserted(**columns):
    return [{"op": "c", "after": {"id": 1, **columns}}]


class Advice(unittest.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def tried(self, sql, values, code=0):
        self.job.write_file("job.sql", sql + SINK)
        done = self.job.call("try", self.job.write_file("s.jsonl", harness.json_lines(values)), "--keep-order", code=code)
        self.log = "\n".join(re.findall("^(?:time=|topology:).*", done.stderr, re.M))
        self.assertNotRegex(self.log, GENERATED)
        self.assertNotRegex(done.stderr, r"(?m)^v_")
        return [list(result["value"].values()) for result in harness.objects(done.stdout)]

    def feed(self, **topics):
        for topic, values in topics.items():
            self.job.call("topics", "create", topic, "--partitions", 1)
            self.job.call("produce", topic, self.job.write_file(f"{topic}.jsonl", harness.json_lines(values)))

    def produced(self, sql, records, code=0):
        """Returns the last rows of a run, which decodes the keys and values as a topic has them."""
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("job.sql", sql + SINK)
        self.feed(s=[], out=[])
        lines = harness.json_lines([{"key": key, "value": json.dumps(value)} for key, value in records])
        self.job.call("produce", "s", "--raw", "--format", "json", given=lines)
        self.log = self.job.call("run", "--until-end", code=code).stderr
        return [list(row.values()) for row in harness.objects(self.job.call("consume", "out", "--until-end").stdout)]

    def advice(self, pattern, sql, values, code=0):
        self.tried(sql, values, code)
        self.assertRegex(self.log, pattern)
        return re.search(pattern, self.log)[1]

    def expect(self, sql, values, rows):
        self.assertEqual(self.tried(sql, values), rows)
        self.assertNotIn("level=warn", self.log)

    def test_a_key_loses_no_digits(self):
        self.expect("CREATE SOURCE s (x DECIMAL); CREATE VIEW v AS SELECT count(*) AS n FROM s GROUP BY x;",
                    [{"x": "1.0000000000000001"}, {"x": "1.0000000000000002"}], [[1], [1]])

    def test_a_text_beside_a_number(self):
        sql, values = "CREATE SOURCE s (qty TEXT); CREATE VIEW v AS SELECT qty FROM s WHERE {} > 8;", [{"qty": "7"},
                                                                                                       {"qty": "10"}]
        self.job.write_file("job.sql", sql.format("qty") + SINK)
        self.expect(sql.format(re.search(r"write (\S+) or", self.job.check(code=2))[1]), values, [["10"]])

    def test_a_value_that_does_not_fit_its_column(self):
        values = [{"n": "NA", "t": "2024-05-01"}, {"n": 2, "t": "2024-05-02"}]
        for query, rows in [("§ AS x FROM s", [[None], [2]]), ("TRY_CAST(§ AS INT) AS x FROM s", [[None], [2]]),
                            ("sum(§) AS x FROM s", [[2]]), ("count(*) AS x FROM s GROUP BY §", [[1], [1]]),
                            ("max(§) OVER (ORDER BY t ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) AS x FROM s", [[None], [2]]),
                            ("§ AS x FROM s JOIN (SELECT t, day(t) AS d FROM s) b ON day(s.t) = d AND s.t = b.t", [[None], [2]])]:
            with self.subTest(query):
                sql = TIMED.format("", "", query)
                cast = self.advice(r'view "v"[^:]*: in the column n, .*declare that column as TEXT, and write (TRY_CAST\(.*?\))',
                                   sql.replace("§", "n"), values, code=1)
                self.assertEqual("before TRY_CAST gets it" in self.log, "TRY_CAST" in query)
                skip = re.search("write (SET on_error.*)", self.log)[1]
                self.assertEqual(self.tried(f"{sql.replace('§', 'n')} {skip};", values), rows[-1:])
                self.expect(sql.replace("n INT", "n TEXT").replace("§", cast), values, rows)

    def test_a_message_quotes_the_users_expression(self):
        sql = "CREATE SOURCE s (k TEXT); CREATE VIEW v AS SELECT {} AS x FROM s;"
        for written in "SQRT(  `k`)", "Sqrt(MAX(k))":
            quoted = self.advice('view "v": in (.*), the text "value.k"', sql.format(written), [{"k": "value.k"}], None)
            self.assertEqual(quoted, written)

    def test_a_time_of_another_form_gets_the_format(self):
        sql = "CREATE SOURCE s (delivered_at TIMESTAMP) {}; CREATE VIEW v AS SELECT max(delivered_at) AS t FROM s;"
        values = [{"delivered_at": "01.05.2024 09:00"}]
        option = self.advice(r"give the source a (\w+) for all its times; topology declare", sql.format(""), values, 1)
        self.expect(sql.format(f"WITH ({option} = '%d.%m.%Y %H:%M')"), values, [["2024-05-01T09:00:00"]])

    def test_disorder_names_the_watermark_and_its_source(self):
        values = [{"n": 2, "t": "2024-05-01 10:00:01"}, {"n": 1, "t": "2024-05-01 09:58:00"}]
        for query, rows in [("sum(n) AS x FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_end", [[1], [2]]),
                            ("n, LAG(n) OVER (ORDER BY t) AS x FROM s", [[1, None], [2, 1]])]:
            interval = self.advice(r"""(INTERVAL '\d+' \w+) in the WATERMARK of source "s\"""",
                                   TIMED.format("", "", query), values, 1)
            self.expect(TIMED.format(f" - {interval}", "", query), values, rows)

    def test_seconds_get_the_unit(self):
        values = [{"t": 1714554000}]
        option = self.advice(r'write (\S+ = \S+) in the WITH of source "s"', TIMED.format("", "", "t FROM s"), values, 1)
        self.expect(TIMED.format("", f" WITH ({option})", "t FROM s"), values, [["2024-05-01T09:00:00"]])

    def test_a_computed_column_that_fails_gets_another_function(self):
        values = [{"x": 1714554000000}]
        for watermark in "", ", WATERMARK FOR t AS t":
            sql = f"CREATE SOURCE s (x BIGINT, t AS {{}}{watermark}); CREATE VIEW v AS SELECT t FROM s;"
            call = self.advice("write (.*) for milliseconds", sql.format("TO_TIMESTAMP(FROM_UNIXTIME(x))"), values, 1)
            self.expect(sql.format(call), values, [["2024-05-01T09:00:00Z"]])

    def test_a_table_of_flink_gets_its_source(self):
        view, values = "; CREATE VIEW v AS SELECT m FROM s;", [{"op": "c", "after": {"n": 1}}]
        table = """CREATE TEMPORARY TABLE IF NOT EXISTS s (
                       n INT NOT NULL, -- the id
                       m AS n < 2, PRIMARY KEY (n) NOT ENFORCED
                   ) WITH ('connector' = 'kafka', 'topic' = 'shop.s', 'value.format' = 'debezium-json')"""
        source = self.advice("write (CREATE SOURCE .*?);", table + view, values, 2)
        self.assertIn("topic = 'shop.s'", source)
        self.expect(source + view, values, [[True]])

    def test_ignored_parse_errors_get_their_setting(self):
        view, values = "; CREATE VIEW v AS SELECT n FROM s;", [{"n": "x"}, {"n": 1}]
        table = "CREATE TABLE s (n INT) WITH ('format' = 'json', 'json.ignore-parse-errors' = 'true')"
        setting = self.advice(r"ignore-parse-errors, (SET \S+ = \S+)", table + view, values, 2)
        self.assertEqual(self.tried(f"{setting}; CREATE SOURCE s (n INT){view}", values), [[1]])

    def test_flinks_format_gets_its_counterpart(self):
        sql = "CREATE SOURCE s (n INT PRIMARY KEY) WITH ({}); CREATE VIEW v AS SELECT n FROM s;"
        values = [{"op": "c", "after": {"n": 1}}]
        option = self.advice(r"write (\S+ = \S+)", sql.format("format = 'debezium-json'"), values, 2)
        self.expect(sql.format(option), values, [[1]])

    def test_updates_get_a_primary_key(self):
        sql = """CREATE SOURCE s (k TEXT); CREATE OPERATOR o (k TEXT {}, n INT)
                 WITH (use = 'aggregate', from = 's', by = 'k', params.columns = ARRAY['count(*) AS n']);
                 CREATE VIEW v AS SELECT sum(n) AS n FROM o;"""
        values = [{"k": "a"}] * 3
        key = self.advice('declare the (PRIMARY KEY) of operator "o"', sql.format(""), values, 2)
        setting = re.search("To count each update, write (SET .*)", self.log)[1]
        self.expect(sql.format(key), values, [[3]])
        self.assertEqual(self.tried(f"{sql.format('')} {setting};", values), [[6]])

    def test_a_setting_gets_its_path(self):
        sql, values = TIMED.format("", "", "list(n) AS l FROM s"), [{"n": n, "t": f"2024-05-0{n}"} for n in (1, 2)]
        path = self.advice(r"column list\(n\) was cut .* write (SET \S+)",
                           f"{sql} SET operators.v_groups.params.list_limit = 1;", values)
        self.expect(f"{sql} {path} = 2;", values, [[[1, 2]]])
        sql = TIMED.format("", "", "sum(n) AS n FROM s")
        sql += " SET on_error = 'dead_letter';"
        self.expect(f"{sql} {self.advice('write (SET .*)', sql, values, 2)};", values, [[3]])

    def test_a_table_that_is_joined_by_a_field_is_grouped_first(self):
        sql = """CREATE SOURCE s (id INT PRIMARY KEY, boss INT); {}
                 CREATE OPERATOR j ("left" ROW<id INT>, "right" ROW<n INT>, k INT PRIMARY KEY)
                 WITH (use = 'join_tables', "from".left = 's', {}); CREATE VIEW v AS SELECT k, "right".n FROM j;"""
        values = [{"id": 1, "boss": 1}, {"id": 2, "boss": 1}]
        self.job.write_file("job.sql", sql.format("", """"from".right = 's', "by".right = 'boss'""") + SINK)
        table = re.search("group the rows by it first, with aggregate and (.*)", self.job.check(code=2))[1]
        groups = f"""CREATE OPERATOR g (n INT)
                     WITH (use = 'aggregate', from = 's', by = 'boss', {table}, params.columns = ARRAY['count(*) AS n']);"""
        self.assertEqual(self.tried(sql.format(groups, """"from".right = 'g'"""), values), [[1, 2]])

    def test_quoted_data_is_never_changed(self):
        for text in 'see api-key.txt', 'value.n::bigint', 'node "v"', 'set "idle_advance"', 'in the topology file':
            self.job.write_file("job.sql", "CREATE SOURCE s (n INT); CREATE VIEW v AS SELECT sum(n) AS n FROM s;" + SINK)
            log = self.job.call("try", self.job.write_file("s.jsonl", harness.json_lines([{"n": text}])), code=1).stderr
            self.assertIn(f'view "v": in the column n, the text "{text}" is not a number', log)
        sql = "CREATE SOURCE s (k TEXT); CREATE VIEW v AS SELECT sqrt(k || 'a-key.txt') AS x FROM s;"
        self.assertEqual(self.advice("in (sqrt.*), the text", sql, [{"k": "x"}], 1), "sqrt(k || 'a-key.txt')")

    def test_a_decimal_in_base64_gets_the_settings_of_its_writer(self):
        sql = DEBEZIUM.format("price DECIMAL(9,2)", "{}", "sum(price) AS total FROM s")
        for price in "B9A=", "AYag", {"scale": 2, "value": "B9A="}:
            option = self.advice(r"decimal.handling.mode=string .* write (.*) in the WITH",
                                 sql.format(""), inserted(price=price), 1)
            self.assertNotIn("TRY_CAST", self.log)
        self.expect(sql.format(""), inserted(price="20.00"), [[20]])
        decimal = {"field": "price", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal",
                   "parameters": {"scale": "2"}}
        row = {"field": "after", "type": "struct", "fields": [{"field": "id", "type": "int32"}, decimal]}
        event = {"schema": {"type": "struct", "fields": [{"field": "op", "type": "string"}, row]},
                 "payload": inserted(price="B9A=")[0]}
        self.assertEqual(self.produced(sql.format(", " + option), [("1", event)]), [[20]])
        self.advice(r"in the column (prices\[1\]), .* base64",
                    DEBEZIUM.format("prices ARRAY<DECIMAL(9,2)>", "", "prices[1] AS p FROM s"), inserted(prices=["B9A="]), 1)

    def test_the_counts_of_debezium_get_their_units(self):
        for factor in 10**6, 10**9:
            for watermark in "", ", WATERMARK FOR t AS t":
                sql = DEBEZIUM.format("d DATE, t TIMESTAMP" + watermark, "{}", "t, d FROM s")
                values = inserted(t=1714554000 * factor, d=19844)
                option = self.advice(r'write (\S+ = \S+) in the WITH of source "s"', sql.format(""), values, 1)
                self.expect(sql.format(", " + option), values, [["2024-05-01T09:00:00", "2024-05-01"]])
        values = inserted(d=19844)
        self.expect(DEBEZIUM.format("d DATE", "", "d FROM s"), values, [["2024-05-01"]])
        values = inserted(i=90 * 10**6)
        unit = self.advice("as BIGINT, .* (INTERVAL '.*?')", DEBEZIUM.format("i INTERVAL", "", "i FROM s"), values, 1)
        self.expect(DEBEZIUM.format("i BIGINT", "", f"EXTRACT(EPOCH FROM i * {unit}) AS i FROM s"), values, [[90]])

    def test_a_binary_key_gets_its_format(self):
        for size in 2, 4, 8:
            for query in "sum(n) AS n", "n":
                sql = f"CREATE SOURCE s (id BIGINT PRIMARY KEY, n INT) {{}}; CREATE VIEW v AS SELECT {query} FROM s;"
                records = [("\0" * (size - 1) + "\7", {"id": 7, "n": 5})]
                self.produced(sql.format(""), records, code=None)
                self.assertNotIn("as TEXT", self.log)
                option = re.search(r'write (key_format = \S+) in the WITH of source "s"', self.log)[1]
                self.assertEqual(self.produced(sql.format(f"WITH ({option})"), records), [[5]])
                self.assertNotIn("level=warn", self.log)

    def test_so_does_one_that_a_stream_reads_as_metadata(self):
        sql = "CREATE SOURCE s (id BIGINT METADATA FROM 'key', n INT) {}; CREATE VIEW v AS SELECT id, n FROM s;"
        records = [("\0" * 7 + "\7", {"n": 5})]
        self.produced(sql.format(""), records, code=1)
        key, value = re.search(r"give its source a (key_format), such as (\w+)", self.log).groups()
        self.assertEqual(self.produced(sql.format(f"WITH ({key} = '{value}')"), records), [[7, 5]])

    def test_a_window_over_a_table_gets_its_groups(self):
        sql = "CREATE SOURCE s (id INT PRIMARY KEY, n INT, t TIMESTAMP{}); CREATE VIEW v AS SELECT {};"
        values = [{"id": 1, "n": 5, "t": "2024-05-01 09:10:00"}, {"id": 1, "n": 6, "t": "2024-05-01 09:10:00"}]
        for size, start in [("'1' HOUR", "05-01T09:00"), ("'1' MONTH", "05-01T00:00"), ("'7' DAY", "04-25T00:00"),
                            ("'2' MONTH", "05-01T00:00"), ("'1' HOUR, INTERVAL '20' MINUTE", "05-01T08:20")]:
            window = f"sum(n) AS n FROM TUMBLE(s, t, INTERVAL {size}) GROUP BY window_start, window_end"
            period = self.advice("write GROUP BY (.*?);", sql.format(", WATERMARK FOR t AS t", window), values, 2)
            self.assertNotIn("stream", self.log)
            self.expect(sql.format("", f"{period} AS p, sum(n) AS n FROM s GROUP BY {period}"), values, [[f"2024-{start}:00", 6]])

    def test_a_column_outside_the_groups_gets_an_aggregate_that_fits_the_input(self):
        for key in "", "PRIMARY KEY":
            sql = f"CREATE SOURCE s (id INT {key}, name TEXT); CREATE VIEW v AS SELECT id, {{}} AS name FROM s GROUP BY id;"
            values = [{"id": 1, "name": "a"}]
            self.expect(sql.format(self.advice(r"or write (\w+\(name\))", sql.format("name"), values, 2)), values, [[1, "a"]])

    def test_typographic_quotes_are_named(self):
        sql, values = "CREATE SOURCE s (k TEXT); CREATE VIEW v AS SELECT {} FROM s WHERE k <> {};", [{"k": "a"}]
        for column, text in ("k", "\u2018b c\u2019"), ("k", "\u2018b\u2019"), ("k", "'b\u2019"), ("\u201ck\u201d", "'b'"):
            self.advice("(typographic quote).*\\^[\u2018\u2019\u201c]", sql.format(column, text), values, 2)
        self.advice("(typographic quote)", sql.format("k AS \u201cName\u201d", "'b'"), values, 2)
        self.expect(sql.format('"k"', "'\u2018b\u2019'"), values, [["a"]])
        self.tried(sql.format("nothing", "'\u2018b\u2019'"), values, 2)
        self.assertNotIn("typographic", self.log)

    def test_a_local_source_gets_the_zone_of_its_windows(self):
        values = [{"n": 1, "t": "2024-01-01 00:10:00"}, {"n": 2, "t": "2024-01-01 05:50:00"}]
        sql = TIMED.format("", " WITH (timestamp_zone = 'Asia/Kolkata')", "sum(n) AS n FROM TUMBLE(s, t, {}) GROUP BY window_end")
        for size in "INTERVAL '1' DAY", "INTERVAL '6' HOUR":
            setting = self.advice(r"(SET time_zone = '\S+')", sql.format(size), values, 2)
            self.expect(f"{setting}; {sql.format(size)}", values, [[3]])

    def test_a_value_of_each_type_gets_a_cast_or_a_wider_type(self):
        sql = "CREATE SOURCE s (x {}); CREATE VIEW v AS SELECT {} AS x FROM s;"
        for kind, good in ("BOOLEAN", True), ("DECIMAL(4,1)", 1.5), ("UUID", "00000000-0000-0000-0000-000000000001"):
            values = [{"x": "none"}, {"x": good}]
            cast = self.advice("as TEXT, and write (TRY_CAST.*) to get NULL", sql.format(kind, "x"), values, 1)
            self.expect(sql.format("TEXT", cast), values, [[None], [good]])
        values = [{"x": 12345.5}]
        kind = self.advice(r"with more digits, or as (\w+)", sql.format("DECIMAL(4,1)", "x"), values, 1)
        self.expect(sql.format(kind, "x"), values, [[12345.5]])

    def test_an_operator_gets_the_options_of_its_with(self):
        sql = """CREATE SOURCE s (n INT, t TIMESTAMP, WATERMARK FOR t AS t); CREATE OPERATOR o (n INT) WITH (use = 'aggregate',
                 from = 's', params.window = 'tumbling', params.size = '1h', params.columns = ARRAY['sum(n) AS n'] {});
                 CREATE VIEW v AS SELECT n FROM o;"""
        values = [{"n": 2, "t": "2024-05-01 10:00:01"}, {"n": 1, "t": "2024-05-01 09:58:00"}]
        by = self.advice(r"or (by = \S+) for one total", sql.format(""), values, 1)
        grace = self.advice(r'write (\S+ = \S+) in the WITH of operator "o"', sql.format(f", {by}"), values, 1)
        self.expect(sql.format(f", {by}, {grace}"), values, [[1], [2]])

    def test_a_view_that_overrides_the_policy_gets_its_own_setting(self):
        sql = "SET on_error = 'skip'; {}; CREATE SOURCE s (n INT); CREATE VIEW v AS SELECT n FROM s;"
        values = [{"n": "x"}, {"n": 1}]
        setting = self.advice("write (SET operators.*)", sql.format("SET operators.v.on_error = 'fail'"), values, 1)
        self.assertEqual(self.tried(sql.format(setting), values), [[1]])

    def test_a_dead_letter_has_the_users_words(self):
        self.job.write_file("job.sql", "SET on_error = 'dead_letter'; SET dead_letter = 'failed'; CREATE SOURCE s (n INT);"
                            "CREATE VIEW v AS SELECT sum(n) AS n FROM s;" + SINK)
        self.feed(s=[{"n": "x"}], out=[], failed=[])
        self.assertNotRegex(re.sub(r"\w+=\S+", "", self.job.call("run", "--until-end").stderr), GENERATED)
        headers = harness.objects(self.job.call("consume", "failed", "--until-end", "--format", "json").stdout)[0]["headers"]
        text = next(header["value"] for header in headers if header["name"] == "leat.error.text")
        self.assertRegex(text, '^in the column n, the text "x" is not a number; declare')

    def test_a_join_is_quiet_while_its_partners_may_come(self):
        streams = "k INT, t TIMESTAMP, WATERMARK FOR t AS t", "AND p.t BETWEEN s.t AND s.t + INTERVAL '1' HOUR"
        for columns, bounds in streams, ("k INT PRIMARY KEY, t TIMESTAMP", ""):
            self.job = self.enterContext(harness.Job(file="job.sql"))
            self.job.write_file("job.sql", f"CREATE SOURCE s ({columns}); CREATE SOURCE p ({columns});"
                                f"CREATE VIEW v AS SELECT s.k FROM s JOIN p ON s.k = p.k {bounds};" + SINK)
            self.feed(s=[{"k": k, "t": "2024-05-01"} for k in range(1, 1200)], p=[{"k": 0, "t": "2024-05-01"}], out=[])
            self.assertNotIn("matched no left", self.job.call("run", "--until-end").stderr)
            self.assertIn("matched no left", self.job.call("try").stderr)

    def test_a_stream_that_is_joined_with_a_table_gets_the_time_of_its_rows(self):
        sql = ("CREATE SOURCE s (k INT, t TIMESTAMP, WATERMARK FOR t AS t);"
               "CREATE SOURCE p (k INT PRIMARY KEY, price INT, t TIMESTAMP, WATERMARK FOR t AS t);"
               "CREATE VIEW v AS SELECT price FROM s JOIN p {} ON s.k = p.k;" + SINK)
        self.job.write_file("job.sql", sql.format(""))
        words = re.search("write (FOR .*) its time column", self.job.call("check", code=2).stderr)[1]
        self.job.write_file("job.sql", sql.format(f"{words} s.t"))
        self.feed(s=[{"k": 1, "t": "2024-05-02"}, {"k": 1, "t": "2024-05-04"}], out=[],
                  p=[{"k": 1, "price": 5, "t": "2024-05-01"}, {"k": 1, "price": 7, "t": "2024-05-03"}])
        self.assertNotIn("level=warn", self.job.call("run", "--until-end", "--close-windows").stderr)
        self.assertEqual(harness.objects(self.job.call("consume", "out", "--until-end").stdout), [{"price": 5}, {"price": 7}])

    def test_a_reader_of_every_update_gets_them(self):
        sql = """SET emit = 'commit'; {} CREATE SOURCE s (n INT); CREATE VIEW a AS SELECT sum(n) AS x FROM s;
                 CREATE OPERATOR o (x INT) WITH (use = 'sql_keyed', from = 'a', params.state = '1');
                 CREATE VIEW v AS SELECT x FROM o;"""
        values = [{"n": 1}, {"n": 2}]
        setting = self.advice("takes every update as an event.*write (SET .*?), or let", sql.format(""), values, 2)
        self.expect(sql.format(f"{setting};"), values, [[1], [3]])

    def test_a_distance_between_local_days_gets_hours_that_hold_when_the_clocks_change(self):
        sql = TIMED.format("", "", "a.x, b.x AS next FROM d a JOIN d b ON a.k = b.k AND b.w BETWEEN a.w + INTERVAL '1' HOUR "
                           "AND a.w + {}").replace("CREATE VIEW v", """CREATE VIEW d AS SELECT 1 AS k, window_time AS w,
                           sum(n) AS x FROM TUMBLE(s, t, INTERVAL '1' DAY, time_zone => 'Europe/Berlin') GROUP BY window_time;
                           CREATE VIEW v""")
        values = [{"n": 1, "t": "2024-10-26 12:00:00"}, {"n": 2, "t": "2024-10-27 12:00:00"}]
        setting = self.advice(r"(SET time_zone = '\S+')", sql.format("INTERVAL '1' DAY"), values, 2)
        self.expect(f"{setting};" + sql.format("INTERVAL '1' DAY"), values, [[1, 2]])
        interval = self.advice(r"write (INTERVAL '\d+' HOUR) to include", sql.format("INTERVAL '24' HOUR"), values, 2)
        self.expect(sql.format(interval), values, [[1, 2]])

    def test_an_operator_that_dates_rows_gets_a_filter_for_its_tombstones(self):
        sql = """CREATE SOURCE s (n INT); CREATE OPERATOR d (n INT) WITH (use = 'sql', from = 's' {},
                 params.select = 'SELECT value, n * 1000 + 1714554000000 AS timestamp FROM record');
                 CREATE OPERATOR o (n INT) WITH (use = 'sql_keyed', from = 'd', by = '1', order = '5s', params.state = '1');
                 CREATE VIEW v AS SELECT n FROM o;"""
        values = [{"n": 2}, {"n": 1}]
        option = self.advice('drop the tombstones with (.*) in the WITH of operator "d"', sql.format(""), values, 2)
        self.expect(sql.format(f", {option}"), values, [[1], [2]])

    def test_a_query_that_is_added_is_named_by_its_view(self):
        sql = "CREATE SOURCE s (n INT PRIMARY KEY); CREATE VIEW v AS SELECT n, count(*) AS c FROM s GROUP BY n;" + SINK
        self.job.write_file("job.sql", sql)
        self.feed(s=[{"n": 1}], out=[], best=[])
        self.job.call("run", "--until-end")
        ranking = "CREATE VIEW w AS SELECT * FROM v ORDER BY c DESC, n LIMIT 1; CREATE SINK best FROM w;"
        self.job.write_file("job.sql", sql + ranking)
        warnings = "".join(re.findall("level=warn.*", self.job.call("run", "--until-end").stderr))
        self.assertRegex(warnings, 'view "w": .*starts empty')
        self.assertNotRegex(warnings, "aggregate/|v_groups")


if __name__ == "__main__":
    unittest.main()
