#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Functions, formulas, ranks, fill, months, tables and sliding windows against brute force.

Each test makes a job of several random nodes over the same random records, with ties, nulls and restarts.
The model knows all records, and computes each result anew from those of its window or group.
"""
import collections
import datetime
import json
import random
import statistics
import unittest
import zoneinfo
from fractions import Fraction

import harness

END = 10**13  # A record with this timestamp closes every window.
Record = collections.namedtuple("Record", "key time value")
TEXTS = ["", "a", "a b", "a\0", "ab", 'q"', "é", "7"]
TIMES = ["2024-05-01", "2024-05-01T01:30:00+02:00", "2024-05-01 00:10:00", "2024-04-30T23:45:00-01:00", "1969-12-31T23:59:59.5Z"]
WORDS = ["a", "a b", "ab", 'q"', "é", "Z"]
VALUES = [*TEXTS, -100, -12.5, -12, -0.001, 0, 0.5, 7, 7.25, 70, 10**30, True, False, [1], {"a": 1}]


def dump(value):
    return json.dumps(value, separators=(",", ":"))


def random_value(dice):
    """Each member is absent or null now and then."""
    value = {"x": dice.randrange(-3, 5) * dice.choice([1, 1, 0.25]), "s": dice.choice(TEXTS), "v": dice.choice(VALUES),
             "t": dice.choice(TIMES), "w": dice.choice(WORDS), "b": dice.random() < 0.7}
    return {name: None if dice.random() < 0.1 else part for name, part in value.items() if dice.random() < 0.9}


def random_records(dice, count, step, disorder=0):
    clock, records = disorder + 1, []
    for _ in range(count):
        clock += dice.randrange(step) * dice.choice([1] * 15 + [12])
        records.append(Record(dice.choice("abc"), clock - dice.randrange(disorder + 1), random_value(dice)))
    return records


def present(values, name):
    return [value[name] for value in values if value.get(name) is not None]


def rounded(number):
    """A number that 9 places would change by more than a millionth stays."""
    if number is None:
        return None
    near = round(Fraction(number), 9)
    return float(number if abs(near - Fraction(number)) * 10**6 > abs(number) else near)


def percentile(numbers, fraction):
    if not numbers:
        return None
    numbers, place = sorted(map(Fraction, numbers)), Fraction(fraction) * (len(numbers) - 1)
    low = int(place)
    return rounded(numbers[low] + (place - low) * (numbers[min(low + 1, len(numbers) - 1)] - numbers[low]))


def order(value):
    if isinstance(value, str):
        return 1, value.encode()
    return (0, value) if type(value) in (int, float) else (2, dump(value))


def distinct(values):
    return list({order(value): value for value in sorted(values, key=order)}.values())


def instant(text):
    time = datetime.datetime.fromisoformat(text)
    return time.replace(tzinfo=time.tzinfo or datetime.UTC)


def of_present(name, compute, least=1):
    """The model of a function that gives null for fewer than `least` values."""
    return lambda values: compute(found) if len(found := present(values, name)) >= least else None


def by_time_descending_then_x(values):
    """Null comes last in both terms, and the JSON text of w decides a tie."""
    def terms(value):
        time, x = value.get("t"), value.get("x")
        return time is None, time and -instant(time).timestamp(), x is None, x, dump(value.get("w"))
    return [value.get("w") for value in sorted(values, key=terms)][:6] or None


def word_of_largest_x(values):
    pairs = [(-value["x"], dump(value["w"])) for value in values if None not in (value.get("x"), value.get("w"))]
    return json.loads(min(pairs)[1]) if pairs else None


COLUMNS = {
    "count(*)": len,
    "sum(x)": lambda values: sum(present(values, "x")) if present(values, "x") else None,
    "avg(x)": lambda values: rounded(Fraction(sum(xs)) / len(xs)) if (xs := present(values, "x")) else None,
    "min(x)": lambda values: min(present(values, "x"), default=None),
    "max(x)": lambda values: max(present(values, "x"), default=None),
    "min_text(s)": lambda values: min(present(values, "s"), key=order, default=None),
    "max_text(s)": lambda values: max(present(values, "s"), key=order, default=None),
    "count(DISTINCT v)": lambda values: len(distinct(present(values, "v"))),
    "count(DISTINCT v) FILTER (WHERE b)": lambda values: len(distinct(present([one for one in values if one.get("b")], "v"))),
    "sum(DISTINCT x)": of_present("x", lambda xs: sum(set(xs))),
    "avg(DISTINCT x)": of_present("x", lambda xs: rounded(Fraction(sum(set(xs))) / len(set(xs)))),
    "var_samp(x)": of_present("x", lambda xs: rounded(statistics.variance(map(Fraction, xs))), least=2),
    "var_pop(x)": of_present("x", lambda xs: rounded(statistics.pvariance(map(Fraction, xs)))),
    "stddev_pop(x)": of_present("x", lambda xs: rounded(statistics.pstdev(xs))),
    "min(t)": of_present("t", lambda times: min(times, key=instant)),
    "max(t)": of_present("t", lambda times: max(times, key=instant)),
    "max(w)": of_present("w", lambda words: max(words, key=order)),
    "bool_and(b)": of_present("b", all),
    "bool_or(x > 3)": of_present("x", lambda xs: max(xs) > 3),
    "count_if(b)": lambda values: sum(present(values, "b")),
    "max_by(w, x)": word_of_largest_x,
}
# These are cut at a `list_limit` of 6, or share the calls of other columns.
MORE = {
    "array_agg(w ORDER BY t DESC, x)": by_time_descending_then_x,
    "string_agg(DISTINCT w, '\"; ' ORDER BY w)": of_present("w", lambda words: '"; '.join(distinct(words))),
    "max(x) - min(x)": of_present("x", lambda xs: max(xs) - min(xs)),
    "count(*) FILTER (WHERE b) * 2 > count(*)": lambda values: sum(present(values, "b")) * 2 > len(values),
    "count(DISTINCT w) / 4": lambda values: len(set(present(values, "w"))) / 4,
}
AT_CLOSE = {
    **COLUMNS,
    "median(x)": lambda values: percentile(present(values, "x"), "0.5"),
    **{f"percentile(x, {part})": lambda values, part=part: percentile(present(values, "x"), part)
       for part in ("0", "0.333333333333", "0.95", "1")},
}
OF_ROWS = {
    **COLUMNS,
    "list(v)": lambda values: sorted(present(values, "v"), key=order)[:6] or None,
    "set(v)": lambda values: distinct(present(values, "v"))[:6] or None,
    "max(x) FILTER (WHERE x < 2)": lambda values: max((x for x in present(values, "x") if x < 2), default=None),
}


def named(columns):
    return [f"{text} AS c{i}" for i, text in enumerate(columns)]


def result(columns, values):
    return {f"c{i}": compute(values) for i, compute in enumerate(columns.values())}


def ranks(records, function, n, limit):
    items = sorted((-record.value["x"], record.time, dump(record.value.get("v")))
                   for record in records if record.value.get("x") is not None)
    for place, item in enumerate(items[:limit], 1):
        rank = place if function == "row_number" else 1 + sum(other[0] < item[0] for other in items)
        if rank <= n:
            yield {"y": json.loads(item[2]), "rank": rank}


def panes(records, size, step, offset, fill):
    """The windows of one key that give a result, as start, end and records."""
    latest = None
    for end in range(offset % step, max(record.time for record in records) + size + fill + 1, step):
        inside = [record for record in records if end - size <= record.time < end]
        latest = end if inside else latest
        if latest is not None and end - latest <= fill:
            yield end - size, end, inside


def sessions(records, gap):
    found = []
    for record in sorted(records, key=lambda record: record.time):
        if not found or record.time - found[-1][-1].time > gap:
            found.append([])
        found[-1].append(record)
    return [(inside[0].time, inside[-1].time + 1, inside) for inside in found]


def random_window(dice, kind):
    """Its parameters, and the function that finds the windows of one key."""
    if kind == "session":
        gap = dice.randrange(2, 12)
        return {"window": kind, "gap": gap}, lambda records: sessions(records, gap)
    step, offset = dice.randrange(4, 30), dice.randrange(20)
    size, fill = step * (dice.randrange(2, 5) if kind == "hopping" else 1), step * dice.randrange(4)
    params = {"window": kind, "size": size, "offset": offset, "fill": fill}
    return params | ({"advance": step} if kind == "hopping" else {}), lambda records: panes(records, size, step, offset, fill)


def of_key(records, key):
    return [record for record in records if record.key == key]


def in_ms(params):
    durations = ("size", "advance", "offset", "gap", "grace", "fill")
    return {name: f"{value}ms" if name in durations and isinstance(value, int) else value for name, value in params.items()}


class Model(harness.TestCase):
    def compare(self, dice, nodes, records, expected):
        """`expected` has each node's results as key and value. Those of one key must come in that order."""
        self.job.write({
            "application": "model", "sources": {"in": {"topic": "in"}},
            "operators": {f"n{i}": {"use": "aggregate", "from": "in", **node, "params": in_ms(node["params"])}
                          for i, node in enumerate(nodes)},
            "sinks": {f"out{i}": {"topic": f"out{i}", "from": f"n{i}"} for i in range(len(nodes))}})
        steps = []
        for record in records:
            steps.append(harness.to("in", record.key, harness.text_of(record.value), record.time))
            steps += [{"restart": True}] * (dice.random() < 0.05)
        self.job.test([*steps, harness.to("in", "end", {"g": "end"}, END)], "--bless")
        lines = harness.objects((self.job.folder / "case.jsonl").read_text())
        for i, node in enumerate(nodes):
            found = [(line["key"], line["value"]) for line in lines if line.get("from") == f"out{i}" and line["key"] != "end"]
            self.assertTrue(found, node)
            self.assertEqual(sorted(found, key=lambda pair: pair[0]), sorted(expected[i], key=lambda pair: pair[0]), node)

    def test_percentiles_and_fill_in_each_kind_of_window(self):
        dice = random.Random(1)
        records, nodes, expected = random_records(dice, 150, 4, disorder=25), [], []
        for i, kind in enumerate(["tumbling", "hopping", "session"] * 3):
            params, windows = random_window(dice, kind)
            nodes.append({"params": {**params, "grace": 25, "list_limit": 6, "columns": named(AT_CLOSE | MORE)},
                          **({"by": "key"} if i > 5 else {})})
            expected.append([(key, {"window_start": start, "window_end": end} |
                              result(AT_CLOSE | MORE, [r.value for r in inside]))
                             for key in "abc" for start, end, inside in windows(of_key(records, key))])
        self.compare(dice, nodes, records, expected)

    def test_columns_that_cross_a_repartition_reduced_and_those_without_a_window(self):
        dice = random.Random(8)
        records, nodes, expected = random_records(dice, 100, 4, disorder=25), [], []
        reducible = {text: model for text, model in (COLUMNS | MORE).items()
                     if "(DISTINCT" not in text or text.startswith("string_agg")}
        for kind in "tumbling", "hopping", "session":
            params, windows = random_window(dice, kind)
            nodes.append({"by": "key", "params": {**params, "grace": 25, "list_limit": 6, "columns": named(reducible)}})
            expected.append([(key, {"window_start": start, "window_end": end} | result(reducible, [r.value for r in inside]))
                             for key in "abc" for start, end, inside in windows(of_key(records, key))])
        nodes.append({"params": {"list_limit": 6, "columns": named(COLUMNS | MORE)}})
        expected.append([(record.key, result(COLUMNS | MORE, [r.value for r in of_key(records[:i + 1], record.key)]))
                         for i, record in enumerate(records)])
        self.compare(dice, nodes, records, expected)

    def test_ranks_in_each_kind_of_window(self):
        dice = random.Random(2)
        records, nodes, expected = random_records(dice, 250, 2, disorder=8), [], []
        for i, kind in enumerate(["tumbling", "hopping", "session"] * 4):
            params, windows = random_window(dice, kind)
            function, n = ["rank", "row_number"][i % 2], dice.randrange(1, 4)
            limit = n + dice.choice([0, 1, 100])
            columns = ["count(*) AS n", f"{function}(x, {n}, v) AS y"]
            nodes.append({"params": {**params, "grace": 8, "list_limit": limit, "columns": columns},
                          **({"by": "key"} if i > 5 else {})})
            expected.append([(key, {"window_start": start, "window_end": end, "n": len(inside), **row})
                             for key in "abc" for start, end, inside in windows(of_key(records, key))
                             for row in ranks(inside, function, n, limit)])
        self.compare(dice, nodes, records, expected)

    def test_row_numbers_without_a_window_send_the_ranks_that_change(self):
        dice = random.Random(3)
        records, table, changes = random_records(dice, 120, 2, disorder=8), {}, []
        for i, record in enumerate(records):
            for row in ranks(of_key(records[:i + 1], record.key), "row_number", 11, 11):
                key = f"{record.key}#{row['rank']}"
                changes += [(key, row)] * (table.get(key) != dump(row))
                table[key] = dump(row)
        params = {"columns": ["row_number(x, 11, v) AS y"]}
        self.compare(dice, [{"params": params}, {"by": "key", "params": params}], records, [changes, changes])

    def test_groups_of_a_table_have_their_present_rows(self):
        dice = random.Random(4)
        records, rows, results = [], {}, []
        for time in range(1, 300):
            key = f"r{dice.randrange(20)}"
            value = None if dice.random() < 0.1 + time % 100 / 120 else {**random_value(dice), "g": dice.choice("aaaabbc")}
            records.append(Record(key, time, value))
            touched = [row["g"] for row in (rows.pop(key, None), value) if row is not None]
            rows |= {} if value is None else {key: value}
            for group in dict.fromkeys(touched):
                inside = [row for row in rows.values() if row["g"] == group]
                results.append((group, result(OF_ROWS | MORE, inside) if inside else None))
        self.assertIn(None, [value for _, value in results])
        node = {"table": True, "by": "g", "params": {"columns": named(OF_ROWS | MORE), "list_limit": 6}}
        self.compare(dice, [node], records, [results])

    def check_sliding(self, seed, grace):
        dice = random.Random(seed)
        records, nodes, expected = random_records(dice, 150, 4, disorder=grace), [], []
        ordered = sorted(records, key=lambda record: record.time)
        for size, keys in (1, {}), (9, {}), (40, {"by": "key"}):
            params = {"window": "sliding", "size": size, "grace": grace, "list_limit": 6,
                      "columns": ["s", *named(OF_ROWS | MORE)]}
            nodes.append({"params": params, **keys})
            expected.append([(record.key, {"s": record.value.get("s")} | result(
                OF_ROWS | MORE, [r.value for r in of_key(ordered[:i + 1], record.key) if r.time > record.time - size]))
                for i, record in enumerate(ordered)])
        self.compare(dice, nodes, records, expected)

    def test_a_sliding_window_has_the_earlier_records_of_its_key(self):
        self.check_sliding(5, grace=0)

    def test_a_sliding_window_sorts_the_records_within_its_grace(self):
        self.check_sliding(6, grace=15)

    def test_months_follow_the_calendar_of_the_zone(self):
        dice, nodes, expected = random.Random(7), [], []
        shapes = [("1mo", 1, "UTC", 0), ("3mo", 3, "Europe/Berlin", 6), ("7mo", 7, "America/Santiago", 24 * 40),
                  ("1y", 12, "Pacific/Auckland", 0), ("2y", 24, "America/Los_Angeles", 2)]

        def bound(month, zone, hours):
            first = datetime.datetime(1970 + month // 12, month % 12 + 1, 1, tzinfo=zoneinfo.ZoneInfo(zone))
            return int((first + datetime.timedelta(hours=hours)).timestamp()) * 1000

        edges = [bound(count * dice.randrange(1, 1600 // count), *rest) for _, count, *rest in shapes for _ in range(12)]
        times = sorted([1, *edges, *(time - 1 for time in edges), *(dice.randrange(4 * 10**12) for _ in range(60))])
        for size, count, zone, hours in shapes:
            nodes.append({"params": {"window": "tumbling", "size": size, "time_zone": zone, "offset": f"{hours}h"}})
            bounds = [bound(month, zone, hours) for month in range(-count, 1700, count)]
            expected.append([("a", {"window_start": start, "window_end": end, "count": inside})
                             for start, end in zip(bounds, bounds[1:], strict=False)
                             if (inside := sum(start <= time < end for time in times))])
        self.compare(dice, nodes, [Record("a", time, {}) for time in times], expected)

    def test_fill_may_change_while_there_is_state_but_its_windows_may_not(self):
        def run(time, code=0, **params):
            self.job.write({"application": "fill", "sources": {"in": {"topic": "in"}},
                            "sinks": {"out": {"topic": "out", "from": "n"}},
                            "operators": {"n": {"use": "aggregate", "from": "in", "where": "key = 'a'",
                                                "params": {"window": "tumbling", "size": "10ms", **params}}}})
            if time == 1:
                self.job.create_topics()
            self.job.produce("in", [{"key": "a" if time == 1 else "clock", "value": {}, "timestamp_ms": time}])
            return self.job.run(code=code)

        run(1)
        run(20, fill="10s")
        self.assertIn("its parameters changed", run(21, code=2, size="5ms", fill="10s"))
        run(30, fill="20ms")
        run(1000)
        self.assertEqual([json.loads(record["value"])["count"] for record in self.job.consume("out")], [1, 0, 0])


if __name__ == "__main__":
    unittest.main()
