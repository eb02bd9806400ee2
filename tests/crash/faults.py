#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Single faults against the real binary, each a small named test.

    tests/crash/faults.py [--broker local|kafka|kafka:HOST:PORT] [--list] [--keep] NAME...|all

Each ends either in full recovery, proved by a recomputation from the input, or in a clear error that
names the thing and the remedy, with nothing lost. `--broker kafka` starts a Kafka of its own.
"""
import argparse
import collections
import json
import os
import pathlib
import random
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time

sys.dont_write_bytecode = True  # the clone stays as it is
from application import (Application, Failure, Kafka, build_directory, expect, wait_until)

FAULTS = {}


def fault(*brokers):
    def register(function):
        FAULTS[function.__name__] = (brokers, function)
        return function
    return register


class Counting:
    """An application that counts per key, with its input remembered."""

    def __init__(self, test, config=None, operator=None, topics=True, **more):
        base = {
            "broker": {"kind": "local", "directory": "data", "session_timeout": "4s",
                       "transaction_timeout": "8s"},
            "sources": {"in": {"topic": "?in"}},
            "operators": {"count": {"use": "aggregate", "from": "in", **(operator or {})}},
            "sinks": {"out": {"topic": "?out", "from": "count"}},
            **(config or {}),
        }
        self.application = test.application(base, **more)
        self.fed = []
        for part in ("sources", "sinks"):
            for node in base.get(part, {}).values():
                if node["topic"].startswith("?"):
                    node["topic"] = self.application.topic(node["topic"][1:])
        self.application.config.update(base)
        self.application.write()
        self.source, self.sink = self.application.topic("in"), self.application.topic("out")
        if topics:
            self.application.create_topic(self.source, 2)
            self.application.create_topic(self.sink, 2)

    def feed(self, count, keys=20, size=0, key_size=0):
        first = len(self.fed)
        lines = [(f"k{n % keys}".ljust(key_size, "-"), f"{n}{'x' * size}") for n in range(first, first + count)]
        self.application.produce(self.source, [f"{key}\t{value}" for key, value in lines])
        self.fed += [key for key, _ in lines]

    def check(self, state=True):
        """Every key's counts are 1, 2, 3, ... to the number of its inputs; the state says the same."""
        expected = collections.Counter(self.fed)
        seen = self.counts()
        # A transaction of a dead instance that does not come back hides a tail until its time is over.
        deadline = time.monotonic() + 30
        while expected - seen and not seen - expected and time.monotonic() < deadline:
            seen = self.counts()
        expect(seen == expected, f"the counts differ: {dict((seen - expected) + (expected - seen))}")
        if state:
            found = self.application.scan("count/state")
            expect(found == {key: str(count) for key, count in expected.items()}, "the state differs")
            self.application.run_command("verify")

    def counts(self):
        seen = collections.Counter()
        for partition, offset, key, value in self.application.consume(self.sink):
            seen[key] += 1
            expect(value == str(seen[key]), f"partition {partition} offset {offset}: key {key} has "
                                            f"{value}, expected {seen[key]}")
        return seen


def expect_text(text, *words):
    for word in words:
        expect(word in text, f'"{word}" is not named in:\n{text[-3000:]}')


class Test:
    """What a fault is given."""

    def __init__(self, broker, kafka):
        self.broker, self.kafka = broker, kafka
        self.applications = []

    @property
    def on_kafka(self):
        return self.broker != "local"

    def application(self, config, name="fault"):
        application = Application(config, self.broker, name)
        self.applications.append(application)
        return application


# ---- Processes and state ----

@fault("local", "kafka")
def second_process_with_one_instance_name_names_the_pid(test):
    counting = Counting(test)
    counting.feed(500)
    application = counting.application
    first = application.start("a")
    wait_until(lambda: len(application.consume(counting.sink)) == 500, 30, "500 records are counted")
    second = application.start("a", "--set", "broker.connect_timeout=5s")
    code = second.wait(60)
    expect(code == 1, f"the second process: exit code {code}, not 1:\n{second.tail()}")
    expect_text(second.text(), str(first.process.pid))
    expect(first.alive(), "the first process ended")
    counting.feed(100)
    first.terminate()
    application.drain()
    counting.check()


def damaged_store(test, damage):
    counting = Counting(test)
    counting.feed(3000)
    application = counting.application
    application.drain()
    files = sorted(application.state_directory("a").rglob("data.mdb"))
    expect(files, f"no data.mdb below {application.state_directory('a')}")
    for file in files:
        damage(file)
    counting.feed(1000)
    application.drain()
    counting.check()


def handover(instance, what):
    """After a rebalance: which tasks went on and how long they paused; those must not have restored."""
    last = instance.text().rpartition("component=group revoked")[2]
    paused = {task: int(ms) for ms, task in re.findall(r"resumed ms=(\d+) task=(\S+)", last)}
    restored = set(re.findall(r"restored records=.* task=(\S+)", last))
    expect(paused, f"{what}: no task of {instance.name} went on")
    expect(not restored & set(paused), f"{what}: {instance.name} restored {restored & set(paused)}")
    return list(paused.values())


def own_memory(instance):
    """MiB that the process has for itself; pages of files are not counted."""
    try:
        status = pathlib.Path(f"/proc/{instance.process.pid}/status").read_text(encoding="ascii")
        return int(re.search(r"RssAnon:\s+(\d+)", status)[1]) / 1024
    except (OSError, TypeError):
        return 0  # it has ended


@fault("local", "kafka")
def a_backlog_takes_no_more_memory_than_the_manual_says(test):
    prefetch, size, records, page = 2, 4, 5000, 4 / 1024
    counting = Counting(test)
    counting.feed(100000, keys=50000, size=1000)
    instance = counting.application.start(
        "a", "--until-end", "--set", f"broker.prefetch={prefetch}MiB", "--set", f"commit.size={size}MiB",
        "--set", f"commit.records={records}")
    most = 0
    while instance.alive():
        most = max(most, own_memory(instance))
        time.sleep(0.01)
    bound = 20 + 3 * prefetch + 2 * size + records * page
    expect(instance.wait(1) == 0, instance.tail())
    expect(0 < most <= bound, f"it took {most:.0f} MiB, the manual says at most {bound:.0f}")
    counting.check()


@fault("local", "kafka")
def tasks_that_stay_go_on_when_others_join_leave_and_die(test):
    counting = Counting(test, {"broker": {"kind": "local", "directory": "data", "session_timeout": "3s",
                                          "membership": "dynamic"}}, topics=False)
    application = counting.application
    for topic in (counting.source, counting.sink):
        application.create_topic(topic, 6)

    def tasks(instance):
        return {event[2] for event in re.findall(r"task (running|resumed) ms=(\d+) task=(\S+)",
                                                 instance.text().rpartition("group revoked")[2])}

    def settled(*sizes):
        counting.feed(120, keys=60)
        return [len(tasks(instance)) for instance in living] == list(sizes)

    living = [application.start("a")]
    # The first instance opens its tasks anew when it subscribes to the placement topic, which a second one brings.
    living.append(application.start("first"))
    wait_until(lambda: settled(3, 3), 30, "two instances run three tasks each")
    living.pop().terminate()
    wait_until(lambda: settled(6), 30, "one instance runs six tasks")
    pauses = []
    for step, sizes in (("b joins", (3, 3)), ("c joins", (2, 2, 2)), ("b leaves", (3, 3)), ("c dies", (6,))):
        name, act = step.split()
        if act == "joins":
            living.append(application.start(name))
        else:
            gone = next(instance for instance in living if instance.name == name)
            living.remove(gone)
            gone.terminate() if act == "leaves" else gone.kill()
        wait_until(lambda: sorted(len(tasks(x)) for x in living) == sorted(sizes) and settled(*sizes), 30,
                   f"{step}: the tasks are shared again")
        pauses += handover(living[0], step)
    expect(statistics.median(pauses) <= 100, f"tasks that stayed paused for {pauses} ms")
    living[0].terminate()
    application.drain()
    counting.check(state=False)
    application.run_command("state", "count", "count/state")


@fault("local", "kafka")
def a_truncated_store_is_restored(test):
    damaged_store(test, lambda file: os.truncate(file, file.stat().st_size // 2))


@fault("local")
def an_empty_store_file_is_restored(test):
    damaged_store(test, lambda file: os.truncate(file, 0))


@fault("local")
def a_garbage_store_is_restored(test):
    damaged_store(test, lambda file: file.write_bytes(random.randbytes(file.stat().st_size)))


@fault("local", "kafka")
def a_deleted_state_directory_is_restored(test):
    counting = Counting(test)
    counting.feed(3000)
    counting.application.drain()
    counting.application.delete_state("a")
    counting.feed(1000)
    counting.application.drain()
    counting.check()


@fault("local")
def a_full_disk_stops_and_nothing_is_lost(test):
    """The state directory is a small tmpfs (in a mount namespace of this test alone)."""
    counting = Counting(test)
    application = counting.application
    state = application.directory / "state"
    state.mkdir(mode=0o700)
    mount = ["mount", "-t", "tmpfs", "-o", "size=1m,mode=0700", "leat-test", str(state)]
    subprocess.run(mount, check=True)
    try:
        counting.feed(20000, keys=20000, key_size=100)
        text = application.run_to_failure(1)
        expect_text(text, str(state))
        expect("full" in text.lower() or "space" in text.lower(), f"a full disk is not named:\n{text}")
        subprocess.run(["mount", "-o", "remount,size=256m", str(state)], check=True)
        application.drain()
        counting.check()
    finally:
        for instance in application.instances:
            if instance.alive():
                instance.kill()
        subprocess.run(["umount", "-l", str(state)], check=False)


@fault("local", "kafka")
def verify_raises_no_false_alarm_beside_instances_that_die(test):
    counting = Counting(test, {"commit": {"records": 50}})
    application = counting.application
    counting.feed(1000)
    application.drain()
    for _ in range(6):
        counting.feed(5000)
        instances = [application.start(name) for name in "ab"]
        for _ in range(5):
            application.run_command("verify")
        random.choice(instances).kill()
        application.run_command("verify")
        for instance in instances:
            if instance.alive():
                instance.kill()
    application.run_command("state", "save", str(application.directory / "copy"), "--as", "c")
    application.drain("c", 90, "--set", f"state.directory={application.directory}/copy",
                      "--set", "commit.records=10000")
    counting.check(state=False)


@fault("local")
def a_changelog_is_compacted_while_instances_die(test):
    """Each kill may find the embedded broker rewriting the log that the next start restores from."""
    counting = Counting(test, {"commit": {"interval": "20ms", "records": 2000}}, topics=False)
    application = counting.application
    for topic in (counting.source, counting.sink):
        application.create_topic(topic, 1)
    passes = 0
    for number in range(6):
        counting.feed(40000, keys=4000, key_size=400)
        instance = application.start("a", "--debug", "broker")
        time.sleep(0.8 + 0.2 * number)
        application.run_command("verify")
        instance.kill()
        passes += instance.text().count("compacted topic=")
        if number % 3 == 2:
            application.delete_state("a")
    application.drain(("a",), 90, "--debug", "broker")
    passes += application.instances[-1].text().count("compacted topic=")
    expect(passes > 0, "the changelog was never compacted")
    application.delete_state("a")
    application.drain()
    counting.check()


# ---- Topics ----

@fault("local", "kafka")
def a_missing_output_topic_is_named_and_not_created(test):
    counting = Counting(test, topics=False)
    application = counting.application
    application.create_topic(counting.source, 2)
    counting.feed(10)
    text = application.run_to_failure(1)
    expect_text(text, counting.sink, "topics", f"create {counting.sink}")
    expect(counting.sink not in application.run_command("topics", "list"), "it was created")
    application.create_topic(counting.sink, 2)
    application.drain()
    counting.check()


@fault("local", "kafka")
def a_missing_input_topic_is_named_and_not_created(test):
    counting = Counting(test, topics=False)
    application = counting.application
    application.create_topic(counting.sink, 2)
    text = application.run_to_failure(1)
    expect_text(text, counting.source, f"create {counting.source}")
    expect(counting.source not in application.run_command("topics", "list"), "it was created")


@fault("local", "kafka")
def a_deleted_changelog_is_filled_again_from_the_local_state(test):
    counting = Counting(test)
    application = counting.application
    changelog = f"{application.name}-in-changelog"
    for _ in range(2):
        counting.feed(1000)
        application.drain()
        application.run_command("topics", "delete", changelog)
    # Killed while it fills the changelog again, wherever that is, it goes on.
    counting.feed(500)
    for tenths in range(1, 8):
        process = application.start("a")
        time.sleep(tenths / 10)
        process.kill()
    application.drain()
    counting.check()
    application.delete_state("a")  # the changelog alone holds it now
    counting.feed(500)
    application.drain()
    counting.check()


@fault("local", "kafka")
def a_changelog_made_anew_while_it_runs_loses_no_state(test):
    counting = Counting(test)
    application = counting.application
    counting.feed(1000)
    application.drain()
    changelog = f"{application.name}-in-changelog"
    process = application.start("a")
    wait_until(lambda: process.text().count("task running") == 2, 60, "both tasks run")
    application.run_command("topics", "delete", changelog)
    application.create_topic(changelog, 2, "cleanup.policy=compact")
    counting.feed(5000, keys=10)  # more than the old changelog held, and not of every key
    time.sleep(5)
    process.kill()
    application.drain()
    counting.check()
    application.delete_state("a")  # the changelog alone holds it now
    counting.feed(500)
    application.drain()
    counting.check()


@fault("local", "kafka")
def a_changelog_and_a_state_that_are_gone_stop_with_the_way_on(test):
    counting = Counting(test)
    application = counting.application
    counting.feed(1000)
    application.drain()
    changelog = f"{application.name}-in-changelog"
    expect_text(application.run_command("topics", "list"), changelog)
    application.run_command("topics", "delete", changelog)
    application.delete_state("a")
    counting.feed(500)
    text = application.run_to_failure(1)
    expect_text(text, changelog, "--continue-from")
    before = len(application.consume(counting.sink))
    expect(before == 1000, f"{before} results, though it must not process")
    application.drain(("a",), 90, "--continue-from", "empty")
    after = application.consume(counting.sink)[0:]
    expect(len(after) == 1500, f"{len(after)} results, expected 1500")
    state = application.scan("count/state")
    expect(sum(map(int, state.values())) == 500, "the state does not hold the new input alone")


@fault("local", "kafka")
def a_renamed_source_stops_with_the_way_on(test):
    counting = Counting(test)
    application = counting.application
    counting.feed(1000)
    application.drain()
    application.config["sources"] = {"renamed": {"topic": counting.source}}
    application.config["operators"]["count"]["from"] = "renamed"
    application.write()
    counting.feed(500)
    text = application.run_to_failure(2)
    expect_text(text, 'its state is named after "in"', 'give source "renamed" that name again', "Nothing was processed")
    application.config["sources"] = {"in": {"topic": counting.source}}
    application.config["operators"]["count"]["from"] = "in"
    application.write()
    application.drain()
    counting.check()


@fault("local")
def an_added_store_starts_empty_with_a_warning(test):
    counting = Counting(test)
    application = counting.application
    counting.feed(1000)
    application.drain()
    application.config["operators"]["seen"] = {"use": "distinct", "from": "in"}
    application.config["sinks"]["firsts"] = {"topic": counting.sink + "-firsts", "from": "seen"}
    application.write()
    application.create_topic(counting.sink + "-firsts", 2)
    counting.feed(500)
    application.drain()
    counting.check()
    expect_text(application.instances[-1].text(), "seen")
    firsts = application.consume(counting.sink + "-firsts")
    expect(len(firsts) == 20, f"{len(firsts)} first sights of 20 keys")


@fault("kafka")
def a_committed_offset_out_of_retention_stops(test):
    """The embedded broker keeps what a job has not read."""
    counting = Counting(test, topics=False)
    application = counting.application
    application.create_topic(counting.source, 1, "retention.ms=1000", "segment.bytes=1048576", "file.delete.delay.ms=100")
    application.create_topic(counting.sink, 2)
    counting.feed(10)
    application.drain()
    counting.feed(2000, size=1000)

    def first_offset():
        application.produce(counting.source, ["late\t1"])  # retention looks at what is closed
        try:
            first = application.run_command("consume", counting.source, "--count", "1",
                                            "--until-end", "--format", "json")
        except Failure:
            return 0  # it was dropped between being found and being read
        return json.loads(first)["offset"]
    wait_until(lambda: first_offset() > 10, 60, "the broker dropped records beyond their retention")
    text = application.run_to_failure(1)
    expect_text(text, counting.source, "on_offset_lost", "10")
    application.config["sources"]["in"]["on_offset_lost"] = "earliest"
    application.write()
    application.produce(counting.source, ["fresh\t1"])
    application.drain()
    expect(application.scan("count/state").get("fresh") == "1", "the new record was not counted")


# ---- A reset ----

def regrouping(test):
    """As Counting, with a stateless part and a repartition in front."""
    return Counting(test, {"repartitions": {"by_key": {"from": "in"}},
                           "operators": {"count": {"use": "aggregate", "from": "by_key"}}})


def expect_runs(counting, *parts):
    """Each key is counted anew for each part of the input; the state is that of the last part."""
    values = collections.defaultdict(list)
    records = []
    # A transaction of a dead instance that does not come back hides a tail until its time is over.
    deadline = time.monotonic() + 30
    while len(records) < sum(map(len, parts)) and time.monotonic() < deadline:
        records = counting.application.consume(counting.sink)
    for _, _, key, value in records:
        values[key].append(int(value))
    wanted = collections.defaultdict(list)
    for part in parts:
        for key, count in collections.Counter(part).items():
            wanted[key] += range(1, count + 1)
    differ = [key for key in wanted.keys() | values.keys() if wanted[key] != values[key]]
    expect(not differ, f"{len(differ)} keys differ, {differ[:1]}: {[values[key] for key in differ[:1]]}")
    state = {key: str(count) for key, count in collections.Counter(parts[-1]).items()}
    expect(counting.application.scan("count/state") == state, "the state differs")


@fault("local", "kafka")
def a_reset_application_counts_anew(test):
    counting = regrouping(test)
    application = counting.application
    counting.feed(2000)
    application.drain()
    first = list(counting.fed)
    told = application.run_command("reset", "--to", "beginning")
    expect_text(told, "Nothing was changed", "2000 records will be read again")
    application.run_command("reset", "--to", "beginning", "--execute")
    counting.feed(500)
    second = list(counting.fed)
    application.drain(("b",))
    expect_runs(counting, first, second)
    application.run_command("reset", "--to", "end", "--execute")
    counting.feed(300)
    application.drain(("a",))  # its stores are those of before the first reset
    expect_runs(counting, first, second, counting.fed[len(second):])


@fault("local", "kafka")
def a_reset_is_refused_while_an_instance_runs(test):
    counting = regrouping(test)
    application = counting.application
    counting.feed(500)
    instance = application.start("a")
    wait_until(lambda: len(application.consume(counting.sink)) == 500, 30, "500 records are counted")
    text = application.run_command("reset", "--to", "beginning", "--execute", code=1)
    expect_text(text, "runs as instance a: stop it first; nothing was changed")
    counting.feed(500)
    instance.terminate()
    application.drain()
    counting.check()


@fault("local", "kafka")
def a_reset_under_kills_is_whole(test):
    """The state is emptied in several transactions, and each start may die in any of them."""
    counting = regrouping(test)
    application = counting.application
    counting.feed(150000, keys=100000)
    application.drain()
    first = list(counting.fed)
    application.run_command("reset", "--to", "beginning", "--execute")
    phases = collections.Counter()
    for death in range(10):  # the first ones as soon as it is emptied, the last ones perhaps later
        instance = application.start("a")
        wait_until(lambda: "the state is emptied" in instance.text() or "task=by_key" in instance.text()
                   or not instance.alive(), 60, "it restores")
        time.sleep(random.uniform(0, 0.01 * death))
        instance.kill()
        phases["emptied" if "the state is emptied" in instance.text() else "later"] += 1
    expect(phases["emptied"] > 1, f"no kill met the emptying twice: {phases}")
    application.drain(("b",))
    expect_runs(counting, first, counting.fed)


# ---- Records ----

@fault("local", "kafka")
def a_bad_record_stops_or_is_skipped(test):
    counting = Counting(test, operator={"params": {"function": "sum"}})
    application = counting.application
    application.produce(counting.source, ["k\t1", "k\tten", "k\t2"])
    text = application.run_to_failure(1)
    expect_text(text, counting.source, "count", "on_error")
    expect(len(application.consume(counting.sink)) <= 1, "it went on behind a bad record")
    application.config["operators"]["count"]["on_error"] = "skip"
    application.write()
    application.drain()
    values = [value for _, _, _, value in application.consume(counting.sink)]
    expect(values == ["1", "3"], f"the sums are {values}, expected 1 and 3")


@fault("kafka")
def a_record_too_large_for_the_output_stops_or_is_skipped(test):
    config = {"operators": {"pass": {"use": "extract", "from": "in"}},
              "sinks": {"out": {"topic": "?out", "from": "pass"}}}
    counting = Counting(test, config, topics=False)
    application = counting.application
    application.create_topic(counting.source, 1)
    application.create_topic(counting.sink, 1, "max.message.bytes=2000")
    large = "y" * 10000
    application.produce(counting.source, ["a\t1", f"b\t{large}", "c\t3"])
    text = application.run_to_failure(1)
    expect_text(text, counting.sink, counting.source)
    application.config["on_error"] = "skip"
    application.write()
    application.drain()
    keys = [key for _, _, key, _ in application.consume(counting.sink)]
    expect(keys == ["a", "c"], f"the keys are {keys}, expected a and c")


@fault("kafka")
def a_tail_behind_an_open_transaction_is_told(test):
    counting = Counting(test, {"commit": {"interval": "4s", "records": 100000}})
    application = counting.application
    argv = application.argv("consume", str(application.file), counting.sink, "--until-end")

    def consumed(*arguments):
        return subprocess.run([*argv, *arguments], capture_output=True, timeout=60, check=True, encoding="utf-8")
    for tails in range(20, 220, 20):  # until a kill finds a transaction open
        counting.feed(100000)
        before = consumed("--uncommitted").stdout
        instance = application.start("a")
        wait_until(lambda: consumed("--uncommitted").stdout != before, 30, "a result is sent")
        instance.kill()
        application.produce(counting.sink, [f"k{n}\ttail" for n in range(20)])
        told = consumed()
        if told.stdout.count("tail") < tails:
            break
        application.drain()
    expect_text(told.stderr, f"{counting.sink}[", "a transaction is open")
    application.drain()
    told = consumed()
    expect(told.stdout.count("tail") == tails and told.stderr == "", f"{told.stdout.count('tail')}; {told.stderr}")
    expect(len(told.stdout.splitlines()) == len(counting.fed) + tails, "results are missing")


# ---- The broker ----

def broker_outage(test, outage):
    """`outage` starts a reader of the results while the broker is away, and returns it."""
    counting = Counting(test)
    application = counting.application
    counting.feed(2000)
    reader = application.read(counting.sink)
    instance = application.start("a")
    wait_until(lambda: len(reader.records) == 2000, 60, "2000 records are counted")
    counting.feed(2000)
    late = outage(lambda: application.read(counting.sink))
    wait_until(lambda: len(reader.records) >= 4000, 90, "the records fed before the outage are counted")
    counting.feed(2000)
    wait_until(lambda: len(reader.records) >= 6000, 60, "the records fed after the outage are counted")
    expect(instance.alive(), f"the run ended:\n{instance.tail()}")
    wait_until(lambda: sorted(late.records) == sorted(reader.records), 30, "a reader that began in the outage sees the same")
    instance.terminate()
    counting.check()


@fault("kafka-own")
def a_broker_away_for_30_seconds_is_waited_for(test):
    def outage(read):
        os.kill(test.kafka.pid(), signal.SIGSTOP)
        reader = read()
        time.sleep(30)
        os.kill(test.kafka.pid(), signal.SIGCONT)
        return reader
    broker_outage(test, outage)


@fault("kafka-own")
def a_killed_broker_is_survived(test):
    def outage(read):
        # The commit comes at the same moment after each feeding. A kill that always met its markers would say nothing.
        time.sleep(random.uniform(0, 0.5))
        test.kafka.kill()
        reader = read()
        time.sleep(2)
        test.kafka.up()
        return reader
    broker_outage(test, outage)


@fault("kafka-own")
def no_broker_at_the_start_is_named(test):
    counting = Counting(test, topics=False)
    counting.application.broker = "kafka:127.0.0.1:9"
    text = counting.application.run_to_failure(1, "--set", "broker.connect_timeout=2s")
    expect_text(text, "127.0.0.1:9")


@fault("local", "kafka")
def a_stop_before_the_broker_answers_is_a_stop(test):
    application = Counting(test, topics=False).application
    application.broker = "kafka:127.0.0.1:9"
    instance = application.start("a")
    wait_until(lambda: "127.0.0.1:9" in instance.text(), 30, "it tries to connect")
    instance.terminate(2)


# ---- Operators and files ----

def refused(test, make, *words):
    counting = Counting(test, topics=False)
    application = counting.application
    plugin = application.directory / "broken.so"
    make(plugin)
    application.config["operators"]["count"] = {"use": "./broken.so", "from": "in"}
    application.write()
    text = application.run_command("check", code=2)
    expect_text(text, "broken.so", *words)
    expect_text(application.run_to_failure(2), "broken.so", *words)


@fault("local")
def an_operator_that_is_no_library_is_refused(test):
    refused(test, lambda plugin: plugin.write_text("not a library"))


@fault("local")
def an_operator_that_is_missing_is_refused(test):
    refused(test, lambda plugin: None)


def compile_c(plugin, source):
    code = plugin.with_suffix(".c")
    code.write_text(source, encoding="utf-8")
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", str(plugin), str(code)], check=True)


@fault("local")
def an_operator_without_its_entry_is_refused(test):
    refused(test, lambda plugin: compile_c(plugin, "int nothing;\n"), "leat_operator_entry")


@fault("local")
def an_operator_of_another_abi_is_refused(test):
    source = """
#include <stdint.h>
static const uint32_t descriptor[64] = {256, 99u << 16, 40, 16, 16, 0};
__attribute__((visibility("default"))) const void *leat_operator_entry(void) { return descriptor; }
"""
    refused(test, lambda plugin: compile_c(plugin, source), "99")


@fault("local")
def a_world_writable_operator_is_refused(test):
    def make(plugin):
        shutil.copy(build_directory() / "operators" / "aggregate.so", plugin)
        plugin.chmod(0o777)
    refused(test, make, "chmod o-w")


@fault("local")
def a_crashing_operator_loses_nothing(test):
    counting = Counting(test, {
        "operators": {"count": {"use": "aggregate", "from": "in"},
                      "crash": {"use": "./crash.so", "from": "count"}},
        "sinks": {"out": {"topic": "?out", "from": "crash"}}})
    application = counting.application
    include = pathlib.Path(__file__).resolve().parent.parent.parent / "include"
    code = application.directory / "crash.c"
    code.write_text(f"""
#include <leat/operator.h>
#include <stdlib.h>
/* Aborts each process at its 300th record. */
static leat_status process(void *self, leat_context *context, const leat_record *record)
{{
    static int seen;
    (void)self;
    if (++seen == 300) {{
        abort();
    }}
    return leat_forward(context, 0, record);
}}
static const leat_operator descriptor = {{LEAT_OPERATOR_SIZES, .name = "crash", .version = "1",
                                         .summary = "crashes", .process = process}};
LEAT_EXPORT const leat_operator *leat_operator_entry(void);
const leat_operator *leat_operator_entry(void)
{{
    return &descriptor;
}}
""", encoding="utf-8")
    subprocess.run(["gcc", "-std=c11", "-shared", "-fPIC", f"-I{include}", "-o",
                    str(application.directory / "crash.so"), str(code)], check=True)
    counting.feed(1000)
    instance = application.start("a", "--until-end", "--set", "commit.records=100")
    expect(instance.wait(60) == 0 and instance.text().count("crashed with SIGABRT") >= 3, instance.tail())
    counting.check()


# ---- Running them ----

def in_own_mount_namespace():
    """Runs this program again in a mount namespace of its own, so that no mount is left behind. False
    where the system allows none."""
    if os.environ.get("LEAT_FAULTS_UNSHARED"):
        return True
    flags = ["-m"] if os.geteuid() == 0 else ["-r", "-m"]
    if subprocess.run(["unshare", *flags, "true"], check=False, stderr=subprocess.DEVNULL).returncode != 0:
        return False
    os.environ["LEAT_FAULTS_UNSHARED"] = "1"
    os.execvp("unshare", ["unshare", *flags, sys.executable, *sys.argv])


def run_one(name, broker, kafka, keep):
    """Whether it passed."""
    _, function = FAULTS[name]
    test = Test(broker, kafka)
    begin = time.monotonic()
    failure = None
    random.seed(name)
    try:
        function(test)
    except Failure as error:
        failure = error
    finally:
        for application in test.applications:
            application.close(keep or failure is not None)
    print(f"{'FAILED' if failure else 'passed'}  {name} ({time.monotonic() - begin:.1f} s)", flush=True)
    if failure:
        print(f"    {failure}\n    left in {', '.join(str(a.directory) for a in test.applications)}")
    return failure is None


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--broker", default="local")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--keep", action="store_true")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    kind = options.broker.split(":")[0]
    own = options.broker == "kafka"
    known = [name for name, (brokers, _) in FAULTS.items()
             if kind in brokers or (own and "kafka-own" in brokers)]
    names = known if options.names == ["all"] else options.names
    if options.list or not names:
        print("\n".join(known))
        return 0
    for name in set(names) - set(known):
        print(f"faults: no fault {name} on {options.broker}; see --list", file=sys.stderr)
        return 2
    mounting = [name for name in names if name.startswith("a_full_disk")]
    if mounting and not in_own_mount_namespace():
        print(f"SKIPPED {mounting[0]}: it needs a mount namespace (root, or user namespaces)", flush=True)
        names = [name for name in names if name not in mounting]
    kafka = Kafka(["log.retention.check.interval.ms=500"]) if own else None
    try:
        broker = kafka.spec if own else options.broker
        results = [run_one(name, broker, kafka, options.keep) for name in names]
    finally:
        if kafka is not None:
            kafka.close()
    print(f"{sum(results)} of {len(results)} faults passed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
