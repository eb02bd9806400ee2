# SPDX-License-Identifier: Apache-2.0
"""The size of an input, and its records."""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

START_MS, STEP_MS = 1_714_521_600_000, 10


@dataclass(frozen=True)
class Size:
    records: int
    keys: int = 1000
    fields: int = 0  # A row has so many further columns.
    items: int = 0  # Its array and its text have so many items.
    partitions: int = 2
    steps: int = 100  # So many windows overlap, or so many rows are in a frame or a ranking.

    @property
    def columns(self) -> list[str]:
        return [f"column_{i:03}" for i in range(self.fields)]

    @property
    def cells(self) -> int:
        return self.records * max(self.fields, self.items, 1)


def sizes(dimension: str, records: int) -> tuple[Size, Size]:
    """Returns the usual size, and ten times as much. Only `records` makes the input as a whole larger."""
    usual = Size(records)
    if dimension == "records":
        return Size(records // 5), Size(2 * records)
    if dimension in ("fields", "items"):
        return Size(records // 4, **{dimension: 39}), Size(records // 40, **{dimension: 390})
    return usual, replace(usual, **{dimension: 10 * getattr(usual, dimension)})


def row(size: Size, number: int) -> dict[str, Any]:
    """The further columns come in falling order, so they differ from each declaration."""
    key = number * 7919 % size.keys
    made = {"id": number, "k": key, "g": key // 2, "x": number * 31 % 9973, "t": START_MS + number * STEP_MS}
    cells = {name: number % 1000 + i for i, name in enumerate(reversed(size.columns))}
    items = [{"sku": f"s{(number + i) % 500}", "qty": i % 9} for i in range(size.items)]
    return made | cells | ({"items": items, "body": " ".join(str(item["sku"]) for item in items)} if items else {})


def record(key: object, value: dict[str, Any], is_deleted: bool = False) -> dict[str, Any]:
    text = None if is_deleted else json.dumps(value, separators=(",", ":"))
    return {"key": str(key), "timestamp_ms": value["t"], "value": text}


def keyed_rows(size: Size) -> Iterator[dict[str, Any]]:
    for number in range(size.records):
        value = row(size, number)
        yield record(value["k"], value)


def changing_rules(size: Size) -> Iterator[dict[str, Any]]:
    """The table always has ten rows, of which one is deleted and one added for every tenth record."""
    for number in range(size.records // 10 + 1):
        value = row(size, 10 * number)
        yield record(number, value)
        if number >= 10:
            yield record(number - 10, value, is_deleted=True)


# A job reads those of these topics that it has: a stream, two tables, and a broadcast table.
TOPICS: dict[str, Callable[[Size], Iterator[dict[str, Any]]]] = {
    "s": keyed_rows, "a": keyed_rows, "b": keyed_rows, "rules": changing_rules}
