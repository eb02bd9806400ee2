# SPDX-License-Identifier: Apache-2.0
"""Gives the sources of each third seed long decimals, doubles of 17 digits, nested values and microseconds."""
import collections
import datetime

from relations import FINE, LONG, ROW, ROWS, Column

# A long decimal is a string where a float of Python would lose digits.
VALUES = {
    LONG: ("12345678901.000000000001", "12345678901.000000000002", "-98765432109.999999999999", 7e-12, 2.5, "2.50", None),
    FINE: (0.3, 0.30000000000000004, 1.2e-12, 1.3e-12, -0.8123456789012, 5.0, None),
    ROW: ({"n": 1, "s": "ann"}, {"s": "ann", "n": 1.0}, {"n": 2}, {"s": None, "n": 2}, {"n": 1, "s": ""}, None),
    ROWS: ([], [{"n": 1, "s": "ann"}, {"s": "7"}], [{"s": "ann", "n": 2}, None], None),
}
NAMES = {LONG: "amount_", FINE: "score_", ROW: "place_", ROWS: "parts_"}
SPELLINGS = {ROW: {"n": "BIGINT", "s": "TEXT"}, ROWS: [{"n": "BIGINT", "s": "TEXT"}]}


class Number(float):
    """A number of JSON, which keeps its text."""

    def __init__(self, text):
        self.text = text


def completed(value):
    """DuckDB's reader needs each field of a row."""
    if isinstance(value, list):
        return list(map(completed, value))
    return {"n": None, "s": None} | value if isinstance(value, dict) else value


def put(record, name, value):
    record["row"][name] = completed(value)
    record["value"][name] = value


def add_microseconds(chance, source):
    """Some records move into the millisecond of the one before. Only a source with disorder swaps their microseconds."""
    name, together = source.with_role("time").name, collections.defaultdict(list)
    for before, record in zip(source.records, source.records[1:], strict=False):
        if chance.random() < 0.3:
            record.update(timestamp_ms=before["timestamp_ms"], arrival=before["arrival"])
    for record in source.records:
        together[record["timestamp_ms"]].append(record)
    for time_ms, records in together.items():
        drawn = chance.sample(range(0, 1000, 25), len(records))
        for record, us in zip(records, drawn if source.disorder else sorted(drawn), strict=True):
            put(record, name, (datetime.datetime(1970, 1, 1) + datetime.timedelta(0, 0, us, time_ms)).isoformat())


def refine(chance, source):
    """Call it before a table's records become changes."""
    for type_ in chance.sample(list(VALUES), chance.randint(2, 4)):
        source.columns.insert(2, Column(NAMES[type_], type_))
        for record in source.records:
            put(record, NAMES[type_], chance.choice(VALUES[type_]))
    source.has_microseconds = not source.is_table and bool(source.with_role("time")) and chance.random() < 0.7
    if source.has_microseconds:
        add_microseconds(chance, source)
