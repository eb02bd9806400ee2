# SPDX-License-Identifier: Apache-2.0
"""The part of the stored topology that needs order: sorters, `ttl`, sliding windows, medians, `over` and state in Python.

All these nodes read the topics that grouped.py fills. Packs and blocks need no node of their own.
"""
import statistics

from harness import objects
from recomputed import END, GAP, GRACE, KEYS, SIZE, START, columns, sessions, so_far, windows

TTL = 16008  # No expiry falls on a whole second, where it would tie with a record.
FRAME = "OVER (ROWS BETWEEN 2 PRECEDING AND CURRENT ROW)"
OVER = ["lag(n, 2) AS before", f"sum(n) {FRAME} AS sum", f"min(n) {FRAME} AS min",
        "count(*) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS count"]
PYTHON = f"""
def process(record, ctx):
    ctx.state = (ctx.state or []) + [record.value["n"]]
    ctx.set_timer(record.timestamp + {GAP})

def timer(ctx):
    ctx.emit(ctx.state)
    ctx.state = None
"""


def add_nodes(topology):
    def node(use, source, keys, **params):
        return {"use": use, "from": source, **keys, "params": params}

    nodes = {
        "sorted": node("aggregate", "clicks", {"order": "10s", "where": f"timestamp < {END}"}, columns=["list(n) AS list"]),
        "expiring": node("aggregate", "clicks", {}, ttl=TTL),
        "fresh": node("join_table", {"left": "questions", "right": "updates"}, {}, type="left", ttl=TTL),
        "sliding": node("aggregate", "clicks", {}, columns=["count() AS count", "sum(n) AS sum", "min(n) AS min"],
                        window="sliding", size=GAP),
        "medians": node("aggregate", "clicks", {}, columns=["median(n) AS median"], window="tumbling", size=SIZE, grace=GRACE),
        "framed": node("over", "clicks", {}, columns=OVER),
        "framed_lately": node("over", "clicks", {}, columns=OVER, ttl=TTL),
        "scripted": node("python_keyed", "clicks", {}, file="scripted.py")}
    topology["sources"]["updates"] = {"topic": "updates"}
    topology["operators"] |= nodes
    topology["sinks"] |= {f"{name}_out": {"topic": name, "from": name} for name in nodes}


def add_input(add):
    """A new task reads a table to its end, so the first part has no rows.

    A row's `ttl` counts from the time that its task has reached, so each follows a question with the same key.
    """
    for second in range(45, 135, 4):
        add(second // 45, "updates", KEYS[(second * second // 5 + second) % 7], START + second * 1000 + 1, {"row": second})


def expiry(record):
    step = TTL // 8
    return -(-record.time // step) * step + TTL


def expiring_counts(records):
    for key in KEYS:
        count, own = 0, [record for record in records if record.key == key]
        for record, following in zip(own, [*own[1:], None], strict=False):
            count += 1
            yield key, count
            if following and following.time > expiry(record):
                count = 0
                yield key, None


def framed(key, records, ttl=END):
    first = max(index for index, now in enumerate(records) if index == 0 or now.time - records[index - 1].time >= ttl)
    numbers = [record.value["n"] for record in records[first:]]
    return key, records[-1].value | {"before": numbers[-3] if len(numbers) > 2 else None,
                                     "sum": sum(numbers[-3:]), "min": min(numbers[-3:]), "count": len(numbers)}


def recompute(topics):
    def fresh_row(left):
        rows = [row for row in topics["updates"] if row.key == left.key and row.time <= left.time <= expiry(row)]
        return rows[-1].value if rows else None

    clicks = topics["clicks"]
    return {
        "sorted": [(key, {"list": columns(records)["list"]}) for key, records in so_far(clicks) if records[-1].time < END],
        "expiring": list(expiring_counts(clicks)),
        "fresh": [(left.key, {"left": left.value, "right": fresh_row(left)}) for left in topics["questions"]],
        "sliding": [(key, columns([record for record in records if record.time > records[-1].time - GAP], 3))
                    for key, records in so_far(clicks)],
        "medians": windows(clicks, SIZE, lambda inside: {"median": statistics.median(columns(inside)["list"])}),
        "framed": [framed(key, records) for key, records in so_far(clicks)],
        "framed_lately": [framed(key, records, TTL) for key, records in so_far(clicks)],
        "scripted": [(key, columns(run)["list"]) for key, run in sessions(clicks, GAP)]}


def check_contents(job, ending):
    """Fails unless a new fixture holds the formats that it is meant to preserve."""
    def rows(store, *options):
        return objects(job.call("state", "scan", store, "--json", *options).stdout)

    assert rows("matches/left", "--prefix", "hex:0002"), "the join has no block"
    assert rows("expiring/touched"), "no key waits for its expiry"
    assert len(job.consume("sorted")) < len(job.consume("sliding")), "no record waits in the sorter"
    if ending == "killed":
        assert "record" in job.consume("upgrade-shop_numbered_by-repartition")[-1], "no pack waits in the repartition"
