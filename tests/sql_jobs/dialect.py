# SPDX-License-Identifier: Apache-2.0
"""Draws a view with expressions that equal those of DuckDB only in the standard dialect."""
from relations import BOOLEAN, DECIMAL, DOUBLE, INT, INTS, TEXT, TEXTS, TIMESTAMP, Column, Relation, quoted

SETTING = "SET dialect = 'standard';"
# For each type of the column x, these are expressions and their types. n is an integer column, and k a small constant.
FORMS = {
    TEXT: [("upper({x})", TEXT), ("lower('Ä' || {x})", TEXT), ("{x} LIKE 'b%'", BOOLEAN), ("{x} NOT LIKE '%N_'", BOOLEAN),
           ("{x} LIKE upper({x})", BOOLEAN), ("substring({x} || 'end' FROM -{k})", TEXT), ("split({x}, 'n')[{k}]", TEXT),
           ("regexp_extract({x} || 'ann', 'a|an|.ö')", TEXT)],
    INT: [("hex(abs({x}) + 9)", TEXT), ("{x} % 2.5", DECIMAL), ("CAST({x} > {k} AS TEXT)", TEXT)],
    DECIMAL: [("{x} % {k}", DECIMAL)],
    DOUBLE: [("{x} % {k}", DOUBLE)],
    BOOLEAN: [("'is ' || {x}", TEXT)],
    TIMESTAMP: [("EXTRACT(SECOND FROM {x})", INT), ("left(CAST({x} AS TEXT), 19)", TEXT)],
    TEXTS: [("{x}[{k}]", TEXT), ("{x}[{n}]", TEXT)],
    INTS: [("{x}[{k}] + 1", INT), ("{x}[{n}]", INT)],
}


def draw_view(chance, source):
    number = quoted(next(column.name for column in source.columns if column.type == INT))
    forms = [(form.format(x=quoted(column.name), n=number, k=chance.randint(1, 3)), type_)
             for column in source.columns for form, type_ in FORMS.get(column.type, ())]
    columns = [Column(f"c{i}", type_, sql) for i, (sql, type_) in enumerate(chance.sample(forms, 5))]
    query = f"SELECT {', '.join(f'{column.sql} AS {column.name}' for column in columns)} FROM {source.name}"
    is_grouped = chance.random() < 0.5
    return Relation(columns, is_grouped or source.is_table, query + " GROUP BY 1, 2, 3, 4, 5" * is_grouped)
