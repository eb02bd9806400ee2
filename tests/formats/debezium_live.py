#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""debezium_live.py HOST:PORT [CHANGES [SEED]]: a real Debezium sends the random changes of a real PostgreSQL through this Kafka.
Leat is killed meanwhile. In the end its mirrors, its join and its aggregate equal what SQL gives on the source."""
import contextlib
import os
import pathlib
import random
import subprocess
import sys
import tempfile

import harness

sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka

DATABASES, CONNECT = harness.ROOT / "scripts/databases", harness.ROOT / "scripts/connect"
KILLS, CUSTOMERS = 3, 8
LARGE = "repeat(md5(random()::text), 300)"
# Each type has the values that a column draws from, beside NULL. Debezium loses the zeros at the start of a varbit.
KINDS = {
    "boolean": ["true", "false"], "smallint": ["-32768"], "integer DEFAULT 7": ["0", "1"], "bigint": ["9223372036854775807"],
    "real": ["0.1", "'NaN'"], "float8": ["1e-300", "'-Infinity'"], "numeric(12,2)": ["0.18", "-5"],
    "numeric": ["123456789012345678901234567890.5"], "money": ["'12.34'"], "char(3)": ["'a'"], "varchar(9)": ["''", "'null'"],
    "text": ["'Zürich \"€\" \\'", LARGE], "bytea": ["'\\x00ff'", f"{LARGE}::bytea"], "uuid": ["gen_random_uuid()"],
    "date": ["'1969-12-31'", "'infinity'", "'-infinity'"], "time": ["'12:34:56.789012'", "'24:00:00'"],
    "time(3)": ["'00:00:00.5'", "'24:00:00'"], "timetz": ["'12:00:00+00'"],
    "timestamp": ["'2024-05-01 12:00:00.000001'", "'infinity'", "'-infinity'"],
    "timestamp(3)": ["'1900-01-01 00:00:00.5'", "'infinity'", "'-infinity'"],
    "timestamptz": ["'2024-05-01 12:00:00+02'", "'infinity'", "'-infinity'"], "interval": ["'01:30:00'", "'-100:00:00.000001'"],
    "bit(1)": ["B'0'", "B'1'"], "bit(11)": ["B'00100000101'", "B'00000000000'"], "varbit": ["B'1101'", "B'100000000'"],
    "varbit(12)": ["B'101'"], "point": ["'(1.5,-2)'"], "circle": ["'<(1,2),3>'"], "line": ["'{1,-1,0}'"],
    "hstore": ["'a=>1, \"b c\"=>NULL'", "''", f"hstore('k', {LARGE})"], "json": ["'[1,  2]'", "'\"a\"'"],
    "jsonb": ["'{\"a\": null}'", "'7'", f"to_jsonb({LARGE})"], "xml": ["'<a/>'"], "inet": ["'192.0.2.1/24'"],
    "cidr": ["'192.0.2.0/24'"], "macaddr": ["'08:00:2b:01:02:03'"], "int4range": ["'[1,5)'", "'empty'"],
    "daterange": ["'[2024-05-01,)'"], "mood": ["'calm'"], "ltree": ["'a.b'"], "integer[]": ["'{1,NULL}'", "'{}'"],
    "text[]": ["'{\"a,b\",NULL}'", f"ARRAY[{LARGE}]"], "numeric(5,2)[]": ["'{1.25}'"], "date[]": ["'{2024-05-01}'"],
    "float8[]": ["'{0.5}'", "array_fill(0.25::float8, ARRAY[1000])"],
}
TABLES = {
    "kinds": "id integer PRIMARY KEY, " + ", ".join(f"c{i} {kind}" for i, kind in enumerate(KINDS)),
    "customers": "id integer PRIMARY KEY, name text, notes text, days date[]",
    "orders": "id integer PRIMARY KEY, customer integer, cents integer, detail jsonb",
}
# What each table of the schema `mirror` must hold.
EXPECTED = {
    **{name: f"TABLE shop.{name}" for name in TABLES},
    "channels": "SELECT detail->>'channel', count(*), sum(cents) FROM shop.orders GROUP BY 1",
    "buyers": "SELECT c.id, name, length(notes), sum(cents) "
              "FROM shop.customers c JOIN shop.orders o ON c.id = customer GROUP BY c.id",
}
# Only `kinds` changes its keys, which needs the whole old row. The other tables send placeholders.
SCHEMA = f"""
CREATE EXTENSION hstore; CREATE EXTENSION ltree; CREATE TYPE mood AS ENUM ('calm'); CREATE SCHEMA shop; CREATE SCHEMA mirror;
{"".join(f"CREATE TABLE {schema}.{name} ({columns});" for name, columns in TABLES.items() for schema in ("shop", "mirror"))}
CREATE TABLE mirror.channels (channel text PRIMARY KEY, n integer, cents integer);
CREATE TABLE mirror.buyers (id integer PRIMARY KEY, name text, size integer, cents integer);
SELECT format('ALTER TABLE %s ALTER %I SET STORAGE EXTERNAL', attrelid::regclass, attname) FROM pg_attribute
    WHERE attrelid::regclass::text LIKE 'shop.%' AND attstorage = 'x' \\gexec
ALTER TABLE shop.kinds REPLICA IDENTITY FULL;
CREATE PUBLICATION shop FOR TABLE {", ".join(f"shop.{name}" for name in TABLES)};
"""


def topology(name, kafka, connection):
    def sink(source, table):
        return {"use": "postgresql", "from": source,
                "params": {"connection": connection, "password": {"env": "PGPASSWORD"}, "upsert": f"mirror.{table}"}}

    def totals(by, *columns):
        return {"use": "aggregate", "from": "orders", "table": True, "by": by,
                "params": {"columns": [*columns, "sum(cents) AS cents"]}}
    return {
        "application": name, "broker": {"kind": "kafka", "properties": {"bootstrap.servers": kafka}, "session_timeout": "6s"},
        "sources": {table: {"topic": f"{name}.shop.{table}", "key_format": "connect_json",
                            "format": {"type": "connect_json", "unwrap": "debezium"}} for table in TABLES},
        "operators": {
            "channels": {**totals("detail->>'channel'", "count(*) AS n"), "select": ["key AS channel", "n", "cents"]},
            "spent": totals("customer"),
            "buyers": {"use": "join_tables", "from": {"left": "customers", "right": "spent"}, "by": {"left": "key.id"},
                       "select": ["left.id AS id", "left.name AS name", "length(left.notes) AS size", "right.cents AS cents"]}},
        "sinks": {f"{table}_rows": sink(table, table) for table in EXPECTED}}


def connector(name, port):
    return "\n".join([
        f"name={name}", "connector.class=io.debezium.connector.postgresql.PostgresConnector", "database.hostname=127.0.0.1",
        f"database.port={port}", "database.user=leat", "database.password=leat-secret", "database.dbname=leat",
        "plugin.name=pgoutput",
        "publication.name=shop", "publication.autocreate.mode=disabled", "schema.include.list=shop", f"topic.prefix={name}",
        "skipped.operations=none"])


def insert(rng, table, number):
    detail = f"jsonb_build_object('channel', '{rng.choice(['web', 'shop', 'phone'])}', 'log', {rng.choice([LARGE, '0'])})"
    values = {"kinds": [rng.choice([*values, *values, "NULL"]) for values in KINDS.values()],
              "customers": ["'new'", LARGE, "array_fill('2024-05-01'::date, ARRAY[2000])"],
              "orders": [rng.randrange(CUSTOMERS), rng.randrange(1000), detail]}[table]
    return f"INSERT INTO shop.{table} VALUES ({number}, {', '.join(map(str, values))}) ON CONFLICT DO NOTHING;"


def change(rng):
    table = rng.choice(list(TABLES))
    number = rng.randrange(CUSTOMERS if table == "customers" else 20)
    column, values = rng.choice(list(enumerate(KINDS.values())))
    updates = {
        "kinds": [f"c{column} = {rng.choice(values)}", "id = (SELECT max(id) + 20 FROM shop.kinds)"],
        "customers": [f"name = 'name {rng.random()}'", f"notes = {LARGE} || repeat('x', {rng.randrange(99)})"],
        "orders": [f"cents = {rng.randrange(1000)}", f"customer = {rng.randrange(CUSTOMERS)}",
                   "detail = detail || '{\"channel\": \"mail\"}'"]}[table]
    return rng.choices([insert(rng, table, number), f"UPDATE shop.{table} SET {rng.choice(updates)} WHERE id = {number};",
                        f"DELETE FROM shop.{table} WHERE id = {number};"], [3, 6, 1])[0]


def psql(connection, statements):
    return subprocess.run(["psql", "-qAtX", "-v", "ON_ERROR_STOP=1", connection], input=statements,
                          stdout=subprocess.PIPE, text=True,
                          check=True).stdout


def differences(connection):
    """Rows are compared as text, since some types have no equality."""
    def rows(query):
        return f"SELECT r::text FROM ({query}) r"
    return psql(connection, "".join(
        f"SELECT '{table} {side}', left(regexp_replace(r, '([0-9a-f.,-]{{40}})[0-9a-f.,-]+', '\\1', 'g'), 3000) "
        f"FROM ({rows(one)} EXCEPT {rows(other)}) d(r);" for table, query in EXPECTED.items()
        for side, one, other in (("lacks", query, f"TABLE mirror.{table}"), ("has", f"TABLE mirror.{table}", query))))


@contextlib.contextmanager
def server(program, names, *options):
    try:
        yield subprocess.run([program, "up", *names, *map(str, options)],
                             stdout=subprocess.PIPE, text=True, check=True).stdout.strip()
    finally:
        subprocess.run([program, "down", *names, *map(str, options)], check=True)


def await_equality(connection, process):
    def is_equal():
        assert process.poll() is None, "the run has ended"
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(1)
        return not differences(connection)
    harness.wait_until(is_equal, lambda: differences(connection))


def main(kafka, changes="1500", seed=None):
    seed = seed or str(random.randrange(10**6))
    print(f"seed {seed}", flush=True)
    rng, name, port = random.Random(seed), f"live{os.getpid()}", Kafka.free_port("127.0.0.1")
    os.environ["PGPASSWORD"] = "leat-secret"
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="leat-debezium.")))
        folder.chmod(0o755)  # PostgreSQL may run as another user.
        connection = stack.enter_context(server(DATABASES, ["postgresql"], "--port", port, "--directory", folder))
        psql(connection, SCHEMA + "\n" + "".join(insert(rng, table, i) for table in TABLES for i in range(CUSTOMERS)))
        job = stack.enter_context(harness.Job(topology(name, kafka, connection)))
        job.create_topics(partitions=2)
        (folder / "shop.properties").write_text(connector(name, port))
        stack.enter_context(server(CONNECT, [folder / "shop.properties"], "--kafka", kafka,
                                   "--port", port + 1, "--directory", folder))
        process = job.start("run")
        await_equality(connection, process)  # The snapshot has arrived, so what follows comes from the log.
        for _ in range(KILLS):
            psql(connection, "\n".join(change(rng) for _ in range(int(changes) // KILLS)))
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(rng.uniform(0.3, 3))
            assert process.poll() is None, "the run has ended"
            process.kill()
            process.wait()
            process = job.start("run")
        await_equality(connection, process)
        events = job.call("consume", f"{name}.shop.customers", "--until-end", "--format", "json").stdout
        assert "leat.unchanged" in events, "no event had a placeholder"
        counts = psql(connection, "".join(f"SELECT count(*) || ' {table}' FROM mirror.{table};" for table in EXPECTED))
        print(f"{changes} changes, {KILLS} kills, {len(KINDS)} kinds of column; equal: {', '.join(counts.splitlines())}")


if __name__ == "__main__":
    main(*sys.argv[1:])
