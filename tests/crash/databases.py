# SPDX-License-Identifier: Apache-2.0
"""The databases of the crash tests: how each is made, hurt, saved, put back and read.

`written` gets a row for each payment and has no unique key; `account` has sums. So a payment that is written twice, not
at all, or behind a later one of its account shows in them.
"""
import contextlib
import os
import re
import shlex
import shutil
import sqlite3
import subprocess
import tempfile
import threading
import time

from application import ROOT, Failure, Kafka, build_directory

ACCOUNTS = 41
TABLES = ("leat_position", "written", "account")
MAKE = """CREATE TABLE written (account varchar(20), payment bigint, amount bigint);
CREATE TABLE account (id varchar(20) PRIMARY KEY, payments bigint, balance bigint, chain bigint);
""" + "".join(f"INSERT INTO account VALUES ('k{number}', 0, 0, 0);\n" for number in range(ACCOUNTS))
WRITTEN = "INSERT INTO written (account, payment, amount) VALUES (:key, :value.id, :value.amount)"
SUMS = """UPDATE account SET payments = payments + 1, balance = balance + :value.amount,
chain = (chain * 31 + :value.id) % 1000003 WHERE id = :key"""


def chain(before, payment):
    """What SUMS makes of `chain`: it tells in which order the payments came."""
    return (before * 31 + payment) % 1000003


class Database:
    """`outages` are context managers: within them it is away. `served`: by a process of its own, at an address."""
    name, outages, served, statements = "", (), False, (WRITTEN, SUMS)

    def run(self, text):
        """Runs statements, the last one perhaps a query; its rows."""
        raise NotImplementedError

    def params(self):
        """Those of the outlet, but the statement."""
        raise NotImplementedError

    def sinks(self, wrong=False):
        """The sinks `written` and `sums` without their `from`; with an outlet that is wrong as a control."""
        use = str(build_directory() / "tests" / "crash_operators" / f"{self.name}_not_compared.so") if wrong else self.name
        return {name: {"use": use, "params": {**self.params(), "write": statement}}
                for name, statement in zip(("written", "sums"), self.statements)}

    def sinks_begun(self):
        """How many have stored the first positions: that of partition 0 is the last."""
        return int(self.run("SELECT count(*) FROM leat_position WHERE topic_partition = 0")[0][0])

    def progress(self):
        """A number that changes as long as something is written."""
        return self.sinks_begun() and self.run("SELECT sum(next_offset) FROM leat_position")[0][0]

    def written(self):
        return [(account, int(payment), int(amount))
                for account, payment, amount in self.run("SELECT account, payment, amount FROM written")]

    def sums(self):
        """{account: (payments, balance, chain)}"""
        return {account: tuple(map(int, numbers))
                for account, *numbers in self.run("SELECT id, payments, balance, chain FROM account")}

    def close(self):
        """Ends what it started."""


class Sqlite(Database):
    """A file. Nobody serves it, so nobody can be killed but its writers, and no connection cut."""
    name, outages = "sqlite", ("lock",)

    def __init__(self, directory, tables=MAKE):
        self.file, self.copy = directory / "shop.db", directory / "backup.db"
        self.run(tables)

    @contextlib.contextmanager
    def connection(self, file=None):
        """A writer that is stopped in its transaction keeps the lock, until it goes on."""
        connection = sqlite3.connect(file or self.file, timeout=60, isolation_level=None)
        try:
            yield connection
        finally:
            connection.close()

    def run(self, text):
        with self.connection() as connection:
            if ";" not in text:
                return connection.execute(text).fetchall()
            connection.executescript(text)
            return []

    def params(self):
        return {"file": str(self.file)}

    def sinks_begun(self):
        try:
            return super().sinks_begun()
        except sqlite3.OperationalError:  # there is no such table yet
            return 0

    @contextlib.contextmanager
    def lock(self):
        """Another program writes, and takes its time."""
        with self.connection() as connection:
            connection.execute("BEGIN IMMEDIATE")
            yield

    def save(self):
        self.copy.unlink(missing_ok=True)
        with self.connection() as here, self.connection(self.copy) as copy:
            here.backup(copy)

    def put_back(self):
        """While its writers have it open."""
        with self.connection() as here, self.connection(self.copy) as copy:
            copy.backup(here)


class Server(Database):
    """One of scripts/databases, alone in a directory of its own."""
    outages, served = ("lock", "cut", "kill"), True
    lock_positions = "BEGIN; SELECT next_offset FROM leat_position FOR UPDATE;"

    def __init__(self, directory, tables=MAKE):
        self.directory = tempfile.mkdtemp(prefix="leat-database.")
        os.chmod(self.directory, 0o755)  # the server is another user's
        self.port = Kafka.free_port("127.0.0.1")
        self.life = threading.Lock()  # one after the other kills it and starts it again
        self.password = directory / "password"
        self.password.write_text("leat-secret", encoding="utf-8")
        self.password.chmod(0o600)
        self.script("up")
        self.make(tables)

    def make(self, tables):
        self.run(tables)

    def script(self, command, *arguments):
        subprocess.run([str(ROOT / "scripts" / "databases"), command, self.name, "--port", str(self.port),
                        "--directory", self.directory, *arguments], check=True, stdout=subprocess.DEVNULL, timeout=180)

    def client(self):
        """Its program: statements go in, rows with tabs come out."""
        raise NotImplementedError

    def params(self):
        return {"connection": f"host=127.0.0.1 port={self.port} dbname=leat user=leat", "password": {"file": str(self.password)}}

    def attempt(self, text):
        return subprocess.run(self.client(), input=text, capture_output=True, encoding="utf-8", check=False)

    def run(self, text):
        """It may be away: then again. So `text` must be one transaction that may run twice."""
        deadline = time.monotonic() + 60
        while True:
            done = self.attempt(text)
            if done.returncode == 0:
                return [line.split("\t") for line in done.stdout.splitlines()]
            if time.monotonic() > deadline or re.search("leat_position. does( not|n't) exist", done.stderr):
                raise Failure(f"{text}: {done.stderr.strip()}")
            time.sleep(0.2)

    def sinks_begun(self):
        try:
            return super().sinks_begun()
        except Failure:  # there is no such table yet
            return 0

    @contextlib.contextmanager
    def lock(self):
        """Somebody holds the rows of all positions."""
        client = subprocess.Popen(self.client(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                  encoding="utf-8")
        with contextlib.suppress(BrokenPipeError):  # the server is away
            os.write(client.stdin.fileno(), f"{self.lock_positions} SELECT 'locked';\n".encode())
        while client.stdout.readline() not in ("locked\n", ""):
            pass
        yield
        client.kill()
        client.wait()

    @contextlib.contextmanager
    def kill(self):
        with self.life:
            self.script("kill")
            yield
            self.script("up")

    def save(self):
        """Who holds the positions sees all rows that belong to them, and nobody adds any."""
        self.run("".join(f"CREATE TABLE IF NOT EXISTS copy_{table} AS SELECT * FROM {table} WHERE 1 = 0;" for table in TABLES)
                 + self.lock_positions
                 + "".join(f"DELETE FROM copy_{table}; INSERT INTO copy_{table} SELECT * FROM {table};" for table in TABLES)
                 + "COMMIT;")

    def put_back(self):
        self.run(self.lock_positions
                 + "".join(f"DELETE FROM {table}; INSERT INTO {table} SELECT * FROM copy_{table};" for table in TABLES)
                 + "COMMIT;")

    def close(self):
        self.script("down", "--remove")
        shutil.rmtree(self.directory, ignore_errors=True)


class Postgresql(Server):
    name = "postgresql"

    def client(self):
        return ["env", "PGPASSWORD=leat-secret", "psql", "-XqAt", "-F", "\t", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1",
                "-p", str(self.port), "-U", "leat", "leat"]

    @contextlib.contextmanager
    def cut(self):
        self.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'leat/%'")
        yield


class Mysql(Server):
    name = "mysql"

    def client(self):
        return ["mariadb", "--no-defaults", "--skip-ssl", "-N", "-B", "--unbuffered", "-h", "127.0.0.1", "-P", str(self.port),
                "-u", "leat", "--password=leat-secret", "leat"]

    @contextlib.contextmanager
    def cut(self):
        for connection, in self.run("SELECT id FROM information_schema.processlist WHERE id <> connection_id()"):
            subprocess.run([*self.client(), "-e", f"KILL {connection}"], capture_output=True, check=False)  # or it has gone
        yield


class Redis(Server):
    """A list in the place of the table, a hash for each account. What has several steps is one script."""
    name = "redis"
    statements = (
        "local payment = cjson.decode(value) redis.call('RPUSH', 'written', key .. ' ' .. payment.id .. ' ' .. payment.amount)",
        """local payment, place = cjson.decode(value), 'account:' .. key
        local chain = tonumber(redis.call('HGET', place, 'chain') or 0)
        redis.call('HINCRBY', place, 'payments', 1)
        redis.call('HINCRBY', place, 'balance', payment.amount)
        redis.call('HSET', place, 'chain', (chain * 31 + payment.id) % 1000003)""")

    def make(self, tables):
        """Nothing: keys come by themselves."""

    def client(self):
        return ["env", "REDISCLI_AUTH=leat-secret", "redis-cli", "--user", "leat", "-p", str(self.port), "-e"]

    def attempt(self, text):
        """As arguments: a command on its input may fail, and redis-cli still ends with 0."""
        return subprocess.run([*self.client(), *shlex.split(text)], capture_output=True, encoding="utf-8", check=False)

    def params(self):
        return {"connection": f"redis://leat@127.0.0.1:{self.port}", "password": {"file": str(self.password)}}

    def script_rows(self, script):
        """The rows of a script that returns a list of texts."""
        return [line.split() for line, in self.run(f'EVAL "{script}" 0\n') if line]

    def sinks_begun(self):
        return len(self.script_rows("return redis.call('KEYS', 'leat:*:0')"))

    def progress(self):
        return self.script_rows("""local sum = 0 for _, key in ipairs(redis.call('KEYS', 'leat:*')) do
            sum = sum + redis.call('HGET', key, 'next_offset') end return {tostring(sum)}""".replace("\n", " "))

    def written(self):
        return [(account, int(payment), int(amount))
                for account, payment, amount in self.script_rows("return redis.call('LRANGE', 'written', 0, -1)")]

    def sums(self):
        rows = self.script_rows("""local rows = {} for _, key in ipairs(redis.call('KEYS', 'account:*')) do
            rows[#rows + 1] = key:sub(9) .. ' ' .. table.concat(redis.call('HMGET', key, 'payments', 'balance', 'chain'), ' ')
            end return rows""".replace("\n", " "))
        return {account: tuple(map(int, numbers)) for account, *numbers in rows}

    @contextlib.contextmanager
    def lock(self):
        """Whoever writes waits."""
        self.run("CLIENT PAUSE 60000 WRITE\n")
        yield
        self.run("CLIENT UNPAUSE\n")

    @contextlib.contextmanager
    def cut(self):
        self.run("CLIENT KILL TYPE normal SKIPME yes\n")
        yield

    def save(self):
        self.script_rows("""for _, key in ipairs(redis.call('KEYS', '*')) do
            if key:sub(1, 5) ~= 'copy:' then redis.call('COPY', key, 'copy:' .. key, 'REPLACE') end end""".replace("\n", " "))

    def put_back(self):
        self.script_rows("""for _, key in ipairs(redis.call('KEYS', '*')) do
            if key:sub(1, 5) ~= 'copy:' then redis.call('DEL', key) end end
            for _, key in ipairs(redis.call('KEYS', 'copy:*')) do redis.call('COPY', key, key:sub(6)) end""".replace("\n", " "))


DATABASES = {kind.name: kind for kind in (Sqlite, Postgresql, Mysql, Redis)}
