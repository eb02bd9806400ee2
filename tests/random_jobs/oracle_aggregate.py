# SPDX-License-Identifier: Apache-2.0
"""The oracle's `aggregate`: it puts the records of each key into windows, and computes the columns with exact fractions."""
import collections
import datetime
import functools
import json
import math
import re
import zoneinfo
from decimal import Decimal
from fractions import Fraction

from expressions import evaluate, holds, split
from results import FAILED, Record, Table, Undetermined, by_key, in_order, milliseconds

LIST_LIMIT = 1000
SLIDING_FAILURE = "timestamp % 7 = 3"  # A `having` may fail on this condition. The record then counts in no later window.
RANKS = ("row_number", "rank")
COLUMN = re.compile(r"(\w+)\((DISTINCT )?(.*?)\)(?: FILTER \(WHERE (.*)\))? AS (\w+)")
Column = collections.namedtuple("Column", "function arguments condition name")


@functools.lru_cache(maxsize=1000)
def parse_column(text):
    """The formula `count(*) - count(x)` is read as the function count_others, and a list with ORDER BY as descending_list."""
    text = text.replace("count(*) - count(", "count_others(")
    function, is_distinct, arguments, condition, name = COLUMN.fullmatch(text).groups()
    arguments, has_order, _ = arguments.partition(" ORDER BY ")
    function = f"{function}_distinct" if is_distinct else "descending_list" if has_order else function
    return Column(function, split(arguments), condition, name)


def rounded(number):
    """To 9 places, half to even, unless that changes the number by more than a millionth."""
    exact, number = Fraction(number), round(Fraction(number), 9)
    if abs(number - exact) * 10**6 > abs(exact):
        raise Undetermined("a result that keeps more than 9 places")
    return int(number) if number.denominator == 1 else Decimal(number.numerator) / number.denominator


def percentile(numbers, fraction):
    numbers = sorted(numbers)
    place = fraction * (len(numbers) - 1)
    below, above = numbers[math.floor(place)], numbers[math.ceil(place)]
    return below + (above - below) * (place - math.floor(place))


def items_of(column, records):
    """The records that count for the column, each with its argument as the value."""
    records = [record for record in records if not column.condition or holds(column.condition, record)]
    if column.arguments == ["*"]:
        return records
    items = (record._replace(value=evaluate(column.arguments[0], record)) for record in records)
    return [item for item in items if item.value is not None]


def ranking(column, records):
    """Triples of x, timestamp and y, the largest x first."""
    x, _, y = column.arguments
    triples = [(Fraction(evaluate(x, record)), record.timestamp, evaluate(y, record))
               for record in records if evaluate(x, record) is not None]
    if any(triple[2] is None for triple in triples):
        raise Undetermined("a ranked record without y")
    return sorted(triples, key=lambda triple: (-triple[0], triple[1], json.dumps(triple[2])))


def ranks(column, records):
    """Pairs of rank and y."""
    triples = ranking(column, records)
    numbers = [x for x, _, _ in triples]
    places = [1 + (numbers.index(x) if column.function == "rank" else i) for i, x in enumerate(numbers)]
    return [(place, triple[2]) for place, triple in zip(places, triples, strict=True) if place <= int(column.arguments[1])]


OF_NUMBERS = {"sum": sum, "min": min, "max": max, "avg": lambda numbers: sum(numbers) / len(numbers),
              "median": lambda numbers: percentile(numbers, Fraction(1, 2)), "sum_distinct": lambda numbers: sum(set(numbers))}


def compute(column, records, of_rows):
    """`of_rows`: lists are sorted by value, as those of tables and sliding windows are."""
    function, items = column.function, items_of(column, records)
    values = [item.value for item in items]
    if function in ("count", "count_distinct"):
        return len(values if function == "count" else set(values))
    if function == "count_others":
        return len(records) - len(values)
    if not values:
        return None
    if function == "max" and str(values[0]).startswith("k"):  # Other texts are numbers.
        function = "max_text"
    if function in OF_NUMBERS:
        return rounded(OF_NUMBERS[function]([Fraction(value) for value in values]))
    if function == "percentile":
        return rounded(percentile(map(Fraction, values), Fraction(column.arguments[1])))
    if function == "top":
        return [rounded(number) for number in sorted(map(Fraction, values), reverse=True)[:int(column.arguments[1])]]
    if function in ("min_text", "max_text"):
        return (min if function == "min_text" else max)(values, key=str.encode)
    if function in ("first", "earliest", "last", "latest"):
        edge_ms = (min if function in ("first", "earliest") else max)(item.timestamp for item in items)
        return in_order(item for item in items if item.timestamp == edge_ms)[0].value
    if len(values) > LIST_LIMIT:
        raise Undetermined("a list that fails its record")
    if function == "descending_list":
        return sorted(values, reverse=True)
    values = sorted(values) if of_rows else [item.value for item in in_order(items)]
    return {"list": values, "set": list(dict.fromkeys(values))}[function]


def calendar_window(params, timestamp_ms):
    zone = zoneinfo.ZoneInfo(params["time_zone"])
    day = datetime.datetime.fromtimestamp(timestamp_ms // 1000, zone).replace(hour=0, minute=0, second=0, fold=0)
    if params["size"] == "1d":
        bounds = (day, day + datetime.timedelta(days=1))
    else:
        size = int(params["size"].removesuffix("mo"))
        first = ((day.year - 1970) * 12 + day.month - 1) // size * size
        bounds = (day.replace(year=1970 + month // 12, month=month % 12 + 1, day=1) for month in (first, first + size))
    return tuple(int(bound.timestamp()) * 1000 for bound in bounds)


def sessions(params, records):
    groups = []
    for record in sorted(records, key=lambda record: record.timestamp):
        if not groups or record.timestamp - groups[-1][-1].timestamp > milliseconds(params["gap"]):
            groups.append([])
        groups[-1].append(record)
    return {(group[0].timestamp, group[-1].timestamp + 1): group for group in groups}


def windows(params, records):
    """The records of one key, by the start and end of their windows."""
    if params["window"] == "session":
        return sessions(params, records)
    found = collections.defaultdict(list)
    if "time_zone" in params:
        for record in records:
            found[calendar_window(params, record.timestamp)].append(record)
        return found
    size, offset, fill = (milliseconds(params.get(name, "0ms")) for name in ("size", "offset", "fill"))
    step = milliseconds(params.get("advance", params["size"]))
    for record in records:
        last = record.timestamp - (record.timestamp - offset) % step
        for start in range(last - size + step, last + fill + 1, step):
            found[start, start + size] += [record] if start <= last else []
    return found


def with_lateness(params, records):
    """Each record of one partition, and whether the partition had passed its tumbling window and `grace` before."""
    time_ms = 0
    for record in records:
        time_ms = max(time_ms, record.timestamp)
        ((_, end),) = windows(params, [record])
        yield record, time_ms >= end + milliseconds(params["grace"])


def values_of(columns, records, of_rows=False):
    """The values that a window or a group gives: one, or one for each rank."""
    plain = {column.name: compute(column, records, of_rows) for column in columns if column.function not in RANKS}
    for column in columns:
        if column.function in RANKS:
            return [plain | {column.name: y, "rank": place} for place, y in ranks(column, records)]
    return [plain]


def has_expired(alive, ttl_ms, now_ms):
    step_ms = max(ttl_ms // 8, 1)
    return not alive or now_ms >= -(-alive[-1].timestamp // step_ms) * step_ms + ttl_ms


def lives(records, ttl_ms):
    """For each record of a key, the records that count once it has come."""
    alive = []
    for record in in_order(records):
        alive = [record] if has_expired(alive, ttl_ms, record.timestamp) else [*alive, record]
        yield alive


def updates_with_ttl(columns, records, ttl_ms):
    """The result of each record of a key, without the tombstones between them."""
    return [alive[-1]._replace(value=values_of(columns, alive)[0]) for alive in lives(records, ttl_ms)]


def rows_of(columns, key, records, is_table=False):
    return [Record(f"{key}#{value['rank']}" if "rank" in value else key, value, None)
            for value in values_of(columns, records, is_table)]


def rows_with_ttl(params, columns, key, records):
    """What is left of a key at the time "x-end". A record that fails does not keep its key alive."""
    ttl_ms = milliseconds(params["ttl"])
    kept = [record for record in records if not (SLIDING_FAILURE in params["x-having"] and holds(SLIDING_FAILURE, record))]
    *_, alive = [], *lives(kept, ttl_ms)
    rows = [] if has_expired(alive, ttl_ms, params["x-end"]) else rows_of(columns, key, alive)
    return rows + [FAILED] * (len(records) - len(kept))


def results_of(params, key, records):
    columns = [parse_column(text) for text in params["columns"]]
    if params.get("x-end"):
        return rows_with_ttl(params, columns, key, records)
    if "ttl" in params:
        return updates_with_ttl(columns, records, milliseconds(params["ttl"]))
    if "window" not in params:
        return rows_of(columns, key, records, params.get("table"))
    if params["window"] == "sliding":
        records, size = in_order(records), milliseconds(params["size"])
        kept = [None if SLIDING_FAILURE in params["x-having"] and holds(SLIDING_FAILURE, one) else one for one in records]
        return [record._replace(value=value) for i, record in enumerate(records) for value in
                values_of(columns, [*(one for one in kept[:i] if one and one.timestamp > record.timestamp - size), record], True)]
    return [Record(f"{key}@{start}" if params.get("window_key") else key,
                   {"window_start": start, "window_end": end} | value, end - 1)
            for (start, end), group in windows(params, records).items() for value in values_of(columns, group)]


def aggregate(params, records):
    if any(record.key is None for record in records):
        raise Undetermined("a null key")
    results = [result for key, group in by_key(records).items() for result in results_of(params, key, group)]
    if "window" in params or "ttl" in params:
        return Table(results) if params.get("emit") == "update" or params.get("x-end") else results
    one_each = not params.get("table") and parse_column(params["columns"][0]).function not in RANKS
    return Table(results, len(records) if one_each else None)
