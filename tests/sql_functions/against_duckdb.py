#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""against_duckdb.py SEED COUNT: random, well-typed expressions give DuckDB's results, without a warning.

Leat reads most values from the fields of a JSON record, where times are texts. DuckDB gets them as typed literals.
"""
import datetime
import json
import math
import random
import re
import sys

import duckdb
import probe

# <type> stands for an expression of that type, or for one of WORDS. A pair has Leat's spelling and then DuckDB's.
FORMS = {
    "int": [
        "<int> + <int>", "<int> - <int>", "<int> * <small>", "<int> % 7", "- <int>", "abs(<int>)", "sign(<money>)::bigint",
        "<money>::bigint", "CAST(round(<money>, 2) * 100 AS BIGINT)", "<bool>::int", "<int>::text::bigint",
        "TRY_CAST(<numeral> AS BIGINT)", "length(<text>)", "strlen(<text>)", "strpos(<text>, <part>)", "instr(<text>, <part>)",
        "position(<part> IN <text>)", "ascii(<text>)", "len(<list>)", "array_length(<list>)", "list_position(<list>, <part>)",
        "EXTRACT(<field> FROM <time>)", "date_part('<field>', <time>)", "year(<time>)", "week(<time>)", "second(<time>)",
        "<date> - <date>", "date_diff('<unit>', <timestamp>, <timestamp>)", "date_diff('<unit>', <date>, <date>)",
        ("timestampdiff(<unit>, <timestamp>, <timestamp>)", "date_sub('{}', {}, {})"), ("div(<int>, 7)", "{}::bigint // 7"),
        "EXTRACT(DAY FROM <timestamp> - <timestamp>)", "EXTRACT(MINUTE FROM <interval>)"],
    "money": [
        "<money> + <money>", "<money> - <money>", "<money> * <small>", "round(<money> * 1.075, 2)", "<money> - <small>",
        "round(<money>, 1)", "round(<money>)", "round(<money>, -1)", "trunc(<money>, 1)", "floor(<money>)", "ceil(<money>)",
        "abs(<money>)", "mod(<money>, 0.25)", "CAST(<money> AS DECIMAL(14,1))", "(<money> * 0.9)::numeric(14,2)",
        "<money>::text::decimal(14,2)"],
    "double": [
        "<money> / 7.0", "<int>::double / 3", "sqrt(abs(<money>))", "ln(abs(<int>) + 1)", "log(abs(<int>) + 1)",
        "power(<money>, 2)", "epoch(<time>)", "epoch_ms(date_trunc('second', <instant>))",
        "EXTRACT(EPOCH FROM <timestamp> - <timestamp>) / 60", "epoch(<interval>)"],
    "text": [
        "<text> || <text>", "concat(<text>, <int>, <bool>)", "concat_ws(<part>, <text>, <text>)", "ucase(<text>)",
        "lcase(<text>)", "substr(<text>, <small>)", "substr(<text>, <count>, <count>)",
        "substring(<text> FROM <count> FOR <count>)", "left(<text>, <small>)", "right(<text>, <small>)", "trim(<text>)",
        "ltrim(<text>, <part>)", "trim(TRAILING <part> FROM <text>)", "lpad(<text>, <count>, <part>)",
        "rpad(<text>, <count>, <part>)", "replace(<text>, <part>, <text>)", "reverse(<text>)",
        "translate(<text>, 'aö/', 'é-')", "repeat(<part>, <small>)", "split_part(<text>, <part>, <ordinal>)", "md5(<text>)",
        "sha256(<text>)", "CAST(<int> AS VARCHAR)", "CAST(<text> AS STRING)", "<date>::text", "<bool>::text",
        "coalesce(regexp_extract(<text>, <regexp>), '')", "coalesce(regexp_extract(<text>, '(?s)' || <regexp>, 1), '')",
        r"regexp_replace(<text>, <regexp>, '[\1]', <flags>)", "array_to_string(<list>, <part>)", "list_max(<list>)",
        ("<list>[0]", "{}[1]"), "<list>[-1]", "strftime(<time>, <format>)", "dayname(<time>)",
        "monthname(<time>)", ("date_format(<time>, 'EEE d MMM yy hh:mm a SSS')", "strftime({}, '%a %-d %b %y %I:%M %p %g')"),
        ("to_char(<time>, 'IYYY/IW FMMonth DDD HH24:MI:SS.US')", "strftime({}, '%G/%V %B %j %H:%M:%S.%f')"),
        ("format_timestamp(<instant>, 'dd.MM. HH:mm', <zone>)", "strftime({} AT TIME ZONE {}, '%d.%m. %H:%M')"),
        "strftime('%Y/%m/%d %H:%M:%S', <time>)", ("datetime(<time>)", "strftime({}, '%Y-%m-%d %H:%M:%S')"),
        "json_extract_string(json_object('a', <text>), '$.a')"],
    "bool": [
        *(f"<{kind}> <order> <{kind}>" for kind in ("int", "money", "date", "timestamp", "instant")),
        "<date> <order> <timestamp>", "<text> <order> 'b'", "<money> BETWEEN <int> AND <money>", "<int> IN (<small>, <int>)",
        "<int> = '3'", "<timestamp> - <timestamp> > INTERVAL 36 HOUR", "<bool> AND <bool>", "<bool> OR <bool>", "NOT <bool>",
        "<bool> IS NOT TRUE", "<text> IS NULL", "<int> IS DISTINCT FROM <int>", "lcase(<text>) LIKE <like>",
        "<text> ILIKE <like>", "starts_with(<text>, <part>)", "ends_with(<text>, <part>)", "contains(<text>, <part>)",
        "regexp_matches(<text>, <regexp>)", "regexp_full_match(<text>, <regexp>)", ("<text> ~* <regexp>",
        "regexp_matches({}, {}, 'i')"), "list_contains(<list>, <part>)"],
    "date": ["CAST(<time> AS DATE)", "<time>::date", "<date> + <small>", "<date> - <count>", "last_day(<time>)",
             "make_date(year(<date>), month(<date>), 28)", "time_bucket(INTERVAL '3 months', <date>)"],
    "timestamp": [
        "<timestamp> + <interval>", "<date> - <interval>", "date_trunc('<unit>', <timestamp>)", "CAST(<time> AS TIMESTAMP)",
        "<instant> AT TIME ZONE <zone>", "time_bucket(INTERVAL <width>, <timestamp>)",
        "epoch_ms(1714550400000 + <int>::bigint % 1000000)",
        "strptime(strftime(<timestamp>, '%d/%b/%Y %I:%M:%S.%f %p'), '%d/%b/%Y %I:%M:%S.%f %p')",
        ("timestampadd(<unit>, <small>, <timestamp>)", "{2} + INTERVAL ({1}) {0}")],
    "instant": ["<timestamp> AT TIME ZONE <zone>", "<instant> - INTERVAL <width>", "date_trunc('<unit>', <instant>)",
                "<time>::timestamptz", "to_timestamp(1714550400 + <int> % 1000000)"],
    "interval": ["<interval> + <interval>", "<interval> * <small>", "- <interval>", "INTERVAL (<small>) <unit>",
                 "age(<date>, <date>)"],
    "list": ["string_split(<text>, <part>)", "ARRAY[<text>, <part>]", "regexp_extract_all(<text>, <regexp>)",
             "regexp_split_to_array(<text>, <regexp>)"],
}
for name, forms in FORMS.items():
    forms += [f"coalesce(<{name}>, <{name}>)", f"CASE WHEN <bool> THEN <{name}> ELSE <{name}> END"]
    if name in ("int", "money", "date", "timestamp", "instant"):
        forms += [f"{function}(<{name}>, <{name}>)" for function in ("greatest", "least", "nullif")]

UNITS = ["year", "quarter", "month", "week", "day", "hour", "minute"]
WORDS = {"small": range(-4, 6), "count": range(9), "ordinal": [-2, -1, 1, 2, 3], "order": ["=", "<>", "<", "<=", ">", ">="],
         "unit": [*UNITS, "second"], "field": [*UNITS, "dow", "isodow", "doy", "isoyear", "microseconds"]}
WORDS |= {name: list(map(probe.literal, texts)) for name, texts in {
    "part": ["a", "ö", "/", " ", "ab", "東a"], "numeral": ["12", " -7 ", "2.5", "NA", "", "1,234", "1e3"],
    "like": ["%a%", "a%", "%ö_", "_%/%b", "___"], "flags": ["g", "", "gi"],
    "regexp": [r"(\d+)", "^(.).", "([a-zö]+)/", r"([\w.]+)$", r"(a.*?)b", r"(\s|/)", "([^a]{2})"],
    "format": ["%d.%m.%Y %H:%M:%S", "%a %A %b %B %y", "%j %U %W %V %G %u %w", "%-d/%-m %-I %p", "at %c %f %g %%"],
    "zone": ["UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata", "Australia/Lord_Howe"],
    "width": ["15 minutes", "7 hours", "1 day", "2 weeks", "1 month"]}.items()}
TYPES = {"int": "BIGINT", "money": "DECIMAL(14,2)", "list": "TEXT[]", "instant": "TIMESTAMPTZ"}
# These days have a change of the clocks, or end a month or a year.
DAYS = ["2024-03-31", "2024-10-27", "2024-03-10", "2024-11-03", "2024-02-29", "2023-01-31", "2020-12-31", "2021-01-03"]


def random_value(rng, kind):
    day = rng.choice([rng.choice(DAYS), str(datetime.date(1990, 1, 1) + datetime.timedelta(rng.randrange(13000)))])
    clock = f"{day}{rng.choice('T ')}{rng.choice([0, 1, 2, 12, 23]):02}:{rng.choice(['00:00', '30:07.25', '59:59.999999'])}"
    return rng.choice({
        "int": [rng.randint(-5, 5), rng.randint(-9999, 9999)], "money": [rng.randint(-9999, 99999) / 100, rng.randrange(99) / 20],
        "double": [rng.random()], "bool": [True, False], "text": ["".join(rng.choices("aaabBöÖ東 /.'\"17", k=rng.randrange(10)))],
        "date": [day], "timestamp": [clock], "instant": [clock + offset for offset in ("Z", "+02:00", "-0330")],
        "interval": ["1 day", "90 minutes", "1 month 2 days", "1.5 hours", "-3 days 04:05:06.5", "1 year", "250 ms",
        "2 weeks ago"],
        "list": [rng.choices(["a", "ö", "ab", ""], k=rng.randrange(4))]}[kind])


def leaf(rng, kind, fields):
    value = None if rng.random() < 0.04 else random_value(rng, kind)
    typed = f"({value if isinstance(value, list) else probe.literal(value)})::{TYPES.get(kind, kind)}"
    if kind == "interval" or (kind != "list" and rng.random() < 0.2):
        return f"({typed})", f"({typed})"
    fields[field := f"f{len(fields)}"] = value
    return field, f"({typed})"


def expression(rng, kind, depth, fields):
    """Returns the spellings for Leat and for DuckDB, and adds the fields that the first one reads."""
    if kind in WORDS:
        return (rng.choice(WORDS[kind]),) * 2
    kind = rng.choice(["date", "timestamp", "instant"]) if kind == "time" else kind
    if depth == 0:
        return leaf(rng, kind, fields)
    form = rng.choice(FORMS[kind])
    spellings = (form, form) if isinstance(form, str) else form
    parts = [expression(rng, part, rng.randrange(depth), fields) for part in re.findall(r"<(\w+)>", spellings[0])]
    return [re.sub(r"<\w+>", "{}", f"({spellings[side]})").format(*(part[side] for part in parts)) for side in (0, 1)]


def agrees(kind, got, right):
    if got is None or right is None:
        return got is right
    if kind in ("timestamp", "instant"):
        return datetime.datetime.fromisoformat(got) == datetime.datetime.fromisoformat(right)
    if kind == "double":
        return math.isclose(got, right, rel_tol=1e-13)
    return got == right and isinstance(got, bool) == isinstance(right, bool)


def main():
    rng, cases = random.Random(int(sys.argv[1])), []
    kinds = [kind for kind, forms in FORMS.items() if kind != "interval" for _ in forms]
    for kind in rng.choices(kinds, k=int(sys.argv[2])):
        fields = {}
        cases.append((kind, *expression(rng, kind, rng.randint(1, 4), fields), fields))
    peer = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
    peer.execute("SET TimeZone = 'UTC'; PRAGMA disable_optimizer")
    answers = probe.evaluate((f"ARRAY[{sql}]", fields) for _, sql, _, fields in cases)
    rights, faults = [], []
    for first in range(0, len(cases), 50):
        rights += peer.execute("SELECT " + ", ".join(f"to_json({case[2]})" for case in cases[first:first + 50])).fetchall()[0]
    for (kind, sql, _, fields), answer, right in zip(cases, answers, rights, strict=True):
        if answer.outcome != "silent" or not agrees(kind, json.loads(answer.json)[0], json.loads(right or "null")):
            faults.append(f"{sql} of {fields}: {answer}, not {right}")
    probe.finish(faults, len(cases))


if __name__ == "__main__":
    main()
