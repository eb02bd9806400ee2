# SPDX-License-Identifier: Apache-2.0
"""A view with a `primary_key` is written to a table of SQLite, which is compared whole."""
import contextlib
import sqlite3

from relations import quoted


def options(view):
    return f" WITH (use = 'sqlite', params.file = 'out.db', params.upsert = '{view.name}')" if view.primary_key else ""


def execute(program, sql):
    with contextlib.closing(sqlite3.connect(program.folder / "out.db")) as database:
        database.row_factory = sqlite3.Row
        return [dict(row) for row in database.execute(sql)]


def create_tables(program, views):
    for view in views:
        if view.primary_key:
            columns = ", ".join(quoted(column.name) for column in view.columns)
            execute(program, f"DROP TABLE IF EXISTS {view.name}")
            execute(program, f"CREATE TABLE {view.name} ({columns}, PRIMARY KEY ({', '.join(view.primary_key)}))")


def rows(program, view):
    return execute(program, f"SELECT * FROM {view.name}")
