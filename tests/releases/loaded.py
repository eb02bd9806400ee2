# SPDX-License-Identifier: Apache-2.0
"""What 0.4.0 began to store: sorted runs, the positions of `produce --resume`, and the offsets of another cluster.

They have a job of their own, since only a store of more than 2 MiB gets sorted runs.
"""
import collections
import ctypes
import ctypes.util
import json
import re

from harness import json_lines, objects

TOPOLOGY = {
    "application": "loaded", "instance": "a", "clusters": {"shop": {"kind": "local", "directory": "shop"}},
    "sources": {"visits": {"topic": "visits"}, "orders": {"topic": "orders", "cluster": "shop"}, "lines": {"topic": "lines"}},
    "operators": {"count": {"use": "aggregate", "from": "visits"},
                  "again": {"use": "sql", "from": "count", "params": {"select": "SELECT value FROM record WHERE value > 1"}}},
    "sinks": {"repeated": {"topic": "repeated", "from": "again"},
              "copies": {"topic": "copies", "from": "orders"}, "echoes": {"topic": "echoes", "from": "lines"}}}
SHOP = ("--broker", "local:shop")
POSITIONS = "loaded-drop-positions"
COMMAND = r"""n=$((${LEAT_POSITION:-100} + 1)); printf '{"key":null,"value":"%s"}\n{"position":"%s"}\n' $n $n"""

# The first batch fills the store. Each later one changes scattered keys and adds some, and the last is today's.
KEY_COUNT, BATCH_SIZE = 7000, 200
BATCHES = [range(0, 2 * KEY_COUNT, 2),
           *([(index * 67 + batch * 5) % (2 * KEY_COUNT) for index in range(BATCH_SIZE)] for batch in (0, 1, 2, 3, 3)),
           [index * 67 + batch * 5 for index in range(BATCH_SIZE) for batch in (0, 3, 4)]]


def key_of(number):
    """The padding makes the store large and its archive small."""
    return f"{number:05}".ljust(200, ".")


def visit(job, numbers):
    job.produce("visits", [{"key": key_of(number), "value": "", "timestamp_ms": 1} for number in numbers])


def order(job, numbers):
    job.produce("orders", [{"key": "k", "value": number, "timestamp_ms": number} for number in numbers], *SHOP)


def load(job, count):
    """Loads the numbers below `count` from a file, and the next number of the command."""
    records = ({"key": None, "value": str(number), "timestamp_ms": 1} for number in range(count))
    file = job.write_file("lines.jsonl", json_lines(records))
    log = job.call("produce", "lines", "--resume", "drop", "--format", "json", file).stderr
    assert "warning" not in log, f"the file is not recognised:\n{log}"
    job.call("produce", "lines", "--resume", "drop", "--command", COMMAND)


def entries_in_runs(job):
    """The entries of the database `=level0`, which no command shows."""
    lmdb = ctypes.CDLL(ctypes.util.find_library("lmdb"))
    environment, transaction, database = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint()
    statistics = (ctypes.c_size_t * 5)()  # The last field of MDB_stat is the count of entries.
    read_only, no_lock = 0x20000, 0x400000
    [file] = job.folder.glob("loaded.state/**/data.mdb")
    assert lmdb.mdb_env_create(ctypes.byref(environment)) == 0
    assert lmdb.mdb_env_set_maxdbs(environment, 1) == 0
    assert lmdb.mdb_env_open(environment, bytes(file.parent), read_only | no_lock, 0) == 0
    assert lmdb.mdb_txn_begin(environment, None, read_only, ctypes.byref(transaction)) == 0
    if lmdb.mdb_dbi_open(transaction, b"=level0", 0, ctypes.byref(database)) == 0:
        assert lmdb.mdb_stat(transaction, database, statistics) == 0
    lmdb.mdb_txn_abort(transaction)
    lmdb.mdb_env_close(environment)
    return statistics[4]


def record(release):
    with release.job() as job:
        job.write(TOPOLOGY)
        for topic in ("visits", "lines", "repeated", "copies", "echoes"):
            job.create_topics(topic, "--set", "retention.ms=-1")
        job.create_topics("orders", "--set", "retention.ms=-1", *SHOP)
        job.create_topics()
        order(job, range(1, 4))
        load(job, 3)
        visit(job, BATCHES[0])
        job.run()
        for batch in BATCHES[1:-1]:
            visit(job, batch)
        job.run("--set", f"commit.records={BATCH_SIZE}", "--set", "state.flush_interval=0ms")
        job.call("export", "exported")
        release.pack(job, "loaded")


def move_position(job):
    """A position is stored under its file's real path, and the archive is unpacked elsewhere. The value stays as it is."""
    positions = {position["key"]: position["value"] for position in job.consume(POSITIONS)}
    assert json.loads(positions["lines command"])["position"] == "101", f"the command has no position: {positions}"
    [value] = (value for key, value in positions.items() if re.fullmatch(r"lines /.*/lines\.jsonl", key))
    assert json.loads(value)["records"] == 3, f"the file has no position: {positions}"
    job.produce(POSITIONS, [{"key": f"lines {job.folder.resolve()}/lines.jsonl", "value": value}])


def values(job, topic):
    return [int(found["value"]) for found in job.consume(topic)]


def check_counts(job):
    counts, repeated = collections.Counter(), []
    for key in (key_of(number) for batch in BATCHES for number in batch):
        counts[key] += 1
        if counts[key] > 1:
            repeated.append((key, counts[key]))
    # Since 0.7.0, a count that does not pass the query gives a tombstone.
    found = [(record["key"], int(record["value"])) for record in job.consume("repeated") if record["value"] is not None]
    assert found == repeated, "the counts do not go on"
    rows = objects(job.call("state", "scan", "count/state", "--json").stdout)
    assert [(row["key"], int(row["value"])) for row in rows] == sorted(counts.items()), "the store has other counts"


def check_exported_positions(job):
    job.call("topics", "delete", POSITIONS)
    job.call("import", "exported", "--rewind", "--execute")
    move_position(job)


def check(release):
    with release.job("loaded") as job:
        if (job.folder / "exported").exists():  # Release 0.4.0 has no export.
            check_exported_positions(job)
    with release.job("loaded") as job:
        assert entries_in_runs(job) >= BATCH_SIZE, "the store has no sorted runs"
        assert values(job, "copies") == [1, 2, 3], "nothing was read from the other cluster"
        move_position(job)
        order(job, range(4, 6))
        load(job, 5)
        visit(job, BATCHES[-1])
        log = job.run()
        assert all(" level=info " in line for line in log.splitlines()), f"the upgrade warns:\n{log}"
        assert not re.search(r" restored records=[1-9]", log), f"the store was rebuilt:\n{log}"
        assert values(job, "copies") == [1, 2, 3, 4, 5], f"the other cluster gave {values(job, 'copies')}"
        assert values(job, "echoes") == [0, 1, 2, 101, 3, 4, 102], f"the resumed input gave {values(job, 'echoes')}"
        check_counts(job)
        job.call("verify")
