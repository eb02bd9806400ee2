# SPDX-License-Identifier: Apache-2.0
"""avro_properties.py FIRST_SEED COUNT: random Avro schemas and records, in both directions, judged by fastavro."""
import base64
import decimal
import io
import random
import sys
import uuid

import fastavro
from probe import (
    TEXTS,
    Number,
    Pairs,
    Probe,
    Real,
    decimal_number,
    java_bytes,
    parse,
    random_integer,
    random_real,
    timestamp_text,
)

NUMBERS = ["int", "long", "float", "double", "decimal", "fixed_decimal"]
STRINGS = ["string", "bytes", "fixed", "enum", "uuid", "date", "time", "timestamp"]
UNITS = {"millis": 3, "micros": 6, "nanos": 9}


class Maker:
    """Each method gives a schema, and a function that draws a datum for fastavro with the JSON that it stands for."""

    def __init__(self, rng):
        self.rng, self.count, self.named = rng, 0, []

    def name(self):
        self.count += 1
        return f"{self.rng.choice(['a', 'a.b', 'c'])}.N{self.count}"

    def make(self, depth, kind=None):
        if kind is None and self.named and self.rng.random() < 0.1:
            return self.rng.choice(self.named)
        kinds = ["null", "boolean", *NUMBERS, *STRINGS] + ["record", "array", "map", "union"] * (3 if depth else 0)
        kind = kind or self.rng.choice(kinds)
        schema, draw = getattr(self, f"make_{kind}")(depth - 1)
        if isinstance(schema, dict) and "name" in schema:
            self.named.append((schema["name"], draw))
        return schema, draw

    def drawn(self, datum, spell):
        def draw():
            value = datum()
            return value, spell(value)
        return draw

    def make_null(self, _):
        return "null", lambda: (None, None)

    def make_boolean(self, _):
        return "boolean", self.drawn(lambda: self.rng.random() < 0.5, bool)

    def make_int(self, _):
        return "int", self.drawn(lambda: random_integer(self.rng, 32), Number)

    def make_long(self, _):
        return {"type": "long", "logicalType": "other"}, self.drawn(lambda: random_integer(self.rng, 64), Number)

    def make_float(self, _):
        return "float", self.drawn(lambda: random_real(self.rng, "f"), lambda value: Real(value, "f"))

    def make_double(self, _):
        return "double", self.drawn(lambda: random_real(self.rng, "d"), lambda value: Real(value, "d"))

    def make_string(self, _):
        return "string", self.drawn(lambda: self.rng.choice(TEXTS), str)

    def make_bytes(self, _):
        return "bytes", self.drawn(lambda: self.rng.randbytes(self.rng.randrange(70)), to_base64)

    def make_fixed(self, _):
        size = self.rng.randint(1, 9)
        return ({"type": "fixed", "name": self.name(), "size": size},
                self.drawn(lambda: self.rng.randbytes(size), to_base64))

    def make_enum(self, _):
        symbols = [f"S{i}" for i in range(self.rng.randint(1, 80))]
        return ({"type": "enum", "name": self.name(), "symbols": symbols},
                self.drawn(lambda: self.rng.choice(symbols), str))

    def make_uuid(self, _):
        if self.rng.random() < 0.5:
            return ({"type": "string", "logicalType": "uuid"},
                    self.drawn(lambda: uuid.UUID(bytes=self.rng.randbytes(16)), str))
        return ({"type": "fixed", "name": self.name(), "size": 16, "logicalType": "uuid"},
                self.drawn(lambda: self.rng.randbytes(16), lambda value: str(uuid.UUID(bytes=value))))

    def make_decimal(self, _, fixed=False):
        precision = self.rng.choice([1, 9, 18, 38, 90, 1000])
        scale = self.rng.randint(0, precision)
        schema = {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}
        if fixed:
            schema |= {"type": "fixed", "name": self.name(), "size": precision // 2 + 1}

        def draw():
            most = 10 ** self.rng.randint(1, precision) - 1
            unscaled = self.rng.choice([0, most, -most, max(-128, -most), self.rng.randint(-most, most)])
            data = unscaled.to_bytes(schema["size"], "big", signed=True) if fixed else java_bytes(unscaled)
            number = decimal_number(unscaled, scale)
            assert read(schema, write(schema, data)) == decimal.Decimal(number.text)
            return data, number
        return schema, draw

    def make_fixed_decimal(self, depth):
        return self.make_decimal(depth, fixed=True)

    def make_date(self, _):
        def spell(days):
            text = timestamp_text(days * 86400_000, 3)
            return text[:10] if text.endswith("Z") else str(days)
        return {"type": "int", "logicalType": "date"}, self.drawn(lambda: random_integer(self.rng, 32), spell)

    def make_time(self, _):
        unit, kind = self.rng.choice([("millis", "int"), ("micros", "long")])
        day = 86400 * 10 ** UNITS[unit]
        return {"type": kind, "logicalType": f"time-{unit}"}, self.drawn(
            lambda: self.rng.choice([-1, 0, day - 1, day, self.rng.randrange(day)]),
            lambda value: timestamp_text(value, UNITS[unit], "")[11:] if 0 <= value < day else str(value))

    def make_timestamp(self, _):
        unit, local = self.rng.choice(list(UNITS)), self.rng.random() < 0.3
        return {"type": "long", "logicalType": f"{'local-' if local else ''}timestamp-{unit}"}, self.drawn(
            lambda: random_integer(self.rng, 64), lambda value: timestamp_text(value, UNITS[unit], "" if local else "Z"))

    def make_array(self, depth):
        schema, item = self.make(depth)

        def draw():
            items = [item() for _ in range(self.rng.choice([0, 1, 3, 3 if depth else 70]))]
            return [datum for datum, _ in items], [text for _, text in items]
        return {"type": "array", "items": schema}, draw

    def make_map(self, depth):
        schema, item = self.make(depth)
        return {"type": "map", "values": schema}, lambda: members(
            {key: item for key in self.rng.sample(TEXTS, self.rng.randrange(4))})

    def make_record(self, depth):
        fields = {f"f{i}": self.make(depth) for i in self.rng.sample(range(20), self.rng.randint(1, 7))}
        schema = {"type": "record", "name": self.name(),
                  "fields": [{"name": name, "type": made[0]} for name, made in fields.items()]}
        return schema, lambda: members({name: made[1] for name, made in fields.items()})

    def make_union(self, depth):
        """Its branches differ in their JSON, so the encoder has one right choice."""
        rng = self.rng
        kinds = rng.sample(["null", "boolean", rng.choice(["int", "long", "fixed_decimal"]),
                            rng.choice(["string", "bytes", "enum"]), "array", "record", "record"], rng.randint(1, 4))
        branches = [self.make(max(depth, 1), kind) for kind in kinds]

        def draw():
            schema, item = rng.choice(branches)
            datum, text = item()
            name = schema if isinstance(schema, str) else schema.get("name", schema["type"])
            if isinstance(text, Pairs) and kinds.count("record") > 1:
                text = Pairs([("@type", name), *text])
            return (name, datum), text
        return [schema for schema, _ in branches], draw


def members(draws):
    drawn = {name: draw() for name, draw in draws.items()}
    return {name: datum for name, (datum, _) in drawn.items()}, Pairs((name, text) for name, (_, text) in drawn.items())


def to_base64(data):
    return base64.b64encode(data).decode()


def write(schema, datum):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, datum)
    return out.getvalue()


def read(schema, data):
    return fastavro.schemaless_reader(io.BytesIO(data), schema)


def main():
    first, count = int(sys.argv[1]), int(sys.argv[2])
    probe = Probe()
    for seed in range(first, first + count):
        schema, draw = Maker(random.Random(seed)).make(3, "record")
        probe.schema("avro", schema)
        parsed = fastavro.parse_schema(schema)
        for _ in range(5):
            datum, expected = draw()
            data = write(parsed, datum)
            text = probe.decode(data)
            assert expected == parse(text), f"seed {seed}: {schema}\n{expected}\n{text}"
            assert probe.encode(text) == data, f"seed {seed}: {schema}\n{text}"
    probe.close()
    print(f"{count} schemas with {5 * count} records agree with fastavro")


if __name__ == "__main__":
    main()
