# SPDX-License-Identifier: Apache-2.0
"""More that 0.6.0 began to store: exact numbers, microseconds, long lists, `stddev` in a frame, `sum(distinct x)` in lower case,
and deletions in a join and in a sorter."""
import datetime
import statistics

from recomputed import END, GRACE, KEYS, SIZE, START, newest, so_far, windows

KEY = KEYS[0]
FRAME = "OVER (ROWS BETWEEN 2 PRECEDING AND CURRENT ROW)"
NOTE_WIDTH = 150  # Sixteen such items make a list long.


def add_nodes(topology):
    def node(use, keys=None, **params):
        return {"use": use, "from": "samples", **(keys or {}), "params": params}

    sorter = {"order": "10s", "where": f"timestamp < {END}"}
    nodes = {"exact": node("aggregate", columns=["sum(tiny) AS sum", "max(tiny) AS max"], exact=["sum", "max"]),
             "exact_top": node("aggregate", columns=["top(tiny, 2) AS top"], exact=["top"]),
             "exact_frame": node("over", {"select": "sum, max"}, exact=["sum", "max"],
                                 columns=[f"sum(tiny) {FRAME} AS sum", f"max(tiny) {FRAME} AS max"]),
             "long_list": node("aggregate", columns=["list(note ORDER BY n) AS notes", "first(n) AS first"], time="at",
                               window="tumbling", size=SIZE, grace=GRACE),
             "lower_case": node("aggregate", columns=["sum(distinct n) AS sum"]),
             "deviation": node("over", sorter | {"order_field": "at", "select": "n, spread"}, places=3,
                               columns=[f"stddev(n) {FRAME} AS spread"]),
             "rated": node("join_table", {"from": {"left": "samples", "right": "rates"}, "select": "value.right AS rate"},
                           type="left", history="2h"),
             "sorted_rates": node("sql_keyed", sorter | {"from": "rates"}, state="coalesce(state, 0) + 1",
                                  select="SELECT timestamp AS time FROM record")}
    topology["sources"] |= {name: {"topic": name, "timestamp": "at"} for name in ("samples", "rates")}
    topology["operators"] |= nodes
    topology["sinks"] |= {f"{name}_out": {"topic": name, "from": name} for name in nodes}


def sample(number, ms, microsecond):
    time = datetime.datetime.fromtimestamp(ms // 1000, datetime.UTC).replace(microsecond=microsecond)
    return {"at": time.isoformat(), "n": number, "tiny": number / 10**12, "note": str(number).ljust(NOTE_WIDTH, ".")}


def add_input(add):
    """Two samples share each millisecond, and the later one comes first. The rates run ahead of the samples."""
    for second in range(135):
        part, ms = second // 45, START + second * 1000
        add(part, "samples", KEY, ms, sample(second * 37 % 139, ms, 700))
        add(part, "samples", KEY, ms, sample(second * 41 % 139, ms, 200))
        if second % 3 == 0:
            add(part, "rates", KEY, ms + 8300, None if second % 2 else {"at": ms + 8300})
    add(3, "samples", KEY, END, sample(0, END, 1))
    add(3, "rates", KEY, END + 300, {"at": END + 300})


def numbers(records):
    return [record.value["n"] for record in records]


def by_microseconds(records):
    return sorted(records, key=lambda record: record.value["at"])


def listed(records):
    return {"notes": [str(number).ljust(NOTE_WIDTH, ".") for number in sorted(numbers(records))],
            "first": numbers(by_microseconds(records))[0]}


def deviation(frame):
    return {"n": frame[-1], "spread": round(statistics.stdev(frame), 3) if frame[1:] else None}


def recompute(topics):
    samples, rates = topics["samples"], topics["rates"]
    running = [numbers(seen) for _, seen in so_far(samples)]
    return {"exact": [(KEY, {"sum": sum(seen) / 10**12, "max": max(seen) / 10**12}) for seen in running],
            "exact_top": [(KEY, {"top": [number / 10**12 for number in sorted(seen, reverse=True)[:2]]}) for seen in running],
            "exact_frame": [(KEY, {"sum": sum(seen[-3:]) / 10**12, "max": max(seen[-3:]) / 10**12}) for seen in running],
            "long_list": windows(samples, SIZE, listed),
            "lower_case": [(KEY, {"sum": sum(set(seen))}) for seen in running],
            "deviation": [(KEY, deviation(numbers(seen[-3:]))) for _, seen in so_far(by_microseconds(samples[:-1]))],
            "rated": [(KEY, {"rate": newest(rates, KEY, record.time)}) for record in samples],
            "sorted_rates": [(KEY, {"time": rate.time}) for rate in rates[:-1]]}


def check_contents(job):
    """Fails unless a new fixture and its export hold the formats that they are meant to preserve."""
    assert job.call("state", "scan", "long_list/entries", "--json").stdout, "the list has no chunk"
    assert job.call("state", "scan", "rated/deletions", "--json").stdout, "the join has no deletion"
    states = [file.read_bytes() for file in (job.folder / "exported").glob("*.state")]
    assert any(b"sorted_rates/deletions/" in state for state in states), "no deletion waits in the sorter"
