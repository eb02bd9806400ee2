#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The final rows of jobs in SQL, and the forms of their nodes that stored state depends on.

With BLESS=1 in the environment, it writes stored_forms.json anew. After a release, an entry of that file may only be added.
"""
import json
import os
import pathlib
import unittest

import harness

FORMS = pathlib.Path(__file__).with_name("stored_forms.json")
SOURCES = """
CREATE SOURCE sales (Shop TEXT, item TEXT, qty INT, price DECIMAL(9,2), paid BOOLEAN, sold TIMESTAMP, tags ARRAY<TEXT>,
                     buyer ROW<Name TEXT, age INT>, WATERMARK FOR sold AS sold - INTERVAL '1' MINUTE);
CREATE SOURCE returns (item TEXT, back TIMESTAMP, WATERMARK FOR back AS back);
CREATE SOURCE instants (back TIMESTAMPTZ, WATERMARK FOR back AS back);
CREATE SOURCE shops (name TEXT, city TEXT, PRIMARY KEY (name) NOT ENFORCED);
CREATE SOURCE logs (at TIMESTAMP, "the text" TEXT, WATERMARK FOR at AS at) WITH (timestamp_unit = 's');
"""


def at(minute):
    return f"2024-05-01T09:{minute:02}:00"


def sale(shop, item, qty, price, minute, **more):
    return None, {"Shop": shop, "item": item, "qty": qty, "price": price, "paid": qty > 1, "sold": at(minute), **more}


INPUTS = {
    "sales": [sale("a", "tea", 7, 3, 0, tags=["hot", "green"], buyer={"Name": "Ann", "age": 41}), sale("7", "bun", 2, 1.5, 5),
              sale("a", "jam", 1, 3.0, 20), sale(None, "tea", 4, None, 40)],
    "returns": [(None, {"item": "tea", "back": at(0)}), (None, {"item": "bun", "back": at(10)})],
    "shops": [("a", {"name": "a", "city": "Ulm"}), ('{"name": "7"}', {"name": "7", "city": "Graz"}),
              ("x", {"name": "x", "city": "Linz"}), ('{"name":"x"}', None)],
    "instants": [(None, {"back": at(0) + "Z"})],
    "logs": [(None, {"at": 1714554000, "the text": "${up}"})],
}
HALVES = ("(SELECT window_start, window_end, shop, sum(qty) AS n FROM TUMBLE(sales, sold, INTERVAL '30' MINUTE) "
          "GROUP BY window_start, window_end, shop)")
BY_SHOP = "(SELECT shop, sum(qty) AS n FROM sales GROUP BY shop)"

# Each view has its query, and its rows as tuples.
VIEWS = {
    "divisions": ("SELECT qty / 2 AS whole, price / 2 AS half, qty / 2.0 AS exact, coalesce(price, 1) / 2 AS other FROM sales",
                  [(3, 1.5, 3.5, 1.5), (1, 0.75, 1, 0.75), (0, 1.5, 0.5, 1.5), (2, None, 2, 0.5)]),
    "syntax": ("SELECT CASE qty WHEN 7 THEN 'many' ELSE item END AS a, EXTRACT(HOUR FROM sold) AS b, item ILIKE 't%' AS c, "
               "qty NOT BETWEEN 1 AND 2 AS d, sold + INTERVAL '1' DAY AS e, ARRAY[qty, -1] AS f, STRUCT(Big := qty) AS g, "
               "`buyer`.name, tags[1] AS h, CAST(sold AS DATE) AS i, (buyer).age + 1 AS j FROM sales s WHERE s.qty IN (7, 8)",
               [("many", 9, True, True, "2024-05-02T09:00:00", [7, -1], {"Big": 7}, "Ann", "hot", "2024-05-01", 42)]),
    "other_times": ('SELECT * FROM logs WHERE "the text" = \'${up}\'', [(at(0), "${up}")]),
    "zoned": ("SELECT window_start AT TIME ZONE 'Europe/Berlin' AS local, max(strptime('1.5.2024', '%d.%m.%Y')) AS day "
              "FROM TUMBLE(instants, back, INTERVAL '1' HOUR) GROUP BY window_start",
              [("2024-05-01T11:00:00", "2024-05-01T00:00:00")]),
    "dearest": ("SELECT item FROM sales ORDER BY price DESC, item LIMIT 1", [("jam",)]),
    "last_city": ("SELECT * FROM (SELECT name, ROW_NUMBER() OVER (ORDER BY city DESC NULLS FIRST) AS n FROM shops) WHERE n = 2",
                  [("7", 2)]),
    "so_far": ("SELECT sum(qty) OVER w AS a, stddev(qty) OVER (w RANGE INTERVAL '15' MINUTE PRECEDING) AS b FROM sales "
               "WINDOW w AS (ORDER BY sold)", [(7, None), (9, 3.535533906), (10, 0.707106781), (14, None)]),
    "was_paid": ("SELECT LAG(qty > 1) OVER (ORDER BY sold) AS b FROM sales", [(None,), (True,), (True,), (False,)]),
    "items": ("SELECT item, tag, n FROM sales, UNNEST(tags) WITH ORDINALITY AS t (tag, n)",
              [("tea", "hot", 1), ("tea", "green", 2)]),
    "different": ("SELECT DISTINCT price FROM sales", [(3,), (1.5,), (None,)]),
    "united": ("SELECT item, qty FROM sales WHERE qty > 5 UNION ALL (SELECT item, 0.5 FROM returns)",
               [("tea", 7), ("tea", 0.5), ("bun", 0.5)]),
    "totals": ("SELECT sum(qty) / count(*) AS a, avg(qty) AS b, count(DISTINCT price) AS c, max(sold) AS d, min(item) AS e, "
               "max(paid) AS f, count(*) FILTER (WHERE paid) AS g, sum(price) / 2 AS h, latest(shop) AS i FROM sales",
               [(3, 3.5, 2, at(40), "bun", True, 3, 3.75, "a")]),
    "sets": ("SELECT item, set(item) AS items FROM sales WHERE item = 'tea' GROUP BY item", [("tea", ["tea"])]),
    "by_expression": ("SELECT upper(item) AS name, qty > 1 AS big, count(*) AS n FROM sales "
                      "GROUP BY UPPER( item ), 2 HAVING sum(qty) > 1", [("TEA", True, 2), ("BUN", True, 1)]),
    "by_decimal": ("SELECT price AS p, count(*) AS n FROM sales GROUP BY p", [(3, 2), (1.5, 1), (None, 1)]),
    "groups_of_groups": (f"WITH per AS {BY_SHOP} SELECT n > 2 AS big, count(*) AS shops FROM per GROUP BY 1",
                         [(True, 2), (False, 1)]),
    "hops": ("SELECT window_start, window_time, count(*) AS n "
             "FROM HOP(returns, back, INTERVAL '10' MINUTE, INTERVAL '20' MINUTE) "
             "WHERE item = 'bun' GROUP BY window_start",
             [(at(0), "2024-05-01T09:19:59.999", 1), (at(10), "2024-05-01T09:29:59.999", 1)]),
    "sessions": ("SELECT shop, window_end FROM SESSION(sales PARTITION BY shop, sold, INTERVAL '20' MINUTE) WHERE shop = 'a' "
                 "GROUP BY shop, window_start, window_end", [("a", at(40))]),
    "per_window": (f"SELECT window_start, max(n) AS most FROM {HALVES} h GROUP BY window_start", [(at(0), 8), (at(30), 4)]),
    "best": ("SELECT * "
             "FROM (SELECT window_start, shop, ROW_NUMBER() OVER (PARTITION BY window_start ORDER BY sum(qty) DESC) AS r "
             "FROM TUMBLE(sales, sold, INTERVAL '1' HOUR) GROUP BY window_start, shop) WHERE 2 >= r",
             [(at(0), "a", 1), (at(0), None, 2)]),
    "cheapest": ("WITH ranked AS (SELECT item, ROW_NUMBER() OVER (ORDER BY price, sold) AS r FROM sales) "
                 "SELECT * FROM ranked WHERE r BETWEEN 2 AND 4", [("tea", 2), ("jam", 3), ("tea", 4)]),
    "earliest": ("SELECT item, qty FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY item ORDER BY sold) AS r "
                 "FROM sales) WHERE r = 1",
                 [("tea", 7), ("bun", 2), ("jam", 1)]),
    "newest": ("SELECT item, price FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY item ORDER BY sold DESC) AS r FROM sales) "
               "WHERE r = 1", [("tea", None), ("bun", 1.5), ("jam", 3)]),
    "trend": ("SELECT qty - LAG(qty) OVER (ORDER BY sold) AS step, "
              "sum(qty) OVER (ORDER BY sold ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) AS two FROM sales",
              [(None, 7), (-5, 9), (-1, 3), (3, 5)]),
    "comma": ("SELECT qty, back FROM sales s, returns r WHERE s.item = r.item AND back BETWEEN sold "
              "AND sold + INTERVAL '5' MINUTE",
              [(7, at(0)), (2, at(10))]),
    "strictly_later": ("SELECT qty, back FROM sales s LEFT JOIN returns r ON s.item = r.item AND back > sold "
                       "AND back <= sold + INTERVAL '1' HOUR", [(7, None), (2, at(10)), (1, None), (4, None)]),
    "after_strictly_later": ("SELECT window_start, count(*) AS n FROM TUMBLE((SELECT greatest(sold, back) AS t FROM sales s "
                             "FULL JOIN returns r ON s.item = r.item AND back > sold AND back < sold + INTERVAL '1' HOUR), t, "
                             "INTERVAL '10' MINUTE) GROUP BY window_start", [(at(0), 2), (at(10), 1), (at(20), 1), (at(40), 1)]),
    "one_spelling": ("SELECT count(*) AS n FROM shops", [(2,)]),
    "by_field": ("SELECT buyer.name, percentile(qty, 0.5) AS n FROM TUMBLE(sales, sold, INTERVAL '1' HOUR) "
                 "GROUP BY window_end, buyer.name", [("Ann", 7), (None, 2)]),
    "shifted": ("SELECT window_start FROM TUMBLE(later, t, INTERVAL '1' HOUR) GROUP BY 1", [("2024-05-01T11:00:00",)]),
    "both_alone": ("SELECT qty, back FROM sales s FULL JOIN returns r ON s.item = r.item AND back = sold",
                   [(7, at(0)), (2, None), (1, None), (4, None), (None, at(10))]),
    "joined_windows": ("SELECT window_end, count(*) AS n FROM TUMBLE((SELECT greatest(sold, back) AS t FROM sales JOIN returns "
                       "USING (item) WHERE back BETWEEN sold - INTERVAL '1' HOUR AND sold + INTERVAL '1' HOUR), t, "
                       "INTERVAL '25' MINUTE) GROUP BY window_end", [(at(25), 2), (at(50), 1)]),
    "looked_up": ("SELECT item, city FROM sales LEFT JOIN shops FOR SYSTEM_TIME AS OF PROCTIME() ON shop = name "
                  "AND city <> 'Ulm'",
                  [("tea", None), ("bun", "Graz"), ("jam", None), ("tea", None)]),
    "parts_of_texts": ("SELECT max(substr(item, 1, 1)) AS a, min(replace(item, 'b', 'r')) AS b FROM sales", [("t", "jam")]),
    "booleans": ("SELECT LAG(paid) OVER (ORDER BY sold) AS a, LAG(qty > 2) OVER (ORDER BY sold) AS b FROM sales",
                 [(None, None), (True, True), (True, False), (False, False)]),
    "listed_booleans": ("SELECT list(qty > 2) AS a FROM sales WHERE item = 'bun'", [([False],)]),
    "ends_of_hops": ("SELECT earliest(item) AS a, latest(item) AS b FROM HOP(returns, back, INTERVAL '10' MINUTE, "
                     "INTERVAL '20' MINUTE) GROUP BY window_start", [("tea", "tea"), ("tea", "bun"), ("bun", "bun")]),
    "constant_in_on": ("SELECT qty, back FROM sales s LEFT JOIN returns r ON s.item = r.item AND back = sold AND 1 = 1",
                       [(7, at(0)), (2, None), (1, None), (4, None)]),
    "same_key": (f"SELECT city, n FROM shops LEFT JOIN {BY_SHOP} t ON name = shop", [("Ulm", 8), ("Graz", 2)]),
    "foreign_key": ("SELECT item, city FROM (SELECT item, min(shop) AS shop FROM sales GROUP BY item) i JOIN shops "
                    "ON shop = name",
                    [("tea", "Ulm"), ("bun", "Graz"), ("jam", "Ulm")]),
}
LATER = """CREATE OPERATOR later (t TIMESTAMP, WATERMARK FOR t AS t)
  WITH (use = 'sql', from = 'returns', params.select = 'SELECT back + INTERVAL 2 HOUR AS t FROM record');
"""
JOB = SOURCES + LATER + "".join(f"CREATE VIEW {name} AS {query};\nCREATE SINK out_{name} FROM {name};\n"
                                for name, (query, _) in VIEWS.items())


def in_order(rows):
    return sorted(rows, key=lambda row: json.dumps([float(part) if type(part) is int else part for part in row]))


class Queries(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.job.write_file("job.sql", JOB)

    def test_each_view_has_the_rows_of_its_query(self):
        self.job.write_file("job.sql", JOB)
        inputs = [f"--input={name}=" + self.job.write_file(f"{name}.jsonl", harness.json_lines(
            {"key": key, "value": harness.text_of(value)} for key, value in records)) for name, records in INPUTS.items()]
        done = self.job.call("try", *inputs, "--format", "json", "--output", "json")
        lines = harness.objects(done.stdout)
        for name, (_, rows) in VIEWS.items():
            with self.subTest(name):
                found = [tuple(line["value"].values()) for line in lines if line["node"] == f"out_{name}"]
                self.assertEqual(in_order(found), in_order(rows))
        self.assertEqual([line for line in done.stderr.splitlines() if "level=warn" in line], [])

    def test_a_column_has_the_one_spelling_of_its_type(self):
        self.job.write_file("job.sql", "CREATE SOURCE s (n INT, t TEXT); CREATE VIEW v AS SELECT * FROM s; CREATE SINK o FROM v;")
        self.job.create_topics()
        rows = {'{"n":-12,"t":"é"}': '{"n":-12,"t":"é"}', '{"n":-0,"t":"\\u0041"}': '{"n":0,"t":"A"}',
                '{"n":"7","t":7}': '{"n":7,"t":"7"}', '{"n":1e2}': '{"n":100,"t":null}'}
        self.job.produce("s", [{"key": None, "value": value} for value in rows])
        self.job.run()
        self.assertEqual([record["value"] for record in self.job.consume("o")], list(rows.values()))

    def test_a_table_with_bare_keys_gets_no_warning_of_a_missing_field(self):
        self.job.write_file("job.sql", """
            CREATE SOURCE a (id INT, PRIMARY KEY (id)); CREATE SOURCE b (id INT, PRIMARY KEY (id));
            CREATE VIEW v AS SELECT * FROM a JOIN b USING (id); CREATE SINK out FROM v;""")
        for key, code in ("1", 0), ('{"id": 1}', 0), ('{"ID": 1}', 1):
            with self.subTest(key):
                rows = self.job.write_file("rows.jsonl", harness.json_lines([{"key": key, "value": '{"id": 1}'}]))
                done = self.job.call("try", f"--input=a={rows}", f"--input=b={rows}", "--format", "json", code=code)
                self.assertNotIn("no record had the field", done.stderr)

    def test_the_columns_of_a_side_without_any_partner_are_not_called_missing(self):
        self.job.write_file("job.sql", """
            CREATE SOURCE a (id INT, PRIMARY KEY (id)); CREATE SOURCE b (id INT, n INT, PRIMARY KEY (id));
            CREATE VIEW v AS SELECT a.id, n FROM a LEFT JOIN b ON a.id = b.id; CREATE SINK out FROM v;""")
        self.job.create_topics()
        self.job.produce("a", [{"key": "1", "value": {"id": 1}}])
        self.assertNotIn("no record had the field", self.job.run())
        self.assertEqual([record["value"] for record in self.job.consume("out")], ['{"id":1,"n":null}'])

    def test_the_nodes_with_state_keep_their_names_keys_and_columns(self):
        nodes = json.loads(self.job.call("compile").stdout)["operators"]
        forms = {name: {"by": node["by"], **{key: value for key, value in node.get("params", {}).items()
                                             if key in ("columns", "key", "order_by", "rank", "rank_in_key", "window_end")}}
                 for name, node in nodes.items() if node["use"] != "sql"}
        if os.environ.get("BLESS"):
            FORMS.write_text(json.dumps(forms, indent=1) + "\n")
        self.assertEqual(forms, json.loads(FORMS.read_text()))

    def run_in_rounds(self, sql, *rounds):
        """Each round has the records of some sources, and a run. Returns the rows of the sink `out`."""
        self.job.write_file("job.sql", sql)
        self.job.create_topics()
        for records in rounds:
            for source, pairs in records.items():
                self.job.produce(source, [{"key": key, "value": value} for key, value in pairs])
            log = self.job.run(*["--close-windows"] * (records is rounds[-1]))
        self.assertNotIn("level=warn", log)
        return [tuple(json.loads(record["value"]).values()) for record in self.job.consume("out")]

    def test_steps_of_one_kind_need_no_alias_between_them(self):
        counts = "(SELECT k, count(*) AS n FROM s GROUP BY k)"
        lags = "(SELECT t, lag(k) OVER (ORDER BY t) AS k FROM s)"
        for query, nodes, last in (
                (f"SELECT max(m) AS most FROM (SELECT n, count(*) AS m FROM {counts} GROUP BY n)",
                 ["v_groups", "v_outer_groups", "v_outer_outer_groups"], (2,)),
                (f"SELECT lag(k) OVER (ORDER BY t) AS k FROM {lags}", ["v_over", "v_outer_over"], (2,)),
                ("SELECT DISTINCT k % 2 AS odd FROM (SELECT DISTINCT k FROM s WHERE k <> 2)",
                 ["v_distinct", "v_outer_distinct"], (1,)),
                (f"SELECT DISTINCT n FROM (SELECT DISTINCT k, n FROM {counts} WHERE k > 1)",
                 ["v_groups", "v_distinct_groups", "v_outer_distinct_groups"], (1,)),
                (f"SELECT k FROM (SELECT * FROM {counts} ORDER BY k LIMIT 2) ORDER BY n LIMIT 1",
                 ["v_groups", "v_limit", "v_outer_limit"], (2,))):
            with self.subTest(query), harness.Job(file="job.sql") as self.job:
                self.job.write_file("job.sql", f"""
                    CREATE SOURCE s (k INT, t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '1' MINUTE);
                    CREATE VIEW v AS {query}; CREATE SINK out FROM v;""")
                compiled = json.loads(self.job.call("compile").stdout)["operators"]
                self.assertEqual([name for name, node in compiled.items() if node["use"] != "sql"], nodes)
                self.job.create_topics()
                self.job.produce("s", [{"key": "k", "value": {"k": k, "t": at(i)}} for i, k in enumerate((1, 2, 3, 1))])
                self.job.run("--close-windows")
                rows = {record["key"]: record["value"] for record in self.job.consume("out")}
                self.assertEqual({tuple(json.loads(row).values()) for row in rows.values() if row}, {last})

    def test_earliest_and_latest_go_by_the_time_column(self):
        rows = self.run_in_rounds("""
            CREATE SOURCE s (n INT, t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '5' MINUTE);
            CREATE VIEW v AS SELECT earliest(n) AS a, latest(n) AS b FROM s;
            CREATE SINK out FROM v;""", {"s": [(None, {"n": n, "t": at(n)}) for n in (2, 1, 4, 3)]})
        self.assertEqual(rows[-1], (1, 4))

    def test_lag_waits_for_the_records_without_a_partner(self):
        rows = self.run_in_rounds("""
            CREATE SOURCE s (n INT, other INT, t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '1' SECOND);
            CREATE VIEW v AS SELECT n, LAG(n) OVER (ORDER BY t) AS before FROM (
                SELECT a.n, greatest(a.t, b.t) AS t FROM s a LEFT JOIN s b
                ON a.other = b.n AND b.t BETWEEN a.t AND a.t + INTERVAL '30' MINUTE);
            CREATE SINK out FROM v;""", {"s": [(None, {"n": n, "other": n or 9, "t": at(10 * n)}) for n in range(5)]})
        self.assertEqual(rows, [(0, None), (1, 0), (2, 1), (3, 2), (4, 3)])

    def test_an_outer_join_that_excludes_equal_times_waits_for_delayed_windows(self):
        rows = self.run_in_rounds("""
            CREATE SOURCE s (n INT, t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '5' MINUTE);
            CREATE VIEW w AS SELECT window_time AS t, 1 AS k, max(n) AS n FROM TUMBLE(s, t, INTERVAL '1' MINUTE)
                GROUP BY window_time;
            CREATE VIEW v AS SELECT a.n, b.n AS before FROM w a LEFT JOIN w b
                ON a.k = b.k AND b.t BETWEEN a.t - INTERVAL '1' MINUTE AND a.t - INTERVAL '30' SECOND;
            CREATE SINK out FROM v;""", {"s": [(None, {"n": n, "t": at(n)}) for n in range(10)]})
        self.assertEqual(sorted(rows), [(0, None), *((n, n - 1) for n in range(1, 10))])

    def test_a_join_of_windows_loses_no_row_of_a_source_that_pauses(self):
        self.job.write_file("job.sql", "".join(f"""
            CREATE SOURCE {name} (t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '{disorder}' MINUTE);
            CREATE VIEW of_{name} AS SELECT window_start, count(*) AS {name} FROM TUMBLE({name}, t, INTERVAL '10' MINUTE)
                GROUP BY window_start;""" for name, disorder in (("a", 0), ("b", 2), ("c", 0))) + """
            CREATE VIEW v AS SELECT a, b, c FROM of_b LEFT JOIN of_a USING (window_start) JOIN of_c USING (window_start);
            CREATE SINK out FROM v;
            CREATE VIEW alone AS SELECT count(*) AS n FROM TUMBLE(a, t, INTERVAL '10' MINUTE) GROUP BY window_start;
            CREATE SINK other FROM alone;""")
        for partitions, topic in enumerate(("a", "b", "c", "out"), 1):
            self.job.call("topics", "create", topic, "--partitions", str(partitions))
        self.job.create_topics("other")
        log = ""
        for minutes in {"a": [1], "b": [2, 11], "c": [3]}, {"a": [4], "b": [31], "c": [5, 6]}, {"a": [32], "c": [33]}:
            for topic, times in minutes.items():
                self.job.produce(topic, [{"key": "k", "value": {"t": at(minute)}} for minute in times])
            log += self.job.run(*["--close-windows"] * ("b" not in minutes))
        self.assertEqual(sorted(record["value"] for record in self.job.consume("out")),
                         ['{"a":1,"b":1,"c":1}', '{"a":2,"b":1,"c":3}'])
        self.assertEqual([record["value"] for record in self.job.consume("other")], ['{"n":2}', '{"n":1}'])
        self.assertNotRegex(log, "level=warn(?!.* still open)")

    def test_a_held_record_finds_its_version_by_a_bare_number(self):
        rows = self.run_in_rounds("""
            CREATE SOURCE s (id INT, t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '1' MINUTE);
            CREATE SOURCE rates (id INT, rate INT, t TIMESTAMP, PRIMARY KEY (id), WATERMARK FOR t AS t - INTERVAL '1' SECOND);
            CREATE VIEW v AS SELECT rate FROM (SELECT *, LAG(id) OVER (ORDER BY t) AS before FROM s) l
                JOIN rates FOR SYSTEM_TIME AS OF l.t AS r ON l.id = r.id;
            CREATE SINK out FROM v;""", {"s": [(None, {"id": 7, "t": at(1)})],
                                         "rates": [("7", {"id": 7, "rate": n, "t": at(n)}) for n in (0, 10, 20)]}, {})
        self.assertEqual(rows, [(0,)])

    def test_a_record_that_waits_for_a_computed_table_finds_its_version_in_the_next_lookup(self):
        rows = self.run_in_rounds("""
            CREATE SOURCE s (id INT, t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '1' MINUTE);
            CREATE SOURCE rates (id INT, rate INT, t TIMESTAMP, PRIMARY KEY (id), WATERMARK FOR t AS t - INTERVAL '1' SECOND);
            CREATE VIEW counts AS SELECT id, count(*) AS n FROM s GROUP BY id;
            CREATE VIEW v AS SELECT n, rate FROM s JOIN counts FOR SYSTEM_TIME AS OF s.t AS c ON s.id = c.id
                JOIN rates FOR SYSTEM_TIME AS OF s.t AS r ON s.id = r.id;
            CREATE SINK out FROM v;""", {"s": [(None, {"id": 7, "t": at(1)})],
                                         "rates": [("7", {"id": 7, "rate": n, "t": at(n)}) for n in (0, 10, 20)]}, {})
        self.assertEqual(rows, [(1, 0)])

    def test_a_sink_gets_its_key_and_the_late_records_of_a_view(self):
        self.job.write_file("job.sql", SOURCES.partition(";")[0] + f""";
            CREATE VIEW halves AS SELECT * FROM {HALVES};
            CREATE SINK out FROM halves PARTITION BY upper(shop) WITH (topic = '${{TOPIC:-shop.halves}}');
            CREATE SINK too_late FROM halves.late;
            SET operators.halves_groups.partitions = 2;""")
        self.job.create_topics()
        self.job.produce("sales", [{"key": None, "value": INPUTS["sales"][i][1]} for i in (0, 3)])
        self.job.run()
        self.job.produce("sales", [{"key": None, "value": INPUTS["sales"][2][1]}])
        self.job.run()
        self.assertEqual([record["key"] for record in self.job.consume("shop.halves")], ["A"])
        self.assertEqual([json.loads(record["value"])["item"] for record in self.job.consume("too_late")], ["jam"])


if __name__ == "__main__":
    unittest.main()
