#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""whole_rows.py PORT [CLASS]: an `upsert` loses no row and no field. PostgreSQL listens at the port, and MariaDB at the next."""
import contextlib
import json
import os
import re
import sqlite3
import subprocess
import sys
import unittest

import harness

PORT = int(sys.argv.pop(1))
TABLE, POSITIONS = f"rows_{os.getpid()}", f"positions_{os.getpid()}"
PEOPLE = "CREATE SOURCE s (id INT PRIMARY KEY, name TEXT, badge INT); CREATE VIEW v AS SELECT id, name, badge FROM s;"


def lines_of(*words):
    output = subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [line.replace("\t", "|") for line in output.splitlines()]


def person(number, name, badge):
    return {"id": number}, {"id": number, "name": name, "badge": badge}


class Cases:
    has_topic = False

    def create(self, columns):
        self.addCleanup(self.ask, f"DROP TABLE {TABLE}; DROP TABLE IF EXISTS {POSITIONS}")
        self.ask(f"CREATE TABLE {TABLE} ({columns})")

    def rows(self):
        return sorted(self.ask(f"SELECT * FROM {TABLE}"))

    def write_json(self, params=None, operators=None, **keys):
        params = self.params | {"upsert": TABLE, "table": POSITIONS} | (params or {})
        sink = {"use": self.use, "from": list(operators or ["s"])[-1], "params": params, **keys}
        self.job.write({"application": "rows", "sources": {"s": {"topic": "s"}}, "operators": operators or {},
                        "sinks": {"out": sink}})

    def write_sql(self, clause="", options="", views=PEOPLE):
        params = self.params | {"upsert": TABLE, "table": POSITIONS}
        given = "".join(f", params.{name}.env = '{value['env']}'" if name == "password" else f", params.{name} = '{value}'"
                        for name, value in params.items())
        self.job.file = self.job.write_file(
            "job.sql", f"{views} CREATE SINK out FROM v {clause} WITH (use = '{self.use}'{given}{options});")

    def feed(self, *records, code=0):
        if not self.has_topic:
            self.job.create_topics("s", partitions=2)
            self.has_topic = True
        self.job.produce("s", [{"key": key, "value": value} for key, value in records])
        return self.job.run(code=code)

    def test_a_field_without_a_column_fails_unless_it_is_null_or_ignored(self):
        self.create("id int PRIMARY KEY")
        self.write_json()
        self.feed(("1", {"id": 1, "note": None}))
        self.assertIn('"ignore": ["tax"]', self.feed(("2", {"id": 2, "tax": 1, "note": "a"}), code=1))
        self.write_json(ignore=["tax"])
        self.assertIn('"ignore": ["note"]', self.feed(code=1))
        self.assertEqual(self.rows(), ["1"])
        self.write_json(ignore=True)
        self.feed()
        self.write_json({"ignore": ["more"]})
        self.feed(("3", {"id": 3, "more": 1}))
        self.assertEqual(self.rows(), ["1", "2", "3"])

    def test_a_later_run_knows_that_keys_are_not_the_primary_key(self):
        self.create("id int PRIMARY KEY, customer int")
        for delivery in ("exactly_once", "at_least_once"):
            self.job, self.has_topic = self.enterContext(harness.Job()), False
            self.ask(f"DROP TABLE IF EXISTS {POSITIONS}")
            self.write_json(delivery=delivery)
            self.assertNotIn("level=warn", self.feed(("2", {"id": 1, "customer": 2}), ("1", {"id": 2, "customer": 1})))
            self.assertIn("could delete another key's row", self.feed(("2", None), code=1))
            self.assertEqual(self.rows(), ["1|2", "2|1"])
            self.write_json({"delete": f"DELETE FROM {TABLE} WHERE customer = :key"}, delivery=delivery)
            self.feed()
            self.assertEqual(self.rows(), ["2|1"])

    def test_keys_that_a_collation_merges_keep_their_rows(self):
        self.create(f"id {self.caseless} PRIMARY KEY, n int")
        self.write_json()
        self.feed(("aB", {"id": "aB", "n": 1}), ("aB", {"id": "aB", "n": 2}), ("x", {"id": "x", "n": 1}), ("x", None))
        self.feed(("AB", None))
        self.assertIn("would replace the row of another key", self.feed(("Ab", {"id": "Ab", "n": 3}), code=1))
        self.assertEqual(self.rows(), ["aB|2"])

    def test_a_bare_key_needs_the_name_of_its_column(self):
        self.create("id int PRIMARY KEY, n int")
        self.write_json()
        self.assertIn('"key_column": "id"', self.feed(("7", {"n": 1}), code=1))
        self.write_json({"key_column": "id"})
        self.feed()
        self.assertEqual(self.rows(), ["7|1"])

    def test_by_names_the_column_of_a_bare_key(self):
        self.create("id int PRIMARY KEY, n int")
        sums = {"use": "aggregate", "from": "s", "by": "id", "params": {"columns": ["count(*) AS n"]}}
        self.write_json(operators={"sums": sums})
        self.feed(("a", {"id": 7}), ("b", {"id": 7}))
        self.assertEqual(self.rows(), ["7|2"])

    def test_a_primary_key_passes_to_another_row(self):
        self.create("id int, name varchar(9), badge int PRIMARY KEY")
        self.write_sql()
        self.assertIn("PRIMARY KEY (badge)", self.feed(*(person(n, "a", n) for n in range(6)), code=2))
        self.assertIn("PRIMARY KEY (badge)", self.job.check("--online", code=2))
        self.write_sql("PRIMARY KEY (badge)")
        self.feed()
        self.feed(*(person(n, "b", n + 1) for n in range(5)), ({"id": 5}, None))
        self.assertEqual(self.rows(), [f"{n}|b|{n + 1}" for n in range(5)])

    def test_a_wider_primary_key_fails_before_a_row_is_left_behind(self):
        self.create("id int, name varchar(9), badge int, PRIMARY KEY (badge, id)")
        self.write_sql()
        self.assertIn("by (id) for each new row", self.feed(person(1, "a", 1), person(2, "b", 1), person(1, "c", 1)))
        self.assertIn("same_key = true", self.feed(person(1, "c", 2), code=1))
        self.assertEqual(self.rows(), ["1|c|1", "2|b|1"])
        self.write_sql(options=", same_key = true")
        self.feed(({"id": 2}, None), person(1, "d", 3))
        self.assertEqual(self.rows(), ["1|d|3"])

    def test_a_wider_primary_key_touches_no_row_of_another_writer(self):
        self.create("id int, name varchar(9), badge int, PRIMARY KEY (id, badge)")
        self.ask(f"INSERT INTO {TABLE} VALUES (1, 'other', 9)")
        self.write_sql(options=", on_error = 'skip'")
        self.assertIn("PRIMARY KEY (id, badge)", self.feed(({"id": 1}, None), person(1, "a", 1), person(2, "b", 1)))
        self.assertEqual(self.rows(), ["1|other|9", "2|b|1"])

    def test_a_constant_tells_the_rows_of_a_job_in_sql_apart(self):
        self.create("origin varchar(9), id int, name varchar(9), PRIMARY KEY (id, origin)")
        self.ask(f"INSERT INTO {TABLE} VALUES ('b', 1, 'other'), ('b', 2, 'other')")
        views = PEOPLE.replace("SELECT id, name, badge", "SELECT 'a''s' AS origin, id, name")
        self.write_sql(views=views)
        self.feed(person(1, "a", 1), person(2, "b", 1), person(1, "c", 1), ({"id": 2}, None), person(3, "d", 1))
        self.write_sql(options=", same_key = true", views=views)
        self.feed(person(2, "e", 1), ({"id": 3}, None))
        self.assertEqual(self.rows(), ["a's|1|c", "a's|2|e", "b|1|other", "b|2|other"])

    def test_a_constant_tells_the_rows_of_a_job_in_json_apart(self):
        self.create("id int, n int, origin int, PRIMARY KEY (origin, id)")
        self.ask(f"INSERT INTO {TABLE} VALUES (7, 9, 2), (8, 9, 2)")
        self.write_json(operators={"sums": {"use": "aggregate", "from": "s", "table": True, "by": "id",
                                            "params": {"columns": ["id", "count(*) AS n"]}, "select": ["*", "1 AS origin"]}})
        self.feed(("a", {"id": 7}), ("b", {"id": 8}))
        self.feed(("b", None))
        self.assertEqual(self.rows(), ["7|1|1", "7|9|2", "8|9|2"])

    def test_a_constant_may_stand_beside_the_clause(self):
        self.create("origin varchar(9), name varchar(9), PRIMARY KEY (origin, name)")
        self.write_sql("PRIMARY KEY (name)", views=PEOPLE.replace("SELECT id, name, badge", "SELECT 'a' AS origin, name"))
        self.feed(person(1, "b", 1), person(2, "c", 1), ({"id": 1}, None))
        self.assertEqual(self.rows(), ["a|c"])

    def test_the_tombstone_of_a_by_list_finds_its_row(self):
        self.create("name varchar(9), id int, PRIMARY KEY (name, id)")
        self.write_json(operators={"groups": {"use": "aggregate", "from": "s", "table": True, "by": ["id", "name"],
                                              "params": {"columns": ["id", "name"]}}})
        self.feed(("1", {"id": 1, "name": "a"}), ("2", {"id": 2, "name": "a"}))
        self.feed(("1", {"id": 1, "name": "b"}), ("2", None))
        self.assertEqual(self.rows(), ["b|1"])

    def test_tombstones_delete_again_once_the_note_is_removed(self):
        self.create("id int PRIMARY KEY")
        self.write_json()
        self.feed(("1", {"id": 1}), ("2", {"id": 2}), ("stray", {"id": 3}))
        self.assertIn("leat.other_keys", self.feed(("1", None), code=1))
        self.ask(f"DELETE FROM {POSITIONS} WHERE topic = 'leat.other_keys'")
        self.feed()
        self.assertEqual(self.rows(), ["2", "3"])

    def test_same_key_deletes_rows_from_before_it(self):
        self.create("id int, name varchar(9), badge int PRIMARY KEY")
        self.write_sql(options=", same_key = true, params.tombstones = 'skip'")
        self.feed(person(1, "a", 1), person(2, "b", 2))
        self.write_sql(options=", same_key = true")
        self.feed(({"id": 1}, None), person(2, "b", 7), person(3, "c", 3), person(3, "c", 4),
                  person(5, "e", 5), ({"id": 5}, None))
        self.assertEqual(self.rows(), ["2|b|7", "3|c|4"])

    def test_same_key_deletes_rows_whose_records_have_waited(self):
        self.create("id int, name varchar(9) CHECK (name <> 'a'), badge int PRIMARY KEY")
        self.write_sql(options=", same_key = true, params.tombstones = 'skip'")
        self.feed(person(1, "a", 1), person(1, "b", 1), code=1)
        self.write_sql(options=", same_key = true, on_error = 'skip'")
        self.feed(person(1, "c", 2))
        self.assertEqual(self.rows(), ["1|c|2"])

    def test_the_node_that_a_job_in_json_is_told_works(self):
        self.create("id int PRIMARY KEY, name varchar(9), n int")
        groups = {"groups": {"use": "aggregate", "from": "s", "table": True, "by": ["id", "name"],
                             "params": {"columns": ["id", "name", "count(*) AS n"]}}}
        self.write_json(operators=groups)
        log = self.feed(*((str(n), {"id": n, "name": "a"}) for n in range(9)), code=2)
        self.write_json(operators=groups | json.loads("{" + re.search(r'"out_keyed": .*\}\}', log)[0] + "}"))
        self.feed(*((str(n), {"id": n, "name": "b"}) for n in range(9)), ("8", None))
        self.assertEqual(self.rows(), [f"{n}|b|1" for n in range(8)])


class ServerCases(Cases):
    def test_a_key_must_keep_its_digits_and_blanks(self):
        self.create("x decimal(4,1), c char(3), PRIMARY KEY (x, c)")
        self.write_json(on_error="skip")
        values = [(1.5, "a"), (1.54, "a"), (1.5, "a "), (2, "b  "), (2, "b  ")]
        log = self.feed(*((None, {"x": x, "c": c}) for x, c in values))
        self.assertRegex(log, "cannot hold (all digits|the last blanks)")
        self.assertEqual([row.strip() for row in self.rows()], ["1.5|a", "2.0|b"])


class Sqlite(Cases, harness.TestCase):
    use, caseless = "sqlite", "text COLLATE NOCASE"

    def setUp(self):
        super().setUp()
        self.params = {"file": str(self.job.folder / "out.db")}

    def ask(self, text):
        with contextlib.closing(sqlite3.connect(self.params["file"], isolation_level=None)) as database:
            return ["|".join(map(str, row)) for statement in text.split(";") for row in database.execute(statement)]

    def test_foreign_keys_must_be_chosen(self):
        self.create(f"id int PRIMARY KEY, parent int REFERENCES {TABLE}")
        self.write_json()
        self.assertIn('"foreign_keys": true', self.feed(("1", {"id": 1, "parent": 9}), code=2))
        self.write_json({"foreign_keys": True})
        self.assertIn("FOREIGN KEY constraint failed", self.feed(code=1))
        self.write_json({"foreign_keys": False})
        self.feed()
        self.assertEqual(self.rows(), ["1|9"])

    def test_a_real_loses_no_digits(self):
        self.create("id int PRIMARY KEY, x real")
        self.write_json(on_error="skip")
        numbers = ["0.30000000000000004", "1.23456789012345678901", '"1.23456789012345678901"', "9007199254740993"]
        log = self.feed(*((str(n), f'{{"id": {n}, "x": {x}}}') for n, x in enumerate(numbers)))
        self.assertIn("would lose digits", log)
        self.assertEqual(self.rows(), ["0|0.30000000000000004"])

    def test_sinks_share_a_file_quietly(self):
        names = [f"t{n}" for n in range(8)]
        self.ask(";".join(f"CREATE TABLE {name} (id int PRIMARY KEY)" for name in names))
        self.job.write({"application": "rows", "sources": {"s": {"topic": "s"}}, "sinks": {
            name: {"use": "sqlite", "from": "s", "params": self.params | {"upsert": name}} for name in names}})
        self.assertNotIn("locked", self.feed(*((str(n), {"id": n}) for n in range(2000))))
        self.assertEqual({self.ask(f"SELECT count(*) FROM {name}")[0] for name in names}, {"2000"})


class Postgresql(ServerCases, harness.TestCase):
    use, caseless = "postgresql", "text COLLATE caseless"
    params = {"connection": f"host=127.0.0.1 port={PORT} user=leat dbname=leat", "password": {"env": "PGPASSWORD"}}

    def ask(self, text):
        return lines_of("psql", "-qAtX", "-v", "ON_ERROR_STOP=1", self.params["connection"], "-c",
                        f"SET client_min_messages = error; {text}")

    def test_keys_that_a_collation_merges_keep_their_rows(self):
        self.ask("CREATE COLLATION IF NOT EXISTS caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
        super().test_keys_that_a_collation_merges_keep_their_rows()


class Mysql(ServerCases, harness.TestCase):
    use, caseless = "mysql", "varchar(9)"
    params = {"connection": f"host=127.0.0.1 port={PORT + 1} user=leat dbname=leat", "password": {"env": "MYSQL_PWD"}}

    def ask(self, text):
        return lines_of("mariadb", "--no-defaults", "--skip-ssl", "-NB", "-h127.0.0.1", f"-P{PORT + 1}", "-uleat", "leat",
                        "-e", text)


if __name__ == "__main__":
    os.environ["PGPASSWORD"] = os.environ["MYSQL_PWD"] = "leat-secret"
    unittest.main()
