# SPDX-License-Identifier: Apache-2.0
"""Evaluates the SQL of a drawn job with Python's SQLite. Keywords must be in upper case, and names in lower case.

Comparisons and arithmetic follow docs/reference/sql.md instead: operations.py turns them into calls of its own functions.
"""
import functools
import json
import re
import sqlite3
from decimal import Decimal

import operations

NAME = re.compile(r"[a-z_][\w.]*")
TOKEN = re.compile(r"'[^']*'|\b[a-z_][\w.]*\(?")
STATEMENT = re.compile(r"SELECT (.*) FROM record(?: WHERE (.*))?")


@functools.cache
def database():
    connection = sqlite3.connect(":memory:")
    operations.register(connection)
    return connection


def parse(text):
    """JSON with exact numbers."""
    return None if text is None else json.loads(text, parse_float=Decimal)


def split(text):
    """The parts between the commas that stand outside of brackets."""
    parts, depth = [""], 0
    for character in text:
        depth += (character == "(") - (character == ")")
        if character == "," and depth == 0:
            parts.append("")
        else:
            parts[-1] += character
    return [part.strip() for part in parts]


@functools.lru_cache(maxsize=1000)
def prepare(expression):
    """The statement that has a parameter for each name, and these names."""
    names = []

    def replace(match):
        if not NAME.fullmatch(match[0]):
            return match[0]
        names.append(match[0])
        return f"?{len(names)}"

    return "SELECT " + operations.rewrite(TOKEN.sub(replace, expression)), names


def look_up(name, record, variables):
    if name in variables:
        return variables[name]
    if name in ("key", "timestamp"):
        return getattr(record, name)
    value = record.value
    for part in name.split("."):
        value = None if value is None else value.get(part)
    return value


def evaluate(expression, record, **variables):
    """A name alone keeps its JSON value. sqlite3.Error: the record fails."""
    if NAME.fullmatch(expression):
        return look_up(expression, record, variables)
    statement, names = prepare(expression)
    values = (look_up(name, record, variables) for name in names)
    return database().execute(statement, [float(one) if isinstance(one, Decimal) else one for one in values]).fetchone()[0]


def holds(condition, record, **variables):
    return evaluate(f"CASE WHEN {condition} THEN 1 END", record, **variables) == 1


def key_text(value):
    return value if value is None or isinstance(value, str) else json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def project(columns, record, **variables):
    """Each column is `*`, or has AS."""
    if columns == ["*"]:
        return record
    members = {name: evaluate(expression, record, **variables)
               for expression, name in (column.rsplit(" AS ", 1) for column in columns)}
    key = key_text(members.pop("key")) if "key" in members else record.key
    return record._replace(key=key, value=members or record.value)


def query(statement, record, **variables):
    """The rows of `SELECT columns FROM record [WHERE condition]`."""
    if not statement:
        return []
    columns, condition = STATEMENT.fullmatch(statement).groups()
    if condition and not holds(condition, record, **variables):
        return []
    return [project(split(columns), record, **variables)]
