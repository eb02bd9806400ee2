# SPDX-License-Identifier: Apache-2.0
"""Draws windows in GROUP BY, without groups, with offsets, of months and local days, and CUMULATE."""
import dataclasses
import datetime
import zoneinfo

import queries
from expressions import aggregate, of_types
from queries import WINDOW_COLUMNS, listed, without_role
from relations import FINE, INT, KEYS, LONG, NUMBERS, TIMESTAMP, Column, either, interval, quoted
from sources import SPAN_SECONDS, START_MS


@dataclasses.dataclass
class Shape:
    function: str
    arguments: str  # These follow the time column.
    table: str  # DuckDB's table of at least the windows of the row whose time is `{time}`.
    start_tells_window: bool
    zone: str = ""  # This is the last argument.


def fixed_shape(query, function):
    step = query.chance.choice((10, 20, 30, 60))
    size = step * (1 if function == "TUMBLE" else query.chance.randint(1, 4))
    offset = query.chance.choice((0, 0, 7, -5, 45, 130))
    lengths = [step] * (function != "TUMBLE") + [size] + [offset] * (offset != 0)
    period = size if function == "CUMULATE" else step
    start = f"time_bucket({interval(period)}, {{time}}, TIMESTAMP '1970-01-01' + {interval(offset)})"
    end = f"{start} + to_seconds(distance_)"
    table = (f"(SELECT {start if function == 'CUMULATE' else f'{end} - {interval(size)}'}, {end} "
             f"FROM generate_series({step}, {size}, {step}) AS steps_ (distance_))")
    return Shape(function, ", ".join(map(interval, lengths)), table, function != "CUMULATE")


def calendar_shape(query, function):
    """The offset puts a bound among the records."""
    name = query.chance.choice(("UTC", "Europe/Berlin", "America/St_Johns"))
    bound = datetime.datetime.fromtimestamp(START_MS // 1000 + query.chance.randrange(SPAN_SECONDS), zoneinfo.ZoneInfo(name))
    day, midnight = datetime.timedelta(days=1), bound.replace(hour=0, minute=0, second=0)
    if function == "TUMBLE" and query.maybe(0.5):
        first = midnight.replace(day=1)
        offset, lengths = bound - first, "INTERVAL '1' MONTH"
        windows = [((first - day).replace(day=1) + offset, bound), (bound, (first + 31 * day).replace(day=1) + offset)]
    else:
        days = 1 if function == "TUMBLE" else 3
        offset, lengths = bound - midnight, "INTERVAL '1' DAY" + ", INTERVAL '3' DAY" * (days > 1)
        number = (bound.date() - datetime.date(1970, 1, 1)).days
        windows = [(bound + (end - ((number + end - 1) % days + 1 if function == "CUMULATE" else days)) * day, bound + end * day)
                   for end in range(days + 1)]
    rows = ", ".join(f"(epoch_ms({start.timestamp():.0f}000), epoch_ms({end.timestamp():.0f}000))" for start, end in windows)
    return Shape(function, f"{lengths}, {interval(int(offset.total_seconds()))}", f"(VALUES {rows})", function == "TUMBLE",
                 f", time_zone => '{name}'")


def draw_shape(query, functions=("TUMBLE", "TUMBLE", "HOP", "CUMULATE")):
    return (calendar_shape if query.maybe(0.2) else fixed_shape)(query, query.chance.choice(functions))


def rows_in_duckdb(shape, name, time):
    return (f"(SELECT *, window_end - INTERVAL 1 MILLISECOND AS window_time FROM {name}, {shape.table.format(time=time)} "
            f"AS windows_ (window_start, window_end) WHERE {time} >= window_start AND {time} < window_end)")


def read(query, shape, qualified=False):
    """Returns the input of a window, the item of FROM, the input's columns, and the three bounds."""
    source, alias = queries.window_input(query), query.job.new_name("t")
    name, time = query.name_of(source), quoted(source.with_role("time").name)
    leat = query.chance.choice((f"{shape.function}({name}, {time}, {shape.arguments}{shape.zone})",
                                f"TABLE({shape.function}(TABLE {name}, DESCRIPTOR({time}), {shape.arguments}{shape.zone}))"))
    item = either(leat, rows_in_duckdb(shape, name, time))
    bounds = [Column(bound, TIMESTAMP, f"{alias}." * qualified + bound, "end") for bound in WINDOW_COLUMNS]
    return (source, f"{f'(SELECT * FROM {item})' if query.maybe(0.3) else item} AS {alias}",
            query.columns_of(source, alias if qualified else None), bounds)


def telling(query, shape, bounds):
    """Some bounds that tell the window."""
    return query.chance.choice((bounds, bounds[:2], bounds[:2], bounds[1:], *[bounds[:1]] * shape.start_tells_window))


def with_plain_bounds(query, view):
    """The constructs of queries.py know only windows without an offset, so the view hides its bounds from them."""
    columns = query.columns_of(view)
    return query.select([without_role(column) for column in columns], columns,
                        f"FROM ({view.query}) AS {query.job.new_name('t')}")


def window_groups(query):
    shape = draw_shape(query, ("TUMBLE", "HOP", "CUMULATE", "CUMULATE"))
    source, item, columns, bounds = read(query, shape)
    if query.maybe(0.1):
        return queries.grouped(query, item, columns, queries.draw_groups(query, columns), is_table=True)
    groups, more = queries.draw_groups(query, columns), ("median", *queries.by_time(query, source))
    if query.maybe(0.3):  # The results are grouped by their window again.
        inner = query.select([*((bound, bound.name) for bound in bounds),
                              *query.named([*groups, Column(None, INT, "count(*)")], columns)], columns,
                             f"FROM {item} GROUP BY {listed(bounds + groups)}")
        item, columns = f"({inner.query}) AS {query.job.new_name('t')}", query.columns_of(inner)[len(bounds):]
        groups, more = queries.draw_groups(query, columns), ()
    return with_plain_bounds(query, queries.grouped(query, item, columns, telling(query, shape, bounds) + groups, more))


def window_in_groups(query):
    shape, source = draw_shape(query, ("TUMBLE", "HOP")), queries.window_input(query)
    name, time, columns = query.name_of(source), quoted(source.with_role("time").name), query.columns_of(source)
    bounds = [Column(None, TIMESTAMP, either(f"{shape.function}_{suffix}({time}, {shape.arguments})", bound), "end")
              for suffix, bound in zip(("START", "END", "ROWTIME"), WINDOW_COLUMNS, strict=True)]
    groups = queries.draw_groups(query, columns)
    window = either(f"{shape.function}({time}, {shape.arguments}{shape.zone})", ", ".join(WINDOW_COLUMNS))
    keys = query.some([*groups, Column(None, TIMESTAMP, window)], len(groups) + 1, len(groups) + 1)
    items = [*map(without_role, query.some(bounds, 0, 3)), *groups, aggregate(query.chance, columns, ("median",))]
    return query.select(items, columns, f"FROM {either(name, rows_in_duckdb(shape, name, time))}{query.where(columns)} "
                                        f"GROUP BY {listed(keys)}")


def window_rows(query):
    _, item, columns, bounds = read(query, draw_shape(query))
    columns = [column if column.role == "time" else without_role(column) for column in columns + bounds]
    return query.select(query.shown(columns), columns, f"FROM {item}{query.where(columns)}")


def window_over_rows(query):
    """A further window goes by `window_time` of rows or of sessions."""
    if query.maybe(0.5):
        rows = f"SELECT window_time AS ended FROM {read(query, fixed_shape(query, query.chance.choice(('TUMBLE', 'HOP'))))[1]}"
    else:
        query.needs_milliseconds()
        source, gap = queries.window_input(query), interval(query.chance.choice((3, 10, 20)))
        time = quoted(source.with_role("time").name)
        rows = either(f"SELECT SESSION_ROWTIME({time}, {gap}) AS ended FROM {source.name} GROUP BY SESSION({time}, {gap})",
                      f"SELECT {time} + {gap} - INTERVAL 1 MILLISECOND AS ended FROM {source.name} "
                      f"QUALIFY lead({time}, 1, 'infinity') OVER (ORDER BY {time}) > {time} + {gap}")
    size = interval(query.chance.choice((10, 60)))
    bucket = f"time_bucket({size}, ended)"
    start = Column(None, TIMESTAMP, either(f"TUMBLE_START(ended, {size})", bucket), "start")
    return query.select([without_role(start), Column(None, INT, "count(*)")], [],
                        f"FROM ({rows}) AS {query.job.new_name('t')} GROUP BY {either(f'TUMBLE(ended, {size})', bucket)}")


def window_ranks(query):
    shape = draw_shape(query)
    source, item, columns, bounds = read(query, shape)
    time = next(column for column in columns if column.role == "time")
    others = [column for column in of_types(columns, *KEYS) if column.role is None]
    order = [time] if query.maybe(0.4) else query.some(of_types(others, *NUMBERS, LONG, FINE), 1, 1) + [time] * query.maybe(0.5)
    keys = query.some([column for column in others if column not in order], 0, 1)
    text = order[0].sql + " DESC" * query.maybe(0.5) + f", {time.sql}" * (len(order) > 1)
    items = keys + order if query.has_ties(source, keys + order) else [column for column in columns if query.maybe(0.9)]
    return queries.numbered(query, item, columns + bounds, telling(query, shape, bounds) + keys, text,
                            query.chance.choice(("= 1", "= 1", "= 2", "<= 3")), items + query.some(bounds, 0, 3))


def window_rows_join(query):
    shape = draw_shape(query)
    (_, left_item, left, left_bounds), (_, right_item, right, right_bounds) = (read(query, shape, True) for _ in range(2))
    on = [f"{one.sql} = {other.sql}" for one, other in telling(query, shape, list(zip(left_bounds, right_bounds, strict=True)))]
    on += queries.matching(query, left, right)
    kind = query.chance.choice(("", "", ",", "LEFT ", "FULL "))
    if kind in ("", "LEFT ") and query.maybe(0.3):
        query.is_flat = True
        columns = [without_role(column) for column in left + right]
        return with_plain_bounds(query, queries.grouped(query, f"{left_item} {kind}JOIN {right_item} ON {' AND '.join(on)}",
                                                        columns, telling(query, shape, left_bounds)))
    sides = [(left_item, left + left_bounds), (right_item, right + right_bounds)]
    return queries.joined(query, kind, [(item, list(map(without_role, columns))) for item, columns in sides], on)


# These count for two of five seeds.
CONSTRUCTS = {window_groups: 6, window_in_groups: 2, window_rows: 2, window_over_rows: 1, window_ranks: 5, window_rows_join: 4}
