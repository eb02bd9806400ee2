# SPDX-License-Identifier: Apache-2.0
"""Draws views over tables: joins of any kind, totals, subqueries, DISTINCT, UNION and QUALIFY, as queries.py draws its own."""
import dataclasses

import expressions
import queries
import rankings
from expressions import of_types
from queries import Unfit, listed, matching, plain
from relations import BOOLEAN, DECIMAL, INEXACT, INT, SCALARS, TEXT, Column, Relation, quoted

KINDS = ("", "INNER ", "LEFT ", "LEFT OUTER ", "RIGHT ", "FULL ")


def table(query):
    """An item of FROM and its columns. Sources stay likely, since chains of joins soon lose their rows."""
    is_source = query.maybe(0.5)
    return query.read(query.pick(lambda relation: relation.is_table and not (is_source and relation.query)), True)


def condition(query, columns):
    return f"({expressions.condition(query.chance, columns)})"


def key_terms(query, left, right):
    """Equalities between the two sides, which may be of expressions, or stand in each branch of an OR."""
    terms = matching(query, left, right)
    numbers = [of_types(side, INT, DECIMAL) for side in (left, right)]
    if all(numbers) and query.maybe(0.15):
        terms = [" = ".join(f"{query.chance.choice(side).sql} % 3" for side in numbers)]
    if query.maybe(0.15):
        terms[0] = "(" + " OR ".join(f"({terms[0]} AND {condition(query, left + right)})" for _ in "12") + ")"
    return terms


def on_terms(query, left, right):
    terms = key_terms(query, left, right) + [condition(query, side) for side in (left, right, left + right) if query.maybe(0.2)]
    return " AND ".join(query.some(terms, len(terms), len(terms)))


def shown_or_grouped(query, rest, columns, given=()):
    """`given` are terms of WHERE."""
    columns = plain(columns)
    where = query.where(columns, 0.4, given)
    if query.maybe(0.25):
        query.is_flat, query.where = True, lambda *_: where
        return queries.grouped(query, rest, columns, queries.draw_groups(query, columns), is_table=True)
    return query.select(query.shown(columns), columns, f"FROM {rest}{where}", is_table=True)


# ---- Joins ----

def any_join(query):
    """Two or three tables. An equality of an inner join may stand in WHERE."""
    rest, columns = table(query)
    given = []
    for _ in range(query.chance.choice((1, 1, 2))):
        item, right = table(query)
        rest += f" {query.chance.choice(KINDS)}JOIN {item} ON {on_terms(query, columns, right)}"
        given += matching(query, columns, right) * query.maybe(0.15)
        columns = columns + right
    return shown_or_grouped(query, rest, columns, given)


def join_using(query):
    type_, sides = query.chance.choice((INT, TEXT)), []
    for name in ("one", "other"):
        item, columns = table(query)
        shared, own = (query.some(of_types(columns, *types), 1, 1)[0] for types in ((type_,), SCALARS))
        alias = query.job.new_name("t")
        sides.append((f"(SELECT {shared.sql} AS shared, {own.sql} AS {name} FROM {item}) {alias}", alias, Column(name, own.type)))
    rest = f"FROM {sides[0][0]} {query.chance.choice(KINDS)}JOIN {sides[1][0]} USING (shared)"
    columns = [Column("shared", type_), sides[0][2], sides[1][2]]
    if query.maybe(0.5):
        return Relation(columns, True, f"SELECT * {rest}")
    columns = [column._replace(sql=column.name) for column in columns] + [Column(None, type_, f"{sides[1][1]}.shared")]
    return query.select(columns, columns, rest + query.where(columns), is_table=True)


def listed_tables(query):
    """Neighbours in the list need not have an equality."""
    sides, given = [table(query)], []
    for _ in range(query.chance.choice((1, 2, 2, 3))):
        item, columns = table(query)
        given += key_terms(query, query.chance.choice(sides)[1], columns) + [condition(query, columns)] * query.maybe(0.2)
        sides.append((item, columns))
    sides = query.some(sides, len(sides), len(sides))
    return shown_or_grouped(query, ", ".join(item for item, _ in sides), [column for _, side in sides for column in side], given)


# ---- Totals ----

def exact_call(query, columns):
    """An aggregate that both engines compute exactly, or an expression of it."""
    for _ in range(10):
        call = expressions.aggregate(query.chance, columns, ())
        if call.type in SCALARS and call.type != INEXACT:
            return expressions.computed(query.chance, [call], (call.type, BOOLEAN)) if query.maybe(0.3) else call
    raise Unfit


def total(query):
    """It has a row even if no row is left, has ever passed, or has found a partner."""
    item, columns = table(query) if query.maybe(0.7) else query.read(query.stream())
    if query.inputs[-1].is_table and query.maybe(0.5):
        right_item, right = table(query)
        item += f" JOIN {right_item} ON {on_terms(query, columns, right)}{' AND false' * query.maybe(0.5)}"
        columns = columns + right
    columns = plain(columns)
    calls = [expressions.aggregate(query.chance, columns, ()) for _ in range(query.chance.randint(1, 3))]
    return query.select(calls, columns, f"FROM {item}{query.where(columns, 0.8, ['false'] * query.maybe(0.2))}", is_table=True)


def join_with_total(query):
    (item, columns), (counted, inner) = table(query), table(query)
    alias, calls = query.job.new_name("t"), [exact_call(query, inner), Column(None, INT, "count(*)")]
    results = ", ".join(f"{call.sql} AS total_{place}" for place, call in enumerate(calls))
    whole = f"(SELECT {results} FROM {counted}{query.where(inner, 0.5)}) {alias}"
    right = [Column(f"total_{place}", call.type, f"{alias}.total_{place}") for place, call in enumerate(calls)]
    on = condition(query, right * 3 + columns)
    rest = query.chance.choice((f"{item}, {whole}", f"{whole}, {item}", f"{item} JOIN {whole} ON {on}",
                                f"{whole} JOIN {item} ON {on}", f"{item} LEFT JOIN {whole} ON {on}",
                                f"{whole} RIGHT JOIN {item} ON {on}"))
    return shown_or_grouped(query, rest, right + columns)


# ---- Subqueries ----

def subquery_rest(query, outer, is_correlated, has_inequality, depth):
    """Returns FROM and WHERE of a subquery, and its columns."""
    item, columns = table(query)
    terms = matching(query, outer, columns) if is_correlated else []
    terms += [condition(query, outer + columns)] * (is_correlated and has_inequality and query.maybe(0.4))
    if depth > 0 and query.maybe(0.2):
        terms.append(test(query, columns, True, depth - 1).sql)
    return f"FROM {item}{query.where(columns, 0.4, terms)}", columns


def aggregated(query, outer, is_correlated, depth):
    rest, columns = subquery_rest(query, outer, is_correlated, False, depth)
    call = exact_call(query, columns)
    if not any(f"{name}(" in call.sql for name in ("count", "sum", "min", "max")):
        raise Unfit
    return call._replace(sql=f"(SELECT {call.sql} {rest}{' HAVING count(*) <> 1' * query.maybe(0.15)})")


def keyed_row(query, outer):
    source = query.pick(lambda relation: relation.is_table and relation.key)
    item, columns = query.read(source, True)
    terms = [f"{part.sql} = {query.chance.choice(expressions.LITERALS[part.type])}"
             if part.type in (INT, TEXT) and query.maybe(0.15) else queries.equalities(query, outer, [part])[0]
             for part in queries.key_of(source, columns)]
    value = expressions.value(query.chance, columns, SCALARS)
    return Column(None, value.type, f"(SELECT {value.sql} FROM {item}{query.where(outer + columns, 0.3, terms)})")


def first_row(query):
    item, columns = table(query)
    value = query.some(of_types(columns, *SCALARS), 1, 1)[0]
    return Column(None, value.type, f"(SELECT {value.sql} FROM {item} ORDER BY {rankings.ordered(query, [value.sql])} LIMIT 1)")


def scalar(query, outer, may_correlate, depth=1):
    if may_correlate and query.maybe(0.25):
        return keyed_row(query, outer)
    return first_row(query) if query.maybe(0.1) else aggregated(query, outer, may_correlate and query.maybe(0.7), depth)


def listed_values(query, outer, type_, is_correlated, depth):
    """The query after IN."""
    is_grouped = query.maybe(0.2)
    rest, columns = subquery_rest(query, outer, is_correlated, not is_grouped, depth)
    value = query.some(of_types(columns, type_), 1, 1)[0].sql
    if is_grouped:
        return query.chance.choice((f"SELECT {value} {rest} GROUP BY {value} HAVING count(*) < 3", f"SELECT max({value}) {rest}"
                                    if type_ != BOOLEAN else f"SELECT {value} {rest} GROUP BY 1"))
    if not is_correlated and query.maybe(0.15):
        other, columns = subquery_rest(query, outer, False, False, 0)
        return f"SELECT {value} {rest} UNION ALL SELECT {query.some(of_types(columns, type_), 1, 1)[0].sql} {other}"
    return f"SELECT {'DISTINCT ' * query.maybe(0.1)}{value} {rest}"


def test(query, outer, may_correlate, depth=1):
    """A boolean with a subquery."""
    negation, kind = "NOT " * query.maybe(0.45), query.chance.choice(("exists", "in", "in", "compared"))
    if kind == "exists":
        is_grouped = query.maybe(0.15)
        rest, _ = subquery_rest(query, outer, may_correlate and query.maybe(0.85), not is_grouped, depth)
        items = "count(*)" if is_grouped else query.chance.choice(("1", "*"))
        return Column(None, BOOLEAN, f"{negation}EXISTS (SELECT {items} {rest}{' HAVING count(*) > 1' * is_grouped})")
    if kind == "in":
        operand = query.some(of_types(outer, *SCALARS), 1, 1)[0]
        values = listed_values(query, outer, operand.type, may_correlate and query.maybe(0.4), depth)
        return Column(None, BOOLEAN, f"{operand.sql} {negation}IN ({values})")
    value = scalar(query, outer, may_correlate, depth)
    other = expressions.operand(query.chance, outer, value.type, 0)
    return Column(None, BOOLEAN, f"{other} {query.chance.choice(('<', '>=', '<>', '='))} {value.sql}")


def subqueries(query):
    item, columns = table(query)
    if query.maybe(0.2):
        right_item, right = table(query)
        item += f" {query.chance.choice(KINDS)}JOIN {right_item} ON {on_terms(query, columns, right)}"
        columns = columns + right
    columns = plain(columns)
    given = [test(query, columns, True).sql for _ in range(query.chance.choice((0, 1, 1, 2)))]
    given = [f"({term} OR {condition(query, columns)})" if query.maybe(0.15) else term for term in given]
    results = [query.chance.choice((scalar, test))(query, columns, True) for _ in range(query.chance.randint(not given, 2))]
    if results and query.maybe(0.2):
        group = query.some(of_types(columns, *SCALARS), 1, 1)
        calls = [Column(None, INT, f"count(DISTINCT {result.sql})") for result in results]
        return query.select(group + calls, columns, f"FROM {item}{query.where(columns, 0.2, given)} GROUP BY {listed(group)}",
                            is_table=True)
    return query.select(query.shown(columns) + results, columns, f"FROM {item}{query.where(columns, 0.2, given)}", is_table=True)


def subqueries_after_groups(query):
    item, columns = table(query)
    groups = query.some(of_types(plain(columns), *SCALARS), 1, 2)
    values = [*groups, Column(None, INT, "count(*)")]
    results = [scalar(query, values, False)] * query.maybe(0.5)
    rest = f"FROM {item} GROUP BY {listed(groups)} HAVING {test(query, values, False).sql}"
    return query.select(values + results, columns, rest, is_table=True)


# ---- DISTINCT, UNION and QUALIFY ----

def distinct_rows(query):
    item, columns = table(query)
    items = plain(expressions.value(query.chance, columns, SCALARS) for _ in range(query.chance.randint(1, 3)))
    return query.select(items, columns, f"FROM {item}{query.where(columns)}", head="SELECT DISTINCT", is_table=True)


def union(query):
    is_table = query.maybe(0.8)
    types, parts = query.chance.choices(SCALARS, k=query.chance.randint(1, 3)), []
    for _ in range(query.chance.choice((2, 2, 3))):
        item, columns = table(query) if is_table else query.read(query.stream())
        items = plain(expressions.value(query.chance, columns, (type_,)) for type_ in types)
        head = "SELECT DISTINCT" if is_table and query.maybe(0.2) else "SELECT"
        parts.append(query.select(items, columns, f"FROM {item}{query.where(columns)}", head=head, is_table=is_table))
    text = parts[0].query + "".join(f" UNION {'ALL ' * query.maybe(0.5)}{part.query}" for part in parts[1:])
    return dataclasses.replace(parts[0], query=text)


def qualified(query):
    """The rank has a name among the results, or stands only in QUALIFY."""
    source = rankings.ranked_input(query)
    item, columns = query.read(source, True)
    order = query.some(rankings.comparable(columns), 1, 3)
    keys = query.some([column for column in rankings.comparable(columns) if column not in order], 0, 2)
    has_ties = query.has_ties(source, keys + order)
    visible = plain(keys + order if has_ties else columns)
    call = f"ROW_NUMBER() OVER ({queries.partition_by(keys)}ORDER BY {rankings.ordered(query, (term.sql for term in order))})"
    named, rank = query.named(query.some(visible, 1, 4), columns), query.job.new_name("rank")
    is_shown = query.maybe(0.5)
    terms = [f"{quoted(rank) if is_shown else call} {query.chance.choice(('= 1', '<= 2', '< 4'))}"]
    terms += [condition(query, visible)] * query.maybe(0.3)
    return query.select(named + [(Column(None, INT, call), rank)] * is_shown, columns,
                        f"FROM {item}{query.where(columns)} QUALIFY {' AND '.join(terms)}", is_table=True)


# These count for three seeds in seven.
CONSTRUCTS = {any_join: 14, join_using: 2, listed_tables: 6, total: 3, join_with_total: 3, subqueries: 24,
              subqueries_after_groups: 5, distinct_rows: 1.5, union: 3, qualified: 2}
NAMES = [draw.__name__ for draw in CONSTRUCTS]
