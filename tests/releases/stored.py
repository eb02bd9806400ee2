# SPDX-License-Identifier: Apache-2.0
"""What a release stored opens whole.

A release runs the first two parts of an input through all its stateful operators and leaves the third unread.
Today's program reads that and a fourth, which closes every window. All outputs are then compared with a
recomputation from the input. A fixture brings its own topology and input, so a later release may add to both.
"""
import collections
import contextlib
import json
import shutil
import sqlite3

from program import abi_of, expect, pack, scratch, wait_until

START, END = 1_700_000_040_000, 1_700_003_640_000
KEYS = ["ann", "bob", "cem", "dee", "eva", "fay", "gus"]
COLUMNS = ["count() AS count", "sum(n) AS sum", "min(n) AS min", "max(n) AS max", "avg(n) AS avg", "first(n) AS first",
           "last(n) AS last", "list(n) AS list"]
SIZE, ADVANCE, GRACE, GAP, TTL, NEAR, WAIT, SILENCE, REMINDER = 20000, 10000, 2000, 8500, 30500, 3000, 4000, 8500, 5500

Record = collections.namedtuple("Record", "key value time")


def make_topology(operators):
    """Every node that is not named in `inner` gets a sink and a topic of its name."""
    def node(use, source, **params):
        return {"use": use, "from": source, "params": params}

    def window(source, kind, **params):
        return node("aggregate", source, columns=COLUMNS, window=kind, grace=GRACE, **params)

    inner = {"amount": node("extract", "events", key="group", value="n")}
    nodes = {"count": node("aggregate", "events", function="count"), "sum": node("aggregate", "amounts", function="sum"),
             "once": node("distinct", "events", field="id"), "probe": node("probe", "events"),
             "any": node("filter", "events", pattern="e")}
    repartitions = {"amounts": {"from": "amount", "partitions": 2}}
    sources = ["events"]
    sinks = {"reminders": {"topic": "reminders", "from": "probe.timers"}}
    if "join_streams" in operators:
        sources += ["readings", "others", "rows", "accounts"]
        inner["group"] = node("extract", "events", key="group")
        repartitions["groups"] = {"from": "group", "partitions": 2}
        nodes |= {
            "running": node("aggregate", "events", columns=COLUMNS),
            "tumbling": window("readings", "tumbling", size=SIZE),
            "hopping": window("events", "hopping", size=SIZE, advance=ADVANCE),
            "session": window("events", "session", gap=GAP),
            "regrouped": node("aggregate", "groups", columns=COLUMNS[:4], window="tumbling", size=SIZE, grace=GRACE),
            "recent": node("distinct", "events", field="id", ttl=TTL),
            "pairs": node("join_streams", {"left": "events", "right": "others"}, type="outer", before=NEAR, after=NEAR),
            "looked_up": node("join_table", {"left": "events", "right": "rows"}, type="left", wait=WAIT),
            "tables": node("join_tables", {"left": "events", "right": "accounts"}, key="owner"),
            "silent": node("sql_keyed", "events", state="timestamp", select="", until=f"state + {SILENCE}",
                           end="SELECT key, state AS value FROM record")}
        sinks["late"] = {"topic": "late", "from": "tumbling.late"}
        for name, source in (("direct", "events"), ("computed", "count")):
            sinks[name] = {"use": "sqlite", "from": source,
                           "params": {"file": "sink.db", "write": f"INSERT INTO written VALUES ('{name}', :key, :value)"}}
    sinks |= {f"{name}_out": {"topic": name, "from": name} for name in nodes}
    return {"application": "upgrade", "instance": "a", "sources": {name: {"topic": name} for name in sources},
            "operators": inner | nodes, "repartitions": repartitions, "sinks": sinks}


def make_input():
    """Four parts, each {topic: records}. The topics differ in their milliseconds, so no two records tie."""
    parts = [collections.defaultdict(list) for _ in range(4)]

    def add(part, topic, key, time, value):
        text = None if value is None else json.dumps(value, separators=(",", ":"))
        parts[part][topic].append({"key": key, "timestamp_ms": time, "value": text})

    # The rows never change, since the slowest input decides when a waiting record is joined.
    for index, key in enumerate(KEYS[:5]):
        add(0, "rows", key, START - 9800 + index, {"row": index})
        add(0, "accounts", key, START - 9700 + index, {"row": index})
    for second in range(135):
        part, time, key = second // 45, START + second * 1000, KEYS[(second * second // 5 + second) % 7]
        if second == 90:  # Only the stored stream time tells that these are late.
            for late in KEYS:
                add(part, "readings", late, START + 1, {"n": 1000})
        event = {"id": f"{key}{second % 4}", "owner": key, "group": f"g{second % 3}", "n": second * 37 % 101 - 20}
        add(part, "events", key, time, event)
        add(part, "readings", key, time, event)
        if second % 2 == 0:
            add(part, "others", KEYS[second * 3 % 7], time + 100, {"other": second})
        if part > 0 and second % 4 == 1:  # A new task reads a table to its end, so the first part changes none.
            add(part, "accounts", KEYS[second % 7], time + 300, None if second % 5 == 0 else {"row": second})
    for key in KEYS:
        for topic in ("events", "readings"):
            add(3, topic, key, END, {"id": f"{key}-end", "owner": key, "group": "g0", "n": 0})
    return parts


# ---- The recomputation: each function returns the (key, value) pairs of one output ----

def columns(records, count=None):
    numbers = [record.value["n"] for record in records]
    return dict(list({"count": len(numbers), "sum": sum(numbers), "min": min(numbers), "max": max(numbers),
                      "avg": round(sum(numbers) / len(numbers), 9), "first": numbers[0], "last": numbers[-1],
                      "list": numbers}.items())[:count])


def so_far(records):
    """For each record, those of its key up to it."""
    return [(now.key, [record for record in records[:index + 1] if record.key == now.key])
            for index, now in enumerate(records)]


def windows(records, advance, count=None):
    found = collections.defaultdict(list)
    for record in records:
        for start in range(record.time // advance * advance, record.time - SIZE, -advance):
            found[record.key, start].append(record)
    return [(key, {"window_start": start, "window_end": start + SIZE} | columns(inside, count))
            for (key, start), inside in found.items() if start + SIZE + GRACE <= END]


def sessions(records, gap):
    """The runs of one key's records that are at most `gap` apart and have ended."""
    found = collections.defaultdict(list)
    for record in records:
        runs = found[record.key]
        if not runs or record.time - runs[-1][-1].time > gap:
            runs.append([])
        runs[-1].append(record)
    return [(key, run) for key, runs in found.items() for run in runs if run[-1].time < END]


def distinct(records, ttl):
    passed = {}
    for record in records:
        if record.value["id"] not in passed or record.time - passed[record.value["id"]] > ttl:
            passed[record.value["id"]] = record.time
            yield record.key, record.value


def pairs(lefts, rights):
    def partners(record, others):
        return [other.value for other in others if other.key == record.key and abs(other.time - record.time) <= NEAR]
    return ([(left.key, {"left": left.value, "right": right})
             for left in lefts if left.time < END for right in partners(left, rights) or [None]]
            + [(right.key, {"left": None, "right": right.value}) for right in rights if not partners(right, lefts)])


def newest(records, key, time):
    return next((record.value for record in reversed(records) if record.key == key and record.time <= time), None)


def tables(lefts, rights):
    for key, _, time in lefts + rights:
        left, right = newest(lefts, key, time), newest(rights, key, time)
        if left and right:
            yield key, {"left": left, "right": right}
        elif left and newest(rights, key, time - 1):
            yield key, None


def recompute(parts, abi):
    topics = collections.defaultdict(list)
    for part in parts:
        for topic, records in part.items():
            topics[topic] += [Record(record["key"], parse(record["value"]), record["timestamp_ms"]) for record in records]
    events, rows, readings = topics["events"], topics["rows"], topics["readings"]
    late = [now for index, now in enumerate(readings) if any(before.time > now.time for before in readings[:index])]
    grouped = [record._replace(key=record.value["group"]) for record in events]
    counts = [(key, len(records)) for key, records in so_far(events)]
    unchanged = [(record.key, record.value) for record in events]
    return {
        "any": unchanged, "direct": unchanged, "count": counts, "computed": counts, "probe": counts,
        "sum": [(key, {"outputs": len(records), "last": columns(records)["sum"]})
                for key, records in dict(so_far(grouped)).items()],
        "once": distinct(events, END), "recent": distinct(events, TTL),
        "reminders": [(record.key, f"{record.time + REMINDER} {'reached' if abi == (0, 1) else 'ahead'}")
                      for record in events if record.time < END],
        "running": [(key, columns(records)) for key, records in so_far(events)],
        "tumbling": windows([record for record in readings if record not in late], SIZE),
        "late": [(record.key, record.value) for record in late],
        "hopping": windows(events, ADVANCE), "regrouped": windows(grouped, SIZE, 4),
        "session": [(key, {"window_start": run[0].time, "window_end": run[-1].time + 1} | columns(run))
                    for key, run in sessions(events, GAP)],
        "silent": [(key, run[-1].time) for key, run in sessions(events, SILENCE)],
        "pairs": pairs(events, topics["others"]), "tables": tables(events, topics["accounts"]),
        "looked_up": [(record.key, {"left": record.value, "right": newest(rows, record.key, record.time)})
                      for record in events if record.time < END]}


# ---- Making a fixture, and going on from it ----

def parse(text):
    try:
        return None if text is None else json.loads(text)
    except ValueError:
        return text


def canonical(results):
    """Results to count and compare, where 5 and 5.0 are the same."""
    return collections.Counter(json.dumps(json.loads(json.dumps(result), parse_int=float), sort_keys=True)
                               for result in results)


def query(folder, statement, *values):
    with contextlib.closing(sqlite3.connect(folder / "sink.db")) as database:
        return database.execute(statement, values).fetchall()


def feed(program, folder, part):
    for topic, records in part.items():
        if topic in load(folder, "topology.json")["sources"]:
            program.produce(folder, topic, records)


def load(folder, name):
    return json.loads((folder / name).read_text(encoding="utf-8"))


def read_output(program, folder, name, sink):
    if "use" in sink:
        return name, [(key, parse(value))
                      for key, value in query(folder, "SELECT key, value FROM written WHERE sink = ?", name)]
    results = [(record["key"], parse(record["value"])) for record in program.consume(folder, sink["topic"])]
    if sink["topic"] == "sum":  # The order in which two tasks feed a sum is open, and so are the sums on the way.
        outputs = collections.Counter(key for key, _ in results)
        results = [(key, {"outputs": outputs[key], "last": last}) for key, last in dict(results).items()]
    return sink["topic"], results


def record(program, release):
    """Writes two fixtures: after a clean stop, and after a kill that left the stores behind their changelogs."""
    parts = make_input()
    for ending in ("stopped", "killed"):
        with scratch() as folder:
            operators = {operator["name"] for operator in program.objects(folder, "operators", "--json")}
            program.create(folder, make_topology(operators), 2)
            (folder / "input.json").write_text(json.dumps(parts), encoding="utf-8")
            query(folder, "CREATE TABLE written (sink text, key text, value text)")
            feed(program, folder, parts[0])
            program.drain(folder)
            feed(program, folder, parts[1])
            if ending == "stopped":
                program.drain(folder)
            else:
                count = len(parts[0]["events"]) + len(parts[1]["events"])
                with program.running(folder, "--set", "state.flush_interval=1h"):
                    wait_until(lambda folder=folder, count=count: len(program.consume(folder, "sum")) == count,
                               lambda: "the release does not reach the end of its input")
            feed(program, folder, parts[2])
            pack(folder, release / f"{ending}.tar.gz")


def check(program, release, ending, keep_state=True):
    with scratch(release / f"{ending}.tar.gz") as folder:
        if not keep_state:
            shutil.rmtree(folder / "upgrade.state")
        parts = load(folder, "input.json")
        feed(program, folder, parts[3])
        log = program.drain(folder)
        # The input leaves windows open, with or without an upgrade.
        expect(all(" level=info " in line or " are still open" in line for line in log.splitlines()),
               f"the upgrade warns:\n{log}")
        restored = any(" restored records=" in line and " records=0 " not in line for line in log.splitlines())
        if not keep_state:
            expect(restored, f"nothing was restored from the changelogs:\n{log}")
        expected = recompute(parts, abi_of(release))
        for sink in load(folder, "topology.json")["sinks"].items():
            name, results = read_output(program, folder, *sink)
            found, wanted = canonical(results), canonical(expected[name])
            expect(wanted and found == wanted, f"{name} lacks {list(wanted - found)}\nand has too many: {list(found - wanted)}")
        if "\n  verify " in program.call(folder, "--help").stdout:
            program.call(folder, "verify", "topology.json")
