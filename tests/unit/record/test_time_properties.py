#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The time reader against Python's datetime, zoneinfo and decimal.

Arguments: the program test_time_lines, and N to try every Nth zone.
"""
import datetime as dt
import decimal
import math
import random
import subprocess
import sys
import zoneinfo

rng = random.Random(1)
decimal.getcontext().prec = 80
EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.timezone.utc)
STEP = int(sys.argv[2])
cases = []


def add(text, moment, zone="-", pattern="-"):
    cases.append((f"0|{zone}|{pattern}|{text}", (moment - EPOCH) // dt.timedelta(milliseconds=1)))


for name in sorted(n for n in zoneinfo.available_timezones() if n[0].isupper())[::STEP]:
    zone = zoneinfo.ZoneInfo(name)
    for year in (rng.randint(1900, 2037), rng.randint(2037, 2040), rng.randint(2041, 9990)):
        days = [dt.datetime(year, 1, 1, tzinfo=zone) + dt.timedelta(days=d) for d in range(366)]
        changes = [a for a, b in zip(days, days[1:], strict=False) if a.utcoffset() != b.utcoffset()]
        # Every half hour of a day with a change meets its gap or fold.
        for day in changes + [rng.choice(days)]:
            for half in range(49):
                local = day + dt.timedelta(minutes=30 * half, milliseconds=-rng.randrange(2))
                add(local.replace(tzinfo=None).isoformat(), local, name)

STANDARD = ["%Y-%m-%dT%H:%M:%S.%f%z", "%Y%m%dT%H%M%S%z", "%Y-%m-%d %H:%M%z[Europe/Berlin]",
            "%a, %d %b %Y %H:%M:%S %z", "[%d/%b/%Y:%H:%M:%S %z]", "%a %b %d %H:%M:%S %z %Y",
            "%G-W%V-%uT%H:%M%z", "%Y-%jT%H:%M:%S%z"]
OTHER = ["%m/%d/%y %I:%M:%S.%f %p %z", "%A %d. %B %Y %H%z", "%Y %U %w %z", "%Y %W %u %z"]
for _ in range(1000 // STEP):
    offset = dt.timezone(dt.timedelta(minutes=rng.randint(-1439, 1439)))
    moment = (EPOCH + dt.timedelta(microseconds=rng.randrange(-10**16, 25 * 10**16))).astimezone(offset)
    for pattern in STANDARD + OTHER:
        text = moment.strftime(pattern)
        meant = dt.datetime.strptime(text, pattern)
        add(text, meant, pattern=pattern)
        if pattern in STANDARD:
            add(text, meant)
    number = f"{rng.randint(-10**10, 10**10)}.{rng.randrange(10**20)}e{rng.randint(-9, 4)}"
    for unit, places in enumerate((0, 3, 0, -3, -6)):
        cases.append((f"{unit}|-|-|{number}", math.floor(decimal.Decimal(number).scaleb(places))))

lines = "".join(line + "\n" for line, _ in cases)
found = subprocess.run([sys.argv[1]], input=lines, stdout=subprocess.PIPE, text=True, check=True).stdout
wrong = [f"{line}: expected {ms}, found {got}"
         for (line, ms), got in zip(cases, found.splitlines(), strict=True) if got != str(ms)]
print(f"{len(cases)} times, {len(wrong)} wrong", *wrong[:10], sep="\n")
sys.exit(1 if wrong or len(cases) < 50000 // STEP else 0)
