# SPDX-License-Identifier: Apache-2.0
"""The model of plugins/evolving.c, by the rules of leat/keyed.h. It follows one key at a time, and converts it for each build.

A command has three words:

    set MEMBER HEX      put NAME VALUE      timer ID TIME      expire - TIME
    clear - -           until NAME TIME     clock ID DELAY     fail - -
                        remove NAME -       cancel ID -
"""
import json

import layouts
from data import DAY_MS
from results import Record

NEVER = 2**63 - 1
TIMER_COMMANDS, TIMER_TTL_MS = {2: "until", 3: "expire"}, 50


def listed(count, entries, backwards=False):
    return [count, ["a", entries.get("a")], *map(list, sorted(entries.items(), reverse=backwards))]


class Key:
    """`events` counts the cases that the key has met."""

    def __init__(self, job, key, events):
        self.job, self.key, self.events, self.versions = job, key, events, job["versions"]
        self.number, self.results = 0, []  # The struct has the layout of the version `number`.
        self.clear()

    def clear(self):
        self.values = layouts.converted({}, [], self.versions[self.number]["members"])
        self.entries, self.entry_times, self.timers, self.clocks, self.upgrades, self.expiry = {}, {}, {}, {}, [], NEVER

    def expire(self, time_ms):
        """Applies the expiries up to and including this time."""
        if self.expiry <= time_ms:
            self.events["expired keys"] += 1
            self.clear()
        for name in [name for name, time in self.entry_times.items() if time <= time_ms]:
            self.events["expired entries"] += 1
            self.run("remove", name, 0)

    def wake(self, time_ms):
        """Gives the struct the layout of the build that runs at this time."""
        target = sum(version["until"] < time_ms for version in self.versions[:-1])
        self.events["keys that slept through a version"] += target > self.number + 1 and any(map(any, self.values.values()))
        old = self.versions[self.number]
        for new in self.versions[self.number + 1:target + 1]:
            if new["format"] == old["format"]:
                self.values, old = layouts.converted(self.values, old["members"], new["members"]), new
        if old["format"] != self.versions[target]["format"]:
            self.upgrade(old, self.versions[target])
        self.number = target

    def upgrade(self, old, new):
        given = layouts.whole_struct(self.values, old["members"])
        self.values = layouts.converted({}, [], new["members"])
        if any(given):
            self.events["upgraded keys"] += 1
            self.upgrades.append([old["format"], given.hex()])
            self.run("remove", "b", 0)
            first = new["members"][0][0]
            self.values[first] = b"\1" + self.values[first][1:]

    def run(self, verb, name, value):
        if verb == "set":
            self.values[name] = bytes.fromhex(value)
        elif verb in ("put", "until"):
            self.entries[name], self.entry_times[name] = int(value), int(value) if verb == "until" else NEVER
        elif verb == "remove":
            self.entries.pop(name, None)
            self.entry_times.pop(name, None)
        elif verb == "expire":
            self.expiry = int(value)
        elif verb == "clear":
            self.clear()
        else:
            self.timers.pop(int(name), None)
            self.clocks.pop(int(name), None)
            if verb != "cancel":
                (self.timers if verb == "timer" else self.clocks)[int(name)] = int(value)

    def table(self, time_ms):
        is_timed = "timestamp" in self.job["topology"]["sources"]["rules"]
        rows = {row["key"]: row["value"] for row in self.job["records"]["rules"]
                if not is_timed or row["timestamp_ms"] <= time_ms}
        return listed(0, {key: json.loads(value) for key, value in rows.items() if value is not None})

    def call(self, time_ms, commands, **fields):
        """A timer for T has the time T - 1, both for the table and for its result."""
        self.wake(time_ms)
        report = {"version": self.number, **fields, **{name: data.hex() for name, data in self.values.items()},
                  **{f"upgrade{i}": item for i, item in enumerate(self.upgrades)},
                  "before": listed(len(self.entries), self.entries)}
        if "rules" in self.job["records"]:
            report["table"] = self.table(time_ms)
        for command in commands:
            self.run(*command)
        self.results.append(Record(self.key, report | {"after": listed(len(self.entries), self.entries, True)}, time_ms))

    def fire_timers(self, until_ms):
        while self.timers and min(self.timers.values()) <= until_ms:
            time_ms, id_ = min((time, id_) for id_, time in self.timers.items())
            self.expire(time_ms - 1)
            if self.timers.pop(id_, None):
                commands = [(TIMER_COMMANDS[id_], "a", time_ms + TIMER_TTL_MS)] if id_ in TIMER_COMMANDS else []
                self.call(time_ms - 1, commands, timer=id_)

    def process(self, record):
        time_ms = record["timestamp_ms"]
        self.fire_timers(time_ms)
        self.expire(time_ms)
        text = {header["name"]: header["value"] for header in record["headers"]}.get("do")
        words = (text or "").split()
        if "fail" not in words:  # A failure also undoes the key's upgrade.
            self.call(time_ms, zip(words[::3], words[1::3], words[2::3], strict=True), timer=-1, has_header=int(text is not None))
            self.expire(time_ms)

    def end(self):
        self.fire_timers(NEVER)
        alarms = [Record(self.key, {"clock": id_}, None) for id_, delay_ms in self.clocks.items() if delay_ms < DAY_MS]
        self.events["fired clock timers"] += len(alarms)
        return self.results + alarms


def expected(job, events):
    keys = {}
    for record in job["records"]["events"]:
        if record["key"] not in keys:
            keys[record["key"]] = Key(job, record["key"], events)
        keys[record["key"]].process(record)
    return [result for key in keys.values() for result in key.end()]
