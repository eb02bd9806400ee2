#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Kills the writers of databases at random and proves that each record was written once.

    tests/crash/outlets.py [--database all|sqlite|...] [--broker local|kafka|cluster] [--control] and what crash.py has

The same campaign as that of crash.py: SIGKILL, SIGSTOP beyond every time-out, cut cables, a killed broker. Besides,
the database is locked or killed, its connections are cut, and it is put back to a backup while all runs (--outages,
--restores). One sink puts a row for each record into a table without a unique key, another adds to sums. In the end
both must hold what a recomputation from the input gives.
--database files or parquet takes a directory of the sink `files`, and is no part of `all`.
--control uses an outlet that does not compare the position, and passes if that is found: else the faults prove nothing.
"""
import collections
import json
import sys
import time

sys.dont_write_bytecode = True  # the clone stays as it is
import crash
from application import expect, wait_until
from databases import DATABASES, chain
from lake import Folder, ParquetFolder
from topologies import Topology
from trial import Trial

BACKUP_S = 15  # how old a backup is when it is put back
KINDS = {**DATABASES, Folder.name: Folder, ParquetFolder.name: ParquetFolder}


class Payments(Topology):
    """Each has an id of its own, and an amount."""
    outputs = ()

    def record(self, source, number):
        return self.key(source), json.dumps({"id": number, "amount": source.randrange(-500, 1000)})

    def config(self):
        return {"sources": {"in": {"topic": "?in"}}, "operators": {"passed": {"use": "extract", "from": "in"}}}


class DatabaseTrial(Trial):
    """A Trial whose sinks write into a database. One reads the source itself, one the topic that Leat makes for it."""

    def __init__(self, options, number, kind, budget, deadline=None, kafka=None, network=None):
        self.database, self.saved = None, False
        network = None if KINDS[kind].served else network  # it would not reach the database
        super().__init__(options, number, kind, budget, deadline, kafka, network)

    def make_topology(self, kind):
        topology = Payments()
        topology.name = kind
        return topology

    def own_topics(self):
        choose = self.random.choice
        self.database = KINDS[self.topology.name](self.application.directory)
        sinks = self.database.sinks(self.options.control)
        for sink, above in zip(sinks.values(), choose([("in", "passed"), ("passed", "in")])):
            sink.update({"from": above, "workers": choose([2, 3]), "timeout": choose(["500ms", "2s"]),
                         "commit": {"interval": choose(["5ms", "50ms"]), "records": choose([7, 100, 10000])}})
        self.application.config["sinks"] = sinks
        self.application.config["commit"]["records"] = 10000  # the other campaign tries small transactions
        return super().own_topics()

    def possible(self):
        of_database = {"outage": (2, "outages"), "restore": (1, "restores")}
        return {**super().possible(), **(of_database if self.database.outages else {})}

    # ---- Faults ----

    def zombie(self):
        """Often stopped while it waits for a lock: its batch comes when others have written those records."""
        if self.stopped or self.random.random() < 0.3:
            super().zombie()
            return
        with self.database.lock():
            time.sleep(0.1)
            super().zombie()

    def outage(self):
        act, seconds = getattr(self.database, self.random.choice(self.database.outages)), self.random.uniform(0, 3)

        def last():
            with act():
                time.sleep(seconds)
        self.in_background(last)
        self.budget["outages"] -= 1
        self.done["outages"] += 1

    def restore(self):
        """Saved now, put back later. Older than the first position of a sink, a backup would stop it: it cannot tell a
        restored database from one that lost a row."""
        if self.saved or self.database.sinks_begun() < 2:
            return
        self.saved = True
        saving = self.in_background(self.database.save)

        def put_back():
            saving.join()
            self.database.put_back()
            self.saved = False
        self.later.append((time.monotonic() + BACKUP_S, lambda: self.in_background(put_back)))
        self.budget["restores"] -= 1
        self.done["restores"] += 1

    def heal(self):
        """The last backup is put back while all runs and input flows, too: a write must meet it, not only the next start."""
        if self.saved:
            self.start_absent(1)
            wait_until(lambda: self.end_what_is_due() or not self.saved, BACKUP_S + 60, "the backup is put back")
            time.sleep(1.5)
        super().heal()

    # ---- The proof ----

    def progress(self, readers):
        return self.database.progress()

    def prove(self, readers):
        inputs = self.settle(readers)
        self.check_input(inputs)
        payments = [(key, *json.loads(value).values()) for _, _, key, value, _ in inputs]
        wanted, found = collections.Counter(payments), collections.Counter(self.database.written())
        missing, more = wanted - found, found - wanted
        expect(not missing and not more, f"of {len(payments)} payments {missing.total()} are missing, {more.total()} are "
                                         f"there too often: {list((missing + more).items())[:3]}")
        sums = collections.defaultdict(lambda: (0, 0, 0))
        for account, payment, amount in payments:
            count, balance, last = sums[account]
            sums[account] = count + 1, balance + amount, chain(last, payment)
        found = {account: row for account, row in self.database.sums().items() if row != (0, 0, 0)}
        wrong = {account: (found.get(account), row) for account, row in sums.items() if found.get(account) != row}
        expect(not wrong and len(found) == len(sums), f"the sums of {len(wrong)} accounts are wrong (found, right): "
                                                      f"{list(wrong.items())[:3]}")
        self.inputs = self.records = len(inputs)

    def close(self, keep):
        super().close(keep)
        self.database.close()


class Outlets(crash.Campaign):
    """Its trials are about databases."""
    trial, kinds, kind_name = DatabaseTrial, KINDS, "database"
    all_kinds = tuple(DATABASES)
    defaults = {**crash.Campaign.defaults, "outages": 6, "restores": 2}
    per_trial = {**crash.Campaign.per_trial, "outages": 2, "restores": 1}

    @staticmethod
    def add_options(parser):
        parser.add_argument("--control", action="store_true", help="with an outlet that is wrong, which must be found")

    def attempt(self, number, kafka, network):
        outcome, text, *counts = super().attempt(number, kafka, network)
        if self.options.control:
            for _ in range(3):  # a wrong outlet shows only when a fault meets a write
                if outcome == "exact":
                    outcome, text, *counts = super().attempt(number, kafka, network)
            found = outcome == "wrong" and ("there too often" in text or "accounts are wrong" in text)
            outcome, text = "exact" if found else "wrong", f"found: {text.splitlines()[0]}" if found else f"NOT FOUND: {text}"
        return outcome, text, *counts


if __name__ == "__main__":
    sys.exit(crash.main(Outlets, __doc__))
