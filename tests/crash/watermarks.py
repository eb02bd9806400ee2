#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Watermarks by node, on three partitions and two workers. Each shape gets events that are in order of time, in
several runs with something misleading between them. After --close-windows every hour must have all of its events."""
import argparse
import collections
import contextlib
import json
import random
import re

from application import Application, expect

PARTITIONS, HOUR, START = 3, 3600000, 1700006400000
TODAY = START + 400 * 24 * HOUR


def window(source, **params):
    return {"use": "aggregate", "from": source,
            "params": {"columns": ["count() AS n"], "window": "tumbling", "size": "1h", **params}}


def sql(source, select):
    return {"use": "sql", "from": source, "params": {"select": select}}


def lookup(**params):
    return {"use": "join_table", "from": {"left": "events", "right": "rows"}, "params": {"type": "left", **params}}


# Each is the operators and the repartitions. All but "assigned" have the time in the source.
SHAPES = {
    "table": ({"named": lookup(), "hours": window("keys")}, {"keys": {"from": "named"}}),
    "wait": ({"named": lookup(wait="1s"), "hours": window("keys", grace="1s")}, {"keys": {"from": "named"}}),
    "tombstones": ({"alive": sql("events", "SELECT * FROM record WHERE value IS NOT NULL"), "hours": window("keys")},
                   {"keys": {"from": "alive"}}),
    "assigned": ({"dated": sql("events", "SELECT value->>'t' AS timestamp FROM record"), "hours": window("keys")},
                 {"keys": {"from": "dated"}}),
    "diamond": ({"even": sql("events", "SELECT * FROM record WHERE value->>'i' % 2 = 0"),
                 "odd": sql("round", "SELECT * FROM record"), "hours": window("keys")},
                {"round": {"from": "even.rest"}, "keys": {"from": ["even", "odd"]}}),
    "chained": ({"minutes": window("events", size="10m"), "hours": window("keys", columns=["sum(n) AS n"])},
                {"keys": {"from": "minutes"}}),
}


@contextlib.contextmanager
def application_of(shape, broker):
    operators, repartitions = shape
    application, good = Application({"operators": operators, "repartitions": repartitions, "workers": 2,
                                     "commit": {"records": 200}}, broker, "watermarks"), False
    try:
        dated = {} if "dated" in operators else {"timestamp": "t"}
        application.config["sources"] = {"events": {"topic": application.topic("events"), **dated}}
        if "named" in operators:
            application.config["sources"]["rows"] = {"topic": application.topic("rows")}
        application.config["sinks"] = {"out": {"topic": application.topic("out"), "from": "hours"}}
        application.write()
        for name in [*application.config["sources"], "out"]:
            application.create_topic(application.topic(name), PARTITIONS, "retention.ms=-1")
        yield application
        good = True
    finally:
        application.close(keep=not good)


def send(application, source, records):
    """A record is partition, key and value. Its own timestamp is the moment of an import, a year later."""
    application.produce(application.topic(source), form="json", lines=(
        json.dumps({"partition": partition, "key": key, "value": value and json.dumps(value), "timestamp_ms": TODAY})
        for partition, key, value in records))


def send_events(application, times, right):
    """`times` has a list for each partition. Each partition has keys of its own."""
    records = [(p, f"k{p}-{i % 5}", {"t": t, "i": i}) for p, own in enumerate(times) for i, t in enumerate(own)]
    right.update((key, value["t"] // HOUR * HOUR) for _, key, value in records)
    send(application, "events", records)


def run(application, *arguments):
    """The warnings of a run to the end."""
    instance = application.start("a", "--until-end", *arguments)
    expect(instance.wait(120) == 0, instance.tail())
    return [line for line in instance.text().splitlines() if "level=warn" in line and 'node "hours"' in line]


def check_results(application, right):
    lines = application.run_command("consume", application.topic("out"), "--until-end", "--format", "json")
    results = [(record["key"], json.loads(record["value"])) for record in map(json.loads, lines.splitlines())]
    found = sorted(((key, value["window_start"]), value["n"]) for key, value in results)
    expect(found == sorted(right.items()),
           f"{len(found)} results for {len(right)} windows: {sorted(set(found) ^ set(right.items()))[:6]}")


def check_shape(name, broker, dice):
    right = collections.Counter()
    with application_of(SHAPES[name], broker) as application:
        for day in range(3):
            begin = START + day * 24 * HOUR
            send_events(application, [sorted(dice.sample(range(begin, begin + 20 * HOUR), 20 + 150 * p))
                                      for p in range(PARTITIONS)], right)
            if name in ("table", "wait"):
                send(application, "rows", [(p, f"k{p}-0", {"day": day}) for p in range(PARTITIONS)])
            if name == "tombstones":
                send(application, "events", [(p, f"k{p}-0", None) for p in range(PARTITIONS)])
            closes = day == 2 or name == "chained"  # records of a later day count after a closing
            said = run(application, *["--close-windows"] * closes)
            expect(len(said) == (not closes) and all("still open" in line for line in said), f"{name}: {said}")
        check_results(application, right)


def check_warnings(broker):
    """Newest first: the warning counts the late records, and its grace keeps them all."""
    times, right = [[START + hour * HOUR + 5 for hour in range(29, -1, -1)], [], []], collections.Counter()
    with application_of(({"hours": window("events", grace="0ms")}, {}), broker) as application:
        send_events(application, times, right)
        said = "\n".join(run(application))
        grace = re.search(r'29 late records were dropped; .*"grace": "(\w+)"', said)
        expect(grace and '1 window of node "hours" is still open' in said, said)
    with application_of(({"hours": window("events", grace=grace[1])}, {}), broker) as application:
        send_events(application, times, collections.Counter())
        expect(run(application, "--close-windows") == [], "the grace of the warning is too small")
        check_results(application, right)


def check_renamed_assigner(broker):
    """The committed time of a node that is gone must not give way to the time of the import."""
    right, dated = collections.Counter(), SHAPES["assigned"][0]["dated"]
    with application_of(({"dated": dated, "hours": window("dated")}, {}), broker) as application:
        send_events(application, [[START + 5]] * PARTITIONS, right)
        run(application)
        application.config["operators"] = {"parsed": dated, "hours": window("parsed")}
        application.write()
        run(application)
        send_events(application, [[START + 6, START + 5 * HOUR]] * PARTITIONS, right)
        expect(run(application, "--close-windows") == [], "records are late after the renaming")
        check_results(application, right)


def check_idle_input(broker):
    """Two streams meet in "hours". When one is idle, its own windows close first, or their results would be late.
    `topology test` gives the same as a run after each line."""
    operators = {"minutes": window("events", size="10m"), "hours": window(["minutes", "rows"])}
    lines = [("events", START + 5), ("rows", START + 6), ("rows", START + 2 * HOUR)]
    with application_of((operators, {}), broker) as application:
        application.config["sources"]["rows"] = {"topic": application.topic("rows"), "timestamp": "t"}
        application.write()
        application.create_topic(application.topic("rows"), PARTITIONS, "retention.ms=-1")
        for source, time in lines:
            send(application, source, [(0, "k", {"t": time})])
            expect(not any("late" in line for line in run(application)), "a result was late")
        check_results(application, {("k", START): 2})
        steps = [{"to": application.topic(source), "key": "k", "value": {"t": time}} for source, time in lines]
        steps.append({"from": application.topic("out"),
                      "value": {"window_start": START, "window_end": START + HOUR, "n": 2}})
        case = application.directory / "case.jsonl"
        case.write_text("\n".join(map(json.dumps, steps)), encoding="utf-8")
        application.run_command("test", str(case))


def check_kills(broker, dice, kills):
    """The grace keeps all windows open, so that most of the run is the closing."""
    right = collections.Counter()
    shape = ({"minutes": window("events", size="10m", grace="300d"),
              "hours": window("keys", columns=["sum(n) AS n"], grace="300d")}, {"keys": {"from": "minutes"}})
    with application_of(shape, broker) as application:
        send_events(application, [range(START, START + (p + 1) * kills * 20 * HOUR, 150000)
                                  for p in range(PARTITIONS)], right)
        expect(len(run(application)) == 0, "no window has got as far as the second node")
        done = application.drain_killed(dice, kills, "--close-windows")
        check_results(application, right)
        print(f"{done} kills while closing; {len(right)} windows are exact")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--kills", type=int, default=0, help="instead: so many kills during --close-windows")
    parser.add_argument("--broker", default="local")
    parser.add_argument("--shape", action="append", choices=SHAPES)
    options = parser.parse_args()
    dice = random.Random(options.seed)
    if options.kills > 0:
        check_kills(options.broker, dice, options.kills)
        return
    for name in options.shape or SHAPES:
        check_shape(name, options.broker, dice)
    check_warnings(options.broker)
    check_renamed_assigner(options.broker)
    check_idle_input(options.broker)
    print("all shapes are exact")


if __name__ == "__main__":
    main()
