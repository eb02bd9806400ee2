# SPDX-License-Identifier: Apache-2.0
"""A view with a `primary_key` is written to a table of SQLite, which is compared whole."""
import contextlib
import sqlite3

from expressions import of_types
from relations import INT, TEXT, Column, Relation, quoted

# In each, `owner` tells the rows apart at any time, and passes to another key of the view when its `label` changes.
PASSING = ("SELECT owner, label, count(*) AS n FROM {} GROUP BY owner, label",
           "SELECT max(owner) AS owner, label, count(*) AS n FROM {} GROUP BY label",
           "SELECT min(owner) AS owner, label, count(*) AS n FROM {} GROUP BY label HAVING count(*) % 3 > 0",
           "SELECT owner || '!' AS owner, label, n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY label ORDER BY owner) AS n "
           "FROM {}) AS ranked WHERE n <= 2")


def has_plain_key(relation):
    plain = [column.name for column in of_types(relation.columns, INT, TEXT)]
    return relation.is_table and relation.key and set(relation.key) < set(plain)


def passed_keys(query):
    """The sink's primary key lacks the key of the view. The rows are those of any table, or the groups of any source."""
    if query.maybe(0.7) and any(map(has_plain_key, query.job.relations)):
        table = query.pick(has_plain_key)
        label = query.chance.choice([column for column in of_types(table.columns, INT, TEXT) if column.name not in table.key])
        owner = " || ".join(f"coalesce('#' || CAST({quoted(name)} AS TEXT), '-')" for name in table.key)
        rows = f"SELECT {owner} AS owner, {quoted(label.name)} AS label FROM {table.name}"
    else:
        source = query.pick(lambda relation: relation.query is None and of_types(relation.columns, TEXT))
        text, label = quoted(query.chance.choice(of_types(source.columns, TEXT)).name), Column("label", INT)
        rows = f"SELECT coalesce('#' || {text}, '-') AS owner, count(*) % 3 AS label FROM {source.name} GROUP BY {text}"
    return Relation([Column("owner", TEXT), Column("label", label.type), Column("n", INT)], True,
                    query.chance.choice(PASSING).format(f"({rows}) AS owned"), primary_key=["owner"], has_key_clause=True)


def options(view):
    if not view.primary_key:
        return ""
    clause = f" PRIMARY KEY ({', '.join(view.primary_key)})" * view.has_key_clause
    same_key = ", same_key = true" * view.has_same_key
    return f"{clause} WITH (use = 'sqlite', params.file = 'out.db', params.upsert = '{view.name}'{same_key})"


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
