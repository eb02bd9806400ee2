#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""train.py PROGRAM: runs the jobs from which the compiler learns which code is hot. scripts/package calls it.

A job in JSON and one in SQL track random parcels, and `topology try` runs a third on a CSV file of weighings.
No benchmark measures these jobs or their input.
"""

import datetime
import json
import random
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

SCANS = 60000
SCANS_A_PARCEL = 6
START_MS = 1750000000000
STEP_MS = 20
WORDS = ["left", "at", "the", "door", "fragile", "ring", "twice", "second", "floor", "neighbour", "signed"]


def record(key: int, time_ms: int, value: dict[str, object]) -> str:
    """Most producers write JSON without spaces."""
    text = json.dumps(value, ensure_ascii=False, separators=(",", ":") if key % 10 else None)
    return json.dumps({"key": str(key), "timestamp_ms": time_ms, "value": text}) + "\n"


def parcels(dice: random.Random) -> Iterator[str]:
    for number in range(SCANS // SCANS_A_PARCEL):
        time_ms = START_MS + number * SCANS_A_PARCEL * STEP_MS
        time = datetime.datetime.fromtimestamp(time_ms / 1000, datetime.UTC).isoformat()
        yield record(number, time_ms, {"time": time, "recipient": f"customer {dice.randrange(5000)}", "size": [30, 20, 10],
                                       "city": dice.choice(["Lyon", "Porto", "Malmö", "Leeds", 'The "Docks"'])})


def scans(dice: random.Random) -> Iterator[str]:
    for number in range(SCANS):
        time_ms, parcel = START_MS + number * STEP_MS, max(0, number // SCANS_A_PARCEL - dice.randrange(300))
        value: dict[str, object] = {
            "parcel": {"id": parcel, "grams": dice.randrange(12000) if number % 20 else None},
            "depot": f"{dice.choice(['north', 'south'])}-{dice.randrange(100)}", "driver": dice.randrange(800),
            "status": dice.choice(["accepted", "sorted", "loaded", "delivered"]), "fee": dice.randrange(4000) / 100,
            "scanned_ms": time_ms, "note": " ".join(dice.choices(WORDS, k=dice.randrange(25)))}
        if number % 15 == 0:
            value["express"] = True
        yield record(parcel, time_ms, value)


def weighings(dice: random.Random) -> Iterator[str]:
    yield "scale,grams,checked,note,weighed\n"
    for number in range(SCANS // 3):
        time = datetime.datetime.fromtimestamp(START_MS // 1000 + number, datetime.UTC).isoformat()
        note = ", ".join(dice.choices(WORDS, k=dice.randrange(3)))
        yield f'scale {dice.randrange(40)},{dice.randrange(120000) / 10},{dice.randrange(2)},"{note}",{time}\n'


def main() -> None:
    program, dice = Path(sys.argv[1]).resolve(), random.Random(1)
    with tempfile.TemporaryDirectory(prefix="leat-training.") as work:
        job = shutil.copy(Path(__file__).with_name("topology.json"), work)

        def call(command: str, *arguments: str, lines: str = "") -> None:
            subprocess.run([program, command, job, *arguments], input=lines, text=True, cwd=work, check=True)

        for topic in "parcels", "scans", "results", "copies":
            call("topics", "create", topic, "--partitions", "2")
        call("produce", "parcels", "--format", "json", lines="".join(parcels(dice)))
        call("produce", "scans", "--format", "json", lines="".join(scans(dice)))
        call("run", "--until-end", "--close-windows")
        in_sql = shutil.copy(Path(__file__).with_name("depots.sql"), work)
        subprocess.run([program, "run", in_sql, "--until-end"], cwd=work, check=True)
        file = Path(work) / "weighings.csv"
        file.write_text("".join(weighings(dice)))
        subprocess.run([program, "try", Path(__file__).with_name("weighings.json"), file], stdout=subprocess.DEVNULL, check=True)


if __name__ == "__main__":
    main()
