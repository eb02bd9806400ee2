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
                       r'\ba\d\b|leat_\w|: (select|by|columns): |record\.key')
STRING = r'"(?:[^"\\\n]|\\.)*"'


def texts_of(source):
    """The string constants of C, each with those that it is joined to."""
    return ["".join(part[1:-1] for part in re.findall(STRING, run)).replace('\\"', '"')
            for run in re.findall(rf"(?:{STRING}\s*)+", source.replace("'\"'", ""))]


class Advice(unittest.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def tried(self, sql, values, code=0):
        self.job.write_file("job.sql", sql + SINK)
        done = self.job.call("try", self.job.write_file("s.jsonl", harness.json_lines(values)), "--keep-order", code=code)
        self.log = "\n".join(re.findall("^(?:time=|topology:).*", done.stderr, re.M))
        self.assertNotRegex(self.log, GENERATED)
        return [list(result["value"].values()) for result in harness.objects(done.stdout)]

    def advice(self, pattern, sql, values, code=0):
        self.tried(sql, values, code)
        self.assertRegex(self.log, pattern)
        return re.search(pattern, self.log)[1]

    def expect(self, sql, values, rows):
        self.assertEqual(self.tried(sql, values), rows)
        self.assertNotIn("level=warn", self.log)

    def test_a_key_that_loses_digits(self):
        sql = "CREATE SOURCE s (x DECIMAL); CREATE VIEW v AS SELECT count(*) AS n FROM s GROUP BY {};"
        values = [{"x": "1.0000000000000001"}, {"x": "1.0000000000000002"}]
        self.job.write_file("job.sql", sql.format("x") + SINK)
        log = self.job.call("try", self.job.write_file("s.jsonl", harness.json_lines(values))).stderr
        fix = re.search(r"write (x::.*\)), .* A change of the key needs a reset", log)[1]
        self.expect(sql.format(fix), values, [[1], [1]])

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
        option = self.advice(r"give the source a (\w+) for all its times; to go on", sql.format(""), values, 1)
        self.expect(sql.format(f"WITH ({option} = '%d.%m.%Y %H:%M')"), values, [["2024-05-01T09:00:00"]])

    def test_disorder_names_the_watermark_and_its_source(self):
        values = [{"n": 2, "t": "2024-05-01 10:00:01"}, {"n": 1, "t": "2024-05-01 09:58:00"}]
        for query, rows in [("sum(n) AS x FROM TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_end", [[1], [2]]),
                            ("n, LAG(n) OVER (ORDER BY t) AS x FROM s", [[1, None], [2, 1]])]:
            interval = self.advice(r"""(INTERVAL '\d+' \w+) in the WATERMARK of source "s\"""",
                                   TIMED.format("", "", query), values)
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
        key = self.advice('declare the (PRIMARY KEY) of operator "o"', sql.format(""), values)
        self.assertNotRegex("".join(json.loads(self.job.call("check", "--json").stdout)["warnings"]), GENERATED)
        self.expect(sql.format(key), values, [[3]])

    def test_a_setting_gets_its_path(self):
        sql, values = TIMED.format("", "", "list(n) AS l FROM s"), [{"n": n, "t": f"2024-05-0{n}"} for n in (1, 2)]
        path = self.advice(r"column list\(n\) was cut .* raise (SET \S+)",
                           f"{sql} SET operators.v_groups.params.list_limit = 1;", values)
        self.expect(f"{sql} {path} = 2;", values, [[[1, 2]]])
        sql = TIMED.format("", "", "sum(n) AS n FROM s")
        order = self.advice(r"write (SET \S+order = .*)", sql, values)
        self.expect(f"{sql} {order};", values, [[3]])
        self.assertNotIn("order =", self.log)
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

    def test_each_phrase_is_still_in_a_message(self):
        """A message that is reworded must not lose its translation."""
        table = harness.ROOT / "framework/cli/sql_wording/phrase_table.c"
        files = [file for folder in ("framework", "operators") for file in (harness.ROOT / folder).rglob("*.c")
                 if file != table and not file.name.startswith("test")]
        messages = "\n".join(text for file in files for text in texts_of(file.read_text()))
        # Names and keys are often filled in, so only the words between them are looked for.
        pieces = [piece.strip(" ,.:;") for pattern in texts_of(table.read_text())[1::2] for piece in re.split('[%*"]', pattern)]
        self.assertGreater(len(pieces), 100)
        self.assertEqual([piece for piece in pieces if piece.count(" ") > 1 and piece not in messages], [])


if __name__ == "__main__":
    unittest.main()
