# SPDX-License-Identifier: Apache-2.0
"""What 0.6.0 stores of tombstones and deletions that wait in a chain of two durations.

Each chain has a repartition between its durations. The source `deleted` has `timestamp`, so its tombstones are deletions, and
`plain` has none. The first node of a chain either passes its records or dates them later. Without durations, each key's
changes would come out as they went in, and so they must with them.
"""
import base64
import collections
import json

from harness import NO_BYPASS, objects, wait_until
from recomputed import START
from release import create
from stored import ENDLESS

PARTITIONS, KEY_COUNT = 3, 9
# The release reads the first part. Of the second, it leaves deletions in the repartitions. The third is today's.
PARTS = range(100), range(100, 130), range(130, 200)
SOURCES = {"deleted": {"timestamp": "at"}, "plain": {}}
CHAINS = [(f"{source}_{kind}", source, kind) for source in SOURCES for kind in ("passed", "dated")]
UNREAD = "deleted_passed_first", "deleted_dated"  # Deletions reach the first unsorted, and the second sorted.
ENTRY_SUFFIX_SIZE = 8 + 21  # The input and the hash of a key precede the kind of an entry.


def make_topology():
    passing = {"use": "sql_keyed", "by": "key || ''", "params": {"state": "1", "select": "SELECT key, value FROM record"}}
    firsts = {"passed": passing, "dated": {"use": "probe_dates"}}
    # This node has no sorter, so a run can stick in it with the first record from the repartitions.
    operators = {"brake": passing | {"from": "deleted", "order": "arrival"}}
    for name, source, kind in CHAINS:
        operators[f"{name}_first"] = firsts[kind] | {"from": source, "order": "20ms"}
        operators[name] = passing | {"from": f"{name}_first", "order": "40ms"}
    return {"application": "tombstones", "instance": "a", "operators": operators,
            "sources": {name: {"topic": name} | keys for name, keys in SOURCES.items()},
            "sinks": {f"{name}_out": {"topic": name, "from": name} for name in ("brake", *(chain[0] for chain in CHAINS))}}


def make_changes(source, part):
    """Each millisecond has up to five changes, and a key is often deleted and inserted again within it."""
    def change(number, ms, row):
        return {"key": f"k{number}", "partition": number % PARTITIONS, "timestamp_ms": START + ms,
                "value": None if row is None else {"row": row, "at": START + ms}}

    changes = []
    for ms in part:
        number = (ms * ms // 5 + ms) % KEY_COUNT
        rows = [[f"{ms}a"], [None], [f"{ms}a", None], [None, f"{ms}b"], [f"{ms}a"], [f"{ms}a", None, f"{ms}b"], [None]]
        changes += [change(number, ms, row) for row in rows[ms % len(rows)]]
        # The row after this deletion is older than it, and only a stored entry keeps it behind.
        if source == "deleted" and ms % 10 == 5:
            changes.append(change(KEY_COUNT + ms % PARTITIONS, ms, None))
            changes.append(change(KEY_COUNT + PARTITIONS + ms % PARTITIONS, ms, f"{ms}c"))
            changes.append(change(KEY_COUNT + ms % PARTITIONS, ms - 2, f"{ms}d"))
    return changes


def feed(job, part):
    for source in SOURCES:
        job.produce(source, make_changes(source, part), "--transactional")


def by_key(changes):
    rows = collections.defaultdict(list)
    for key, value in changes:
        rows[key].append(value and value["row"])
    return rows


def stored_kinds(job, name):
    """Returns the kinds of the entries that the sorter of this node has for its waiting records."""
    live = {}
    for record in job.consume(f"tombstones-{name}_by-changelog"):
        key = base64.b64decode(record["key_base64"]) if "key_base64" in record else record["key"].encode()
        live[record["partition"], key] = "value_base64" in record or record["value"] is not None
    prefix = b".order\0\0" + name.encode() + b"\0"
    return {key[len(prefix) + 8] for (_, key), is_live in live.items()
            if is_live and key.startswith(prefix) and len(key) == len(prefix) + ENTRY_SUFFIX_SIZE}


def check_contents(job):
    """Fails unless the fixture holds what it is meant to preserve."""
    # A plain tombstone has an entry only if it is out of order, as in timed.py.
    kinds = {name: stored_kinds(job, name) for name, source, _ in CHAINS if source == "deleted"}
    assert all(kinds.values()), f"no deletion waits in a sorter: {kinds}"
    for name in UNREAD:
        unread = (job.folder / f"exported/{name}_by.records").read_bytes()
        assert b"leat.deletion" in unread, f"no deletion waits in the repartition of {name}"


def run_and_kill(job, changes):
    """The changes of `deleted` come once all tasks run, and get as far as their repartitions. There the run sticks in a query."""
    def all_wait():
        waiting = {lag["node"] for lag in objects(job.call("lag", "--json").stdout) if lag["lag"] > 0}
        return waiting >= {f"{name}_by" for name in (*UNREAD, "brake")}

    log = job.folder / "killed.log"
    task_count = len(objects(job.call("lag", "--json").stdout))
    settings = ["--set", f"operators.brake.params.state={ENDLESS}", "--set", "commit.interval=5s", *NO_BYPASS]
    with open(log, "w", encoding="utf-8") as file, job.start("run", *settings, stderr=file) as run:
        try:
            wait_until(lambda: log.read_text(encoding="utf-8").count(" running ms=") == task_count, log.read_text)
            job.produce("deleted", changes, "--transactional")
            wait_until(all_wait, lambda: "the changes do not wait in their repartitions")
        finally:
            run.kill()
    log.unlink()


def record(release):
    with release.job() as job:
        create(job, make_topology(), PARTITIONS)
        feed(job, PARTS[0])
        job.produce("plain", make_changes("plain", PARTS[1]))
        job.run()
        run_and_kill(job, make_changes("deleted", PARTS[1]))
        job.call("export", "exported")
        check_contents(job)
        release.pack(job, "tombstones")


def check(release):
    for way, job in release.continuations("tombstones"):
        if way == "kept" and release.name == "ea9167e":
            assert stored_kinds(job, "deleted_dated") == {1, 2, 3, 4}, "the fixture of 0.6.0 lacks a kind of entry"
        feed(job, PARTS[2])
        log = job.run("--close-windows")
        warnings = [line for line in log.splitlines() if " level=info " not in line]
        assert not warnings, f"{way}: the upgrade warns: {warnings}"
        for name, source, _ in CHAINS:
            wanted = by_key((change["key"], change["value"]) for part in PARTS for change in make_changes(source, part))
            found = by_key((result["key"], result["value"] and json.loads(result["value"])) for result in job.consume(name))
            for key in sorted(wanted.keys() | found.keys()):
                assert found[key] == wanted[key], f"{way}: {name} has for {key}\n{found[key]}\nand not\n{wanted[key]}"
        job.call("verify")
