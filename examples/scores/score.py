# SPDX-License-Identifier: Apache-2.0
"""Scores an earthquake by its mean distance to the three nearest other known ones."""
import csv
import pathlib
from typing import Any

import numpy as np  # type: ignore[import-not-found, unused-ignore]

known: dict[str, Any] = {}

def points(quakes: list[Any]) -> Any:
    lat, lon = np.radians([(float(quake["latitude"]), float(quake["longitude"])) for quake in quakes]).T
    return np.column_stack((np.cos(lat) * np.cos(lon), np.cos(lat) * np.sin(lon), np.sin(lat)))

def init(args: dict[str, str]) -> None:
    with open(pathlib.Path(__file__).parent / args["known"], encoding="utf-8") as file:
        quakes = list(csv.DictReader(file))
    known.update(points=points(quakes), ids=np.array([quake["id"] for quake in quakes]))

def prepare(records: list[Any]) -> Any:
    quakes = [record.value for record in records]
    km = 6371 * np.arccos(np.clip(points(quakes) @ known["points"].T, -1, 1))
    km[np.array([[quake["id"]] for quake in quakes]) == known["ids"]] = np.inf
    return np.partition(km, 2)[:, :3].mean(axis=1).tolist()

def process(record: Any, ctx: Any) -> None:
    ctx.emit({"id": record.value["id"], "place": record.value["place"], "km": round(record.answer, 1)})
