# SPDX-License-Identifier: Apache-2.0
"""Draws top-N by several terms, ORDER BY with LIMIT, and OVER with RANGE, as queries.py draws its constructs."""
import expressions
import queries
import windows
from expressions import of_types
from relations import INEXACT, INT, KEYS, NUMBERS, TEXT, Column, Relation, either, interval, quoted


def ordered(query, terms):
    return ", ".join(term + query.chance.choice(("", " ASC", " DESC", " DESC"))
                     + query.chance.choice(("", "", " NULLS FIRST", " NULLS LAST")) for term in terms)


def comparable(columns):
    return [column for column in of_types(columns, *KEYS) if column.role is None]


def ranked_input(query):
    wants_table = query.maybe(0.6)
    return query.pick(lambda relation: relation.is_table or not wants_table)


def top_n(query):
    source = queries.window_results(query) if query.maybe(0.2) else ranked_input(query)
    item, columns = query.read(source)
    order = query.some(comparable(columns), 1, 4)
    bounds = queries.bounds_of(columns) if queries.has_bound(source) and query.maybe(0.8) else []
    keys = bounds + query.some([column for column in comparable(columns) if column not in order], 0, 2)
    items = keys + order if query.has_ties(source, keys + order) else [column for column in columns if query.maybe(0.9)]
    limit = query.chance.choice(("= 1", "= 1", "= 2", "<= 2", "<= 3", "<= 10", "BETWEEN 2 AND 4"))
    return queries.numbered(query, item, columns, keys, ordered(query, (column.sql for column in order)), limit,
                            queries.plain(items), is_table=not bounds, keyed=source.is_table and limit == "= 1")


def window_top_n(query):
    shape = windows.draw_shape(query)
    source, item, columns, bounds = windows.read(query, shape)
    order = query.some(comparable(columns), 2, 4)
    keys = query.some([column for column in comparable(columns) if column not in order], 0, 1)
    items = keys + order if query.has_ties(source, keys + order) else columns
    return queries.numbered(query, item, columns + bounds, windows.telling(query, shape, bounds) + keys,
                            ordered(query, (column.sql for column in order)), "<= 2", items + query.some(bounds, 0, 3))


def limited(query):
    """A term is a position, an alias, or a column of the input, which need not be shown."""
    source = ranked_input(query)
    item, columns = query.read(source)
    order = query.some(comparable(columns), 1, 4)
    named = query.named(queries.plain(query.some(order if query.has_ties(source, order) else columns, 1, 5)), columns)
    spellings = {column.sql: (column.sql, quoted(name), str(place)) for place, (column, name) in enumerate(named, 1)}
    terms = ordered(query, (query.chance.choice(spellings.get(column.sql, (column.sql,))) for column in order))
    limit = query.chance.choice(("LIMIT {}", "LIMIT {}", "FETCH FIRST {} ROWS ONLY")).format(query.chance.choice((1, 2, 5, 20)))
    return query.select(named, columns, f"FROM {item}{query.where(columns)} ORDER BY {terms} {limit}", is_table=True)


def largest_groups(query):
    item, columns = query.read(query.pick(lambda _: True))
    groups = query.some(comparable(columns), 1, 2)
    total = query.chance.choice([Column(None, INT, "count(*)"),
                                 *(Column(None, INT, f"sum({column.sql})") for column in of_types(columns, INT))])
    terms = ordered(query, (column.sql for column in (total, *groups)))
    return query.select(groups + [total] * query.maybe(0.7), columns, f"FROM {item} GROUP BY {queries.listed(groups)} "
                        f"ORDER BY {terms} LIMIT {query.chance.randint(1, 4)}", is_table=True)


def upserted_top_n(query):
    """The groups move between ranks and partitions. The sink's primary key is either their place or their name."""
    source = query.pick(lambda relation: relation.query is None and of_types(relation.columns, TEXT))
    text = quoted(query.chance.choice(of_types(source.columns, TEXT)).name)
    groups = f"SELECT coalesce('#' || {text}, 'none') AS label, count(*) AS seen FROM {source.name} GROUP BY 1"
    label = query.chance.choice(("label", "label || '!' AS label"))
    # The view computes `odd` again, so the compiler does not know that this is the partition.
    key = query.chance.choice([["odd", "place"], ["odd", "label"], *[["label"]] * 2 * (label == "label")])
    return Relation([Column("odd", INT), Column("place", INT), Column("label", TEXT), Column("seen", INT)], True,
                    f"SELECT seen % 2 AS odd, place, {label}, seen FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY seen % 2 "
                    f"ORDER BY seen % 5, label) AS place FROM ({groups}) AS counted) WHERE place <= {query.chance.randint(1, 3)}",
                    primary_key=key, has_same_key=key == ["odd", "place"], has_key_clause=key == ["odd", "label"])


def ranges(query):
    """Rows of equal time are in each other's RANGE, so only ROWS needs times without ties."""
    source = query.stream(needs_time=True)
    item, columns = query.read_flat(source)
    time = next(column for column in columns if column.role == "time")
    keys = query.some(comparable(columns), 0, 2)
    frames = ["", "RANGE UNBOUNDED PRECEDING", f"RANGE {interval(20)} PRECEDING",
              *(f"RANGE BETWEEN {interval(seconds)} PRECEDING AND CURRENT ROW" for seconds in (0, 5, 10, 30, 60))]
    if not query.has_ties(source, [*keys, time]):
        frames += ["ROWS UNBOUNDED PRECEDING", "ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING", "ROWS 2 PRECEDING"]
    window, calls, named = f"{queries.partition_by(keys)}ORDER BY {time.sql}", [], []
    for function in query.chance.choices(("count", "sum", "avg", "min", "max", "stddev"), k=query.chance.randint(1, 4)):
        call = (expressions.call(query.chance, columns, function) if function != "stddev" else Column(
            None, INEXACT, f"stddev(({expressions.value(query.chance, columns, NUMBERS).sql}){either('', '::DOUBLE')})"))
        frame, name = query.chance.choice(frames), query.job.new_name("o")
        over, definition = query.chance.choice(((f"({window} {frame})", None), (name, f"{window} {frame}"),
                                                (f"({name} {frame})", window)))
        named += [f"{name} AS ({definition})"] * bool(definition)
        calls.append(call._replace(sql=f"{call.sql} OVER {over}"))
    columns = [column if column is time else column._replace(role=None) for column in columns]
    return query.select(query.shown(columns) + calls, columns,
                        f"FROM {item}{query.where(columns)}{' WINDOW ' * bool(named)}{', '.join(named)}")


def settings(views):
    """Each second LIMIT follows the advice of `check`, and sorts its changes."""
    return [f"SET operators.{view.name}_limit.order = 'time';" for view in views
            if view.construct in ("limited", "largest_groups") and int(view.name[1:]) % 2 == 0]


# These count for two seeds in five.
CONSTRUCTS = {top_n: 7, window_top_n: 2, limited: 3, largest_groups: 2, upserted_top_n: 2, ranges: 7}
