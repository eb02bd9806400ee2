#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Three nodes with TLS, passwords and ACLs: what `check --online` warns of there, and the tests of the broker seam.

    tests/kafka/cluster.py [NAME...]

NAME: advice, kafka_contract or kafka_log; all without one. Also kafka_group and kafka_producer, which hold a single
node to its milliseconds.
"""
import json
import os
import pathlib
import subprocess
import sys

sys.dont_write_bytecode = True  # the clone stays as it is
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "crash"))
from application import Application, Failure, Kafka, build_directory, expect  # pylint: disable=wrong-import-position

DEFAULT = ["advice", "kafka_contract", "kafka_log"]
OLD_MS = 1704412800000  # 2024-01-05
HOUR, WEEK = "3600000", "604800000"


def checked(application):
    """The warnings of `check --online`, which the application's own user may ask for."""
    return json.loads(application.run_command("check", "--online", "--json"))["warnings"]


def expect_warnings(application, *wanted):
    found = checked(application)
    expect(len(found) == len(wanted) and all(all(word in text for word in words) for text, words in zip(found, wanted)),
           f"the warnings are\n{chr(10).join(found)}\nexpected {wanted}")


def advice(kafka):
    application = Application({
        "sources": {"in": {"topic": "in", "timestamp": "at"}},
        "operators": {"count": {"use": "aggregate", "from": "in"}},
        "sinks": {"out": {"topic": "out", "from": "count"}, "copy": {"topic": "copy", "from": "in"}},
        "broker": {"kind": "kafka", "properties": kafka.properties("application")}}, kafka.spec, "advice")
    application.outsider = kafka.properties("admin")
    changelog = f"{application.name}-in-changelog"

    def produce(partition, timestamp_ms, at_ms):
        application.run_command("produce", "in", "--format", "json", text=json.dumps(
            {"partition": partition, "key": f"k{partition}", "timestamp_ms": timestamp_ms, "value": json.dumps({"at": at_ms})}))

    def remake_changelog(settings):
        application.run_command("topics", "delete", changelog)
        application.delete_state("a")
        application.config["internal_topics"] = settings
        application.write()
        application.drain(("a",), 90, "--continue-from", "empty")
    try:
        kafka.allow(application.name, "in", ["out", "copy"])
        application.create_topic("in", 2, f"retention.ms={HOUR}")
        application.create_topic("copy", 2, f"retention.ms={WEEK}")
        application.create_topic("out", 2, f"retention.ms={WEEK}")
        expect_warnings(application)
        produce(0, None, OLD_MS)
        expect_warnings(application)
        application.drain()
        expect_warnings(application)
        produce(1, OLD_MS, OLD_MS)
        lag = ("topic in: ", f"retention.ms={HOUR}", "2024-01-05", "raise retention.ms")
        expect_warnings(application, lag)
        application.drain()

        remake_changelog({"properties": {"segment.bytes": "300000000"}})
        segments = (f"topic {changelog}: ", f"--alter --topic {changelog} --add-config segment.bytes=67108864")
        expect_warnings(application, segments)
        application.run_command("check", "--online", "--strict")

        remake_changelog({"replication_factor": 1, "properties": {"min.insync.replicas": "1"}})
        application.run_command("topics", "delete", "out")
        application.create_topic("out", 2, "unclean.leader.election.enable=true", "min.insync.replicas=1")
        expect_warnings(application, (f"topic {changelog}: ", "one replica", "give it 3"),
                        ("topic out: ", "unclean.leader.election.enable=true", "set it to false"),
                        ("topic out: ", "min.insync.replicas=1 with 3 replicas", "set it to 2"))
        application.run_command("check", "--online", "--strict", code=2)
    except Failure:
        application.close(True)
        raise
    application.close(False)


def main():
    names = sys.argv[1:] or DEFAULT
    if not set(names) <= {*DEFAULT, "kafka_group", "kafka_producer"}:
        print(__doc__, file=sys.stderr)
        return 2
    # Timed-out transactions end within a second, and no record is deleted for its age meanwhile.
    kafka = Kafka(["transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
                   "log.initial.task.delay.ms=3600000"], cluster=True)
    failed = 0
    try:
        for name in names:
            try:
                if name == "advice":
                    advice(kafka)
                else:
                    program = build_directory() / "tests" / f"test_kafka_{name.removeprefix('kafka_')}"
                    done = subprocess.run([program], check=False,
                                          env={**os.environ, "LEAT_KAFKA": f"{kafka.directory}/admin.json"})
                    expect(done.returncode == 0, f"exit code {done.returncode}")
                print(f"passed  {name}", flush=True)
            except Failure as failure:
                failed += 1
                print(f"FAILED  {name}: {failure}", flush=True)
    finally:
        kafka.close()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
