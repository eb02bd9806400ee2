# SPDX-License-Identifier: Apache-2.0
"""Sources and views as the test knows them, and texts of SQL that have a spelling for Leat and one for DuckDB."""
import dataclasses
import re
import typing

# INEXACT is a quotient, which the two engines round differently. Nothing is grouped, compared or ordered by it.
INT, TEXT, DECIMAL, DOUBLE, BOOLEAN, TIMESTAMP = "INT", "TEXT", "DECIMAL(9,2)", "DOUBLE", "BOOLEAN", "TIMESTAMP"
INEXACT, TEXTS, INTS = "inexact", "ARRAY<TEXT>", "ARRAY<INT>"
NUMBERS = (INT, DECIMAL, DOUBLE)
SCALARS = (*NUMBERS, TEXT, BOOLEAN, TIMESTAMP)
# Only the sources of fine.py have these. LONG and FINE are compared with all their digits.
LONG, FINE, ROW, ROWS = "DECIMAL(26,12)", "DOUBLE PRECISION", "ROW<n INT, s TEXT>", "ARRAY<ROW<n INT, s TEXT>>"
KEYS = (*SCALARS, LONG, FINE)
NAMES = ("a", "b", "c", "d", "e", "id", "n", "key", "value", "timestamp", "Shop", "unitPrice", "first name", "left", "a.b",
         "größe", "record", "f", "g", "h", "i", "j", "k", "m", "p", "q", "u", "w", "x", "y", "z", "total", "state", "count")
EITHER = re.compile("\1(.*?)\2(.*?)\3", re.S)


def either(leat, duckdb):
    """The two texts must not have two spellings themselves."""
    return f"\1{leat}\2{duckdb}\3"


def for_leat(sql):
    return EITHER.sub(r"\1", sql)


def for_duckdb(sql):
    return EITHER.sub(r"\2", sql)


def quoted(name):
    return name if re.fullmatch(r"[A-Za-z_0-9]+", name) and name.lower() != "left" else f'"{name}"'


def interval(seconds):
    return f"INTERVAL '{seconds // 60}' MINUTE" if seconds and seconds % 60 == 0 else f"INTERVAL '{seconds}' SECOND"


class Column(typing.NamedTuple):
    """`sql` gives its value. The role is "time" for the time column, "start" and "end" for the bounds of a window, or None."""
    name: str | None
    type: str
    sql: str = ""
    role: str | None = None


@dataclasses.dataclass
class Relation:
    columns: list
    is_table: bool = False
    query: str | None = None  # It is None for a source.
    key: list | None = None  # These columns are the whole key of a table.
    window: tuple | None = None  # The rows are results of windows with this step and size.
    flat: tuple | None = None  # These are the FROM of a join and its columns, which may stand in place of the view.
    primary_key: list | None = None  # Its sink is a table with this key.
    has_key_clause: bool = False  # The sink repeats that key,
    has_same_key: bool = False  # or says that it never passes to another key of the view.
    has_microseconds: bool = False
    name: str = ""
    construct: str = "source"
    inputs: tuple = ()
    options: tuple = ()  # A source has these in WITH,
    flaws: tuple = ()  # and these keys of producers.WARNINGS.
    derived: dict = dataclasses.field(default_factory=dict)  # These texts declare columns, in place of their types.
    records: list = dataclasses.field(default_factory=list)
    disorder: int = 0  # in seconds
    is_early: bool = False  # All records of this table come before those of the streams.
    is_debezium: bool = False

    def with_role(self, role):
        return next((column for column in self.columns if column.role == role), None)
