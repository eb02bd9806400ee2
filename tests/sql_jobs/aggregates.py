# SPDX-License-Identifier: Apache-2.0
"""Draws a view with the aggregate functions that expressions.py leaves out, over a stream, a table or windows."""
import expressions
import queries
from relations import BOOLEAN, INEXACT, INT, INTS, KEYS, NUMBERS, SCALARS, TEXT, TIMESTAMP, Column, either, interval

DIRECTIONS = ("", " DESC", " NULLS FIRST", " DESC NULLS FIRST")


def draw_call(query, source, columns):
    chance = query.chance
    shown, order = (query.some(expressions.of_types(columns, *KEYS), 1, 1)[0] for _ in "12")
    shown = order if query.has_ties(source, [order]) else shown
    number, whole, text = (expressions.value(chance, columns, types).sql for types in (NUMBERS, (INT,), (TEXT,)))
    condition, term = expressions.condition(chance, columns), order.sql + chance.choice(DIRECTIONS)
    whole, text = f"coalesce({whole}, NULL)", f"coalesce({text}, NULL)"  # DuckDB does not order by a literal.
    return Column(None, *chance.choice((
        (shown.type, f"{chance.choice(('min_by', 'max_by'))}({shown.sql}, {order.sql})") if shown.type in SCALARS
        and order.type in SCALARS else  # DuckDB's own max_by would round a long decimal.
        (shown.type, either(f"max_by({shown.sql}, {order.sql})", f"first({shown.sql} ORDER BY {order.sql} DESC) "
                            f"FILTER (WHERE {shown.sql} IS NOT NULL AND {order.sql} IS NOT NULL)")),
        (INT, f"coalesce(count_if({condition}), {either('-1', '0')})"),
        (BOOLEAN, f"{chance.choice(('bool_and', 'bool_or'))}({condition})"),
        (INEXACT, f"{chance.choice(('variance', 'var_pop', 'stddev_pop', 'mean'))}(({number}){either('', '::DOUBLE')})"),
        (TEXT, f"string_agg({text}, '; ' ORDER BY {term}, {text})"),
        (TEXT, f"string_agg(DISTINCT {text}, '' ORDER BY {text} DESC) FILTER (WHERE {condition})"),
        (INTS, f"array_agg({whole} ORDER BY {term}, {whole})"))))


def further_aggregates(query):
    if has_window := query.maybe(0.3):
        source = queries.window_input(query)
        columns = query.columns_of(source)
        time = next(column.sql for column in columns if column.role == "time")
        item = either(f"TUMBLE({source.name}, {time}, {interval(60)})",
                      f"(SELECT *, time_bucket({interval(60)}, {time}) AS window_start FROM {source.name})")
    else:
        source = query.pick(lambda _: True)
        item, columns = query.read(source)
    groups = queries.draw_groups(query, columns, 1) + [Column("window_start", TIMESTAMP, "window_start", "start")] * has_window
    calls = [draw_call(query, source, columns) for _ in range(query.chance.randint(2, 5))]
    return query.select([*map(queries.without_role, groups), *calls], columns,
                        f"FROM {item} GROUP BY {queries.listed(groups)}", is_table=not has_window)
