#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the cases of edge_cases.txt. Then it gives each function extreme arguments, at which none may crash or hang."""
import itertools
import math
import pathlib
import random
import re

import every_kind
import probe

FIELDS = {"word": "soon", "ms": 1714550400250, "n": 7, "day": "2024-05-11", "at": "2024-05-01 10:00:00", "tags": ["b", "a", "b"],
          "labels": {"app.tier": "web", "404": True, "word": 1, "app": {"id": [7]}}}
INTEGERS = ["0", "-1", "9223372036854775807", "(-9223372036854775807 - 1)"]
TEXTS = ["''", "'ä%'", "CAST(x'e200c3' AS TEXT)", r"'\'"]
EXTREMES = {"i": INTEGERS, "n": [*INTEGERS, "1e999", "-1e-300"], "t": TEXTS, "s": TEXTS, "a": ["'[]'", "'[null, [{}]]'"],
            "d": ["'0000-01-01'", "'9999-12-31T23:59:59.999999Z'"], "j": ["'{}'", "'null'", "'[]'"],
            "v": ["'1 us'", "'2000000000 days'", "'2000000000 months'"], "u": ["'us'", "'week'", "'decade'"],
            "z": ["'Pacific/Kiritimati'"]}


def listed_cases():
    for line in pathlib.Path(__file__).with_suffix(".txt").read_text("utf-8").splitlines():
        if line and not line.startswith("#"):
            sql, result, outcome, words = re.fullmatch("(.*) => (.*?) ?(?:(failed|refused): (.*))?", line).groups()
            yield f"ARRAY[{sql}]", outcome or "silent", f"[{result}]" if result else "null", words or ""


def extreme_calls():
    rng, anything = random.Random(1), list(itertools.chain(*EXTREMES.values()))
    for row in probe.table():
        name, letters = row.names.split()[0], re.sub("[?*]", "", row.arguments)
        choices = [EXTREMES.get(letter, anything) for letter in every_kind.STRICTER.get(name, letters)[:len(letters)]]
        for _ in range(min(math.prod(map(len, choices)), 12)):
            yield every_kind.spell(row, name, list(map(rng.choice, choices)))


def main():
    cases, calls = list(listed_cases()), list(extreme_calls())
    answers = probe.evaluate((case[0], FIELDS) for case in cases)
    faults = [f"{case}: {answer}" for case, answer in zip(cases, answers, strict=True)
              if answer[:2] != case[1:3] or case[3] not in answer.message]
    answers = probe.evaluate((sql, {}) for sql in calls)
    faults += [f"{sql}: {answer}" for sql, answer in zip(calls, answers, strict=True) if answer.outcome == "stopped"]
    probe.finish(faults, len(cases) + len(calls))


if __name__ == "__main__":
    main()
