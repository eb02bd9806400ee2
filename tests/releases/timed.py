# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores for nodes that go by time: `distinct` with `order_field`, ties of `over`, subkeys, and local periods.

Records wait in sorters and in a repartition, with their origins and places. The clocks of Berlin go back during the input.
"""
import collections
import datetime
import zoneinfo

import forms
from outputs import compare, compare_by_key, finish, produce, read, stop_at
from recomputed import KEYS, Record, distinct, so_far
from release import create

HOUR = 3_600_000
FIRST = 1_698_350_400_000  # 2023-10-26T20:00Z
ZONES = "Europe/Berlin", "Asia/Kolkata"  # probe_periods.c numbers its timers in this order.
TTL, NEAR = 20 * HOUR + 1, 7 * HOUR
# Each hour with visits has two of one key. The second comes first by its place, and its id is spelled as another number.
VISITS = [Record(KEYS[hour * hour % 7 % 3], {"id": float(hour % 11) if place else hour % 11, "place": -place,
                                             "n": 2 * hour + place, "at": FIRST + hour * HOUR}, FIRST + hour * HOUR)
          for hour in range(0, 120, 2) for place in range(2)]
CALLS = [Record(KEYS[hour % 3], {"id": hour * 5 % 11, "at": FIRST + hour * HOUR + 1}, FIRST + hour * HOUR + 1)
         for hour in range(120)]
# The tombstone is out of order. The last row comes after the upgrade, and only a stored entry keeps it behind the tombstone.
ROWS = [Record(key, value, FIRST + ms) for key, value, ms in (("a", 1, 80), ("b", 2, 100), ("a", None, 90), ("a", 3, 92))]
# The release reads the first part, and stops between the last two ties of the second. The third is today's.
STOPS = FIRST + 55 * HOUR, FIRST + 65 * HOUR


def make_topology():
    def node(use, source="visits", **params):
        return {"use": use, "from": source, "params": params}

    in_order = {"order_field": "at"}
    nodes = {"once": node("distinct", field="id") | in_order, "recent": node("distinct", field="id", ttl=TTL) | in_order,
             "tied": node("over", columns=["lag(n) AS before"], ties=["place"]) | {"where": "true"},  # The stop replaces this.
             "met": node("join_streams", {"left": "visits", "right": "calls"}, before=NEAR, after=NEAR,
                         left_subkey="id", right_subkey="id"),
             "days": node("probe_periods") | {"order": "30h"},
             "passed": node("sql_keyed", "rows", state="1", select="SELECT key, value FROM record") | {"order": "1h"},
             "traced": node("sql_keyed", "dated", state="1", select="SELECT topic, value.at AS at FROM record")
             | {"by": "key || ''", "order": "3h"}}
    inner = {"dated": node("probe_dates", ["visits", "calls"]) | {"order": "2h"}}
    return {"application": "timed", "instance": "a", "time_zone": ZONES[0], "operators": inner | nodes,
            "sources": {name: {"topic": name, "timestamp": "at"} for name in ("visits", "calls")} | {"rows": {"topic": "rows"}},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes}}


def feed(job, begin, end=float("inf")):
    for topic, records in ("visits", VISITS), ("calls", CALLS):
        produce(job, topic, [record for record in records if begin <= record.time < end])


def check_contents(job):
    assert {len(value) for _, value in forms.entries(job, "once/seen")} == {8}, "an id lacks its timestamp"
    assert {len(value) for _, value in forms.entries(job, "recent/recent")} == {16}, "a recent id lacks its timestamp"
    assert forms.format_numbers(job, "met/left") == {2} and forms.entries(job, "met/left"), "no record waits with a tag"
    assert any(b"1d Asia/Kolkata" in value for _, value in forms.entries(job, "days/keyed_items")), "no key has a local period"
    assert any(b'"place"' in value for _, value in forms.entries(job, "tied/keyed_items")), "no row waits for its ties"
    order = dict(forms.entries(job, ".order"))
    assert any(b"leat.origin" in block for block in order.values()), "no record with an origin is in a sorter"
    assert any(key.startswith(b"\1days\0\1") for key in order), "no timer that has fired is stored"
    assert any(key.startswith(b"\0passed\0") and key.endswith(ROWS[2].time.to_bytes(8, "big")) for key in order), \
        "no tombstone waits with its timestamp"
    for header in b"leat.origin", b"leat.place":
        assert any(header in record for record in forms.unread(job, "traced_by")), f"no unread record has {header}"
    forms.require_offset_entries(job, "L")


def record(release):
    with release.job() as job:
        create(job, make_topology(), 1)
        feed(job, 0, STOPS[0])
        produce(job, "rows", ROWS[:-1])
        job.run()
        feed(job, *STOPS)
        stop_at(job, "tied", "where", f"timestamp = {STOPS[1] - HOUR} AND place = -1")
        job.call("export", "exported")
        check_contents(job)
        release.pack(job, "timed")


def end_of_day(time, zone):
    day = datetime.datetime.fromtimestamp(time / 1000, zoneinfo.ZoneInfo(zone)).replace(hour=0, minute=0, second=0)
    return int((day + datetime.timedelta(days=1)).timestamp()) * 1000


def recompute():
    days = collections.Counter((key, timer, end_of_day(time, zone))
                               for key, _, time in VISITS for timer, zone in enumerate(ZONES))
    tied = sorted(VISITS, key=lambda visit: (visit.time, visit.value["place"]))
    return {"once": list(distinct(VISITS, float("inf"))), "recent": list(distinct(VISITS, TTL)),
            "tied": [(key, seen[-1].value | {"before": seen[-2].value["n"] if seen[1:] else None}) for key, seen in so_far(tied)],
            "met": [(visit.key, {"left": visit.value, "right": call.value}) for visit in VISITS for call in CALLS
                    if (visit.key, visit.value["id"]) == (call.key, call.value["id"]) and abs(visit.time - call.time) <= NEAR],
            "days": [(key, [timer, end, count]) for (key, timer, end), count in days.items()],
            "traced": [(key, {"topic": topic, "at": time}) for topic, records in (("visits", VISITS), ("calls", CALLS))
                       for key, _, time in records]}


def check(release):
    for way, job in release.continuations("timed"):
        feed(job, STOPS[1])
        produce(job, "rows", ROWS[-1:])
        finish(job, way, "--close-windows")
        for name, results in recompute().items():
            compare(f"{way}: {name}", read(job, name), results)
        compare_by_key(f"{way}: passed", read(job, "passed"), [row[:2] for row in ROWS])
