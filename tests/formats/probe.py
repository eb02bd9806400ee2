# SPDX-License-Identifier: Apache-2.0
"""Talks to codec_probe, and spells values as docs/reference/formats.md says, without Leat's code."""
import datetime
import decimal
import json
import math
import struct
import subprocess

from harness import BUILD

TYPES = ["raw", "avro", "protobuf", "json_schema", "connect_json", "csv", "regex", "short", "int", "long", "float",
         "double"]
TEXTS = ["", "a", "null", "42", 'q"b\\s/', "\0\x01\n\r\t\x1f\x7f", "Zürich €", "\U0001f600", "x" * 200,
         "12345678", "123456789\"", "\\23456789", "1234567\x1f"]
decimal.getcontext().prec = 2000


class Refused(Exception):
    pass


class Probe:
    def __init__(self):
        program = BUILD / "tests" / "codec_probe"
        self.process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, command, number, data):
        data = data.encode() if isinstance(data, str) else data
        self.process.stdin.write(f"{command} {number} {data.hex()}\n".encode())
        self.process.stdin.flush()
        word, _, rest = self.process.stdout.readline().decode(errors="replace").rstrip("\n").partition(" ")
        if word == "error":
            raise Refused(rest)
        assert word in ("ok", "null"), f"the probe died at: {command} {data[:200]!r}"
        return bytes.fromhex(rest) if word == "ok" else None

    def schema(self, kind, text=""):
        self.ask("schema", TYPES.index(kind), text if isinstance(text, str | bytes) else json.dumps(text))

    def decode(self, data):
        text = self.ask("decode", 1, data)
        return text if text is None else text.decode()

    def encode(self, text):
        return self.ask("encode", 1, text)

    def close(self):
        self.process.communicate()
        assert self.process.returncode == 0


class Real:
    """Equals a JSON number that reads back to the same bits, and is no longer than it has to be."""

    def __init__(self, value, code):
        self.value, self.code = value, code

    def __eq__(self, found):
        if not math.isfinite(self.value):
            return found == ("NaN" if math.isnan(self.value) else "Infinity" if self.value > 0 else "-Infinity")
        digits = len(decimal.Decimal(found.text).normalize().as_tuple().digits)
        shortest = len(decimal.Decimal(repr(self.value)).normalize().as_tuple().digits)
        subnormal = abs(self.value) < 1e-37
        return (struct.pack(self.code, float(found.text)) == struct.pack(self.code, self.value)
                and (subnormal or digits <= min(shortest + 1, 9 if self.code == "f" else 17)))

    def __repr__(self):
        return repr(self.value)


class Number:
    """A JSON number with its exact text."""

    def __init__(self, text):
        self.text = str(text)

    def __eq__(self, other):
        return self.text == other.text if isinstance(other, Number) else NotImplemented

    def __repr__(self):
        return self.text


class Pairs(list):
    """A JSON object with the order of its members."""


def parse(text):
    return json.loads(text, parse_int=Number, parse_float=Number, object_pairs_hook=Pairs)


def random_integer(rng, bits, signed=True):
    low, high = (-(1 << bits - 1), (1 << bits - 1) - 1) if signed else (0, (1 << bits) - 1)
    return rng.choice([low, high, 0, rng.randint(low, high) >> rng.randrange(bits)])


def random_real(rng, code):
    value = rng.choice([0.0, -0.0, math.inf, -math.inf, math.nan, round(rng.uniform(-1e4, 1e4), rng.randrange(6)),
                        rng.random(), 10.0 ** rng.randint(-30, 30),
                        struct.unpack(code, rng.randbytes(struct.calcsize(code)))[0]])
    return math.nan if math.isnan(value) else struct.unpack(code, struct.pack(code, value))[0]


def decimal_number(unscaled, scale):
    return Number(format(decimal.Decimal(unscaled).scaleb(-scale).normalize(), "f"))


def java_bytes(integer):
    """What BigInteger.toByteArray gives."""
    return integer.to_bytes((integer if integer >= 0 else ~integer).bit_length() // 8 + 1, "big", signed=True)


def timestamp_text(stored, places, zone="Z"):
    seconds, fraction = divmod(stored, 10 ** places)
    try:
        moment = datetime.datetime.fromisoformat("1970-01-01") + datetime.timedelta(seconds=seconds)
    except OverflowError:
        return str(stored)
    return f"{moment.isoformat()}.{fraction:0{places}}{zone}"


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def zigzag(number):
    return varint(2 * number if number >= 0 else -2 * number - 1)
