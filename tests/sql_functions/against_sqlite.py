#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""against_sqlite.py SEED COUNT: the functions of SQLite that Leat computes itself give SQLite's results, or a mismatch."""
import json
import random
import re
import sqlite3
import sys

import probe

FORMS = [
    *(name + "(<number>)" for name in ("abs", "sign", "round", "floor", "ceil", "trunc", "sqrt", "ln", "exp", "sin", "acos",
                                       "degrees", "radians", "log", "log2")),
    "round(<small> / 7.0, abs(<small>))", "mod(<small>, <small>)", "power(<number>, <small>)", "atan2(<number>, <number>)",
    *(name + "(<text>)" for name in ("length", "trim")),
    *(name + "(<text>, <text>)" for name in ("trim", "ltrim", "rtrim", "instr")),
    "substr(<text>, <small>)", "substr(<text>, <small>, <small>)", "replace(<text>, <text>, <text>) || ''",
    "printf('%d %s', <number>, <text>)", "printf('%s', <text>)", *["printf(<conversion>, <number>)"] * 3,
    *["<text> LIKE <like>", "<text> LIKE <like> ESCAPE <escape>"] * 4, "<text> GLOB replace(<like>, '%', '*')",
    *(start + end for start in ("date(", "time(", "datetime(", "unixepoch(", "julianday(", "strftime(<format>, ")
      for end in ("<time>)", "<time>, <modifier>)", "<time>, <modifier>, <modifier>)", "<seconds>, 'unixepoch')",
                  "<seconds>, 'unixepoch', <modifier>)")),
]
ODD = ["NULL", "'12'", "' 2.0 '", "'2x'", "''", "x'61'", "2.5", "-7"]


def argument(rng, kind):
    if kind in ("number", "text", "like") and rng.random() < 0.1:
        return rng.choice(ODD)
    day = f"{rng.choice([1500, 1969, 1970, 2023, 2024, 9998])}-{rng.randint(1, 12):02}-{rng.randint(1, 31):02}"
    clock = rng.choice(["T00:00", " 23:59:59", "T12:30:05.25", "T07:08:59.9986"]) + rng.choice(["", "Z", "+05:30", " -08:00"])
    return probe.literal(rng.choice({
        "number": [rng.randint(-20, 1000), rng.randint(-999, 999) / 8],
        "small": range(-7, 8),
        "seconds": [rng.randrange(-10**9, 4 * 10**9), rng.randrange(3 * 10**11)],
        "text": ["".join(rng.choices("aaaAbäÄ東 %_", k=rng.randrange(6)))],
        "like": ["".join(rng.choices("aAbä%%%__", k=rng.randrange(6)))],
        "conversion": ["%05d", "<%-4d>", "%+d", "%.2f", "%8.3f", "%f", "%99d", "%.70f", "%0-3d", "%1..d", "%d%%", "%d%", "%5s"],
        "escape": "bä%_",
        "time": [day, day + clock, day + clock, "10:30", "soon", 2460431.25],
        "modifier": ["+1 month", "start of day", "weekday 0", "later", "start of month", "+1 day", "-90 minutes",
                     "999999 HOURS", "-0 seconds", "+1.5 days", "+2  hours", "+1day", "+-1 day", "+999999 days"],
        "format": ["%Y-%m-%d %H:%M:%S", "%j %w %W %%", "%s", "%f", "%J", "plain"],
    }[kind]))


def main():
    rng, sqlite = random.Random(int(sys.argv[1])), sqlite3.connect(":memory:")
    calls = [re.sub(r"<(\w+)>", lambda match: argument(rng, match[1]), rng.choice(FORMS)) for _ in range(int(sys.argv[2]))]
    sqlite.execute("PRAGMA case_sensitive_like = ON")
    cases = [f"quote({call})" for call in calls]
    faults, mismatches = [], 0
    for call, sql, answer in zip(calls, cases, probe.evaluate((sql, {}) for sql in cases), strict=True):
        (right,) = sqlite.execute(f"SELECT {sql}").fetchone()
        if answer.outcome in ("failed", "refused"):
            mismatches += 1
        elif json.loads(answer.json) != right:
            faults.append(f"{call}: {answer}, not {right}")
    assert mismatches < len(cases) / 3, mismatches
    probe.finish(faults, len(cases))


if __name__ == "__main__":
    main()
