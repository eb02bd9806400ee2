#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tests/examples/scores.py [FILE]: runs examples/scores, and compares its results with the haversine formula in plain Python.

FILE is a feed of the USGS that takes the place of input.csv. The commands of the README fetch NumPy from PyPI.
"""
import csv
import json
import math
import pathlib
import shutil
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import harness

import examples


def km_between(here, there):
    north, east = (math.sin((there[i] - here[i]) / 2) ** 2 for i in (0, 1))
    return 2 * 6371 * math.asin(math.sqrt(north + math.cos(here[0]) * math.cos(there[0]) * east))


def main():
    with harness.Job(file="topology.json") as job:
        shutil.copytree(harness.ROOT / "examples" / "scores", job.folder, dirs_exist_ok=True)
        readme = job.folder / "README.md"
        if sys.argv[1:]:
            job.write_file("input.csv", pathlib.Path(sys.argv[1]).read_bytes())
            examples.run_shell(examples.readme_commands(readme), job.folder, harness.BUILD)
        else:
            examples.follow(readme.read_text(encoding="utf-8"), job.folder, harness.BUILD)
        rows = csv.DictReader((job.folder / "input.csv").read_text(encoding="utf-8").splitlines())
        places = {row["id"]: (math.radians(float(row["latitude"])), math.radians(float(row["longitude"]))) for row in rows}
        scores = [json.loads(record["value"]) for record in job.consume("scores")]
    assert sorted(score["id"] for score in scores) == sorted(places)
    for score in scores:
        nearest = sorted(km_between(places[score["id"]], place) for name, place in places.items() if name != score["id"])[:3]
        assert abs(sum(nearest) / 3 - score["km"]) < 0.051, f"{score} should have {sum(nearest) / 3}"
    print(f"all {len(scores)} scores are right; the highest is {max(scores, key=lambda score: score['km'])}")


if __name__ == "__main__":
    main()
