# SPDX-License-Identifier: Apache-2.0
"""What a record costs that a sink writes into a database: in each way to write it once, and beside a hand-written loop of
the same batches. Part of bench/run."""

import collections
import contextlib
import json
import os
import random
import sqlite3
import statistics
import time
from pathlib import Path

from measure import ROOT, TICKS, Process, command

ACCOUNTS, PARTITIONS = 10000, 4
FEW = 20  # payments of a run that only starts and ends
TABLES = f"""CREATE TABLE written (id bigint, account varchar(20), amount bigint);
CREATE TABLE account (id varchar(20) PRIMARY KEY, balance bigint);
CREATE TABLE payment (id bigint PRIMARY KEY, account varchar(20), amount bigint);
CREATE TABLE checked (id bigint PRIMARY KEY, account varchar(20), amount bigint);
CREATE TABLE newest (id varchar(20) PRIMARY KEY, amount bigint, version bigint);
CREATE TABLE place (id integer PRIMARY KEY, next bigint);
INSERT INTO place VALUES {",".join(f"({n}, 0)" for n in range(PARTITIONS))};
INSERT INTO account VALUES {",".join(f"('k{n}', 0)" for n in range(ACCOUNTS))};
"""
DROP = "DROP TABLE IF EXISTS written, account, payment, checked, newest, place, leat_position;"
TRIGGER = "CREATE TRIGGER once AFTER INSERT ON checked FOR EACH ROW"
TRIGGERED = "UPDATE account SET balance = balance + new.amount WHERE id = new.account;"
VALUES = "VALUES (:value.id, :key, :value.amount)"
NEWEST = "INSERT INTO newest VALUES (:key, :value.amount, :value.id)"
ROWS, BALANCES = "SELECT account, sum(amount) FROM %s GROUP BY account", "SELECT id, balance FROM account WHERE balance <> 0"

# `write` is what the sink runs. `question` asks for a number of each account, which must be the `answer`: the sum of its
# amounts, or the last of them; or for the amount of each id. `loop` is the word for it of the hand-written loop, if that can do the same.
Way = collections.namedtuple("Way", "name write question answer loop", defaults=("sum", None))


def sql_ways(unique=f"INSERT INTO payment {VALUES} ON CONFLICT DO NOTHING",
             newer=f"{NEWEST} ON CONFLICT (id) DO UPDATE SET amount = excluded.amount, version = excluded.version "
                   "WHERE newest.version < excluded.version",
             checked=f"INSERT INTO checked {VALUES} ON CONFLICT DO NOTHING"):
    return [Way("a row", f"INSERT INTO written {VALUES}", ROWS % "written", loop="row"),
            Way("a sum", "UPDATE account SET balance = balance + :value.amount WHERE id = :key", BALANCES, loop="sum"),
            Way("a unique constraint", unique, ROWS % "payment"),
            Way("a newer version", newer, "SELECT id, amount FROM newest", "last"),
            Way("an id, checked", checked, BALANCES)]


def redis_sum(name, condition, loop=None):
    return Way(name, f"if {condition} then redis.call('HINCRBY', 'balances', key, :value.amount) end",
               "return redis.call('HGETALL', 'balances')", loop=loop)


class Database:
    """`aim`: the least share of the loop's speed. A slower one gets a `part` of the records, so that all runs last alike.
    The plugin and the loop are called like the database, unless `use` and `program` name them."""
    batch, aim, part = 10000, 0.9, 1.0
    use, program, delivery = "", "", "exactly_once"
    compared: tuple[tuple[str, str], ...] = ("wall", "wall time"), ("cpu", "CPU time")

    def cpu(self):
        return 0.0

    def close(self):
        """Ends what it started."""


class Sqlite(Database):
    name, ways = "sqlite", sql_ways()

    def __init__(self, bench):
        self.where = bench.work / "outlet.db"
        self.params = {"file": str(self.where)}

    def begin(self):
        for file in self.where.parent.glob("outlet.db*"):
            file.unlink()
        with contextlib.closing(sqlite3.connect(self.where)) as connection:
            connection.executescript(f"BEGIN; {TABLES} {TRIGGER} BEGIN {TRIGGERED} END; COMMIT")

    def ask(self, question):
        with contextlib.closing(sqlite3.connect(self.where)) as connection:
            return dict(connection.execute(question))


class Server(Database):
    """One of scripts/databases, of this benchmark alone."""

    def __init__(self, bench):
        self.directory, self.where = bench.work / "databases", bench.options.port + 4
        os.chmod(bench.work, 0o755)  # the server is another user's
        connection = self.script("up", "--port", self.where).splitlines()[-1]
        self.pid = int((self.directory / self.name / "pid").read_text())
        password = self.directory / "password"
        password.write_text("leat-secret")
        password.chmod(0o600)
        self.params = {"connection": connection, "password": {"file": str(password)}}

    def script(self, what, *arguments):
        return command(ROOT / "scripts/databases", what, self.name, "--directory", self.directory, *arguments)

    def ask(self, question):
        words = self.run(question).split()
        return dict(zip(words[::2], map(int, words[1::2])))

    def cpu(self):
        """With that of its processes that have ended."""
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return sum(int(field) for field in fields[11:15]) / TICKS

    def close(self):
        self.script("down", "--remove")


class Postgresql(Server):
    name, part = "postgresql", 1 / 10
    ways = sql_ways(checked=f"WITH new AS (INSERT INTO checked {VALUES} ON CONFLICT DO NOTHING RETURNING amount) "
                            "UPDATE account SET balance = balance + new.amount FROM new WHERE id = :key")

    def run(self, text):
        return command("psql", "-XqAt", "-F", " ", "-v", "ON_ERROR_STOP=1", self.params["connection"], input=text,
                       env={**os.environ, "PGPASSWORD": "leat-secret"})

    def begin(self):
        self.run(DROP + TABLES)

    def cpu(self):
        while int(self.run("SELECT count(*) FROM pg_stat_activity WHERE usename = 'leat'")) > 1:
            time.sleep(0.05)
        return super().cpu()


class Mysql(Server):
    name, part = "mysql", 1 / 6
    ways = sql_ways(unique=f"INSERT INTO payment {VALUES} ON DUPLICATE KEY UPDATE id = id",
                    newer=f"{NEWEST} ON DUPLICATE KEY UPDATE amount = IF(version < VALUES(version), VALUES(amount), amount), "
                          "version = GREATEST(version, VALUES(version))",
                    checked=f"INSERT INTO checked {VALUES} ON DUPLICATE KEY UPDATE id = id")

    def run(self, text):
        return command("mariadb", "--no-defaults", "--skip-ssl", "-NB", "-h", "127.0.0.1", "-P", self.where, "-u", "leat",
                       "--password=leat-secret", "leat", input=text)

    def begin(self):
        self.run(f"{DROP} {TABLES} {TRIGGER} {TRIGGERED}")


class Redis(Server):
    name, batch, aim, part = "redis", 1000, 0.6, 1 / 4  # the outlet gives a script no more records than that
    ways = [Way("a row", "redis.call('SET', key, value)",
                "local all = {} for i, key in ipairs(redis.call('KEYS', 'k*')) do "
                "all[i] = {key, redis.call('GET', key):match('(%d+)}$')} end return all", "last", "row"),
            redis_sum("a sum", "true", "sum"),
            redis_sum("a set", "redis.call('SADD', 'ids', :value.id) == 1"),
            redis_sum("SET ... NX", "redis.call('SET', 'id:' .. :value.id, 1, 'NX')"),
            redis_sum("a bitmap", "redis.call('SETBIT', 'ids', :value.id, 1) == 0")]

    def run(self, text):
        return command("redis-cli", "-e", "--user", "leat", "-p", self.where, "EVAL", text, 0,
                       env={**os.environ, "REDISCLI_AUTH": "leat-secret"})

    def begin(self):
        self.run("redis.call('FLUSHALL')")


class Payments:
    """A topic of them, and how it is written into one database."""

    def __init__(self, bench, broker, database, count):
        self.bench, self.broker, self.database = bench, broker, database
        self.topic, self.count = bench.fresh("payments"), count
        self.peak_mib = {}  # of each system, without mapped files
        numbers = random.Random(1)
        payments = [(f"k{numbers.randrange(ACCOUNTS)}", numbers.randrange(1, 1000)) for _ in range(self.count)]
        self.answers = {"sum": collections.Counter(), "last": dict(payments), "each": dict(enumerate(n for _, n in payments))}
        for key, amount in payments:
            self.answers["sum"][key] += amount
        broker.create(self.topic, PARTITIONS)
        command(*self.topology("produce", database.ways[0]), self.topic, "--format", "key-value",
                input="".join(f'{key}\t{{"id":{n},"amount":{amount}}}\n' for n, (key, amount) in enumerate(payments)))

    def topology(self, what, way, system="leat"):
        """The command, for a new application. Its batches end by their size alone, as those of the loop do."""
        programs = ROOT / self.bench.options.before if system == "before" else self.bench.programs
        file = self.bench.work / "outlet.json"
        file.write_text(json.dumps({
            "application": self.bench.fresh("bench"), "operator_directories": [str(programs / "operators")],
            "sources": {"in": {"topic": self.topic}},
            "sinks": {"out": {"from": "in", "use": self.database.use or self.database.name, "delivery": self.database.delivery,
                              "params": {**self.database.params, **({"write": way.write} if way.write else {})},
                              "commit": {"records": self.database.batch, "interval": "10s"}}}}))
        return [programs / "topology", what, file, "--broker", self.broker.place]

    def drain(self, way, system):
        """Seconds from exec to exit."""
        database = self.database
        database.begin()
        argv = [*self.topology("run", way, system), "--until-end"] if system != "loop" else [
            self.bench.programs / (database.program or f"raw_{database.name}"), self.broker.address, self.topic, PARTITIONS,
            database.batch, way.loop, database.where]
        before = database.cpu()
        process = Process(argv, self.bench.log(self.bench.fresh(system)))
        process.expect(600)
        server = database.cpu() - before
        self.peak_mib[system] = max(self.peak_mib.get(system, 0), process.anonymous_mib)
        seconds = {"wall": process.ended - process.began, "client": process.cpu, "server": server, "cpu": process.cpu + server}
        exact = database.ask(way.question) == self.answers[way.answer]
        self.bench.exact = self.bench.exact and exact
        return {"exact": exact, **seconds}

    def runs(self, way):
        """Those of each system; they take turns."""
        runs = {"loop": [], "leat": []} if way.loop and self.broker.kind == "kafka" else {"leat": []}
        if self.bench.options.before:
            runs["before"] = []
        for _ in range(self.bench.options.repetitions):
            for system, done in runs.items():
                done.append(self.drain(way, system))
        return runs


def median(runs, name):
    return statistics.median(run[name] for run in runs)


def per_record(runs, starts, count):
    """Microseconds, without what it takes each system to start and to end."""
    return {system: [{**run, **{name: (run[name] - median(starts[system], name)) / count * 1e6
                                for name in run if name != "exact"}} for run in done] for system, done in runs.items()}


def show(way, runs, database):
    for system, done in runs.items():
        print(f"{f'{way.name}, {system}':28}" + "".join(f"{median(done, name):12.2f}" for name in ("wall", "client", "server"))
              + f"{1e6 / median(done, 'cpu'):18,.0f}   {'yes' if all(run['exact'] for run in done) else 'NO'}", flush=True)
    for other, least in ("loop", database.aim), ("before", 0.9):
        if other in runs:
            compare(runs, other, least, database.compared)


def compare(runs, other, aim, compared):
    for name, title in compared:
        if min(run[name] for run in runs[other] + runs["leat"]) <= 0:
            print(f"    leat / {other}, speed by {title}: not known, a run was no longer than a start; raise --records")
            continue
        ratio = median(runs[other], name) / median(runs["leat"], name)
        pairs = [theirs[name] / leat[name] for theirs, leat in zip(runs[other], runs["leat"])]
        print(f"    leat / {other}, speed by {title}: {ratio:.2f} (pairs {min(pairs):.2f}-{max(pairs):.2f}); "
              f"aim >= {aim}: {'met' if ratio >= aim else 'not met'}", flush=True)


def measure(bench, kind, further):
    options, broker = bench.options, bench.broker(kind)
    for make in (Postgresql, Mysql, Sqlite, Redis, *further):
        if (options.only and make.name not in options.only) or not (bench.programs / f"operators/{make.use or make.name}.so").exists():
            continue
        with contextlib.closing(make(bench)) as database:
            many, some = (Payments(bench, broker, database, FEW + 1 + int(options.records * database.part / n)) for n in (1, 4))
            for _ in range(options.warm_up):
                some.drain(database.ways[0], "leat")
            topics = {way: many if way.loop in ("row", "value") else some for way in database.ways}
            whole = {way: payments.runs(way) for way, payments in topics.items()}
            # Last, when the broker is warm: else too much would be subtracted.
            starts = Payments(bench, broker, database, FEW).runs(database.ways[0])
            print(f"\n{database.name} on {kind}: {many.count} payments as rows, else {some.count}, of {ACCOUNTS} accounts, "
                  f"in batches of {database.batch}; medians of {options.repetitions}")
            for system, done in starts.items():
                print(f"not counted, start and end of {system}: {median(done, 'wall') * 1e3:.0f} ms, CPU {median(done, 'cpu') * 1e3:.0f} ms")
            print(f"{'us a record':28}{'wall':>12}{'client CPU':>12}{'server CPU':>12}{'rows/s of a core':>18}   exact", flush=True)
            for way, payments in topics.items():
                runs = per_record(whole[way], starts, payments.count - FEW)
                bench.results[f"outlet {kind} {database.name}: {way.name}"] = runs
                show(way, runs, database)
            print("peak memory of leat: " + ", ".join(f"{payments.peak_mib['leat']:.0f} MiB with a backlog of {payments.count}"
                                                      for payments in (some, many) if payments.peak_mib))
