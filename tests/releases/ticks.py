# SPDX-License-Identifier: Apache-2.0
"""What 0.5.0 began to store: the next ticks of schedules, holds in the offsets, and state that an import has split.

The fixture `ticks` stops between two ticks, with open windows and records that wait in a join. For the fixture `split`, the
release has then split that state into three partitions and has read a few more records. Each has an export of itself.
"""
import collections
import re
import shutil

from recomputed import KEYS, SIZE, START, Record, windows
from release import create
from stored import as_record, canonical, load

INTERVAL, WAIT = 20000, 30000  # The first is that of probe_ticks.c.
FIRST = START + 1234  # Ticks count from the first record, so a lost schedule would give other times.
EVENTS = [Record(KEYS[(second * second // 5 + second) % 7], {"id": second}, FIRST + second * 1000) for second in range(110)]
REPLIES = [event._replace(time=event.time + 20500) for event in EVENTS[::13]]
STOPS = {"ticks": FIRST + 47000, "split": FIRST + 53000}


def make_topology(partitions):
    """With `idle_advance` the tasks publish holds. It is so long that the clock never starts."""
    def node(use, source, by="key", **params):
        return {"use": use, "from": source, "by": by, "partitions": partitions, "params": params}

    def join(kind):
        return node("join_streams", {"left": "events", "right": "replies"}, {"left": "key", "right": "key"},
                    type=kind, before=0, after=WAIT)

    nodes = {"direct": {"use": "probe_ticks", "from": "events"},
             "ticked": node("probe_ticks", "events"),
             "totals": node("aggregate", "ticked", "'all'", window="tumbling", size=SIZE, columns=["sum(n) AS n"]),
             "hopping": node("aggregate", "events", window="hopping", size=SIZE, advance=SIZE // 2, columns=["count() AS n"]),
             "answered": join("left"), "matched": join("inner")}
    return {"application": "ticks", "instance": "a", "idle_advance": "1h", "operators": nodes,
            "sources": {name: {"topic": name} for name in ("events", "replies")},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in nodes}}


def feed(job, begin, end=float("inf")):
    for topic, records in ("events", EVENTS), ("replies", REPLIES):
        job.produce(topic, [{"key": key, "value": value, "timestamp_ms": time}
                            for key, value, time in records if begin <= time < end])


def split(job, export, partitions):
    job.write(make_topology(partitions))
    job.call("import", export, "--rewind", "--execute")  # An unpacked fixture counts as another broker.


def check_contents(job, export, partitions):
    """Fails unless a new fixture holds what it is meant to preserve."""
    manifest = load(job, f"{export}/manifest.json")
    metadata = " ".join(partition.get("metadata") or "" for topic in manifest["inputs"] for partition in topic["partitions"])
    assert re.search(r" d(?!0{8})[0-9a-f]{8}=", metadata), f"no offset has a hold: {metadata}"
    states = [file.read_bytes() for file in (job.folder / export).glob("*.state")]
    for node, count in (b"direct", 1), (b"ticked", partitions):
        assert sum(b"\1" + node + b"\0\0" in state for state in states) == count, f"a task of {node} has no next tick"
    assert job.call("state", "scan", "matched/left", "--prefix", "hex:0002").stdout, "the join has no block"


def record(release):
    with release.job() as job:
        create(job, make_topology(1), 1)
        for fixture, begin, partitions in ("ticks", 0, 1), ("split", STOPS["ticks"], 3):
            if partitions > 1:
                split(job, "ticks", partitions)
            feed(job, begin, STOPS[fixture])
            job.run()
            job.call("export", fixture)
            check_contents(job, fixture, partitions)
            release.pack(job, fixture)


def recompute():
    """The results of ticks have their timestamps too."""
    counts = collections.Counter((key, time + INTERVAL - (time - FIRST) % INTERVAL) for key, _, time in EVENTS)
    ticks = [Record(key, {"n": count}, time) for (key, time), count in counts.items()]

    def replies_to(event):
        return [reply.value for reply in REPLIES if reply.key == event.key and 0 <= reply.time - event.time <= WAIT]

    pairs = [(event.key, {"left": event.value, "right": reply}) for event in EVENTS for reply in replies_to(event) or [None]]
    return {"direct": ticks, "ticked": ticks,
            "totals": windows([tick._replace(key="all") for tick in ticks], SIZE,
                              lambda inside: {"n": sum(tick.value["n"] for tick in inside)}),
            "hopping": windows(EVENTS, SIZE // 2, lambda inside: {"n": len(inside)}),
            "answered": pairs, "matched": [(key, pair) for key, pair in pairs if pair["right"]]}


def check(release, fixture):
    for way in "kept", "restored", "split":
        with release.job(fixture) as job:
            if way == "restored":
                shutil.rmtree(job.folder / "ticks.state")
            elif way == "split":
                split(job, fixture, 6)
            feed(job, STOPS[fixture])
            log = job.run("--close-windows")
            assert all(" level=info " in line for line in log.splitlines()), f"{way}: the upgrade warns:\n{log}"
            for name, results in recompute().items():
                found = canonical(as_record(record)[:len(results[0])] for record in job.consume(name))
                wanted = canonical(results)
                assert found == wanted, f"{way}: {name} lacks {list(wanted - found)}\nand has too many: {list(found - wanted)}"
