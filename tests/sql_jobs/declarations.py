# SPDX-License-Identifier: Apache-2.0
"""Moves columns of a source into other fields, the key or a header, and declares them as computed columns or METADATA.

The rows that DuckDB gets stay the same.
"""
import datetime
import json
import random

import producers
from relations import INT, KEYS, TEXT, quoted


def microseconds(text):
    return (datetime.datetime.fromisoformat(text) - datetime.datetime(1970, 1, 1)) // datetime.timedelta(microseconds=1)


# Each has the type of the field, the expression that reads it, and the function that writes it.
TIMES = (("BIGINT", "CAST(TO_TIMESTAMP_LTZ({0}, 6) AS TIMESTAMP)", microseconds),
         ("BIGINT NOT NULL", "TO_TIMESTAMP(FROM_UNIXTIME({0} / 1000000)) + {0} % 1000000 * INTERVAL '1 microsecond'",
          microseconds),
         ("ROW<d TEXT, t TEXT>", "TO_TIMESTAMP({0}.d || ' ' || {0}.t)", lambda text: {"d": text[:10], "t": text[11:]}))
OTHERS = {INT: (("INT NULL", "{0} - 5", lambda number: number + 5),),
          TEXT: (("TEXT", "CASE WHEN {0} SIMILAR TO '(x|y){{2}}%' THEN substr({0}, 3) END", lambda text: "xy" + text),)}


def compute(chance, source, column, field):
    in_row = f"ROW<x {column.type}>", "{0}.x", lambda value: {"x": value}
    others = () if source.options else TIMES if column.role else OTHERS.get(column.type, ())
    type_, expression, write = chance.choice((in_row, *others))
    for value in producers.values_of(source):
        if (old := value.pop(column.name, None)) is not None:
            value[field] = write(old)
    return f"AS {expression.format(field)}, {field} {type_}"


def move_to_metadata(source, column, field, is_key):
    for record in source.records:
        value = record["value"].pop(column.name, None)
        if is_key:
            record["sent_key"] = json.dumps(json.loads(record.get("sent_key", "{}")) | {field: value})
        elif value is not None:
            record["headers"] = [*record.get("headers", ()), {"name": field, "value": str(value)}]
    return f"{column.type} METADATA FROM '{'key' if is_key else 'header'}.{field}' VIRTUAL"


def vary(source):
    """It has random numbers of its own, so that the rest of a seed does not depend on it."""
    chance = random.Random(f"declarations {[record['arrival'] for record in source.records]}")
    for i, column in enumerate(source.columns if chance.random() < 0.3 else ()):
        if column.name in (source.key or ()) or column.type not in KEYS or chance.random() < 0.3:
            continue
        if i > 0 and column.type in (INT, TEXT) and not source.is_table and chance.random() < 0.6:
            source.derived[column.name] = move_to_metadata(source, column, f"raw{i}", chance.random() < 0.5)
        else:
            source.derived[column.name] = compute(chance, source, column, f"raw{i}")


def without_raw_fields(query, sources):
    """A star would also give the fields that columns are computed from, so such a query reads only DuckDB's columns."""
    for source in sources:
        if source.derived and "SELECT *" in query:
            columns = ", ".join(quoted(column.name) for column in source.columns)
            rest = f", {query.removeprefix('WITH ')}" if query.startswith("WITH ") else f" {query}"
            query = f"WITH {source.name} AS (SELECT {columns} FROM {source.name}){rest}"
    return query
