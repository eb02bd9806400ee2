#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A real Debezium sends tables of PostgreSQL and MariaDB with its default settings, in JSON with schemas and in Avro.
With the source that `topology declare` writes for each topic, SELECT * must give the values that were inserted."""
import contextlib
import os
import pathlib
import signal
import sys
import tempfile
from decimal import Decimal

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("crash", "declare", "support")]
import harness
from application import Kafka
from declaring import columns_of, select_all
from servers import CONNECT_PORT_OFFSET, DATABASE_PORT_OFFSET, DATABASES, PASSWORD, Connect, Registry, address_of

INSTANT = "TIMESTAMP WITH TIME ZONE"
# Each column has its type in the database, a value in SQL, the type that must be declared, and the value as Leat shows it.
COMMON = [
    ("smallint", "-32768", "BIGINT", -32768), ("bigint", "9223372036854775807", "BIGINT", 9223372036854775807),
    ("decimal(12,2)", "0.18", "DECIMAL(12, 2)", Decimal("0.18")), ("decimal(10,0)", "-5", "DECIMAL(10, 0)", -5),
    ("decimal(38,18)", "-12345678901234567890.123456789012345678", "DECIMAL(38, 18)",
     Decimal("-12345678901234567890.123456789012345678")),
    ("decimal(65,30)", "1.000000000000000000000000000001", "DECIMAL", Decimal("1.000000000000000000000000000001")),
    ("double precision", "1e-300", "DOUBLE", Decimal("1e-300")), ("varchar(9)", "'00501'", "TEXT", "00501"),
    ("text", "'Zürich \"€\"'", "TEXT", 'Zürich "€"'), ("varchar(20)", "'2024-05-01'", "TEXT", "2024-05-01"),
    ("date", "'1969-12-31'", "DATE", "1969-12-31"), ("date", "'9999-12-31'", "DATE", "9999-12-31"),
    ("time(6)", "'12:34:56.789012'", "TIME", "12:34:56.789012"), ("time(3)", "'00:00:00.5'", "TIME", "00:00:00.500"),
    ("bit(1)", "B'1'", "BOOLEAN", True), ("bit(5)", "B'00101'", "TEXT", "00101")]
OWN = {
    "postgresql": [
        ("timestamp", "'2024-05-01 12:00:00.000001'", "TIMESTAMP", "2024-05-01T12:00:00.000001"),
        ("timestamp(3)", "'1900-01-01 00:00:00.5'", "TIMESTAMP", "1900-01-01T00:00:00.500"),
        ("timestamptz", "'2024-05-01 12:00:00.123456+02'", INSTANT, "2024-05-01T10:00:00.123456Z"),
        ("numeric", "123456789012345678901234567890.5", "DECIMAL", Decimal("123456789012345678901234567890.5")),
        ("numeric", "0.1234567890123456789012345", "DECIMAL", Decimal("0.1234567890123456789012345")),
        ("money", "'12.34'", "DECIMAL(38, 2) or DECIMAL", Decimal("12.34")), ("real", "0.1", "DOUBLE", Decimal("0.1")),
        ("boolean", "false", "BOOLEAN", False), ("bytea", "'\\x00ff'", "TEXT", "AP8="),
        ("uuid", "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'", "TEXT", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"),
        ("jsonb", "'{\"a\": 1}'", "TEXT", '{"a": 1}'), ("interval", "'100:30:00'", "TEXT", "100:30:00.000000"),
        ("date", "'infinity'", "TEXT", "infinity"), ("float8", "'NaN'", "TEXT", "NaN"),
        ("numeric(5,2)[]", "'{1.25,NULL}'", "ARRAY<DECIMAL(5, 2)>", [Decimal("1.25"), None]),
        ("date[]", "'{2024-05-01}'", "ARRAY<DATE>", ["2024-05-01"])],
    "mariadb": [
        ("datetime", "'2024-05-01 12:00:00'", "TIMESTAMP", "2024-05-01T12:00:00"),
        ("datetime(6)", "'1900-01-01 00:00:00.000001'", "TIMESTAMP", "1900-01-01T00:00:00.000001"),
        ("timestamp(6) NULL", "'2024-05-01 12:00:00.123456'", INSTANT, "2024-05-01T12:00:00.123456Z"),
        ("time", "'-838:59:59'", "TEXT", "-838:59:59.000000"), ("year", "2024", "BIGINT", 2024),
        ("int unsigned", "4294967295", "BIGINT", 4294967295), ("boolean", "true", "BIGINT", 1),
        ("enum('calm', 'wild')", "'wild'", "TEXT", "wild"), ("varbinary(4)", "x'00ff'", "TEXT", "AP8=")]}
KEY = {"day": ("date", "'2024-05-01'", "DATE", "2024-05-01"), "price": ("decimal(5,2)", "1.5", "DECIMAL(5, 2)", Decimal("1.5"))}


def columns_in(database):
    return {**KEY, **{f"c{number}": column for number, column in enumerate(COMMON + OWN[database.name])}}


def insert(database, number, columns):
    return database.query(f"INSERT INTO kinds (id, {', '.join(columns)}) "
                          f"VALUES ({number}, {', '.join(column[1] for column in columns.values())});")


def fill_before_snapshot(database):
    columns = columns_in(database)
    database.query(f"CREATE TABLE kinds (id integer, {', '.join(f'{name} {column[0]}' for name, column in columns.items())}, "
                   "PRIMARY KEY (day, id, price));")
    insert(database, 1, columns)
    insert(database, 2, KEY)


def change_after_snapshot(database):
    """The rows 1, 2, 3 and 6 remain."""
    for number in (3, 4, 5):
        insert(database, number, columns_in(database))
    database.query("DELETE FROM kinds WHERE id = 4; UPDATE kinds SET id = 6 WHERE id = 5;")


def check_topic(job, database, topic, wire_format):
    settings = (job.folder / job.file).read_text()
    columns = columns_in(database)
    values = {name: column[3] for name, column in columns.items()}
    expected = [{"id": number, **values} for number in (1, 3, 6)]
    expected.insert(1, {"id": 2, **{name: values[name] if name in KEY else None for name in columns}})
    done = job.execute("declare", topic, "--job", job.file)
    assert done.stderr == "", done.stderr
    assert "\n  PRIMARY KEY (day, id, price)\n" in done.stdout and f" format = '{wire_format}'" in done.stdout, done.stdout
    types = columns_of(done.stdout)[0]
    rows, log = select_all(job, done.stdout, settings=settings)
    assert "level=warn" not in log, log
    assert sorted(row["id"] for row in rows) == [1, 2, 3, 6], rows
    wrong = [f"{column[0]} is declared as {types[name]}" for name, column in columns.items()
             if types[name] not in column[2].split(" or ")]
    for row, right in zip(sorted(rows, key=lambda row: row["id"]), expected, strict=True):
        wrong += [f"row {row['id']}: {column[0]} gives {row[name]!r}, not {right[name]!r}" for name, column in columns.items()
                  if row[name] != right[name]]
    assert not wrong, "\n".join([topic, *wrong])
    print(f"{topic}: {len(columns) + 1} columns of {len(rows)} rows are unchanged", flush=True)


def start(folder, stack):
    """Returns a job that names the servers, and the database and format of each topic."""
    def owned(resource):
        return stack.enter_context(contextlib.closing(resource))

    kafka = owned(Kafka())
    databases = [owned(server(folder, kafka.port + offset))
                 for server, offset in zip(DATABASES.values(), (DATABASE_PORT_OFFSET, DATABASE_PORT_OFFSET - 1), strict=True)]
    registry = owned(Registry(folder, kafka.port + DATABASE_PORT_OFFSET - 2))  # A single node of Kafka leaves these two free.
    job = stack.enter_context(harness.Job(file="shop.sql"))
    job.write_file(job.file, f"SET registry.url = '{registry.url}'; SET broker.kind = 'kafka';\n"
                             f"SET broker.properties.\"bootstrap.servers\" = '{address_of(kafka)}';\n")
    converters = {"connect_json": {}, "avro": registry.avro_converters()}
    connectors, topics = [], {}
    for database in databases:
        fill_before_snapshot(database)
        for wire_format, properties in converters.items():
            name = f"{database.name}_{wire_format}"
            connectors.append({**database.connector(name, kafka, ["kinds"]), **properties})
            topics[database.topic(name, "kinds")] = database, wire_format
            job.execute("topics", job.write_file("any.sql", "CREATE SOURCE s (a INT); CREATE SINK t FROM s;"), "create",
                        database.topic(name, "kinds"), *([name] if database.name == "mariadb" else []), "--broker", kafka.spec)
    owned(Connect(folder, kafka.port + CONNECT_PORT_OFFSET, kafka, connectors)).start()
    for database in databases:
        harness.wait_until(lambda database=database: database.streams() == len(converters), lambda: "a connector does not stream")
        change_after_snapshot(database)
    for topic in topics:  # Six rows were inserted, and two deleted, each with a tombstone.
        job.execute("consume", "any.sql", topic, "--count", 10, "--raw", "--format", "json", "--broker", kafka.spec)
    return job, topics


def main():
    os.environ["PGPASSWORD"] = PASSWORD
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The servers are then stopped too.
    with tempfile.TemporaryDirectory(prefix="leat-declared.") as name, contextlib.ExitStack() as stack:
        folder = pathlib.Path(name)
        folder.chmod(0o755)  # The databases may run as other users.
        job, topics = start(folder, stack)
        for topic, (database, wire_format) in topics.items():
            check_topic(job, database, topic, wire_format)


if __name__ == "__main__":
    main()
