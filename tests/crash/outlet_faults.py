#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Single faults of sinks that write into a database, each a small named test: what a user is told, and that all is exact
in the end.

    tests/crash/outlet_faults.py [--broker local|kafka|kafka:HOST:PORT] [--list] [--keep] NAME...|all
"""
import contextlib
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True  # the clone stays as it is
import faults
from application import expect, wait_until
from databases import Mysql, Postgresql, Redis, Sqlite
from faults import expect_text, fault
from partitions import add_partitions

faults.FAULTS.clear()  # those of this file alone


class Shop:
    """Payments that go into a row each and into sums, through two sinks of their own."""

    def __init__(self, test, partitions=2, **more):
        self.application = test.application({
            "broker": {"kind": "local", "directory": "data", "session_timeout": "4s"},
            "sources": {"in": {"topic": "?", **more}}}, "outlet")
        self.source = self.application.topic("in")
        self.application.config["sources"]["in"]["topic"] = self.source
        self.make_database()
        self.application.create_topic(self.source, partitions)
        self.partitions, self.fed = partitions, []

    def make_database(self):
        """Empty, also where there was one."""
        for file in self.application.directory.glob("shop.db*"):
            file.unlink()
        self.database = Sqlite(self.application.directory)
        self.application.config["sinks"] = {name: {"from": "in", **sink} for name, sink in self.database.sinks().items()}
        self.application.write()

    def feed(self, count):
        first = len(self.fed)
        payments = [(f"k{n % 10}", n, n % 7) for n in range(first, first + count)]
        self.application.produce(self.source, [f'{key}\t{{"id":{n},"amount":{amount}}}' for key, n, amount in payments])
        self.fed += payments

    def written(self):
        return sorted(self.database.written())

    def wait(self, payments, seconds=30):
        """Until both sinks have written so many."""
        wait_until(lambda: len(self.written()) == payments == sum(count for count, _, _ in self.database.sums().values()),
                   seconds, f"{payments} payments are written")

    def check(self, payments=None):
        """Both tables hold these, each once."""
        payments = sorted(self.fed if payments is None else payments)
        found = self.written()
        expect(found == payments, f"{len(found)} rows, expected {len(payments)}: {sorted(set(found) ^ set(payments))[:5]}")
        sums = {account: (count, balance) for account, (count, balance, _) in self.database.sums().items() if count}
        for account in {account for account, _, _ in payments} | sums.keys():
            amounts = [amount for key, _, amount in payments if key == account]
            expect(sums.get(account) == (len(amounts), sum(amounts)),
                   f"account {account} has {sums.get(account)}, expected {len(amounts), sum(amounts)}")


@fault("local", "kafka")
def a_topic_made_anew_and_longer_is_told(test):
    shop = Shop(test)
    shop.feed(200)
    shop.application.drain()
    shop.check()
    shop.application.run_command("topics", "delete", shop.source)
    shop.application.create_topic(shop.source, shop.partitions)
    old, shop.fed = shop.fed, []
    shop.feed(1)  # so that the hashes differ at each place
    shop.feed(999)
    expect_text(shop.application.run_to_failure(1), f'topic "{shop.source}" was recreated', "UPDATE leat_position SET next_offset = 0")
    shop.check(old)
    shop.database.run("BEGIN; DELETE FROM written; UPDATE account SET payments = 0, balance = 0, chain = 0;"
                      "UPDATE leat_position SET next_offset = 0, last_hash = 0; COMMIT")
    shop.application.drain()
    shop.check()


@fault("kafka")
def a_partition_added_later_is_written_from_its_start(test):
    """Also where the source says `latest`: that is about the first start."""
    shop = Shop(test, partitions=1, start="latest")
    shop.feed(100)
    instance = shop.application.start("a", "--set", 'broker.properties."topic.metadata.refresh.interval.ms"=1000')
    wait_until(lambda: shop.database.sinks_begun() == 2, 30, "the first positions are stored")
    shop.fed = []
    shop.feed(100)
    shop.wait(100)
    add_partitions(shop.application.broker[len("kafka:"):], shop.source, 3)
    shop.feed(200)
    shop.wait(300, 60)
    partitions = shop.database.run("SELECT count(*) FROM leat_position WHERE sink = 'written' AND next_offset > 0")[0][0]
    expect(partitions == 3, f"{partitions} partitions have been written, not 3")
    instance.terminate()
    shop.check()


@fault("local", "kafka")
def a_lost_position_is_told_with_both_ways_on(test):
    shop = Shop(test)
    shop.feed(200)
    shop.application.drain()
    shop.database.run("DELETE FROM leat_position")
    shop.feed(100)
    text = shop.application.run_to_failure(1)
    expect_text(text, shop.source, "run --continue-from offsets", "run --continue-from empty")
    shop.application.drain("a", 90, "--continue-from", "offsets")
    shop.check()
    shop.make_database()
    expect_text(shop.application.run_to_failure(1), "run --continue-from empty")
    shop.application.drain("a", 90, "--continue-from", "empty")
    shop.check()


@fault("local", "kafka")
def a_database_that_is_away_is_waited_for(test):
    """Longer than any time-out. A sink into a topic goes on meanwhile."""
    shop = Shop(test)
    shop.application.config["sinks"]["out"] = {"topic": shop.application.topic("out"), "from": "in"}
    shop.application.create_topic(shop.application.topic("out"), 1)
    for sink in ("written", "sums"):
        shop.application.config["sinks"][sink]["timeout"] = "1s"
    shop.application.write()
    shop.feed(100)
    instance = shop.application.start()
    shop.wait(100)
    with shop.database.lock():
        shop.feed(100)
        wait_until(lambda: len(shop.application.consume(shop.application.topic("out"))) == 200, 30, "the topic has 200 records")
        time.sleep(15)
        expect(instance.alive(), f"the run ended:\n{instance.tail()}")
        expect_text(instance.text(), "nothing is written for now, it is tried again", "database is locked")
    shop.wait(200)
    wait_until(lambda: instance.text().count("it writes again") == 2, 5, "each sink says once that it writes again")
    expect(instance.text().count("nothing is written") <= 4, f"there are too many lines about it:\n{instance.tail(40)}")
    instance.terminate()
    shop.check()


@fault("local", "kafka")
def a_batch_that_takes_too_long_is_halved(test):
    """A record takes some milliseconds, all of them far more than the time-out."""
    shop = Shop(test, partitions=1)
    params = shop.application.config["sinks"]["written"]["params"]
    slow = "(WITH RECURSIVE n(x) AS (VALUES (1) UNION ALL SELECT x + 1 FROM n WHERE x < 20000) SELECT max(x) FROM n)"
    params["write"] = params["write"].replace(":value.amount", f":value.amount + 0 * {slow}")
    shop.application.config["sinks"]["written"]["timeout"] = "1s"
    shop.application.write()
    shop.feed(500)
    instance = shop.application.start("a", "--until-end")
    expect(instance.wait(90) == 0, f"it failed:\n{instance.tail()}")
    expect_text(instance.text(), 'it took longer than "timeout" allows')
    shop.check()


@fault("local", "kafka")
def a_database_file_that_is_missing_is_waited_for(test):
    shop = Shop(test)
    away = shop.database.file.with_suffix(".away")
    shop.database.file.rename(away)
    shop.feed(100)
    instance = shop.application.start()
    wait_until(lambda: "shop.db" in instance.text(), 30, "the file is named")
    expect_text(instance.text(), "create it with your tables")
    away.rename(shop.database.file)
    shop.wait(100)
    instance.terminate()
    shop.check()


@fault("local", "kafka")
def a_missing_column_stops_with_its_name(test):
    shop = Shop(test)
    shop.feed(100)
    shop.application.drain()
    shop.database.run("ALTER TABLE written RENAME COLUMN amount TO cents")
    shop.feed(100)
    expect_text(shop.application.run_to_failure(1), 'sink "written"', "amount")
    shop.database.run("ALTER TABLE written RENAME COLUMN cents TO amount")
    instance = shop.application.start()
    shop.wait(200)
    shop.database.run("ALTER TABLE written RENAME COLUMN amount TO cents")
    shop.feed(100)
    expect(instance.wait(30) == 1, f"it went on without the column:\n{instance.tail()}")
    expect_text(instance.text(), 'sink "written"', "amount")
    shop.database.run("ALTER TABLE written RENAME COLUMN cents TO amount")
    shop.application.drain()
    shop.check()


@fault("local", "kafka")
def a_full_disk_is_waited_for(test):
    """The database lies on a small tmpfs, in a mount namespace of this test alone."""
    shop = Shop(test)
    place = shop.application.directory / "disk"
    place.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m,mode=0700", "leat-test", str(place)], check=True)
    try:
        shop.database = Sqlite(place)
        for sink in ("written", "sums"):
            shop.application.config["sinks"][sink]["params"].update(shop.database.params())
        shop.application.write()
        shop.feed(100000)
        instance = shop.application.start()
        wait_until(lambda: "full" in instance.text(), 60, "a full disk is named")
        expect_text(instance.text(), "nothing is written for now, it is tried again", "database or disk is full")
        expect(instance.alive(), f"the run ended:\n{instance.tail()}")
        subprocess.run(["mount", "-o", "remount,size=256m", str(place)], check=True)
        shop.wait(100000, 60)
        instance.terminate()
        shop.check()
    finally:
        for instance in shop.application.instances:
            if instance.alive():
                instance.kill()
        subprocess.run(["umount", "-l", str(place)], check=False)


@fault("local", "kafka")
def a_bad_record_stops_is_skipped_or_put_aside(test):
    shop = Shop(test, partitions=1)
    shop.feed(50)
    shop.application.produce(shop.source, ['k1\t{"id":1000', 'k1\tten'])
    shop.feed(50)
    text = shop.application.run_to_failure(1)
    expect_text(text, f"topic {shop.source} partition 0 offset 50", "on_error")
    expect(len(shop.written()) <= 50, "it went on behind a bad record")
    config = shop.application.config
    config["on_error"], config["dead_letter"] = "dead_letter", shop.application.topic("bad")
    config["sinks"]["sums"]["on_error"] = "skip"
    shop.application.write()
    shop.application.create_topic(config["dead_letter"], 1)
    shop.application.drain()
    shop.check()
    letters = [value for _, _, _, value in shop.application.consume(config["dead_letter"])]
    expect(letters == ['{"id":1000', "ten"], f"the dead letters are {letters}")


@contextlib.contextmanager
def served(test, kind):
    """A shop whose sinks write into a server of its own."""
    shop = Shop(test, partitions=1)
    with contextlib.closing(kind(shop.application.directory)) as shop.database:
        shop.application.config["sinks"] = {name: {"from": "in", **sink} for name, sink in shop.database.sinks().items()}
        shop.application.write()
        yield shop


def expect_stop(shop, text, code=1, **params):
    """A run with these params of one sink ends by itself, and says why."""
    settings = [word for name, value in params.items() for word in ("--set", f"sinks.written.params.{name}={value}")]
    expect_text(shop.application.run_to_failure(code, *settings), 'topology: sink "', text)


def expect_told(shop, password, away, bad, value='{"id":100,"amount":[]}'):
    """The texts about a wrong password, a server that is away and a bad record. None holds a password."""
    shop.database.password.write_text("wrong-secret", encoding="utf-8")
    expect_stop(shop, password)
    shop.database.password.write_text("leat-secret", encoding="utf-8")
    shop.feed(100)
    with shop.database.kill():
        instance = shop.application.start()
        wait_until(lambda: away in instance.text(), 60, f"the log says {away}")
        expect_text(instance.text(), "nothing is written for now, it is tried again")
    shop.wait(100, 60)
    shop.application.produce(shop.source, [f"k1\t{value}"])
    expect(instance.wait(60) == 1, f"a bad record did not stop it:\n{instance.tail()}")
    expect_text(instance.text(), "partition 0 offset 100: ", bad)
    shown = instance.log.read_text(encoding="utf-8") + shop.application.run_command("describe")
    expect("-secret" not in shown, f"a password is shown:\n{shown}")


@fault("local")
def troubles_of_postgresql_are_told(test):
    with served(test, Postgresql) as shop:
        tls = shop.database.params()["connection"] + " sslmode=verify-full sslrootcert="
        other = shop.application.directory / "other.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=other", "-keyout",
                        other.with_suffix(".key"), "-out", other], capture_output=True, check=True)
        expect_stop(shop, "SSL error: certificate verify failed", connection=f"{tls}{other}")
        expect_stop(shop, "root certificate file", code=2, connection=f"{tls}{other}.missing")
        expect_stop(shop, 'does not match host name "other"',
                    connection=f"{tls}{shop.database.directory}/postgresql/certificate.pem host=other hostaddr=127.0.0.1")
        expect_stop(shop, 'column "cents" does not exist', write="UPDATE account SET balance = cents")
        expect_told(shop, 'password authentication failed for user "leat"', "Connection refused", "invalid input syntax for type bigint")


@fault("local")
def troubles_of_mysql_are_told(test):
    """TLS is in test_mysql.c, which knows whether its library asks for a certificate."""
    with served(test, Mysql) as shop:
        expect_stop(shop, "Unknown column 'cents'", write="UPDATE account SET balance = cents")
        expect_told(shop, "Access denied for user 'leat'", "Can't connect to server", "value: '[]'")


@fault("local")
def troubles_of_redis_are_told(test):
    with served(test, Redis) as shop:
        expect_stop(shop, "TLS with 127.0.0.1: self-signed certificate", connection=f"rediss://leat@127.0.0.1:{shop.database.port + 1}")
        expect_told(shop, "WRONGPASS invalid username-password pair", "Connection refused", "Expected value but found invalid token", "ten")


@fault("local")
def redis_is_told_its_own_command_for_a_topic_made_anew(test):
    with served(test, Redis) as shop:
        shop.feed(20)
        shop.application.drain()
        shop.application.run_command("topics", "delete", shop.source)
        shop.application.create_topic(shop.source, shop.partitions)
        shop.feed(100)
        told = shop.application.run_to_failure(1)
        expect_text(told, "delete your keys", "HSET leat:", f":{shop.source}:0 next_offset 0 last_hash 0")
        expect("UPDATE" not in told, told)


@fault("local")
def a_backup_waits_for_a_server_that_is_away(test):
    """Of the tests themselves: an empty backup that is put back looks like a fault of Leat."""
    with served(test, Redis) as shop:
        shop.feed(100)
        shop.application.drain()
        saving = threading.Thread(target=shop.database.save)
        with shop.database.kill():
            saving.start()
            saving.join(0.5)
        saving.join()
        shop.database.put_back()
        shop.check()


if __name__ == "__main__":
    sys.exit(faults.main())
