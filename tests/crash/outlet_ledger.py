#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Shows that the balances of examples/ledger are exact after 50 SIGKILLs of Leat, 5 of the database and a restored backup.

    tests/crash/outlet_ledger.py [--database all|postgresql|sqlite] [--broker local|kafka] [--control]

The sink and the tables are read from the example's files. Payments flow all the time, and each fault comes when Leat has just
been seen writing. SQLite has no server to kill, so another program locks its file instead.
--control sets "delivery" to at_least_once, and passes if the balances are wrong then.
"""
import collections
import json
import subprocess
import sys
import time

sys.dont_write_bytecode = True  # the clone stays as it is
import crash
from application import ROOT, expect, wait_until
from databases import Postgresql, Sqlite
from outlets import DatabaseTrial, Outlets
from topologies import Topology

EXAMPLE = ROOT / "examples" / "ledger"


class SqliteLedger(Sqlite):
    example, outages = "topology.json", ("lock",)


class PostgresqlLedger(Postgresql):
    example, outages, dump = "postgresql.json", ("kill",), ""

    def save(self):
        self.dump = subprocess.run(["env", "PGPASSWORD=leat-secret", "pg_dump", "--clean", self.params()["connection"]],
                                   stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout

    def put_back(self):
        self.run(f"BEGIN;\n{self.dump}\nCOMMIT;")


class Payments(Topology):
    """Each amount is above 0 and unlike all others, so one that is lost does not make up for one that came twice."""
    outputs = ()

    def __init__(self, name):
        self.name = name

    def record(self, source, number):
        return source.choice(["alice", "bob", "till"]), json.dumps({"amount": number + 1})

    def config(self):
        example = json.loads((EXAMPLE / Ledger.kinds[self.name].example).read_text(encoding="utf-8"))
        return {"sources": example["sources"], "sinks": example["sinks"]}


class LedgerTrial(DatabaseTrial):
    def make_topology(self, kind):
        return Payments(kind)

    def own_topics(self):
        """One instance, with a topic and a database of its own."""
        self.names, self.sinks, config = ["a"], {}, self.application.config
        schema = (EXAMPLE / "schema.sql").read_text(encoding="utf-8")
        self.database = Ledger.kinds[self.topology.name](self.application.directory, schema)
        config["broker"]["membership"] = "static"
        config["sources"]["payments"]["topic"] = self.application.topic("payments")
        config["sinks"]["accounts"]["params"].update(self.database.params())
        if self.options.control:
            config["sinks"]["accounts"]["delivery"] = "at_least_once"
        self.application.write()
        return self.application.topic("payments")

    def progress(self, readers=None):
        return int(self.database.run("SELECT sum(balance) FROM account")[0][0])

    def see_it_write(self):
        before = self.progress()
        self.start_absent(1)
        wait_until(lambda: self.check_alive() or self.progress() > before, 120, "a payment is written")
        time.sleep(self.random.uniform(0, 0.2))

    def faults(self):
        plan = list(self.budget.elements())
        self.random.shuffle(plan)
        self.see_it_write()
        self.database.save()
        plan.sort(key=lambda fault: fault != "restores")  # later it would also undo what the other faults did wrong
        for fault in plan:
            self.see_it_write()
            if fault == "kills":
                self.running.pop("a").kill()
            elif fault == "outages":
                with getattr(self.database, self.database.outages[0])():
                    time.sleep(self.random.uniform(0, 2))
            else:
                self.database.put_back()
            self.done[fault] += 1
        self.heal()

    def prove(self, readers):
        inputs = self.settle(readers)
        self.check_input(inputs)
        right = collections.Counter()
        for _, _, account, value, _ in inputs:
            right[account] += json.loads(value)["amount"]
        found = {account: int(balance) for account, balance in self.database.run("SELECT id, balance FROM account")}
        expect(found == right, f"the accounts are wrong: {found}, not {dict(right)}")
        self.inputs = self.records = len(inputs)


class Ledger(Outlets):
    """One trial for each database, with all faults."""
    trial, kinds = LedgerTrial, {"postgresql": PostgresqlLedger, "sqlite": SqliteLedger}
    defaults = {"kills": 50, "outages": 5, "restores": 1}

    @staticmethod
    def add_options(parser):
        parser.add_argument("--control", action="store_true", help="at least once, which must be found")
        parser.set_defaults(cuts=0, broker_kills=0)

    def plan(self, number):
        return (self.chosen[number], self.total) if number < len(self.chosen) else None


if __name__ == "__main__":
    sys.exit(crash.main(Ledger, __doc__))
