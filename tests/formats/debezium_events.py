#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Change events that are no whole row with a key: unchanged large values, tables without a primary key, and MongoDB's."""
import contextlib
import datetime
import json
import sqlite3
import unittest

import harness

LARGE = "__debezium_unavailable_value"
CURE = "notes.*REPLICA IDENTITY FULL"


def change(operation, number, **row):
    return {"key": {"id": number}, "value": {"op": operation, "before": None, "after": {"id": number, **row}}}


# An insert, an update of another column, and the second half of a change of the primary key.
HISTORY = [change("c", 1, n=1, notes="long"), change("u", 1, n=2, notes=LARGE), change("c", 9, n=3, notes=LARGE)]


def sqlite(source="in", **params):
    return {"use": "sqlite", "from": source, "params": {"file": "m.db", **params}}


def header(record, name):
    return next((each["value"] for each in record.get("headers", []) if each["name"] == name), None)


class Case(harness.TestCase):
    def ask(self, statement):
        with contextlib.closing(sqlite3.connect(self.job.folder / "m.db")) as database:
            return database.execute(statement).fetchall()

    def run_job(self, inputs, operators=None, sinks=None):
        """Without `sinks`, each operator writes the topic of its name. Returns the log.

        Each operator gets its own copy of the inputs, since a failed record is undone in all nodes of its task.
        """
        topics = {"in": inputs["in"]} if sinks else {}

        def copy(name, source):
            topics[f"{name}_{source}"] = inputs[source]
            return f"{name}_{source}"
        operators = {name: {**node, "from": copy(name, node["from"]) if isinstance(node["from"], str)
                            else {port: copy(name, source) for port, source in node["from"].items()}}
                     for name, node in (operators or {}).items()}
        self.job.write({
            "application": "changes", "on_error": "dead_letter", "dead_letter": "dead", "operators": operators,
            "sources": {name: {"topic": name, "format": {"unwrap": "debezium"}} for name in topics},
            "sinks": sinks or {f"{name}_out": {"topic": name, "from": name} for name in operators}})
        self.job.create_topics()
        for name, records in topics.items():
            self.job.produce(name, records, "--raw")
        log = self.job.run()
        self.failed = {}
        for letter in self.job.consume("dead", "--raw"):
            self.failed.setdefault(header(letter, "leat.error.node"), []).append(header(letter, "leat.error.text"))
        return log

    def values(self, topic):
        return [record["value"] and json.loads(record["value"]) for record in self.job.consume(topic)]

    def last(self, topic):
        return {record["key"]: record["value"] and json.loads(record["value"]) for record in self.job.consume(topic)}

    def assert_failures(self, **counts):
        self.assertEqual({node: len(texts) for node, texts in self.failed.items()}, counts)
        for texts in self.failed.values():
            for text in texts:
                self.assertRegex(text, CURE)


def node(use, source="in", params=None, **keys):
    return {"use": use, "from": source, "params": params or {}, **keys}


def sql(text, source="in"):
    return node("sql", source, {"select": f"SELECT {text}"})


class Unchanged(Case):
    def test_whatever_reads_the_column_fails(self):
        readers = {
            "computed": sql("length(notes) AS size FROM record"),
            "compared": sql("id FROM record WHERE notes = 'long'"),
            "arrow": sql("value->>'notes' AS notes FROM record"),
            "arrow_behind_where": sql("value->>'notes' AS notes FROM record WHERE value->>'n' > 0"),
            "nested": sql("id FROM (SELECT id, value->>'notes' AS text FROM record) WHERE text = 'long'"),
            "second_path": sql("json_extract(value, '$.n', '$.notes') AS pair FROM record"),
            "typed": sql("json_type(value, '$.notes') AS kind FROM record"),
            "exploded": sql("item.value AS line FROM record, json_each(record.value, '$.notes') AS item"),
            "default": sql("coalesce(notes, '') AS notes FROM record"),
            "rekeyed": sql("n AS key, notes FROM record") | {"table": False},
            "clause": sql("id FROM record") | {"where": "notes IS NOT NULL"},
            "field": node("extract", params={"key": "notes"}),
            "grouped": node("aggregate", by="notes", table=False),
            "counted": node("aggregate", params={"columns": ["count(notes) AS n"]}, table=False),
            "summed": node("aggregate", params={"columns": ["sum(length(notes) + n) AS n"]}, table=True),
            "filtered": node("aggregate", params={"columns": ["sum(n) FILTER (WHERE notes = 'long') AS n"]}, table=True),
            "ambiguous": node("aggregate", params={"columns": ["max(length(notes)) AS n"]}, table=False),
        }
        self.run_job({"in": HISTORY}, readers)
        self.assert_failures(**dict.fromkeys(readers, 2))

    def test_what_does_not_read_it_goes_on(self):
        self.run_job({"in": HISTORY}, {
            "other": sql("n, missing FROM record WHERE n > 0"),
            "guarded": sql("CASE WHEN n = 1 THEN notes END AS notes FROM record"),
            "dropped": sql("value->>'notes' AS notes FROM record WHERE value->>'n' = 1"),
            "clauses": sql("* FROM record") | {"where": "value->>'n' = 1", "select": ["value->>'notes' AS notes"]},
            "total": node("aggregate", params={"columns": ["sum(n) AS n"]}, table=True, by="'all'")})
        self.assert_failures()
        self.assertEqual([(record["value"], header(record, "leat.unchanged")) for record in self.job.consume("other")],
                         [(f'{{"n":{n},"missing":null}}', None) for n in (1, 2, 3)])
        self.assertEqual(self.values("dropped") + self.values("clauses"), [{"notes": "long"}, None, None] * 2)
        self.assertEqual(self.last("total"), {"all": {"n": 5}})

    def test_an_aggregate_keeps_what_it_has(self):
        self.run_job({"in": HISTORY}, {
            "groups": node("aggregate", params={"columns": ["sum(n) AS n"]}, table=True, by="upper(notes)"),
            "mixed": node("aggregate", params={"columns": ["sum(n) AS n"]}, table=True, by="notes || n"),
            "newest": node("aggregate", params={"columns": ["latest(notes) AS notes"]})})
        self.assert_failures(groups=1, mixed=2, newest=1)
        self.assertEqual(self.last("groups"), {"LONG": {"n": 2}})
        self.assertEqual(self.values("newest"), [{"notes": "long"}] * 2)

    def test_a_row_of_a_table_keeps_what_the_column_gave(self):
        columns = ["sum(n) AS n", "sum(length(notes)) AS size", "count(notes) AS some", "count(DISTINCT notes) AS kinds",
                   "count(*) FILTER (WHERE notes = 'long') AS hits", "count(*) FILTER (WHERE notes = 'short') AS misses"]
        self.run_job({"in": HISTORY}, {
            "moved": node("aggregate", params={"columns": columns}, table=True, by="n"),
            "fields": node("aggregate", params={"columns": ["sum(n) AS n", "count(notes) AS some"]}, table=True)})
        self.assert_failures(moved=1, fields=1)
        self.assertEqual(self.last("moved"),
                         {"1": None, "2": {"n": 2, "size": 4, "some": 1, "kinds": 1, "hits": 1, "misses": 0}})
        self.assertEqual(self.last("fields"), {'{"id":1}': {"n": 2, "some": 1}})

    def test_a_state_that_falls_back_keeps_the_value(self):
        def keyed(notes):
            return node("sql_keyed", params={"state": f"json_object('notes', {notes})",
                                             "select": "SELECT state AS value FROM record"})
        self.run_job({"in": HISTORY}, {"kept": keyed("coalesce(notes, state.notes)"), "lost": keyed("notes"),
                                       "arrows": keyed("coalesce(value->>'notes', state->>'notes')")})
        self.assert_failures(lost=2, kept=1, arrows=1)
        self.assertEqual(self.values("kept") + self.values("arrows"), [{"notes": "long"}] * 4)

    def test_a_join_completes_its_rows(self):
        left = [{**change("c", number, owner=number), "timestamp_ms": 9} for number in (1, 9)]
        inputs = {"left": "left", "right": "in"}
        self.run_job({"in": [{**record, "timestamp_ms": 1 + i} for i, record in enumerate(HISTORY)], "left": left}, {
            "tables": node("join_tables", inputs), "lookup": node("join_table", inputs),
            "versions": node("join_table", inputs, {"history": "1h"}),
            "reader": node("join_tables", inputs, select=["length(right.notes) AS size"]),
            "arrow": node("join_tables", inputs, select=["right->>'notes' AS notes"]),
            "beside": node("join_tables", inputs, select=["right->>'n' AS n"])})
        self.assert_failures(reader=1, arrow=1)
        for name in ("tables", "lookup", "versions"):
            results = {record["key"]: record for record in self.job.consume(name)}
            self.assertEqual([(json.loads(record["value"])["right"], header(record, "leat.unchanged"))
                              for record in results.values()],
                             [({"id": 1, "n": 2, "notes": "long"}, None),
                              ({"id": 9, "n": 3}, '{"left":null,"right":{"notes":false}}')], name)
        self.assertEqual(self.last("reader"), {'{"id":1}': {"size": 4}})

    def test_a_stream_that_is_joined_still_lacks_the_column(self):
        inputs = {"left": "in", "right": "other"}
        select = ["length(left.notes) AS size"]
        self.run_job({"in": [{**HISTORY[1], "timestamp_ms": 5}], "other": [{**change("c", 1), "timestamp_ms": 5}]}, {
            "lookup": node("join_table", inputs, select=select), "foreign": node("join_table", inputs, {"key": "notes"}),
            "streams": node("join_streams", inputs, {"before": "1h", "after": "1h"}, select=select)})
        self.assert_failures(lookup=1, foreign=1, streams=1)

    def test_sinks(self):
        replace = ("INSERT INTO {0} VALUES (:value.id, :value.n, :value.notes) "
                   "ON CONFLICT DO UPDATE SET n = excluded.n, notes = {1}")
        sinks = {"direct": sqlite(upsert="direct"), "selected": sqlite("renamed", upsert="selected"),
                 "narrow": sqlite(upsert="narrow") | {"ignore": ["notes"]},
                 "plain": sqlite(write=replace.format("plain", "excluded.notes")),
                 "careful": sqlite(write=replace.format("careful", "coalesce(excluded.notes, careful.notes)"))}
        for name in sinks:
            column = {"selected": "remark", "narrow": "other"}.get(name, "notes")
            self.ask(f"CREATE TABLE {name} (id integer PRIMARY KEY, n integer, {column} text)")
        self.run_job({"in": HISTORY}, {"renamed": sql("notes AS remark, id, n FROM record")}, sinks)
        self.assertRegex(self.failed.pop("selected")[0], "remark.*REPLICA IDENTITY FULL")
        self.assert_failures(direct=1, plain=2, careful=1)
        self.assertEqual({name: self.ask(f"SELECT * FROM {name}") for name in sinks},
                         {"direct": [(1, 2, "long")], "selected": [(1, 2, "long")], "narrow": [(1, 2, None), (9, 3, None)],
                          "plain": [(1, 1, "long")], "careful": [(1, 2, "long")]})

    def test_a_schema_does_not_make_it_null(self):
        self.job.write_file("row.avsc", json.dumps({"type": "record", "name": "Row",
                                                    "fields": [{"name": "notes", "type": ["null", "string"]}]}))
        formats = {"avro": {"type": "avro", "framing": "none", "schema": "row.avsc"},
                   "csv": {"type": "csv", "columns": ["id", "notes"]}, "narrow": {"type": "csv", "columns": ["id"]}}
        self.run_job({"in": HISTORY}, dict.fromkeys(formats, sql("id, notes FROM record")),
                     {f"{name}_out": {"topic": name, "from": name, "format": kind, "ignore": True}
                      for name, kind in formats.items()} |
                     {"out": {"topic": "out", "from": "in"}})
        self.assert_failures(avro_out=2, csv_out=2)

    def test_the_old_row_has_the_value_only_if_it_is_whole(self):
        dates = [str(datetime.date(1970, 1, 1) + datetime.timedelta(days)) for days in LARGE.encode()]
        event = {"op": "u", "before": {"a": "long", "b": "", "c": None, "d": LARGE},
                 "after": {"a": LARGE, "b": LARGE, "c": dates, "d": LARGE.encode().hex()}}
        self.run_job({"in": [{"key": "1", "value": event}]}, sinks={"out": {"topic": "out", "from": "in"}})
        self.assertEqual([(record["value"], header(record, "leat.unchanged")) for record in self.job.consume("out")],
                         [('{"a":"long"}', '{"b":true,"c":true,"d":true}')])


class Others(Case):
    def test_a_delete_without_a_key_finds_its_row(self):
        self.ask("CREATE TABLE visits (page text, n integer)")
        self.ask("CREATE TABLE pages (page text PRIMARY KEY, n integer)")
        rows = [{"page": "a", "n": 1}, {"page": "b", "n": 1}]
        events = [*({"op": "r", "after": row} for row in rows), {"op": "d", "before": rows[0], "after": None}]
        log = self.run_job({"in": [{"key": None, "value": event} for event in events]}, sinks={
            "visits": sqlite(write="INSERT INTO visits VALUES (:value.page, :value.n)",
                             delete="DELETE FROM visits WHERE page = :value.page AND n = :key.n"),
            "pages": sqlite(upsert="pages")})
        self.assertEqual(self.ask("SELECT * FROM visits UNION ALL SELECT * FROM pages"), [("b", 1)] * 2)
        self.assertIn("message.key.columns", log)

    def test_mongodb(self):
        document = {"_id": {"$oid": "65f1"}, "name": 'a "b"\n', "items": [1]}
        events = [{"op": "c", "after": json.dumps(document)}, {"op": "d", "after": None}, {"op": "u", "after": None},
                  {"op": "c", "after": "[1]"}]
        self.run_job({"in": [{"key": "1", "value": event} for event in events]}, sinks={"out": {"topic": "out", "from": "in"}})
        self.assertEqual(self.values("out"), [document, None])
        self.assertRegex(str(self.failed), "change_streams_update_full.*holds no JSON object")


if __name__ == "__main__":
    unittest.main()
