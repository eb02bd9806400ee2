#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each advice of a sink to a database works on what the last release has stored."""
import contextlib
import json
import re
import sqlite3
import unittest

from upgrade_case import OLD_BUILD, UpgradeCase

BADGES = """CREATE SOURCE s (id INT PRIMARY KEY, badge INT); CREATE VIEW v AS SELECT id, badge FROM s;
CREATE SINK out FROM v WITH (use = 'sqlite', params.file = 't.db', params.upsert = 't');"""


def badge(number, value):
    return {"key": {"id": number}, "value": value and {"id": number, "badge": value}}


class DatabaseSinks(UpgradeCase):
    def ask(self, statement):
        with contextlib.closing(sqlite3.connect(self.job.folder / "t.db", isolation_level=None)) as database:
            return sorted(database.execute(statement))

    def start(self, columns, records, params=None, operators=None):
        self.ask(f"CREATE TABLE t ({columns})")
        sink = {"use": "sqlite", "from": "n" if operators else "s", "params": {"file": "t.db", **(params or {"upsert": "t"})}}
        self.begin({"sources": {"s": {"topic": "s"}}, "operators": operators or {}, "sinks": {"out": sink}}, {"s": records})

    def start_badges(self, primary_key):
        self.ask(f"CREATE TABLE t (id int, badge int, PRIMARY KEY ({primary_key}))")
        self.begin(BADGES, {"s": [badge(1, 11), badge(2, 12), badge(3, 13)]}, partitions=2)

    def reset(self):
        self.job.call("reset", "--to", "beginning", "--execute")
        self.ask("DELETE FROM t")

    def expect(self, *rows):
        self.job.run()
        self.assertEqual(self.ask("SELECT * FROM t"), list(rows))

    def test_same_key_goes_on_with_the_state(self):
        self.start_badges("badge")
        self.job.produce("s", [badge(1, None), badge(2, 22), badge(4, 14)])
        self.assertIn("same_key = true", self.job.run(code=2))
        self.job.write_file("job.sql", BADGES.replace("WITH (", "WITH (same_key = true, "))
        self.expect((2, 22), (3, 13), (4, 14))

    def test_same_key_passes_the_tombstone_that_has_stopped_the_job(self):
        self.start_badges("badge")
        self.job.produce("s", [badge(1, None)])
        self.job.program = OLD_BUILD / "topology"
        self.job.run(code=1)
        self.upgrade()
        self.job.write_file("job.sql", BADGES.replace("WITH (", "WITH (same_key = true, "))
        self.expect((2, 12), (3, 13))

    def test_the_clause_needs_the_reset(self):
        self.start_badges("badge")
        self.job.produce("s", [badge(1, None), badge(2, 11)])
        clause = re.search(r"PRIMARY KEY \(.*?\)", self.job.run(code=2))[0]
        self.job.write_file("job.sql", BADGES.replace("WITH (", f"{clause} WITH ("))
        self.assertIn("lacks the rows", self.job.run(code=2))
        self.reset()
        self.expect((2, 11), (3, 13))

    def test_a_job_in_json_goes_on_with_the_advised_node(self):
        groups = {"use": "aggregate", "from": "s", "table": True, "by": ["id", "badge"], "params": {"columns": ["id", "badge"]}}
        self.start("id int PRIMARY KEY, badge int", [badge(1, 11), badge(2, 12)], operators={"n": groups})
        self.job.produce("s", [badge(1, 21), badge(2, None)])
        self.edit("operators.out_keyed", json.loads(re.search(r'"out_keyed": (.*\}\})', self.job.run(code=2))[1]))
        self.edit("sinks.out.from", "out_keyed")
        self.reset()
        self.expect((1, 21))

    def test_a_wider_primary_key_goes_on_until_its_further_column_changes(self):
        self.start_badges("badge, id")
        self.job.produce("s", [badge(1, 11), badge(4, 14)])
        self.expect((1, 11), (2, 12), (3, 13), (4, 14))
        self.job.produce("s", [badge(1, 21), badge(2, None)])
        self.assertIn("same_key = true", self.job.run(code=1))
        self.job.write_file("job.sql", BADGES.replace("WITH (", "WITH (same_key = true, "))
        self.expect((1, 21), (3, 13), (4, 14))

    def test_a_wider_primary_key_keeps_former_rows_if_told(self):
        self.start_badges("id, badge")
        self.job.produce("s", [badge(1, 21)])
        self.job.write_file("job.sql", BADGES.replace("WITH (", "WITH (params.tombstones = 'skip', "))
        self.expect((1, 11), (1, 21), (2, 12), (3, 13))

    def follow(self, columns, value, code, text, path, setting, *rows):
        self.start(columns, [{"key": "1", "value": value(1)}])
        self.job.produce("s", [{"key": "2", "value": value(2)}])
        self.assertIn(text, self.job.run(code=code))
        self.edit(f"sinks.out.{path}", setting)
        self.expect(*rows)

    def test_ignore_drops_fields_as_before(self):
        self.follow("id int PRIMARY KEY", lambda n: {"id": n, "x": n}, 1, '"ignore"', "ignore", True, (1,), (2,))

    def test_key_column_takes_the_bare_key_as_before(self):
        self.follow("id int PRIMARY KEY, x", lambda n: {"x": n}, 1, '"key_column": "id"', "params.key_column", "id",
                    (1, 1), (2, 2))

    def test_foreign_keys_stay_off_if_told(self):
        self.follow("id int PRIMARY KEY, x REFERENCES t", lambda n: {"id": n, "x": 9}, 2, '"foreign_keys"', "params.foreign_keys",
                    False, (1, 9), (2, 9))

    def test_a_tombstone_goes_on_with_a_statement(self):
        self.start("id int PRIMARY KEY, owner int", [{"key": "1", "value": {"id": 2, "owner": 1}}])
        self.job.produce("s", [{"key": "2", "value": {"id": 3, "owner": 2}}, {"key": "2", "value": None}])
        self.assertIn('"delete"', self.job.run(code=1))
        self.edit("sinks.out.params.delete", "DELETE FROM t WHERE owner = :key")
        self.expect((2, 1))

    def test_a_literal_parameter_is_concatenated(self):
        self.start("x", [{"key": "1", "value": {}}], {"write": "INSERT INTO t VALUES (':key')"})
        self.job.produce("s", [{"key": "2", "value": {}}])
        self.assertIn("inside quotes", self.job.run(code=2))
        self.edit("sinks.out.params.write", "INSERT INTO t VALUES (':' || 'key')")
        self.expect((":key",), (":key",))


if __name__ == "__main__":
    unittest.main()
