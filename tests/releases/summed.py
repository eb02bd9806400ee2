# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores of `aggregate`: long lists in chunks, the states and arguments of a function in C, and `"emit": "change"`.

The source has a format in C. The release first bypasses the repartitions, and then stops with unread partials in one.
"""
import forms
from outputs import compare, compare_by_key, final_rows, finish, produce, read, stop_at
from recomputed import KEYS, SIZE, START, Record, sessions, so_far
from release import create

WEIGHT, NOTES = "probe_weight(n, word) AS weight", "list(note) AS notes"
GAP, SLIDE = 5000, 3000
WORDS = None, "", "ab", "abc"
# Each sale has a note of 100 bytes, so each open window of a key has more of them than a total keeps.
SALES = [Record(KEYS[step % 2], {"shop": KEYS[step * step % 7], "n": step * 37 % 101, "word": WORDS[step % 7 % 4],
                                 "note": f"{step:03}" + "." * 97}, START + step * 150) for step in range(200)]
PARTS = SALES[:100], SALES[100:110], SALES[110:]


def make_topology():
    def node(columns, **params):
        return {"use": "aggregate", "from": "sales", "params": {"columns": columns, **params}}

    nodes = {"hopping": node([NOTES, WEIGHT], window="hopping", size=SIZE, advance=SIZE // 2),
             "session": node([NOTES], window="session", gap=GAP),
             "sliding": node([WEIGHT], window="sliding", size=SLIDE) | {"where": "true"},  # The stop replaces this clause.
             "highest": node(["max(n) AS n"], emit="change"),
             "shops": node([WEIGHT]) | {"by": "shop"},
             "newest": node([WEIGHT]) | {"by": "'all'", "table": True}}
    return {"application": "summed", "instance": "a", "functions": ["probe_aggregates"], "operators": nodes,
            "sources": {"sales": {"topic": "sales", "format": {"use": "probe_codec"}}},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes}}


def check_contents(job):
    assert forms.format_numbers(job, "hopping/windows") == forms.format_numbers(job, "session/windows") == {3}
    for node, store in ("hopping", "panes"), ("session", "windows"):
        assert any(b'."' in chunk for _, chunk in forms.entries(job, f"{node}/entries")), f"{node} has no chunk"
        assert any(b"\0010000" in total for _, total in forms.entries(job, f"{node}/{store}")), f"{node} has no chain"
    assert any(total.endswith(b"s") for _, total in forms.entries(job, "shops/windows")), "no total has the plugin's struct"
    assert any(b"abc\0r" in row for _, row in forms.entries(job, "newest/rows")), "no row has the plugin's arguments"
    assert any(b"\xffleat.1" in partial and b"ab\0r" in partial for partial in forms.unread(job, "shops_by")), "no partial waits"
    forms.require_offset_entries(job, "FHMO")


def record(release):
    with release.job() as job:
        create(job, make_topology(), 1)
        produce(job, "sales", PARTS[0])
        job.run()
        produce(job, "sales", PARTS[1])
        stop_at(job, "sliding", "where", f"timestamp = {PARTS[1][-1].time}")
        job.call("export", "exported")
        check_contents(job)
        release.pack(job, "summed")


def weight(sales):
    return {"weight": sum(row["n"] * (-1 if row["word"] is None else len(row["word"])) for _, row, _ in sales)}


def notes(sales):
    return {"notes": [sale.value["note"] for sale in sales]}


def recompute():
    hopping = [(key, {"window_start": start, "window_end": start + SIZE} | notes(inside) | weight(inside))
               for key in KEYS[:2] for start in range(START - SIZE // 2, SALES[-1].time, SIZE // 2)
               for inside in [[sale for sale in SALES if sale.key == key and 0 <= sale.time - start < SIZE]]]
    return {"hopping": hopping,
            "session": [(key, {"window_start": run[0].time, "window_end": run[-1].time + 1} | notes(run))
                        for key, run in sessions(SALES, GAP)],
            "sliding": [(key, weight(sale for sale in sales if sales[-1].time - sale.time < SLIDE))
                        for key, sales in so_far(SALES)],
            "highest": [(key, {"n": sales[-1].value["n"]}) for key, sales in so_far(SALES)
                        if all(sale.value["n"] < sales[-1].value["n"] for sale in sales[:-1])],
            "shops": [(key, weight(sales)) for key, sales in so_far([sale._replace(key=sale.value["shop"]) for sale in SALES])]}


def check(release):
    for way, job in release.continuations("summed"):
        produce(job, "sales", PARTS[2])
        finish(job, way, "--close-windows")
        for name, results in recompute().items():
            compare_by_key(f"{way}: {name}", read(job, name), results)
        compare(f"{way}: newest", final_rows(read(job, "newest")).items(), [("all", weight(SALES[-2:]))])
