# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores of an initial load.

The fixture `loading` stops at a failing record in the middle of the load, with more of it unread in a repartition. Its initial
topic has grown since, and an import would refuse its export. For `rewound`, the release has completed the load, has read on,
and has then gone back to an export without running again.
"""
import shutil

import forms
from outputs import compare, compare_by_key, final_rows, finish, produce, read, stop_at
from recomputed import KEYS, START, Record, so_far
from release import create
from stored import query

# The load is dated after the moves and before the repairs, and only its stored end puts the moves between them.
LOAD = [Record(KEYS[step % 5], {"n": 1000 + step}, START + 1000 + step) for step in range(20)]
MOVES = [Record(KEYS[step % 7], {"n": step}, START + step) for step in range(30)]
REPAIRS = [Record(key, {"n": -1}, START + 2000) for key in KEYS[:3]]
LAST_MOVES = [Record(KEYS[0], {"n": 500}, START + 3000)]
TOPOLOGY = {
    "application": "initial", "instance": "a",
    "sources": {"opening": {"topic": "opening", "initial": True}, "moves": {"topic": "moves"}},
    "operators": {"balances": {"use": "aggregate", "from": ["opening", "moves"], "by": "key || ''", "order": "time",
                               "params": {"columns": ["sum(n) AS balance"]}},
                  "days": {"use": "probe_periods", "from": ["opening", "moves"]},
                  "debts": {"use": "aggregate", "from": "moves", "where": "n < 0", "by": "'all'",
                            "params": {"columns": ["count(*) AS n"], "lasting_key": "all"}},
                  "copied": {"use": "sql", "from": "moves", "params": {"select": "SELECT n FROM record"}}},
    "sinks": {**{f"{name}_out": {"topic": name, "from": name} for name in ("balances", "days", "debts")},
              "copied_out": {"use": "sqlite", "from": "copied",
                             "params": {"file": "sink.db", "write": "INSERT INTO copied VALUES (:value ->> 'n')"}}}}
ENDS_OF_DAY = 1_700_006_400_000, 1_700_073_000_000  # These follow START in UTC and in Kolkata.


def record(release):
    with release.job() as job:
        query(job, "CREATE TABLE copied (n integer)")
        create(job, TOPOLOGY, 1)
        produce(job, "opening", LOAD)
        produce(job, "moves", MOVES[:10])
        stop_at(job, "balances", "having", "balance = 3015")
        produce(job, "moves", MOVES[10:])
        produce(job, "opening", REPAIRS)
        job.call("export", "exported")
        assert any(b"leat.load" in record for record in forms.unread(job, "balances_by")), "no record of the load is unread"
        assert forms.entries(job, "balances/windows"), "the load has not begun"
        forms.require_offset_entries(job, "EIP")
        release.pack(job, "loading")
        shutil.rmtree(job.folder / "exported")
        job.run()
        job.call("export", "exported")
        produce(job, "moves", LAST_MOVES)
        job.run()
        job.call("import", "exported", "--rewind", "--execute")
        shutil.rmtree(job.folder / "exported")
        job.call("export", "exported")
        forms.require_offset_entries(job, "IW")
        release.pack(job, "rewound")


def balances(records):
    return [(key, {"balance": sum(record.value["n"] for record in seen)}) for key, seen in so_far(records)]


def compare_days(job, way, records):
    compare(f"{way}: days", read(job, "days"), [(key, [timer, end, len(seen)]) for key, seen in dict(so_far(records)).items()
                                                for timer, end in enumerate(ENDS_OF_DAY)])


def check_loading(release):
    for way, job in release.continuations("loading", ("kept", "restored")):
        finish(job, way, "--close-windows")
        compare_by_key(f"{way}: balances", read(job, "balances"), balances(LOAD + MOVES + REPAIRS))
        compare_days(job, way, LOAD + MOVES + REPAIRS)
        compare(f"{way}: debts", read(job, "debts"), [("all", {"n": 0})])
        compare(f"{way}: copied", query(job, "SELECT n FROM copied"), [[move.value["n"]] for move in MOVES])


def check_rewound(release):
    """Nothing is loaded again. The balances of the export are written again, and then the last moves are read again."""
    exported = LOAD + MOVES + REPAIRS
    results = balances(exported + LAST_MOVES)
    for way, job in release.continuations("rewound"):
        finish(job, way, "--close-windows")
        compare_by_key(f"{way}: balances", read(job, "balances"),
                       [*results, *final_rows(balances(exported)).items(), *results[len(exported):]])
        compare_days(job, way, exported + LAST_MOVES)
