# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores of `over`: ranks for `ties_in_range`, and the bounds of entries that are yet to be removed.

The release stops between the results of two ties. The job also has small numbers, rows that share a primary key, results of
timers in a sorter, and an offset between a deletion of Debezium's and its tombstone.
"""
import decimal
import struct

import forms
from outputs import compare, produce, stop_at
from recomputed import START, Record, so_far
from release import create
from stored import as_record

RANGE, SILENCE = 1000, 50
FRAME = "OVER (RANGE BETWEEN INTERVAL '1' SECOND PRECEDING AND CURRENT ROW)"
# One row removes at most 256 entries of a column, and the row after the pause leaves more than those behind.
CROWD = [Record("crowd", {"n": 300 - step}, START + step) for step in range(300)]
# The release reads the first part, and stops within the second. The third is unread.
PARTS = [[*CROWD, Record("crowd", {"n": 7}, START + 5000),
          *(Record("small", {"x": x}, START + 5001) for x in (4e-10, 7e-12)),
          *(Record(name, {"id": number}, START + 5002) for name, number in zip("abcd", (1, 1, 2, 2), strict=True)),
          Record("idle", {"n": 0}, START + 5003), Record("clock", {}, START + 5100)],
         [*(Record("tied", {"place": place}, START + 5200) for place in (3, 1, 2)), Record("clock", {}, START + 5300)],
         [Record("crowd", {"n": 2}, START + 5400), Record("small", {"x": 2e-10}, START + 5401),
          Record("a", {"id": 3}, START + 5402), Record("tied", {"place": 4}, START + 5403)]]
EVENTS = [event for part in PARTS for event in part]
DELETED_AT = START + 20
CHANGES = [Record("row", {"op": "c", "after": {"at": START}, "source": {"ts_ms": START}}, START + 1000),
           Record("row", {"op": "d", "after": None, "source": {"ts_ms": DELETED_AT}}, START + 2000),
           Record("row", None, START + 3000)]


def make_topology():
    def node(use, where, **params):
        return {"use": use, "from": "events", "where": where, "params": params}

    unbounded = "OVER (RANGE BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW)"
    nodes = {"tied": node("over", "key = 'tied'", columns=[f"sum(place) {unbounded} AS so_far"], ties=["place"],
                          ties_in_range=True) | {"having": "true"},  # The stop replaces this clause.
             # A node that has only columns with an interval would remove the key in the pause.
             "ranged": node("over", "key = 'crowd'",
                            columns=["lag(n) AS before", f"sum(n) {FRAME} AS total", f"max(n) {FRAME} AS most"]),
             "small": node("aggregate", "key = 'small'", columns=["sum(x) AS total", "min(x) AS least"]),
             "pairs": node("over", "key = 'small'", columns=["sum(x) OVER (ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) AS two"]),
             "unique": node("top_n", "id IS NOT NULL", limit=1, rank="") | {"by": "json_build_object('id', id)", "table": True},
             "traced": {"use": "sql_keyed", "from": "silent", "by": "key || ''", "order": "1h",
                        "params": {"state": "1", "select": "SELECT topic FROM record"}}}
    silent = node("sql_keyed", "key = 'idle'", state="timestamp", until=f"state + {SILENCE}", end="SELECT state FROM record")
    return {"application": "framed", "instance": "a", "operators": {"silent": silent} | nodes,
            "sources": {"events": {"topic": "events"},
                        "changes": {"topic": "changes", "timestamp": "at", "format": {"unwrap": "debezium"}}},
            "sinks": {f"{name}_out": {"topic": "results", "from": name} for name in (*nodes, "changes")}}


def map_entries(job, node, number):
    """Returns the names and values in a map of the node's only key."""
    return {key[size + 13:]: value for key, value in forms.entries(job, f"{node}/keyed_items")
            for size in [int.from_bytes(key[:4], "big")] if key[size + 12] == number}


def check_contents(job):
    assert [int.from_bytes(row[:8], "big") for row in map_entries(job, "tied", 2).values()] == [1, 2], "no rows wait with ranks"
    ranged = map_entries(job, "ranged", 0)
    assert ranged[b"\1\xff\xff\xff\xfe"] == ranged[b"\2\xff\xff\xff\xff"] == struct.pack(">4Q", 300, 301, 256, 301), \
        "no entries are yet to be removed"
    (_, total), = forms.entries(job, "small/windows")
    assert total[4] == 2 and total.endswith(b"7e-12"), "the total has no small numbers"
    assert len(map_entries(job, "pairs", 0)[bytes(5)]) == 32, "the row has no small number"
    assert len(forms.entries(job, "unique/duplicates")) == 2, "no primary keys are shared"
    assert any(b"leat.origin\0\xff\xff\xff\xff" in block for _, block in forms.entries(job, ".order")), \
        "no result of a timer waits with its origin"
    forms.require_offset_entries(job, "x")


def run_to_shared_key(job, way, number, *words):
    """A run reads all its input, and then names the first primary key that is still shared."""
    *lines, last = job.run(*words, code=1).splitlines()
    assert f'several rows have the primary key {{"id":{number}}}' in last, f"{way}: the run has another failure: {last}"
    return lines


def record(release):
    with release.job() as job:
        create(job, make_topology(), 1)
        produce(job, "changes", CHANGES[:-1])
        produce(job, "events", PARTS[0])
        run_to_shared_key(job, "recording", 1)
        produce(job, "events", PARTS[1])
        stop_at(job, "tied", "having", "place = 1")
        produce(job, "changes", CHANGES[-1:])
        produce(job, "events", PARTS[2])
        job.call("export", "exported")
        check_contents(job)
        release.pack(job, "framed")


def recompute():
    """The results have their timestamps too."""
    def framed(rows):
        inside = [row.value["n"] for row in rows if rows[-1].time - row.time <= RANGE]
        return {"before": rows[-2].value["n"] if rows[1:] else None, "total": sum(inside), "most": max(inside)}

    def small(rows):
        numbers = [decimal.Decimal(str(row.value["x"])) for row in rows]
        return {"total": float(sum(numbers)), "least": float(min(numbers))}, rows[-1].value | {"two": float(sum(numbers[-2:]))}

    def rows_of(key):
        return [rows for _, rows in so_far([event for event in EVENTS if event.key == key])]

    ties, (idle,) = rows_of("tied")[-1], rows_of("idle")[-1]
    return [*(rows[-1]._replace(value=rows[-1].value | framed(rows)) for rows in rows_of("crowd")),
            *(rows[-1]._replace(value=value) for rows in rows_of("small") for value in small(rows)),
            *(tie._replace(value=tie.value | {"so_far": sum(range(tie.value["place"] + 1))}) for tie in ties),
            *((f'{{"id":{number}}}', {"id": number}, START + ms) for number, ms in ((1, 5002), (2, 5002), (3, 5402))),
            ("idle", {"topic": "events"}, idle.time), ("idle", {"topic": None}, idle.time + SILENCE),
            ("row", {"at": START}, START), *[("row", None, DELETED_AT)] * 2]


def check(release):
    """Only the first of the two shared keys has been corrected."""
    for way, job in release.continuations("framed"):
        warnings = [line for line in run_to_shared_key(job, way, 2, "--close-windows") if " level=info " not in line]
        assert not warnings, f"{way}: the upgrade warns: {warnings}"
        compare(way, [as_record(result) for result in job.consume("results")], recompute())
        entries = job.call("state", "scan", "ranged/keyed_items").stdout.splitlines()
        assert len(entries) < 20, f"{way}: {len(entries)} entries are left of a frame with two rows"
