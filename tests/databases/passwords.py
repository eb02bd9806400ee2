#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""passwords.py PORT [TEST...]: the password of a database changes during a run. PORT is that of PostgreSQL."""
import os
import subprocess
import sys
import unittest

import harness

PORT = int(sys.argv.pop(1))
NAME = f"renewed_{os.getpid()}"  # of the user and of the table
CLIENTS = {**os.environ, "PGPASSWORD": "leat-secret", "MYSQL_PWD": "leat-secret", "REDISCLI_AUTH": "leat-secret"}


def call(*words, **options):
    return subprocess.check_output(list(map(str, words)), env=CLIENTS, text=True, **options).split()


class Postgresql:
    use = "postgresql"
    connection = f"host=127.0.0.1 port={PORT} dbname=leat user={NAME}"
    write = f"INSERT INTO {NAME}.t VALUES (:key)"

    def ask(self, *commands):
        return call("psql", "-XqAt", "-h", "127.0.0.1", "-p", PORT, "-U", "leat", *(f"--command={text}" for text in commands))

    def create(self):
        self.ask(f"CREATE ROLE {NAME} LOGIN; GRANT {NAME} TO leat; "
                 f"CREATE SCHEMA AUTHORIZATION {NAME} CREATE TABLE t (k text)")

    def change(self, password):
        self.ask(f"ALTER ROLE {NAME} PASSWORD '{password}'",
                 f"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = '{NAME}'")

    def keys(self):
        return self.ask(f"SELECT k FROM {NAME}.t ORDER BY k")

    def drop(self):
        self.ask(f"DROP SCHEMA {NAME} CASCADE; DROP ROLE {NAME}")


class Mysql:
    use = "mysql"
    connection = f"host=127.0.0.1 port={PORT + 1} dbname=leat{NAME} user={NAME}"
    write = "INSERT INTO t VALUES (:key)"
    user = f"{NAME}@'127.0.0.1'"

    def ask(self, text, *login):
        return call("mariadb", "--no-defaults", "--skip-ssl", "-NB", "-h127.0.0.1", f"-P{PORT + 1}", "-uleat", *login, "-e", text)

    def create(self):
        self.ask(f"CREATE DATABASE leat{NAME}; CREATE TABLE leat{NAME}.t (k text); CREATE USER {self.user}; "
                 f"GRANT ALL ON `leat%`.* TO {self.user}")

    def change(self, password):
        self.ask(f"ALTER USER {self.user} IDENTIFIED BY '{password}'")
        login = f"-u{NAME}", f"-p{password}"
        for number in self.ask(f"SELECT id FROM information_schema.processlist WHERE db = 'leat{NAME}'", *login):
            self.ask(f"KILL {number}", *login)

    def keys(self):
        return self.ask(f"SELECT k FROM leat{NAME}.t ORDER BY k")

    def drop(self):
        self.ask(f"DROP DATABASE leat{NAME}; DROP USER {self.user}")


class Redis:
    use = "redis"
    connection = f"redis://{NAME}@127.0.0.1:{PORT + 2}"
    write = f"redis.call('RPUSH', '{NAME}', key)"

    def ask(self, text):
        return call("redis-cli", "-p", PORT + 2, "--user", "leat", input=text + "\n")

    def create(self):
        self.ask(f"ACL SETUSER {NAME} on ~* +@all")

    def change(self, password):
        self.ask(f"ACL SETUSER {NAME} resetpass >{password}\nCLIENT KILL USER {NAME}")

    def keys(self):
        return self.ask(f"LRANGE {NAME} 0 -1")

    def drop(self):
        self.ask(f"ACL DELUSER {NAME}\nDEL {NAME} leat:{NAME}:out:in:0")


class Case(harness.TestCase):
    def start(self, database):
        self.database, self.log = database, self.job.folder / "log"
        database.create()
        self.addCleanup(database.drop)
        database.change("made-up-1")
        self.store("made-up-1")
        params = {"connection": database.connection, "write": database.write, "password": {"file": "password"}}
        self.job.write({"application": NAME, "sources": {"in": {"topic": "in"}},
                        "sinks": {"out": {"from": "in", "use": database.use, "params": params, "commit": {"records": 1}}}})
        self.job.create_topics()
        self.send("a")
        with self.log.open("w") as log:
            self.process = self.job.start("run", stderr=log)
        self.expect("a")

    def store(self, password):
        (self.job.folder / self.job.write_file("password", password + "\n")).chmod(0o600)

    def send(self, key):
        self.job.produce("in", [{"key": key, "value": "1"}])

    def wait(self, condition):
        harness.wait_until(lambda: self.process.poll() is not None or condition(), self.log.read_text)
        self.assertIsNone(self.process.poll(), self.log.read_text())

    def expect(self, keys):
        self.wait(lambda: self.database.keys() == list(keys))

    def stop(self):
        self.process.terminate()
        self.assertEqual(self.process.wait(harness.HANG_SECONDS), 0, self.log.read_text())
        self.assertNotIn("made-up", self.log.read_text())


class Renewed(Case):
    def renew(self, database):
        self.start(database)
        self.store("made-up-2")
        database.change("made-up-2")
        self.send("b")
        self.expect("ab")
        self.stop()

    def test_postgresql(self):
        self.renew(Postgresql())

    def test_mysql(self):
        self.renew(Mysql())

    def test_redis(self):
        self.renew(Redis())


class Late(Case):
    def test_the_file_may_follow_the_server_but_not_for_long(self):
        self.start(Redis())
        self.database.change("made-up-2")
        self.send("b")
        self.wait(lambda: "WRONGPASS" in self.log.read_text())
        self.store("made-up-2")
        self.expect("ab")
        self.database.change("made-up-3")
        self.send("c")
        self.assertEqual(self.process.wait(harness.HANG_SECONDS), 1)
        self.assertIn("WRONGPASS", self.log.read_text().splitlines()[-1])


if __name__ == "__main__":
    unittest.main()
