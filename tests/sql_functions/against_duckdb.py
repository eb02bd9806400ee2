#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""against_duckdb.py SEED COUNT: random, well-typed expressions give DuckDB's results, without a warning.

Leat reads most values from the fields of a JSON record, where times are texts. DuckDB gets them as typed literals.
Then whole jobs read columns of mixed spellings from CSV and JSON.
"""
import datetime
import json
import math
import pathlib
import random
import re
import subprocess
import sys
import tempfile

import duckdb
import harness
import probe

# <type> stands for an expression of that type, or for one of WORDS. A pair has Leat's spelling and then DuckDB's.
FORMS = {
    "int": [
        "<int> + <int>", "<int> - <int>", "<int> * <small>", "<int> % 7", "- <int>", "abs(<int>)", "sign(<money>)::bigint",
        "<money>::bigint", "CAST(round(<money>, 2) * 100 AS BIGINT)", "<bool>::int", "<int>::text::bigint",
        "TRY_CAST(<numeral> AS BIGINT)", "length(<text>)", "strlen(<text>)", "strpos(<text>, <part>)", "instr(<text>, <part>)",
        "position(<part> IN <text>)", "ascii(<text>)", "len(<list>)", "array_length(<list>)", "list_position(<list>, <part>)",
        "EXTRACT(<field> FROM <time>)", "date_part('<field>', <time>)", "EXTRACT(SECOND FROM <time>)", "year(<time>)",
        "week(<time>)", "second(<time>)",
        "<date> - <date>", "date_diff('<unit>', <timestamp>, <timestamp>)", "date_diff('<unit>', <date>, <date>)",
        ("timestampdiff(<unit>, <timestamp>, <timestamp>)", "date_sub('{}', {}, {})"), "<int>::bigint // 7",
        "EXTRACT(DAY FROM <timestamp> - <timestamp>)", "EXTRACT(MINUTE FROM <interval>)"],
    "money": [
        "<money> + <money>", "<money> - <money>", "<money> * <small>", "round(<money> * 1.075, 2)", "<money> - <small>",
        "round(<money>, 1)", "round(<money>)", "round(<money>, -1)", "trunc(<money>, 1)", "floor(<money>)", "ceil(<money>)",
        "abs(<money>)", "mod(<money>, 0.25)", "<money> % 3", "CAST(<money> AS DECIMAL(14,1))", "(<money> * 0.9)::numeric(14,2)",
        "<money>::decimal(14,2)::text::decimal(14,2)"],
    "double": [
        "<money> / 7.0", "<int>::double / 3", "sqrt(abs(<money>))", "ln(abs(<int>) + 1)", "log(abs(<int>) + 1)",
        "power(<money>, 2)", "epoch(<time>)", "epoch_ms(date_trunc('second', <instant>))",
        "EXTRACT(EPOCH FROM <timestamp> - <timestamp>) / 60", "epoch(<interval>)"],
    "text": [
        "<text> || <text>", "concat(<text>, <int>, <bool>)", "concat_ws(<part>, <text>, <text>)", "upper(<text>)",
        "lower(<text>)", "<text> || <int> + <small>", "'is ' || <bool>", "CAST(<bool> AS VARCHAR)",
        "'at ' || date_trunc('second', <timestamp>)", "substr(<text>, <small>)", "substr(<text>, <count>, <count>)",
        "substring(<text> FROM <count> FOR <count>)", "left(<text>, <small>)", "right(<text>, <small>)", "trim(<text>)",
        "ltrim(<text>, <part>)", "trim(TRAILING <part> FROM <text>)", "lpad(<text>, <count>, <part>)",
        "rpad(<text>, <count>, <part>)", "replace(<text>, <part>, <text>)", "reverse(<text>)",
        "translate(<text>, 'aö/', 'é-')", "repeat(<part>, <small>)", "split_part(<text>, <part>, <ordinal>)", "md5(<text>)",
        "sha256(<text>)", "CAST(<int> AS VARCHAR)", "CAST(<text> AS STRING)", "<date>::text", "<bool>::text",
        "coalesce(regexp_extract(<text>, <regexp>), '')", "coalesce(regexp_extract(<text>, <regexp>, 1), '')",
        r"regexp_replace(<text>, <regexp>, '[\1]', <flags>)", "array_to_string(<list>, <part>)", "list_max(<list>)",
        "string_split(<text>, <part>)[<ordinal>]", "<list>[-1]", "hex(length(coalesce(<text>, '')) + 9)",
        "strftime(<time>, <format>)", "dayname(<time>)",
        "monthname(<time>)", ("date_format(<time>, 'EEE d MMM yy hh:mm a SSS')", "strftime({}, '%a %-d %b %y %I:%M %p %g')"),
        ("to_char(<time>, 'IYYY/IW FMMonth DDD HH24:MI:SS.US')", "strftime({}, '%G/%V %B %j %H:%M:%S.%f')"),
        ("format_timestamp(<instant>, 'dd.MM. HH:mm', <zone>)", "strftime({} AT TIME ZONE {}, '%d.%m. %H:%M')"),
        "strftime('%Y/%m/%d %H:%M:%S', <time>)", ("datetime(<time>)", "strftime({}, '%Y-%m-%d %H:%M:%S')"),
        "json_extract_string(json_object('a', <text>), '$.a')"],
    "bool": [
        *(f"<{kind}> <order> <{kind}>" for kind in ("int", "money", "date", "timestamp", "instant")),
        "<date> <order> <timestamp>", "<text> <order> 'b'", "<money> BETWEEN <int> AND <money>", "<int> IN (<small>, <int>)",
        "<int> = '3'", "<timestamp> - <timestamp> > INTERVAL 36 HOUR", "<bool> AND <bool>", "<bool> OR <bool>", "NOT <bool>",
        "<bool> IS NOT TRUE", "<text> IS NULL", "<int> IS DISTINCT FROM <int>", "<text> LIKE <like>",
        "<text> ILIKE <like>", "starts_with(<text>, <part>)", "ends_with(<text>, <part>)", "contains(<text>, <part>)",
        "regexp_matches(<text>, <regexp>)", ("<text> REGEXP <regexp>", "regexp_matches({}, {})"),
        "regexp_full_match(<text>, <regexp>)", ("<text> ~* <regexp>",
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
             "regexp_split_to_array(<text>, <regexp>)", "ARRAY[<part>] || ARRAY[<text>]"],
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
    "regexp": [r"(\d+)", "^(.).", "([a-zö]+)/", r"([\w.]+)$", r"(a.*?)b", r"(\s|/)", "([^a]{2})", "(a|ab|.ö)", "(.)[äö]?$"],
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


# These forms read the columns of MIXED_TYPES.
# They round to nine places, where no quotient has a tie that DuckDB's doubles would break.
MIXED_FORMS = {
    "number": ["<number> / <divisor>", "CAST(<number> / <divisor> AS DECIMAL(18,9))", "round(<number> / <divisor>, 9)",
               "ceil(<number> / <divisor>)", "floor(<number> / <divisor>)", "(<number> / <divisor>)::double",
               "<number> - <number>", "<number> * 3", "abs(<number>)", "coalesce(<number>, 0.0) * 1",
               "EXTRACT(DAY FROM <day> - <day>) * price"],
    "other": ["<day> >= '2024-4-1'", "<day> < '2024/10/05'", "<day> BETWEEN '2024-2-9' AND <day>", "<day>::date", "year(<day>)",
              "concat('#', mod(qty, 4))", "round(price * 1) || '%'", "price::decimal(14,2) || ' EUR'", "price > qty * 1"]}
MIXED_LEAVES = {"number": ["price", "cost"], "divisor": ["qty", "8", "greatest(qty * 1, 1.0)"], "day": ["ordered", "due"]}
MIXED_TYPES = {"price": "DECIMAL(14,2)", "cost": "DECIMAL(14,2)", "qty": "BIGINT", "ordered": "TIMESTAMP", "due": "TIMESTAMP"}


def mixed_expression(rng, kind, depth):
    if depth == 0 or kind not in MIXED_FORMS:
        return rng.choice(MIXED_LEAVES[kind])
    return "(" + re.sub(r"<(\w+)>", lambda part: mixed_expression(rng, part[1], rng.randrange(depth)),
                        rng.choice(MIXED_FORMS[kind])) + ")"


def mixed_row(rng, index):
    def money():
        return rng.randint(1, 99) if index % 2 == 0 else rng.randrange(1, 9999, 2) / 100

    def day():
        return rng.choice(["2024-{:02}-{:02}", "2024-{}-{}", "2024/{:02}/{:02}"]).format(rng.randint(1, 12), rng.randint(1, 28))

    return {"price": money(), "cost": money(), "qty": rng.randint(1, 9), "ordered": day(), "due": day()}


def try_mixed(expressions, name, text):
    """Returns the results of each expression."""
    nodes = {f"n{i}": {"use": "sql", "from": "in", "params": {"select": f"SELECT {i} AS i, ARRAY[{sql}] AS r FROM record"}}
             for i, sql in enumerate(expressions)}
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, name).write_text(text)
        pathlib.Path(folder, "job.json").write_text(json.dumps({
            "application": "mixed", "broker": {"kind": "local", "directory": "data"}, "sources": {"in": {"topic": "in"}},
            "operators": nodes, "sinks": {"out": {"topic": "out", "from": list(nodes)}}}))
        done = subprocess.run([harness.BUILD / "topology", "try", "job.json", name, "--output", "json"], cwd=folder,
                              capture_output=True, encoding="utf-8", timeout=harness.HANG_SECONDS, check=False)
    assert done.returncode == 0 and "level=warn" not in done.stderr, done.stderr
    results = [[] for _ in expressions]
    for line in done.stdout.splitlines():
        value = json.loads(line)["value"]
        row = json.loads(value) if isinstance(value, str) else value
        results[row["i"]] += row["r"]
    return results


def mixed_faults(rng, peer):
    rows = [mixed_row(rng, index) for index in range(8)]
    expressions = [mixed_expression(rng, rng.choice(list(MIXED_FORMS)), 2) for _ in range(60)]
    table = " UNION ALL ".join(
        f"SELECT {i} AS i, " + ", ".join(f"'{row[name]}'::{kind} AS {name}" for name, kind in MIXED_TYPES.items())
        for i, row in enumerate(rows))
    rights = list(zip(*peer.execute(f"SELECT {', '.join(f'to_json({sql})' for sql in expressions)} FROM ({table}) ORDER BY i")
                      .fetchall(), strict=True))
    quoted = [{name: rng.choice([value, str(value)]) for name, value in row.items()} for row in rows]
    files = {"bare.jsonl": map(json.dumps, rows), "quoted.jsonl": map(json.dumps, quoted),
             "cells.csv": [",".join(MIXED_TYPES), *(",".join(map(str, row.values())) for row in rows)]}
    for name, lines in files.items():
        results = try_mixed(expressions, name, "\n".join(lines) + "\n")
        for i, sql in enumerate(expressions):
            pairs = zip(results[i], map(json.loads, rights[i]), strict=True)
            is_right = all(got == right or (isinstance(right, float) and math.isclose(got, right, abs_tol=1e-8))
                           for got, right in pairs)
            if not is_right:
                yield f"{sql} of {name}: {results[i]}, not {rights[i]}"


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
    for _ in range(max(1, len(cases) // 1000)):
        faults += mixed_faults(rng, peer)
    probe.finish(faults, len(cases))


if __name__ == "__main__":
    main()
