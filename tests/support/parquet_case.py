# SPDX-License-Identifier: Apache-2.0
"""Random columns and values for the tests of Parquet, and a test case that writes them and reads them back."""
import datetime
import decimal
import json
import math
import random
import struct

import duckdb
import harness

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
DAY_US, FIRST_DAY, LAST_DAY = 86400 * 10**6, -719161, 2932895
UNITS_US = {"days": DAY_US, "s": 10**6, "ms": 1000, "us": 1, "ns": decimal.Decimal("0.001")}
TYPES = ["boolean", "long", "double", "decimal", "decimal(9,2)", "decimal(18,18)", "text", "json", "date", "timestamp",
         *(f"{kind}({unit})" for kind in ("date", "timestamp") for unit in UNITS_US)]
DATABASE = duckdb.connect(config={"autoinstall_known_extensions": False})


def draw_integer(source, low, high):
    return source.choice([low, high, 0, -1, source.randint(low, high), source.randint(low, high)])


def draw_time(source, kind, unit):
    step = DAY_US if kind == "date" or unit == "days" else 1
    us = draw_integer(source, FIRST_DAY * DAY_US // step, LAST_DAY * DAY_US // step) * step
    time = EPOCH + datetime.timedelta(microseconds=us)
    if unit:
        return str(decimal.Decimal(us) / UNITS_US[unit]), time.date() if kind == "date" else time
    zone = datetime.timezone(datetime.timedelta(minutes=source.choice([0, 330, -480])))
    value = time.date() if kind == "date" else time.astimezone(zone)
    return f'"{value.isoformat()}"', value


def draw_value(source, column):
    """Returns a JSON text, and what a reader must give for it."""
    kind, _, detail = column.rstrip(")").partition("(")
    if kind in ("date", "timestamp"):
        return draw_time(source, kind, detail)
    if kind == "decimal":
        precision, scale = map(int, detail.split(","))
        value = decimal.Decimal(draw_integer(source, 1 - 10**precision, 10**precision - 1)).scaleb(-scale)
        return format(value, source.choice("fe")), value
    text = "".join(source.choices('ab "\\\n\0é東😀', k=source.choice([0, 3, 200])))
    real = struct.unpack("d", source.randbytes(8))[0]
    value = source.choice({
        "boolean": [True, False], "long": [draw_integer(source, -2**63, 2**63 - 1)], "text": [text],
        "double": [real if math.isfinite(real) else 0, round(source.uniform(-1e4, 1e4), source.randrange(13)),
                   source.choice([5e-324, 1.7976931348623157e308, -0.0, 2**53, 10**22])],
        "json": [text, [1, {"a": None}], {}, 10**30, False]}[kind])
    written = json.dumps(value, ensure_ascii=source.random() < 0.5)
    return written, written if kind == "json" else value


def draw_table(seed, row_count):
    """Returns the items of `parquet`, the values, and the rows. An even seed has every type."""
    source = random.Random(seed)
    columns = []
    for index, kind in enumerate(TYPES if seed % 2 == 0 else source.choices(TYPES, k=source.randint(1, 17))):
        precision = source.randint(1, 18)
        columns.append((source.choice(["c", "first name ", "é.", "n (kg)"]) + str(index),
                        f"decimal({precision},{source.randint(0, precision)})" if kind == "decimal" else kind,
                        source.choice([0, 0.3, 0.3, 1 if seed % 2 else 0.8])))
    values, rows = [], []
    for _ in range(row_count):
        cells = {name: ("null", None) if source.random() < nulls else draw_value(source, kind) for name, kind, nulls in columns}
        fields = [f"{json.dumps(name)}:{text}" for name, (text, _) in cells.items() if text != "null" or source.random() < 0.5]
        source.shuffle(fields)
        values.append("{" + ",".join(fields) + "}")
        rows.append({name: value for name, (_, value) in cells.items()})
    return [f"{name} {kind}" for name, kind, _ in columns], values, rows


def read_with_duckdb(path):
    """DuckDB needs pytz to return an instant, so that passes as a number."""
    table = DATABASE.read_parquet(str(path), hive_partitioning=False)
    times = {name for name, kind in zip(table.columns, table.types, strict=True) if str(kind) == "TIMESTAMP WITH TIME ZONE"}
    names = table.columns
    rows = table.project(",".join(f'epoch_us("{name}")' if name in times else f'"{name}"' for name in names)).fetchall()
    return [{name: EPOCH + datetime.timedelta(microseconds=cell) if name in times and cell is not None else cell
             for name, cell in zip(names, row, strict=True)} for row in rows]


class Case(harness.TestCase):
    readers = (read_with_duckdb,)

    def write(self, columns, keys=None, feed="in", **params):
        sink = {"from": feed, "use": "files", "params": {"folder": "out", "parquet": columns, **params}}
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}}, "sinks": {"lake": sink}, **(keys or {})})

    def load(self, values, code=0):
        self.job.create_topics()
        self.job.produce("in", [{"value": value} for value in values])
        return self.job.run(code=code)

    def paths(self):
        return sorted(self.job.folder.rglob("*.parquet"))

    def assert_rows(self, rows):
        for read in self.readers:
            for found, row in zip((row for path in self.paths() for row in read(path)), rows, strict=True):
                self.assertEqual(found, row)

    def check_seed(self, seed, row_count):
        with self.subTest(seed=seed), harness.Job() as self.job:
            columns, values, rows = draw_table(seed, row_count)
            self.write(columns, compression=("zstd", "gzip", "none")[seed % 3])
            self.load(values)
            self.assert_rows(rows)
