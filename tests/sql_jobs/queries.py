# SPDX-License-Identifier: Apache-2.0
"""Draws one query over the sources and views so far. Each function in CONSTRUCTS returns its Relation, or raises Unfit."""
import dataclasses

import expressions
from expressions import of_types
from relations import (BOOLEAN, FINE, INT, INTS, KEYS, LONG, NAMES, NUMBERS, ROW, ROWS, SCALARS, TEXT, TEXTS, TIMESTAMP, Column,
                       Relation, either, interval, quoted)

WINDOW_COLUMNS = ("window_start", "window_end", "window_time")


class Unfit(Exception):
    """The job has no input for the construct, or its result would depend on the order of ties."""


class Query:
    """What is drawn so far of one query."""

    def __init__(self, job):
        self.job, self.chance = job, job.chance
        self.withs, self.inputs = [], []
        self.is_flat = False  # FROM has columns whose names are not known here.

    def maybe(self, probability):
        return self.chance.random() < probability

    def some(self, items, least, most):
        if len(items) < least:
            raise Unfit
        return self.chance.sample(items, self.chance.randint(least, min(most, len(items))))

    def pick(self, fits):
        """Later views are more likely, so that chains grow."""
        fitting = [relation for relation in self.job.relations if fits(relation)]
        if not fitting:
            raise Unfit
        self.inputs += self.chance.choices(fitting, [2 ** i for i in range(len(fitting))])
        return self.inputs[-1]

    def stream(self, needs_time=False):
        return self.pick(lambda relation: not relation.is_table and (relation.with_role("time") or not needs_time))

    def name_of(self, relation):
        """Its name, or that of a copy of its query in WITH."""
        if relation.query is None or not self.maybe(0.15):
            return relation.name
        name = self.job.new_name("w")
        self.withs.append(f"{name} AS ({relation.query})")
        return name

    def columns_of(self, relation, alias=None):
        def spelt(name):
            return quoted(name.lower() if name.isascii() and self.maybe(0.1) else name)
        return [column._replace(sql=f"{alias}." * bool(alias) + spelt(column.name)) for column in relation.columns]

    def read(self, relation, qualified=False):
        """An item of FROM, and its columns."""
        alias = self.job.new_name("t")
        item = f"({relation.query})" if relation.query and self.maybe(0.2) else self.name_of(relation)
        columns = self.columns_of(relation, alias if qualified or self.maybe(0.2) else None)
        return f"{item} {'AS ' * self.maybe(0.5)}{alias}", columns

    def read_flat(self, relation, qualified=False):
        """The same, but a join may become a part of this SELECT."""
        if relation.flat is None or not self.maybe(0.6):
            return self.read(relation, qualified)
        self.is_flat = True
        return relation.flat

    def where(self, columns, probability=0.25, given=()):
        conditions = [*given, *[f"({expressions.condition(self.chance, columns)})"] * self.maybe(probability)]
        return f" WHERE {' AND '.join(conditions)}" if conditions else ""

    def shown(self, columns):
        """Most of the columns, and some expressions."""
        kept = [column for column in columns if self.maybe(0.9 if column.role else min(0.8, 5 / len(columns)))]
        if of_types(columns, LONG, FINE) and self.maybe(0.5):
            kept.append(expressions.fine_value(self.chance, columns))
        return kept + [expressions.computed(self.chance, columns) for _ in range(self.chance.randint(not kept, 2))]

    def named(self, items, columns):
        """Gives each item a name of its own. No new name hides one of `columns`."""
        hidden, taken, result = {column.name.lower() for column in columns if column.name}, set(), []
        for item in items:
            name = item.name
            if name is None or name.lower() in taken or self.maybe(0.15):
                free = [name for name in NAMES if name.lower() not in hidden | taken]
                name = self.chance.choice(free) if free else self.job.new_name("c")
            taken.add(name.lower())
            result.append((item, name))
        return result

    def select(self, items, columns, rest, key=None, head="SELECT", **traits):
        """The relation of `SELECT items rest`. `key` lists the columns that are the key, if `items` has them all."""
        named = items if isinstance(items[0][0], Column) else self.named(items, columns)
        names = {item.sql: name for item, name in named}
        listed = ", ".join(item.sql if item.name == name and not self.is_flat else f"{item.sql} AS {quoted(name)}"
                           for item, name in named)
        return Relation([Column(name, item.type, role=item.role) for item, name in named], query=f"{head} {listed} {rest}",
                        key=[names[column.sql] for column in key] if key and all(column.sql in names for column in key) else None,
                        **traits)

    def needs_milliseconds(self):
        if any(source.has_microseconds for source in self.job.sources):
            raise Unfit

    def has_ties(self, relation, columns):
        names = ", ".join(quoted(column.name) for column in columns)
        return bool(self.job.database.execute(f"SELECT 1 FROM {relation.name} GROUP BY {names} HAVING count(*) > 1").fetchall())


def plain(columns):
    return [column._replace(role=None) for column in columns]


def key_of(relation, columns):
    return [column for column in columns if column.name in relation.key] if relation.key else None


def listed(columns):
    return ", ".join(column.sql for column in columns)


def partition_by(columns):
    return f"PARTITION BY {listed(columns)} " if columns else ""


# ---- Without state ----

def projection(query):
    source = query.pick(lambda _: True)
    item, columns = query.read(source)
    rest = f"FROM {item}{query.where(columns, 0.7)}"
    if query.maybe(0.2):
        return Relation(source.columns, source.is_table, f"SELECT * {rest}", source.key, source.window)
    return query.select(query.shown(columns), columns, rest, key_of(source, columns), is_table=source.is_table,
                        window=source.window)


def unnest(query):
    item, columns = query.read(query.pick(lambda relation: not relation.is_table and of_types(relation.columns, TEXTS, INTS)))
    array, alias, name = query.chance.choice(of_types(columns, TEXTS, INTS)), query.job.new_name("t"), query.job.new_name("item")
    element = Column(name, TEXT if array.type == TEXTS else INT, name)
    return query.select([*query.shown(columns), element], columns,
                        f"FROM {item} CROSS JOIN UNNEST({array.sql}) AS {alias} ({name}){query.where([*columns, element])}")


def union_all(query):
    sides = [query.read(query.stream()) for _ in range(query.chance.choice((2, 2, 3)))]
    types = [TEXT, INT, *query.chance.choices(SCALARS, k=query.chance.randint(0, 2))]
    has_time = all(any(column.role == "time" for column in columns) for _, columns in sides)
    parts = [query.select(plain(expressions.value(query.chance, columns, (type_,)) for type_ in types)
                          + [column for column in columns if column.role == "time" and has_time],
                          columns, f"FROM {item}{query.where(columns)}") for item, columns in sides]
    return dataclasses.replace(parts[0], query=" UNION ALL ".join(part.query for part in parts))


# ---- Groups and windows ----

def distinct(query):
    item, columns = query.read_flat(query.stream())
    items = [expressions.value(query.chance, columns, SCALARS) for _ in range(query.chance.randint(1, 3))]
    items = plain(without_role(item) if item.role in ("start", "end") else item for item in items)
    items += [column for column in columns if column.role == "time" and query.maybe(0.3)]
    return query.select(items, columns, f"FROM {item}{query.where(columns)}", head="SELECT DISTINCT")


def draw_groups(query, columns, least=0):
    """An expression without a column would be read as a position."""
    columns = [column for column in of_types(columns, *KEYS) if column.role is None]
    groups = query.some(columns, least, 2)
    if columns and query.maybe(0.2):
        column = query.chance.choice(columns)
        groups.append(Column(None, BOOLEAN, f"{column.sql} IS NULL") if column.type not in (INT, TEXT) else
                      Column(None, column.type, f"{column.sql} % 2" if column.type == INT else f"lower({column.sql})"))
    return groups


def grouped(query, item, columns, groups, more=(), **traits):
    calls = [expressions.aggregate(query.chance, columns, more) for _ in range(query.chance.randint(1, 4))]
    items = [group for group in groups if query.maybe(0.9)] + calls
    if query.maybe(0.3):
        items.append(expressions.computed(query.chance, calls + [group for group in groups if group.name]))
    named = query.named(query.some(items, len(items), len(items)), columns)
    spellings = {item.sql: (item.sql, item.sql, item.sql if query.is_flat else quoted(name), str(place))
                 for place, (item, name) in enumerate(named, 1)}
    rest = f"FROM {item}{query.where([column for column in columns if column.name not in WINDOW_COLUMNS])}"
    if groups:
        rest += " GROUP BY " + ", ".join(query.chance.choice(spellings.get(group.sql, (group.sql,))) for group in groups)
    if query.maybe(0.25):
        hidden = expressions.aggregate(query.chance, columns, more)
        rest += f" HAVING ({expressions.condition(query.chance, [*calls, hidden])})"
    return query.select(named, columns, rest, groups if traits.get("is_table") else None, **traits)


def by_time(query, source):
    time = source.with_role("time")
    return ("earliest", "latest") if time and not source.is_table and not query.has_ties(source, [time]) else ()


def groups(query):
    source = query.pick(lambda _: True)
    item, columns = query.read_flat(source)
    return grouped(query, item, columns, draw_groups(query, columns), by_time(query, source), is_table=True)


def window_input(query):
    return query.pick(lambda relation: not relation.is_table and relation.with_role("time")
                      and not any(column.name in WINDOW_COLUMNS for column in relation.columns))


def window_call(query, function, table, time, *lengths):
    lengths = ", ".join(map(interval, lengths))
    return (f"TABLE({function}(TABLE {table}, DESCRIPTOR({time}), {lengths}))" if query.maybe(0.3)
            else f"{function}({table}, {time}, {lengths})")


def fixed_windows(query, shape=None):
    source = window_input(query)
    step, size = shape or query.chance.choice(((10, 10), (30, 30), (60, 60), (120, 120), (10, 30), (30, 60), (20, 60)))
    name, time, columns = query.name_of(source), quoted(source.with_role("time").name), query.columns_of(source)
    leat = window_call(query, "TUMBLE", name, time, size) if step == size else window_call(query, "HOP", name, time, step, size)
    duckdb = (f"(SELECT *, window_start + {interval(size)} AS window_end, window_end - INTERVAL 1 MILLISECOND AS window_time "
              f"FROM (SELECT *, time_bucket({interval(step)}, {time}) - to_seconds(unnest(range(0, {size}, {step}))) "
              f"AS window_start FROM {name}))")
    bounds = [Column(name, TIMESTAMP, name, role) for name, role in zip(WINDOW_COLUMNS, ("start", "end", "time"), strict=True)]
    bounds = query.chance.choice((bounds, bounds, bounds[:2], bounds[:2], bounds[:1], bounds[1:]))
    return grouped(query, either(leat, duckdb), columns, bounds + draw_groups(query, columns),
                   ("median", *by_time(query, source)), window=(step, size))


def sessions(query):
    """The query has no WHERE, which would apply only after the sessions were formed."""
    query.needs_milliseconds()
    source, gap = window_input(query), query.chance.choice((5, 10, 30))
    name, time, columns = query.name_of(source), quoted(source.with_role("time").name), query.columns_of(source)
    keys = query.some([column for column in of_types(columns, *KEYS) if column.role is None], 0, 2)
    within = f"PARTITION BY {listed([*keys, Column('', INT, 'session_')])}"
    duckdb = (f"(SELECT *, min({time}) OVER ({within}) AS window_start, "
              f"max({time}) OVER ({within}) + {interval(gap)} AS window_end "
              f"FROM (SELECT *, count(*) FILTER (WHERE begins_) OVER ({partition_by(keys)}ORDER BY {time}) AS session_ "
              f"FROM (SELECT *, {time} > lag({time}) OVER ({partition_by(keys)}ORDER BY {time}) + {interval(gap)} AS begins_ "
              f"FROM {name})))")
    table = f"{name} PARTITION BY {listed(keys)}" if len(keys) < 2 else f"{name} PARTITION BY ({listed(keys)})"
    leat = window_call(query, "SESSION", table if keys else name, time, gap)
    query.where = lambda *_: ""
    return grouped(query, either(leat, duckdb), columns, [Column(name, TIMESTAMP, name) for name in WINDOW_COLUMNS[:2]] + keys)


def has_bound(relation):
    return relation.window and (relation.with_role("start") or relation.with_role("end"))


def window_results(query):
    if not any(map(has_bound, query.job.relations)):
        query.job.add(fixed_windows, "fixed_windows")
    return query.pick(has_bound)


def without_role(column):
    """A later group or rank by a bound would give a stream, where the test expects a table. A computed column is no bound."""
    return Column(None, column.type, f"coalesce({column.sql}, NULL)") if column.role else column


def bounds_of(columns):
    return [column for column in columns if column.role in ("start", "end")]


def groups_of_windows(query):
    source = window_results(query)
    item, columns = query.read(source)
    return grouped(query, item, columns, query.some(bounds_of(columns), 1, 2) + draw_groups(query, columns), window=source.window)


# ---- OVER ----

def numbered(query, item, columns, keys, order, limit, items, **traits):
    rank = Column(query.job.new_name("rank"), INT)
    rank = rank._replace(sql=rank.name)
    inner = f"SELECT *, ROW_NUMBER() OVER ({partition_by(keys)}ORDER BY {order}) AS {rank.sql} FROM {item}{query.where(columns)}"
    outer = {column.sql: column._replace(sql=quoted(column.name)) for column in columns}
    items = [without_role(outer[column.sql]) if bounds_of(keys) else outer[column.sql]._replace(role=column.role)
             for column in items] + [rank] * query.maybe(0.6)
    rest = f"FROM ({inner}) {query.job.new_name('t')}{query.where(items or [rank], 0.15, [f'{rank.sql} {limit}'])}"
    key = [outer[column.sql] for column in keys] if traits.pop("keyed", False) else None
    return query.select(items or [rank], columns, rest, key, **traits)


def first_or_last(query):
    source = query.stream(needs_time=True)
    item, columns = query.read(source)
    time = next(column for column in columns if column.role == "time")
    keys, last = query.some([column for column in of_types(columns, *KEYS) if column.role is None], 0, 2), query.maybe(0.5)
    items = [*keys, time] if query.has_ties(source, [*keys, time]) else [column for column in columns if query.maybe(0.9)]
    items = [column if column is time and not last else column._replace(role=None) for column in items]
    limit = query.chance.choice(("= 1", "= 1", "<= 1", "< 2"))
    return numbered(query, item, columns, keys, time.sql + " DESC" * last, limit, items, is_table=last, keyed=last)


def ranks(query):
    source = window_results(query) if query.maybe(0.3) else query.stream()
    item, columns = query.read(source)
    others = [column for column in of_types(columns, *KEYS) if column.role is None]
    order = query.some(of_types(others, *NUMBERS, TIMESTAMP, LONG, FINE), 1, 1)
    bounds = bounds_of(columns) if has_bound(source) and query.maybe(0.8) else []
    keys = bounds + query.some([column for column in others if column not in order], 0, 1)
    text = order[0].sql + query.chance.choice(("", " ASC", " DESC", " DESC"))
    if not source.window and source.with_role("time") and query.maybe(0.6):
        order.append(next(column for column in columns if column.role == "time"))
        text += f", {order[1].sql}"
    items = keys + order if query.has_ties(source, keys + order) else [column for column in columns if query.maybe(0.9)]
    return numbered(query, item, columns, keys, text, query.chance.choice(("= 1", "= 2", "<= 2", "<= 3", "< 3")), plain(items),
                    is_table=not bounds)


def earlier_rows(query):
    source = query.stream(needs_time=True)
    item, columns = query.read_flat(source)
    time = next(column for column in columns if column.role == "time")
    keys = query.some([column for column in of_types(columns, *KEYS) if column.role is None], 0, 2)
    if query.has_ties(source, [*keys, time]):
        raise Unfit
    calls = []
    for function in query.chance.choices(("lag",) * 3 + ("count", "sum", "avg", "min", "max"), k=query.chance.randint(1, 3)):
        if function == "lag":
            argument = expressions.value(query.chance, columns, SCALARS)
            call, frame = Column(None, argument.type, f"LAG({argument.sql}{query.chance.choice(('', '', ', 1', ', 3'))})"), ""
        else:
            call = expressions.call(query.chance, columns, function)
            frame = (f" ROWS BETWEEN {query.chance.choice((1, 2, 5))} PRECEDING AND "
                     + query.chance.choice(("CURRENT ROW", "1 PRECEDING")))
        calls.append(call._replace(sql=f"{call.sql} OVER ({partition_by(keys)}ORDER BY {time.sql}{frame})"))
    if query.maybe(0.3):
        calls.append(expressions.computed(query.chance, columns + calls * 3))
    columns = [column if column is time else column._replace(role=None) for column in columns]
    return query.select(query.shown(columns) + calls, columns, f"FROM {item}{query.where(columns)}")


# ---- Joins ----

def equalities(query, left, wanted):
    """Each of the wanted columns of the right side equals a column of the left side."""
    pairs = [[query.some(of_types(left, column.type), 1, 1)[0].sql, column.sql] for column in wanted]
    return [" = ".join(query.some(pair, 2, 2)) for pair in pairs]


def matching(query, left, right):
    types = {column.type for column in of_types(left, *KEYS) if column.role is None}
    candidates = [column for column in right if column.type in types and column.role is None]
    return equalities(query, [column for column in left if column.role is None], query.some(candidates, 1, 1 + query.maybe(0.2)))


def joined(query, kind, sides, on, extra=(), **traits):
    """`extra` are the items with a role. `kind` is "," or the words before JOIN."""
    (left_item, left), (right_item, right) = sides
    columns = plain(left + right)
    if kind != "FULL " and query.maybe(0.2):
        on = [*on, f"({expressions.condition(query.chance, right if kind == 'LEFT ' else columns)})"]
    on = query.some(on, len(on), len(on))
    rest = (f"FROM {left_item}, {right_item}{query.where(columns, given=on)}" if kind == "," else
            f"FROM {left_item} {kind}JOIN {right_item} ON {' AND '.join(on)}{query.where(columns)}")
    named = query.named([*query.shown(columns), *extra], columns)
    view = query.select(named, columns, rest, **traits)
    needed = [item for item, name in named if item.role or name in (view.key or ())]
    if kind != "," and " WHERE " not in rest and not query.withs and all(item.name for item in needed):
        view.flat = rest.removeprefix("FROM "), [item._replace(name=name) for item, name in named if item.name]
        view.flat = view.flat if view.flat[1] else None
    return view


def moved(time, seconds):
    return time.sql if seconds == 0 else f"{time.sql} {'+' if seconds > 0 else '-'} {interval(abs(seconds))}"


def interval_join(query):
    sides = [read(query.stream(needs_time=True), True) for read in (query.read_flat, query.read)]
    times = [next(column for column in columns if column.role == "time") for _, columns in sides]
    one, other = query.some(times, 2, 2)
    low, high = query.chance.choice(((0, 30), (-30, 0), (-10, 60), (-60, 60), (10, 60), (-60, -5), (0, 120)))
    above, below = query.chance.choices(("<", "<="), k=2)
    bounds = ([f"{one.sql} BETWEEN {moved(other, low)} AND {moved(other, high)}"] if query.maybe(0.4) else
              [query.chance.choice((f"{moved(other, low)} {above} {one.sql}",
                                    f"{moved(one, -low)} {above.replace('<', '>')} {other.sql}")),
               f"{one.sql} {below} {moved(other, high)}"])
    kind = query.chance.choice(("", "INNER ", ",", "LEFT ", "LEFT ", "FULL "))
    time = Column(None, TIMESTAMP, f"greatest({listed(times)})", "time")
    if kind not in ("LEFT ", "FULL ") and (low >= 0 or high <= 0) and query.maybe(0.5):
        time = one if low >= 0 else other
    has_time = query.maybe(0.8)
    return joined(query, kind, sides, matching(query, sides[0][1], sides[1][1]) + bounds, [time] * has_time)


def window_join(query):
    left = window_results(query)
    if query.maybe(0.7):
        query.job.add(lambda inner: fixed_windows(inner, left.window), "fixed_windows")
    right = query.pick(lambda relation: has_bound(relation) and relation.window == left.window)
    sides = [query.read(left, True), query.read(right, True)]
    bounds = [f"{one.sql} = {other.sql}" for one in bounds_of(sides[0][1]) for other in sides[1][1] if one.role == other.role]
    if not bounds:
        raise Unfit
    keys = matching(query, sides[0][1], sides[1][1]) if query.maybe(0.6) else []
    sides = [(item, [without_role(column) for column in columns]) for item, columns in sides]
    return joined(query, query.chance.choice(("", ",", "LEFT ", "FULL ")), sides, bounds + keys)


def unbounded_join(query):
    sides = [read(query.stream(), True) for read in (query.read_flat, query.read)]
    return joined(query, query.chance.choice(("", ",")), sides, matching(query, sides[0][1], sides[1][1]))


def with_ends(rows, key, since):
    """DuckDB's query for the versions of a table without deletions, as `sources.versions` gives them."""
    return (f"(SELECT *, {since} AS since_, lead({since}, 1, 'infinity') "
            f"OVER (PARTITION BY {', '.join(map(quoted, key))} ORDER BY {since}) AS until_ FROM {rows})")


def newest_rows(query):
    """A table of the newest row of each key of a stream, in WITH. Returns it and its versions."""
    query.needs_milliseconds()
    source = query.pick(lambda relation: relation.query is None and not relation.is_table and relation.with_role("time"))
    key, time, name = query.some(source.columns[:2], 1, 2), source.with_role("time"), query.job.new_name("w")
    if query.has_ties(source, [*key, time]):
        raise Unfit
    query.withs.append(f"{name} AS (SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY "
                       f"{', '.join(quoted(column.name) for column in key)} ORDER BY {quoted(time.name)} DESC) AS newest "
                       f"FROM {source.name}) WHERE newest = 1)")
    table = Relation(source.columns, True, key=[column.name for column in key], name=name)
    return table, with_ends(source.name, table.key, quoted(time.name))


def lookup(query):
    """A table without a time column has got all its rows before the stream begins."""
    if query.maybe(0.2):
        table, versions = newest_rows(query)
    else:
        table = query.pick(lambda relation: relation.query is None and relation.is_table
                           and (relation.is_early or relation.with_role("time")))
        versions = f"{table.name}_versions"
    return looked_up(query, table, versions)


def source_lookup(query):
    """The table is any source, also one whose versions have the times of the broker."""
    table = query.pick(lambda relation: relation.query is None and relation.is_table)
    return looked_up(query, table, f"{table.name}_versions")


def grouped_lookup(query):
    """The table has the totals of a stream, so a record finds those of all records up to its time."""
    query.needs_milliseconds()
    source = query.pick(lambda relation: relation.query is None and not relation.is_table and relation.with_role("time"))
    key, name = query.some(source.columns[:2], 1, 2), query.job.new_name("w")
    groups, time = ", ".join(quoted(column.name) for column in key), quoted(source.with_role("time").name)
    total = f"{query.chance.choice(('sum', 'sum', 'max'))}({quoted(source.columns[1].name)})"
    query.withs.append(f"{name} AS (SELECT {groups}, count(*) AS seen, {total} AS amount FROM {source.name} GROUP BY {groups})")
    rows = (f"(SELECT DISTINCT {groups}, {time}, count(*) OVER so_far AS seen, {total} OVER so_far AS amount "
            f"FROM {source.name} WINDOW so_far AS (PARTITION BY {groups} ORDER BY {time}))")
    table = Relation([*key, Column("seen", INT), Column("amount", INT)], True, key=[column.name for column in key], name=name)
    return looked_up(query, table, with_ends(rows, table.key, time))


def looked_up(query, table, versions):
    item, left = query.read_flat(query.stream(needs_time=True), True)
    time, alias = next(column for column in left if column.role == "time"), query.job.new_name("t")
    right = query.columns_of(table, alias)
    on = equalities(query, left, key_of(table, right))
    if table.is_early:
        right_item = f"{table.name}{either(' FOR SYSTEM_TIME AS OF PROCTIME()', '')} AS {alias}"
    else:
        right_item = either(f"{table.name} FOR SYSTEM_TIME AS OF {time.sql}", versions) + f" AS {alias}"
        on[0] += either("", f" AND {time.sql} >= {alias}.since_ AND {time.sql} < {alias}.until_")
    return joined(query, query.chance.choice(("", "LEFT ")), [(item, left), (right_item, right)], on, [time])


def table_join(query):
    left, right = query.pick(lambda relation: relation.is_table), query.pick(lambda relation: relation.is_table and relation.key)
    sides = [query.read_flat(left, True), query.read(right, True)]
    own_key = key_of(left, sides[0][1])
    on = equalities(query, own_key if own_key and query.maybe(0.4) else sides[0][1], key_of(right, sides[1][1]))
    return joined(query, query.chance.choice(("", ",", "LEFT ", "LEFT ")), sides, on, is_table=True, key=own_key)


def three_streams(query):
    """The time of the first stream bounds both joins."""
    sides = [query.read(query.stream(needs_time=True), True) for _ in range(3)]
    times = [next(column for column in columns if column.role == "time") for _, columns in sides]
    rest = f"FROM {sides[0][0]}"
    for (item, columns), time in zip(sides[1:], times[1:], strict=True):
        low, high = query.chance.choice(((0, 30), (-30, 0), (-10, 60), (10, 60)))
        rest += (f" {query.chance.choice(('', '', 'LEFT '))}JOIN {item} ON {matching(query, sides[0][1], columns)[0]} "
                 f"AND {time.sql} BETWEEN {moved(times[0], low)} AND {moved(times[0], high)}")
    columns = plain(column for _, side in sides for column in side)
    return query.select(query.shown(columns), columns, rest)


# ---- Nested values and sinks ----

def unnest_rows(query):
    item, columns = query.read(query.pick(lambda relation: not relation.is_table and of_types(relation.columns, ROWS)))
    alias, number, text = (query.job.new_name(prefix) for prefix in ("t", "item", "item"))
    fields = [Column(None, INT, either(number, f"{number}.n")), Column(None, TEXT, either(text, f"{number}.s"))]
    return query.select([*query.shown(columns), *fields], columns, f"FROM {item} CROSS JOIN "
                        f"UNNEST({of_types(columns, ROWS)[0].sql}) AS {alias} ({number}{either(', ' + text, '')})")


def equal_rows(query):
    source = query.pick(lambda relation: not relation.is_table and of_types(relation.columns, ROW))
    sides = [query.read(source, True) for _ in range(2)]
    one, other = (of_types(columns, ROW)[0] for _, columns in sides)
    if query.maybe(0.5):
        return grouped(query, *sides[0], [Column(None, ROW, one.sql)], is_table=True)
    return joined(query, "", sides, matching(query, sides[0][1], sides[1][1]),
                  [Column(None, BOOLEAN, f"{one.sql} IS DISTINCT FROM {other.sql}")])


def upserted(query):
    """No record's key is the primary key of the sink's table."""
    source = query.pick(lambda relation: relation.query is None and not relation.is_table and relation.with_role("time"))
    text, number, time = (quoted(column.name) for column in (*source.columns[:2], source.with_role("time")))
    label, limit = f"coalesce('#' || {text}, 'none') AS label", query.chance.randint(1, 3)
    if query.has_ties(source, [source.with_role("time")]) or query.maybe(0.3):
        return Relation([Column("label", TEXT), Column("seen", INT)], True, primary_key=["label"], has_same_key=True,
                        query=f"SELECT {label}, count(*) AS seen FROM {source.name} GROUP BY {text} HAVING count(*) % 3 > 0")
    return Relation([Column("label", TEXT), Column("place", INT), Column("moment", TIMESTAMP)], True,
                    f"SELECT {label}, place, {time} AS moment FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY {text} ORDER BY "
                    f"{number} DESC, {time}) AS place FROM {source.name}) WHERE place <= {limit} AND minute({time}) <> 1",
                    primary_key=query.chance.choice((["label", "place"], ["moment"], ["label", "moment"])), has_key_clause=True)


# The numbers are weights. A construct that few jobs have the inputs for has a larger one.
CONSTRUCTS = {projection: 2, unnest: 2, union_all: 1.5, distinct: 1, groups: 3, fixed_windows: 2, sessions: 1,
              groups_of_windows: 1, first_or_last: 2, ranks: 2, earlier_rows: 2, interval_join: 2.5, window_join: 1.5,
              unbounded_join: 0.7, lookup: 3, table_join: 5}
# These count for the odd seeds, whose tables come from connector.py.
WITH_CONNECTOR = {source_lookup: 6, grouped_lookup: 3}
# These count for the seeds whose sources come from fine.py.
WITH_FINE = {three_streams: 2, unnest_rows: 2, equal_rows: 2, upserted: 3}
