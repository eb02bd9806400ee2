# SPDX-License-Identifier: Apache-2.0
"""Writes the records of a source as different producers would: with local times, other shapes and other keys.

The rows that DuckDB gets stay the same. So only a wrong key excuses a job, which must then stop or warn for its PRIMARY KEY.
A value of another shape fails, so only a job of failing.py gets the `shapes` of a record.
"""
import datetime
import random
import re
import zoneinfo

from relations import TIMESTAMP

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
ZONES = ("Europe/Berlin", "America/St_Johns", "Pacific/Kiritimati")
PATTERN = "%d.%m.%Y %H:%M:%S.%f"
WARNINGS = {"key": "its PRIMARY KEY", "tombstone": "a stream has no deletions"}


def values_of(source):
    values = (record["value"] for record in source.records if record["row"] is not None)
    return [value["after"] if source.is_debezium else value for value in values]


def write_times(chance, source):
    names = [column.name for column in source.columns if column.type == TIMESTAMP]
    zone = zoneinfo.ZoneInfo(chance.choice(ZONES))
    option, write = chance.choice((
        (f"timestamp_zone = '{zone}'", lambda time: time.astimezone(zone).replace(tzinfo=None).isoformat(chance.choice("T "))),
        (f"timestamp_zone = '{zone}', timestamp_format = '{PATTERN}'", lambda time: time.astimezone(zone).strftime(PATTERN)),
        ("timestamp_unit = 'us'", lambda time: (time - EPOCH) // datetime.timedelta(microseconds=1))))
    source.options += (option,) * bool(names)
    for value in values_of(source):
        value |= {name: write(datetime.datetime.fromisoformat(value[name]).replace(tzinfo=datetime.UTC))
                  for name in names if value.get(name)}


def add_others(chance, source, name, values):
    for record in chance.sample(source.records, 2):
        record[name] = [*record.get(name, ()), chance.choice(values)]


def vary(source):
    """It has random numbers of its own, so that the rest of a seed does not depend on it."""
    chance = random.Random(repr([record["arrival"] for record in source.records]))
    if chance.random() < 0.3:
        write_times(chance, source)
    if not source.is_table and chance.random() < 0.2:
        source.flaws += ("tombstone",)
        add_others(chance, source, "others", [None])
    if not source.with_role("time") and chance.random() < 0.4:  # With a time column, such a record fails for its time.
        add_others(chance, source, "shapes", ['[{"a": 1}]', '"{\\"a\\": 1}"', "7", "null"])
    if source.is_table and chance.random() < 0.3:
        for value in values_of(source):
            del value[chance.choice(source.key)]
    elif source.is_table and chance.random() < 0.06:
        source.flaws += ("key",)
        for record in source.records:
            record["sent_key"] = str(100 + len(record["key"]) % 2)


def has_wrong_key(job):
    return any("key" in source.flaws for source in job.sources)


def wrong_warning(job, log):
    """Returns what is wrong with the warnings on the sources, or None. A wrong key may stop a run before the other flaws."""
    if has_wrong_key(job):
        return None if WARNINGS["key"] in log or "their PRIMARY KEY" in log else f"no warning of the key:\n{log[-1000:]}"
    log = re.sub("(skipped|dead letter for) .*: source .*", "", log)  # These lines report failed records.
    for source in job.sources:
        said = "".join(re.findall(f'source "{source.name}": .*', log))
        for flaw, words in WARNINGS.items():
            if (flaw in source.flaws) != (words in said):
                return f"{source.name} has the flaws {source.flaws}, but warns: {said}"
    return None
