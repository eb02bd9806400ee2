#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""properties.py FIRST_SEED COUNT: random files, read by `produce` and by Python's csv and json, must give the same records."""
import csv
import gzip
import io
import json
import random
import re
import sys

sys.dont_write_bytecode = True
from broker import Broker

NUMBER = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?")
OTHER_NUMERAL = re.compile(r"-?((0|[1-9]\d*),\d+([eE][-+]?\d+)?|[1-9]\d{0,2}([., ']\d{3})+([.,]\d+)?)")
PIECES = [*"abcxyz019", *",;|\t\"'\\ \n\r.-+e=@{}[]:", "\r\n", '""', "ü", "€", "語", "😀", "\x01", "\u2028"]
FILES = 8  # of each seed


class Number(str):
    """A number with its digits as they were written."""


def parse(text):
    def refuse(constant):
        raise ValueError(constant)

    return json.loads(text, parse_int=Number, parse_float=Number, parse_constant=refuse, object_pairs_hook=tuple)


def dump(value, blank=lambda: "", ascii_only=False):
    """Objects are tuples of pairs, which keeps their order."""
    def inner(item):
        return blank() + dump(item, blank, ascii_only) + blank()

    if isinstance(value, Number):
        return value
    if isinstance(value, tuple):
        return "{" + ",".join(f"{inner(name)}:{inner(item)}" for name, item in value) + blank() + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(inner, value)) + blank() + "]"
    return json.dumps(value, ensure_ascii=ascii_only)


def text_of(rng):
    return "".join(rng.choices(PIECES, k=rng.choice([0, 1, 2, 3, 8, 30])))


def number_of(rng):
    return Number(rng.choice(["", "-"]) + str(rng.randrange(10 ** rng.randint(1, 30))) + rng.choice(["", ".50", ".000001"])
                  + rng.choice(["", "", "e5", "E-400"]))


def value_of(rng, depth):
    kind = rng.randrange(6 if depth < 4 else 4)
    if kind == 4:
        return [value_of(rng, depth + 1) for _ in range(rng.randrange(4))]
    if kind == 5:
        return object_of(rng, depth + 1)
    return (text_of, text_of, number_of, lambda r: r.choice([None, True, False]))[kind](rng)


def object_of(rng, depth=0):
    return tuple((text_of(rng), value_of(rng, depth)) for _ in range(rng.randrange(5)))


def saved(rng, broker, name, text):
    data = rng.choice([text.encode(), text.encode("utf-8-sig"), text.encode("utf-16"), ("\ufeff" + text).encode("utf-16-be")])
    return broker.write_file(name + ".gz", gzip.compress(data)) if rng.random() < 0.3 else broker.write_file(name, data)


def column_values(cells):
    """What `--decimal plain` makes of the cells of one column."""
    words = [cell for cell in cells if cell and not NUMBER.fullmatch(cell)]
    has_code = any(re.fullmatch(r"0\d+|0e\d*[1-9]", cell) for cell in cells)
    has_exponent = any(re.fullmatch(r"\d+e\d+", cell) and NUMBER.fullmatch(cell) for cell in cells)
    is_text = has_code or (has_exponent and any(not OTHER_NUMERAL.fullmatch(word) for word in words))
    return [Number(cell) if NUMBER.fullmatch(cell) and not is_text else cell or None for cell in cells]


def csv_file(rng):
    """Python writes the file and reads it back. Returns the text and the objects."""
    separator = rng.choice(",;\t|")
    names = [f"c{i}" + rng.choice(["", " x", "ü", '"']) for i in range(rng.randint(2, 7))]
    out = io.StringIO()
    writer = csv.writer(out, delimiter=separator, quoting=rng.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL]))
    writer.writerow(names)
    for _ in range(rng.choice([1, 3, 20, 150])):
        writer.writerow([rng.choice([text_of, text_of, number_of, lambda r: number_of(r).replace(".", ",")])(rng) for _ in names])
    text = out.getvalue().replace("\r\n", rng.choice(["\r\n", "\n"]))
    text = text.rstrip("\r\n") if rng.random() < 0.3 else text
    rows = [row for row in csv.reader(io.StringIO(text, newline=""), delimiter=separator, strict=True)
            if "".join(row).strip(" \t")]
    columns = [column_values(cells) for cells in zip(*rows[1:], strict=True)]
    objects = [tuple(zip(rows[0], row, strict=True)) for row in zip(*columns, strict=True)]
    return rng.choice(["", "", "\n", "Report\n\n", f"Report{separator * (len(names) - 1)}\n"]) + text, objects


def json_file(rng):
    def blank():
        return rng.choice(["", "", "", " ", "\n", "\r\n\t"])

    items = [dump(object_of(rng), blank, rng.random() < 0.5) + blank() for _ in range(rng.choice([0, 1, 5, 40]))]
    return f"[{','.join(items)}]" if rng.random() < 0.5 else "".join(items), [parse(item) for item in items]


def local_csv_file(rng):
    """Each column has the numbers of another country, and one of its cells shows the decimal sign."""
    columns = []
    for _ in range(3):
        group, sign = rng.choice([".,", ",.", " ,", "'.", "\u00a0,"])
        numbers = [(rng.randrange(-10 ** 7, 10 ** 7) // 10 ** rng.randrange(7), rng.choice(["", "", ".5", ".125"]))
                   for _ in range(20)]
        numbers.insert(rng.randrange(20), (1234, ".25"))
        columns.append([(f"{whole:,}{fraction}".translate({ord(","): group, ord("."): sign}), Number(f"{whole}{fraction}"))
                        for whole, fraction in numbers])
    rows = list(zip(*columns, strict=True))
    return ("a;b;c\n" + "".join(";".join(cell for cell, _ in row) + "\n" for row in rows),
            [tuple(zip("abc", (number for _, number in row), strict=True)) for row in rows])


def check_reading(rng, broker, make, ending, *options):
    files = [make(rng) for _ in range(FILES)]
    done = broker.load(*[saved(rng, broker, f"{i}{ending}", text) for i, (text, _) in enumerate(files)], *options)
    assert done.returncode == 0, done.stderr
    expected = [item for _, objects in files for item in objects]
    for value, item in zip(broker.values(), expected, strict=True):
        assert dump(parse(value)) == dump(item), f"{value} is not {dump(item)}"
        assert not re.search(r"[ \t\r\n]", re.sub(r'"(\\.|[^"\\])*"', "", value)), f"{value} is not compact"


def check_damaged_json(rng, broker):
    """With one character changed, an array is accepted exactly if Python accepts it."""
    text = dump([object_of(rng) for _ in range(3)])
    at = rng.randrange(1, len(text))
    text = text[:at] + rng.choice(["", *'{}[]",:\\0 \n']) + text[at + rng.randrange(2):]
    try:
        items = parse(text)
        expected = [dump(item) for item in items] if all(isinstance(item, tuple) for item in items) else None
    except ValueError:
        expected = None
    done = broker.load(broker.write_file("damaged.json", text))
    assert done.returncode == (1 if expected is None else 0), f"{text}: {done.stderr}"
    assert [dump(parse(value)) for value in broker.values()] == (expected or []), text


def check_writing(rng, broker):
    def cell(value):
        if type(value) is str:
            return "'" + value if value.startswith(tuple("=+-@")) else value
        return "" if value is None else dump(value)

    names = list(dict.fromkeys(text_of(rng) for _ in range(rng.randint(1, 5))))
    rows = [{name: value_of(rng, 3) for name in (rng.sample(names, rng.randint(0, len(names))) if i else names)}
            for i in range(20)]
    assert broker.load(stdin="\n".join(dump(tuple(row.items())) for row in rows)).returncode == 0
    text = broker.dump("--format", "csv", "--from", str(broker.seen)).stdout.decode()
    broker.seen += len(rows)
    expected = [[cell(name) for name in names]] + [[cell(row.get(name)) for name in names] for row in rows]
    assert list(csv.reader(io.StringIO(text, newline=""), strict=True)) == expected, text


def main():
    first, count = int(sys.argv[1]), int(sys.argv[2])
    broker = Broker()
    for seed in range(first, first + count):
        rng = random.Random(seed)
        try:
            check_reading(rng, broker, csv_file, ".csv", "--decimal", "plain")
            check_reading(rng, broker, local_csv_file, ".csv")
            check_reading(rng, broker, json_file, ".json")
            check_damaged_json(rng, broker)
            check_writing(rng, broker)
        except (AssertionError, ValueError) as failure:
            failure.add_note(f"repeat with: {sys.argv[0]} {seed} 1")
            raise
    broker.close()
    print(f"{count} seeds with {count * FILES} CSV and {count * FILES} JSON files agree with Python")


if __name__ == "__main__":
    main()
