# SPDX-License-Identifier: Apache-2.0
"""What a release stored opens whole.

A release runs the first two parts of an input through all its stateful operators and leaves the third unread.
After the kill of 0.2.0 and later, some of the second part waits in repartitions.
Today's program reads all that and a fourth part, which closes every window. All outputs are then compared with
a recomputation from the input. A fixture brings its own topology and input, so a later release may add to both.
"""
import collections
import contextlib
import json
import shutil
import sqlite3

import grouped
import ordered
import paired
import precise
import ranked
import typed
from harness import NO_BYPASS, objects, text_of, wait_until
from recomputed import (ADVANCE, END, GAP, GRACE, KEYS, NEAR, SIZE, START, Record, columns, distinct, newest, pairs, sessions,
                        so_far, tables, windows)
from release import create

COLUMNS = ["count() AS count", "sum(n) AS sum", "min(n) AS min", "max(n) AS max", "avg(n) AS avg", "first(n) AS first",
           "last(n) AS last", "list(n) AS list"]
FIRST_RELEASE = "cdd1ed2"
TTL, WAIT, SILENCE, REMINDER = 30500, 4000, 8500, 5500
# Each step of this query is slow, since a query fails after 100 million of them.
ENDLESS = "(WITH RECURSIVE c(x) AS (SELECT 99999 UNION ALL SELECT x FROM c) SELECT sum(length(hex(zeroblob(x)))) FROM c)"


def make_topology():
    """Every node that is not named in `inner` gets a sink and a topic of its name."""
    def node(use, source, **params):
        return {"use": use, "from": source, "params": params}

    def window(source, kind, **params):
        return node("aggregate", source, columns=COLUMNS, window=kind, grace=GRACE, **params)

    inner = {"amount": node("extract", "events", key="group", value="n"), "group": node("extract", "events", key="group")}
    nodes = {"count": node("aggregate", "events", function="count"), "sum": node("aggregate", "amounts", function="sum"),
             "once": node("distinct", "events", field="id"), "probe": node("probe", "events"),
             "any": node("filter", "events", pattern="e"),
             "running": node("aggregate", "events", columns=COLUMNS),
             "tumbling": window("readings", "tumbling", size=SIZE),
             "hopping": window("events", "hopping", size=SIZE, advance=ADVANCE),
             "session": window("events", "session", gap=GAP),
             "regrouped": node("aggregate", "groups", columns=COLUMNS[:4], window="tumbling", size=SIZE, grace=GRACE),
             "recent": node("distinct", "events", field="id", ttl=TTL),
             "pairs": node("join_streams", {"left": "events", "right": "others"}, type="outer", before=NEAR, after=NEAR),
             "matches": node("join_streams", {"left": "events", "right": "others"}, before=NEAR, after=NEAR),
             "looked_up": node("join_table", {"left": "events", "right": "rows"}, type="left", wait=WAIT),
             "tables": node("join_tables", {"left": "events", "right": "accounts"}, key="owner"),
             "silent": node("sql_keyed", "events", state="timestamp", select="", until=f"state + {SILENCE}",
                            end="SELECT key, state AS value FROM record")}
    repartitions = {"amounts": {"from": "amount", "partitions": 2}, "groups": {"from": "group", "partitions": 2}}
    sources = ["events", "readings", "others", "rows", "accounts"]
    sinks = {"reminders": {"topic": "reminders", "from": "probe.timers"}, "late": {"topic": "late", "from": "tumbling.late"}}
    for name, source in (("direct", "events"), ("computed", "count")):
        sinks[name] = {"use": "sqlite", "from": source,
                       "params": {"file": "sink.db", "write": f"INSERT INTO written VALUES ('{name}', :key, :value)"}}
    sinks |= {f"{name}_out": {"topic": name, "from": name} for name in nodes}
    topology = {"application": "upgrade", "instance": "a", "sources": {name: {"topic": name} for name in sources},
                "operators": inner | nodes, "repartitions": repartitions, "sinks": sinks}
    grouped.add_nodes(topology)
    ordered.add_nodes(topology)
    typed.add_nodes(topology)
    ranked.add_nodes(topology)
    precise.add_nodes(topology)
    paired.add_nodes(topology)
    return topology


def make_input():
    """Four parts, each {topic: records}. The topics differ in their milliseconds, so no two records tie."""
    parts = [collections.defaultdict(list) for _ in range(4)]

    def add(part, topic, key, ms, value):
        parts[part][topic].append({"key": key, "timestamp_ms": ms, "value": text_of(value)})

    # The rows never change, since the slowest input decides when a waiting record is joined.
    for index, key in enumerate(KEYS[:5]):
        add(0, "rows", key, START - 9800 + index, {"row": index})
        add(0, "accounts", key, START - 9700 + index, {"row": index})
    for second in range(135):
        part, ms, key = second // 45, START + second * 1000, KEYS[(second * second // 5 + second) % 7]
        if second == 90:  # Only the stored stream time tells that these are late.
            for late in KEYS:
                add(part, "readings", late, START + 1, {"n": 1000})
        event = {"id": f"{key}{second % 4}", "owner": key, "group": f"g{second % 3}", "n": second * 37 % 101 - 20}
        add(part, "events", key, ms, event)
        add(part, "readings", key, ms, event)
        if second % 2 == 0:
            add(part, "others", KEYS[second * 3 % 7], ms + 100, {"other": second})
        if part > 0 and second % 4 == 1:  # A new task reads a table to its end, so the first part changes none.
            add(part, "accounts", KEYS[second % 7], ms + 300, None if second % 5 == 0 else {"row": second})
    for key in KEYS:
        for topic in ("events", "readings"):
            add(3, topic, key, END, {"id": f"{key}-end", "owner": key, "group": "g0", "n": 0})
    grouped.add_input(add)
    ordered.add_input(add)
    typed.add_input(add)
    ranked.add_input(add)
    precise.add_input(add)
    return parts


def recompute(parts, reached):
    """`reached` are the reminders that have seen their own time as the event time."""
    topics = collections.defaultdict(list)
    for part in parts:
        for topic, records in part.items():
            topics[topic] += [as_record(record) for record in records]
    events, rows, readings = topics["events"], topics["rows"], topics["readings"]
    late = [now for index, now in enumerate(readings) if any(before.time > now.time for before in readings[:index])]
    groups = [record._replace(key=record.value["group"]) for record in events]
    counts = [(key, len(records)) for key, records in so_far(events)]
    unchanged = [(record.key, record.value) for record in events]
    return grouped.recompute(topics) | ordered.recompute(topics) | typed.recompute(topics) | ranked.recompute(topics) | {
        **precise.recompute(topics), **paired.recompute(topics),
        "any": unchanged, "direct": unchanged, "count": counts, "computed": counts, "probe": counts,
        "sum": [(key, {"outputs": len(records), "last": columns(records)["sum"]})
                for key, records in dict(so_far(groups)).items()],
        "once": distinct(events, END), "recent": distinct(events, TTL),
        "reminders": [(record.key, f"{due} {'reached' if (record.key, f'{due} reached') in reached else 'ahead'}")
                      for record in events if record.time < END for due in [record.time + REMINDER]],
        "running": [(key, columns(records)) for key, records in so_far(events)],
        "tumbling": windows([record for record in readings if record not in late], SIZE),
        "late": [(record.key, record.value) for record in late],
        "hopping": windows(events, ADVANCE), "regrouped": windows(groups, SIZE, lambda inside: columns(inside, 4)),
        "session": [(key, {"window_start": run[0].time, "window_end": run[-1].time + 1} | columns(run))
                    for key, run in sessions(events, GAP)],
        "silent": [(key, run[-1].time) for key, run in sessions(events, SILENCE)],
        "pairs": pairs(events, topics["others"]), "tables": tables(events, topics["accounts"]),
        "matches": [(key, pair) for key, pair in pairs(events, topics["others"]) if None not in pair.values()],
        "looked_up": [(record.key, {"left": record.value, "right": newest(rows, record.key, record.time)})
                      for record in events if record.time < END]}


# ---- Making a fixture, and going on from it ----

def parse(text):
    try:
        return None if text is None else json.loads(text)
    except ValueError:
        return text


def as_record(record):
    return Record(record["key"], parse(record["value"]), record["timestamp_ms"])


def canonical(results):
    """Results to count and compare, where 5 and 5.0 are the same."""
    return collections.Counter(json.dumps(json.loads(json.dumps(result), parse_int=float), sort_keys=True)
                               for result in results)


def query(job, statement, *values):
    with contextlib.closing(sqlite3.connect(job.folder / "sink.db")) as database:
        return database.execute(statement, values).fetchall()


def feed(job, part):
    for topic, records in part.items():
        if topic in load(job, job.file)["sources"]:
            job.produce(topic, records)


def load(job, name):
    return json.loads((job.folder / name).read_text(encoding="utf-8"))


def read_output(job, name):
    if name in ("direct", "computed"):
        return [(key, parse(value)) for key, value in query(job, "SELECT key, value FROM written WHERE sink = ?", name)]
    results = grouped.comparable(name, [as_record(record) for record in job.consume(name)])
    if name in ranked.FINAL_ROWS + paired.FINAL_ROWS:
        return [(key, row) for key, row in dict(results).items() if row is not None]
    if name == "sum":  # The order in which two tasks feed a sum is open, and so are the sums on the way.
        outputs = collections.Counter(key for key, _ in results)
        results = [(key, {"outputs": outputs[key], "last": last}) for key, last in dict(results).items()]
    return results


def run_and_kill(job, part, count):
    """The sales come last, and get as far as their repartitions. Behind those the run sticks in a query without end."""
    def all_wait():
        waiting = {lag["node"] for lag in objects(job.call("lag", "--json").stdout) if lag["lag"] > 0}
        return "sales" not in waiting and waiting >= {f"{node}_by" for node in grouped.WAITING + ranked.WAITING}

    feed(job, {topic: records for topic, records in part.items() if topic != "sales"})
    with job.start("run", "--log-level", "error", "--set", "state.flush_interval=1h", *NO_BYPASS,
                   "--set", f"operators.shop_running.having={ENDLESS}") as run:
        try:
            wait_until(lambda: len(job.consume("sum")) == count, lambda: "the release does not reach the end of its input")
            job.produce("sales", part["sales"], "--transactional")
            wait_until(all_wait, lambda: "the sales do not wait in their repartitions")
        finally:
            run.kill()


def record_unread(release, job):
    """An export of the killed job carries the unread records of its repartitions."""
    job.call("export", "exported")
    assert list((job.folder / "exported").glob("*.records")), "the export has no unread records"
    release.pack(job, "unread")


def record(release):
    """Writes fixtures after a clean stop, after a kill that left the stores behind their changelogs, and after its export."""
    parts = make_input()
    count = len(parts[0]["events"]) + len(parts[1]["events"])
    for ending in ("stopped", "killed"):
        with release.job() as job:
            job.write_file("scripted.py", ordered.PYTHON)
            create(job, make_topology(), 2)
            job.write_file("input.json", json.dumps(parts))
            query(job, "CREATE TABLE written (sink text, key text, value text)")
            feed(job, parts[0])
            job.run()
            if ending == "stopped":
                feed(job, parts[1])
                job.run()
                if "\n  export " in job.execute("--help").stdout:
                    job.call("export", "exported")
            else:
                run_and_kill(job, parts[1], count)
            feed(job, parts[2])
            release.pack(job, ending)
            ordered.check_contents(job, ending)
            if ending == "killed":
                record_unread(release, job)
            else:
                precise.check_contents(job)


def check(release, ending, keep_state=True, imports=False, tries_resized=False):
    with release.job(ending) as job:
        if tries_resized:  # State without a signature refuses other windows too, and the unchanged file still runs then.
            assert "init of node" in job.run("--set", f"operators.tumbling.params.size={2 * SIZE}", code=2)
        if not keep_state:
            shutil.rmtree(job.folder / "upgrade.state")
        if imports:
            job.call("import", "exported", "--rewind", "--execute")
        parts = load(job, "input.json")
        # In a timer, the first release gave its plugins a later event time than all others do.
        reached = set(read_output(job, "reminders")) if release.name == FIRST_RELEASE else set()
        feed(job, parts[3])
        log = job.run()
        # The input leaves windows and the probes' timers open, with or without an upgrade.
        harmless = (" level=info ", " are still open", " is still open", 'timers of node "probe" have not fired',
                    'timer of node "probe" has not fired', 'timers of node "keyed" have not fired',
                    'timers of node "ranged" have not fired')
        assert all(any(text in line for text in harmless) for line in log.splitlines()), f"the upgrade warns:\n{log}"
        restored = any(" restored records=" in line and " records=0 " not in line for line in log.splitlines())
        assert keep_state or restored, f"nothing was restored from the changelogs:\n{log}"
        expected = recompute(parts, reached)
        for name in sorted({sink.get("topic", name) for name, sink in load(job, job.file)["sinks"].items()}):
            found, wanted = canonical(read_output(job, name)), canonical(expected[name])
            assert wanted and found == wanted, f"{name} lacks {list(wanted - found)}\nand has too many: {list(found - wanted)}"
        if "\n  verify " in job.execute("--help").stdout:
            job.call("verify")
