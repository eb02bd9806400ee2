#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Views over changing tables. SQLite computes the same queries after each round of changes."""
import contextlib
import json
import re
import sqlite3
import subprocess
import unittest

import harness

TABLES = {"customers": "id INT, name TEXT, town TEXT", "orders": "id INT, customer INT, total INT",
          "closures": "id INT, town TEXT"}
SOURCES = "".join(f"CREATE SOURCE {name} ({columns}, PRIMARY KEY (id));\n" for name, columns in TABLES.items())
# A row with nothing but its id is a deletion. The table `closures` has no record before the last round.
ROUNDS = [
    {"customers": [(1, "Ada", "Ulm"), (2, "Bo", None), (3, "Cy", "Graz")],
     "orders": [(10, 1, 5), (11, 1, 30), (12, None, 7), (13, 4, None)]},
    {"customers": [(3,), (4, "Di", "Ulm")], "orders": [(10, 2, 5), (11, 1, 6), (12,)]},
    {"orders": [(10,), (11,), (13,)], "closures": [(1, "Ulm"), (2, None)]},
]
VIEWS = {
    "placed": "SELECT name, total FROM customers c LEFT JOIN orders o ON o.customer = c.id AND total > c.id * 3",
    "owners": "SELECT o.id, name FROM customers c RIGHT JOIN orders o ON o.customer = c.id",
    "towns": "SELECT * FROM (SELECT town, name FROM customers) c FULL JOIN (SELECT town, id FROM closures) x USING (town)",
    "listed": "SELECT * FROM (SELECT name AS a, id AS i FROM customers) a, (SELECT total AS b, id AS j FROM orders) b, "
              "(SELECT id AS k, customer FROM orders) c WHERE i = customer AND (j = k AND b > 5 OR k = j AND b IS NULL)",
    "whole": "SELECT count(*) AS n, sum(total) AS s, count(DISTINCT customer) AS d, min(total) AS m FROM orders",
    "never": "SELECT count(*) AS n FROM orders WHERE total > 99",
    "unpaired": "SELECT count(*) AS n, max(name) AS m FROM customers c JOIN closures x ON c.id = x.id + 1",
    "unread": "SELECT count(*) AS n FROM closures",
    "again": "SELECT n, count(*) AS m FROM (SELECT count(*) AS n FROM closures UNION ALL SELECT 0 FROM orders) u GROUP BY n",
    "beside": "SELECT name, n FROM (SELECT count(*) + 1 AS n FROM closures) x JOIN customers ON id >= n",
    "counted": "SELECT name, (SELECT 10 - count(*) FROM orders WHERE customer = c.id) AS n FROM customers c",
    "idle": "SELECT name FROM customers c WHERE NOT EXISTS (SELECT * FROM orders o WHERE o.customer = c.id AND total > c.id)",
    "open": "SELECT name, town NOT IN (SELECT town FROM closures) AS is_open FROM customers",
    "large": "SELECT customer FROM orders GROUP BY customer HAVING sum(total) * 2 > (SELECT sum(total) FROM orders)",
    "named": "SELECT id, (SELECT name FROM customers WHERE id = customer) AS a, (SELECT name FROM customers b WHERE id = 4) AS b "
             "FROM orders",
    "totals": "SELECT a.n AS a, b.n AS b, c.m FROM (SELECT count(*) AS n FROM closures) a, (SELECT count(*) AS n FROM orders) b, "
              "(SELECT count(*) + 1 AS n, max(town) AS m FROM closures) c WHERE a.n < c.n",
    "limited": "SELECT * FROM (SELECT count(*) AS a FROM closures) a, (SELECT count(*) AS b FROM orders HAVING count(*) > 3) b",
    "besides": "SELECT count(*) AS a, (SELECT count(*) FROM orders) AS b FROM closures",
    "summed": "SELECT id, (SELECT count(*) + (SELECT count(*) FROM orders) FROM closures) AS n FROM customers",
    "calm": "WITH t AS (SELECT count(*) AS n FROM closures) SELECT id, id - 1 IN (SELECT n FROM t a) AS a, "
            "(SELECT n FROM t b WHERE n < id) AS b FROM customers WHERE EXISTS (SELECT * FROM t WHERE n < 2)",
    "single": "SELECT name, n FROM customers, (SELECT DISTINCT count(*) AS n FROM closures) x",
    "shadowed": "SELECT name FROM customers customer WHERE EXISTS "
                "(SELECT 1 FROM orders o JOIN orders p USING (id) WHERE o.customer = customer.id)",
    "later": "SELECT name FROM orders o, closures x, customers customer WHERE o.customer = customer.id AND x.id = customer.id",
    "known": "SELECT name FROM customers WHERE id IN (SELECT customer + 0 FROM orders UNION SELECT id + 2 FROM closures) "
             "AND id NOT IN (SELECT id FROM closures UNION SELECT 4 FROM orders)",
    "places": "SELECT town FROM customers UNION SELECT town FROM closures UNION ALL SELECT DISTINCT name FROM customers",
}
PAIRS = SOURCES + """CREATE VIEW v AS SELECT o.id, name FROM orders o JOIN customers c ON c.id = o.customer;
    CREATE SINK shut FROM closures;"""


class TableViews(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))
        self.database = self.enterContext(contextlib.closing(sqlite3.connect(self.job.folder / "out.db", isolation_level=None)))
        for name, columns in TABLES.items():
            self.database.execute(f"CREATE TABLE {name} ({columns}, PRIMARY KEY (id))")

    def change(self, tables):
        for table, rows in tables.items():
            names = re.findall(r"(\w+) [A-Z]+", TABLES[table])
            self.job.produce(table, [{"key": str(row[0]), "value": dict(zip(names, row, strict=True)) if row[1:] else None}
                                     for row in rows])
            for row in rows:
                self.database.execute(f"DELETE FROM {table} WHERE id = ?", row[:1])
                if row[1:]:
                    self.database.execute(f"INSERT INTO {table} VALUES ({', '.join('?' * len(row))})", row)

    def rows(self, sink):
        values = {record["key"]: record["value"] for record in self.job.consume(sink)}.values()
        return [tuple(json.loads(value).values()) for value in values if value]

    def test_each_view_has_the_rows_of_a_database(self):
        self.job.write_file("job.sql", SOURCES + "".join(f"CREATE VIEW {name} AS {query}; CREATE SINK of_{name} FROM {name};"
                                                         for name, query in VIEWS.items()))
        self.job.create_topics(partitions=2)
        for number, tables in enumerate(ROUNDS):
            self.change(tables)
            self.assertNotIn("level=warn", self.job.run())
            for name, query in VIEWS.items():
                with self.subTest(name, round=number):
                    self.assertCountEqual(self.rows(f"of_{name}"), self.database.execute(query).fetchall())

    def test_the_nodes_have_the_names_of_the_manual(self):
        self.job.write_file("job.sql", SOURCES + f"""CREATE VIEW v AS {VIEWS['open']}
            WHERE id > (SELECT min(customer) FROM orders o) ORDER BY name; CREATE SINK out FROM v;""")
        self.assertIn("ORDER BY without LIMIT is ignored", self.job.check("--strict"))
        nodes = json.loads(self.job.execute("compile", "job.sql").stdout)["operators"]
        self.assertEqual({name: node["use"] for name, node in nodes.items() if node["use"] != "sql"},
                         {"v_sub_o_groups": "aggregate", "v_sub_o": "join_tables", "v_sub_closures_distinct_groups": "aggregate",
                          "v_sub_closures": "join_many", "v_sub_closures_nulls_groups": "aggregate",
                          "v_sub_closures_nulls": "join_tables"})
        self.assertEqual(nodes["v_sub_o_groups"]["params"]["emit"], "commit")

    def test_a_lookup_gets_each_update_of_a_total_without_a_warning(self):
        self.job.write_file("job.sql", SOURCES + """CREATE SOURCE visits (id INT, t TIMESTAMP, WATERMARK FOR t AS t);
            CREATE VIEW w AS SELECT id, (SELECT count(*) FROM orders) AS n FROM customers;
            CREATE VIEW v AS SELECT n FROM visits JOIN w FOR SYSTEM_TIME AS OF t USING (id);
            CREATE SINK out FROM v; CREATE SINK shut FROM closures;""")
        self.assertNotIn("emit", self.job.check())

    def test_the_empty_total_comes_first_in_a_sorter(self):
        self.job.write_file("job.sql", """CREATE SOURCE s (id INT, n INT, t TIMESTAMP, WATERMARK FOR t AS t);
            CREATE VIEW w AS SELECT id, max(n) AS most, (SELECT count(*) FROM (SELECT DISTINCT n FROM
                (SELECT id, max(n) AS n FROM s GROUP BY id) i WHERE n > 1) d) AS large FROM s GROUP BY id;
            CREATE VIEW v AS SELECT s.n, large FROM s JOIN w FOR SYSTEM_TIME AS OF t USING (id); CREATE SINK out FROM v;""")
        self.job.create_topics(partitions=2)
        self.job.produce("s", [{"key": "k", "value": {"id": 1, "n": n, "t": f"2024-05-01T09:0{n}:00"}} for n in (1, 2)])
        self.assertNotIn("level=warn", self.job.run("--close-windows"))
        self.assertEqual([json.loads(record["value"])["large"] for record in self.job.consume("out")], [0, 1])

    def write_totals(self):
        self.job.write_file("job.sql", """CREATE SOURCE s (n INT); CREATE SOURCE idle (n INT); SET workers = 3;
            CREATE VIEW a AS SELECT count(*) AS n, sum(n) AS s FROM s; CREATE SINK each FROM a;
            CREATE VIEW b AS SELECT count(*) AS n, sum(n) AS s FROM s WHERE n > 1; CREATE SINK few FROM b;
            CREATE VIEW c AS SELECT count(*) AS n, sum(n) AS s FROM idle; CREATE SINK none FROM c;
            CREATE VIEW d AS SELECT count(*) AS n, sum(n) AS s FROM s WHERE n > 0; CREATE SINK most FROM d;""")
        self.job.create_topics(partitions=3)
        self.job.produce("s", [{"key": None, "value": {"n": 1}}])

    def totals(self):
        return [[tuple(json.loads(record["value"]).values()) for record in self.job.consume(sink)]
                for sink in ("each", "few", "none", "most")]

    def test_a_total_that_no_record_has_reached_gets_its_row_at_the_end(self):
        self.write_totals()
        self.assertNotIn("level=warn", self.job.run())
        self.job.produce("s", [{"key": None, "value": {"n": 2}}])
        self.job.run()
        self.assertEqual(self.totals(), [[(1, 1), (2, 3)], [(0, None), (1, 2)], [(0, None)], [(1, 1), (2, 3)]])

    def test_a_run_without_an_end_begins_with_that_row(self):
        self.write_totals()
        self.job.start("run", stderr=subprocess.DEVNULL)
        harness.wait_until(lambda: self.totals() == [[(1, 1)], [(0, None)], [(0, None)], [(0, None), (1, 1)]], self.totals)

    def test_a_run_ends_if_the_empty_total_is_skipped(self):
        self.job.write_file("job.sql", """CREATE SOURCE s (n INT); SET on_error = 'skip';
            CREATE VIEW v AS SELECT ('x' || count(*))::int AS n FROM s; CREATE SINK out FROM v;""")
        self.job.create_topics()
        self.assertIn("skipped=1", self.job.run())

    def test_a_subquery_may_have_qualify(self):
        self.job.write_file("job.sql", SOURCES + """CREATE VIEW v AS SELECT id FROM orders WHERE id NOT IN
            (SELECT id FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY customer ORDER BY total) = 1);
            CREATE SINK out FROM v; CREATE SINK copied FROM customers; CREATE SINK shut FROM closures;""")
        self.job.create_topics(partitions=2)
        self.change(ROUNDS[0])
        self.job.run()
        self.assertEqual(self.rows("out"), [(11,)])

    def test_groups_are_stale_after_a_negation_or_another_order_of_branches(self):
        text = SOURCES + """CREATE SINK of_a FROM a; CREATE SINK of_b FROM b; CREATE SINK shut FROM closures;"""
        text = text.replace("CREATE SINK", """
            CREATE VIEW a AS SELECT id {} (SELECT customer FROM orders) AS buys, count(*) AS n FROM customers GROUP BY 1;
            CREATE VIEW b AS SELECT id FROM {} UNION SELECT id FROM {}; CREATE SINK""", 1)
        self.job.write_file("job.sql", text.format("IN", "customers", "orders"))
        self.job.create_topics(partitions=1)
        self.change(ROUNDS[0])
        self.job.run()
        self.job.write_file("job.sql", text.format("NOT IN", "orders", "customers"))
        report = json.loads(self.job.call("check", "--online", "--json", code=None).stdout)
        self.assertEqual({change["node"]: change["verdict"] for change in report["changes"] if change["verdict"] != "kept"},
                         {"a_groups": "stale", "b_distinct_groups": "stale"})

    def test_the_other_kind_of_joins_is_refused_until_a_reset(self):
        self.job.write_file("job.sql", PAIRS + "CREATE SINK out FROM v;")
        self.job.create_topics(partitions=2)
        self.change(ROUNDS[0])
        self.job.run()
        self.job.write_file("job.sql", f"SET joins = 'partitioned'; {PAIRS} CREATE SINK out FROM v;")
        report = json.loads(self.job.call("check", "--online", "--json", code=None).stdout)
        self.assertEqual({change["node"]: change["verdict"] for change in report["changes"]}.get("v_join_c"), "refused")
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        paired = [record["value"] for record in self.job.consume("out") if record["key"].startswith("[")]
        self.assertCountEqual(map(json.loads, paired), [{"id": 10, "name": "Ada"}, {"id": 11, "name": "Ada"}])

    def test_the_table_of_a_join_by_any_key_needs_the_primary_key(self):
        sink = "CREATE SINK out FROM v {} WITH (use = 'sqlite', params.file = 'out.db', params.upsert = 'pairs');"
        self.database.execute("CREATE TABLE pairs (id PRIMARY KEY, name)")
        self.job.write_file("job.sql", f"SET joins = 'partitioned'; {PAIRS} {sink.format('')}")
        self.job.create_topics(partitions=3)
        self.change(ROUNDS[0])
        refused = self.job.call("run", "--until-end", code=None)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("PRIMARY KEY (id)", refused.stderr)
        self.job.write_file("job.sql", f"SET joins = 'partitioned'; {PAIRS} {sink.format('PRIMARY KEY (id)')}")
        self.job.create_topics(partitions=3)
        self.job.run()
        self.change(ROUNDS[1])
        self.job.run()
        self.assertCountEqual(self.database.execute("SELECT * FROM pairs"), [(10, "Bo"), (11, "Ada"), (13, "Di")])

    def test_a_change_without_a_partner_gives_no_warning(self):
        self.job.write_file("job.sql", f"SET joins = 'partitioned'; {PAIRS} CREATE SINK out FROM v;")
        self.job.create_topics(partitions=1)
        self.change(ROUNDS[0])
        self.job.run()
        self.change({"orders": [(12, None, 8), (14, None, 1)]})
        self.assertNotIn("level=warn", self.job.run())

    def test_a_refused_edit_of_a_join_names_the_join(self):
        text = f"SET joins = 'partitioned'; {PAIRS} CREATE SINK out FROM v;"
        self.job.write_file("job.sql", text)
        self.job.create_topics(partitions=1)
        self.change(ROUNDS[0])
        self.job.run()
        for old, new in ((" JOIN", " LEFT JOIN"), ("= o.customer", "= o.total")):
            self.job.write_file("job.sql", text.replace(old, new))
            said = self.job.call("check", "--online", "--json", code=None).stdout
            self.assertFalse(json.loads(said)["good"])
            self.assertIn("its join", said)
            self.assertNotIn("aggregate", said)

    def test_a_copied_join_does_not_see_unread_columns(self):
        self.job.write_file("job.sql", """
            CREATE SOURCE authors (id INT, name TEXT, logins INT, PRIMARY KEY (id));
            CREATE SOURCE articles (id INT, author INT, title TEXT, body TEXT, PRIMARY KEY (id))
              WITH (format.unwrap = 'debezium');
            CREATE VIEW v AS SELECT title, name FROM articles a JOIN authors w ON w.id = a.author; CREATE SINK out FROM v;""")
        self.job.create_topics(partitions=2)
        for logins, title, body in ((0, "Draft", "long"), (1, "Final", "__debezium_unavailable_value"), (2, "Final", "longer")):
            self.job.produce("authors", [{"key": "1", "value": {"id": 1, "name": "Ada", "logins": logins}}])
            row = {"id": 7, "author": 1, "title": title, "body": body}
            self.job.produce("articles", [{"key": '{"id":7}', "value": {"op": "u", "before": None, "after": row}}])
            self.job.run()
        self.assertEqual([json.loads(record["value"])["title"] for record in self.job.consume("out")], ["Draft", "Final"])


if __name__ == "__main__":
    unittest.main()
