# SPDX-License-Identifier: Apache-2.0
"""Draws a job of the kind `versions`: the builds of plugins/evolving.c, and the records that each build gets.

Records, rows, timers and expiries lie on one grid, so that their times are often equal. A version runs "until" a time between
two points of it. Each partition has a record at that time, so every earlier timer fires in that version.
"""
import json
import random

import layouts
from data import DAY_MS, START_MS
from oracle_versions import NEVER

GRID_MS, MOST_PARTITIONS = 10, 4
KEYS = ["", "k" * 600, *(f"k{n}" for n in range(12))]
# The commands that each feature adds.
VERBS = {"expiry": ["expire", "until", "until", "until"], "timers": ["timer", "timer", "cancel"], "clock": ["clock"]}


class VersionDrawing:
    def __init__(self, seed):
        self.chance = chance = random.Random(f"versions {seed}")
        self.features = [name for name, share in (("expiry", 0.7), ("timers", 0.7), ("by", 0.8)) if chance.random() < share]
        self.features += ["clock"] * ("timers" in self.features and chance.random() < 0.4)
        self.table = chance.choice((None, None, "timed", "timed", "loaded"))
        self.time_ms = START_MS
        self.records = {"events": []} | ({"rules": []} if self.table else {})

    def near(self, *steps):
        return self.time_ms + GRID_MS * self.chance.choice((*steps, 1, 2, 3, 5, 8, 20, 60, 500))

    def command(self, version):
        chance = self.chance
        verbs = ["set"] * 5 + ["put", "remove"] + [verb for name in self.features for verb in VERBS.get(name, ())]
        verb = chance.choice(("clear", "fail")) if chance.random() < 0.04 else chance.choice(verbs)
        if verb == "set":
            member = chance.choice(version["members"])
            return f"set {member[0]} {layouts.draw_value(chance, member).hex()}"
        if verb == "clock":  # It replaces a timer, and never fires itself.
            id_ = chance.randrange(4)
            return chance.choice((f"clock {id_} {DAY_MS}", f"clock {id_} 1 cancel {id_} 0", f"clock {id_} 1 clear 0 0",
                                  f"clock {id_} 1 timer {id_} {self.near()}"))
        if verb in ("timer", "cancel"):
            return f"{verb} {chance.randrange(4)} {self.near()}"
        return f"{verb} {chance.choice('abcd')} {NEVER if verb == 'expire' and chance.random() < 0.2 else self.near(-2, 0)}"

    def add_event(self, key, commands, slot=None):
        headers = [{"name": name, "value": "clear 0 0"} for name in self.chance.sample(("d", "done", "DO"), 2)]
        if commands is not None:
            headers[1:1] = [{"name": "do", "value": text} for text in ["fail 0 0"] * self.chance.randrange(2) + [commands]]
        if slot is None and "by" in self.features:
            slot = self.chance.randrange(MOST_PARTITIONS)
        self.records["events"].append({"key": key, "value": json.dumps({"at": self.time_ms}), "timestamp_ms": self.time_ms,
                                       "arrival": self.time_ms, "headers": headers} | ({} if slot is None else {"slot": slot}))

    def add_row(self):
        """A table without event time is complete before the first record."""
        value = None if self.chance.random() < 0.3 else json.dumps({"at": self.time_ms})
        self.records["rules"].append({"key": self.chance.choice("abcde"), "value": value, "timestamp_ms": self.time_ms,
                                      "sent_ms": self.time_ms, "arrival": self.time_ms - 1 if self.table == "timed" else 0})

    def add_alarm(self):
        """A clock timer that fires has a key of its own, since its place among other calls is open."""
        key, id_ = f"alarm{self.time_ms}", self.chance.randrange(4)
        for commands in (self.chance.choice((None, f"clock {id_} {DAY_MS}", f"timer {id_} {self.time_ms + 5 * GRID_MS}")),
                         f"clock {id_} {self.chance.choice((0, 1, 30, 400))}"):
            self.time_ms += GRID_MS
            self.add_event(key, commands)

    def add_period(self, version, keys, count):
        """The other keys sleep. Returns the end of the period."""
        for key in self.chance.choices(keys, k=count):
            self.time_ms += GRID_MS * self.chance.choice((1, 1, 1, 2, 7))
            if self.table and self.chance.random() < 0.25:
                self.add_row()
            commands = " ".join(self.command(version) for _ in range(self.chance.randint(0, 4)))
            self.add_event(key, commands if self.chance.random() < 0.95 else None)
            if "clock" in self.features and self.chance.random() < 0.05:
                self.add_alarm()
        self.time_ms += GRID_MS // 2
        for slot in range(MOST_PARTITIONS):
            self.add_event(f"end{slot}", "put a 1", slot)  # So the node always has state.
        self.time_ms += GRID_MS // 2
        return self.time_ms - GRID_MS // 2

    def topology(self):
        sources = {name: {"topic": name, "timestamp": "at"} for name in self.records}
        if self.table == "loaded":
            del sources["rules"]["timestamp"]
        node = {"use": "./evolving.so", "from": {name: name for name in sources}, "params": {}, "on_error": "skip",
                "x-closes": True} | ({"by": {"events": "key"} if self.table else "key"} if "by" in self.features else {})
        return {"sources": sources, "repartitions": {}, "operators": {"n": node}, "sinks": {"out": {"topic": "out", "from": "n"}}}

    def job(self):
        chance, versions = self.chance, layouts.draw_versions(self.chance)
        for number, version in enumerate(versions):
            if number in (0, len(versions) - 1):
                version["until"] = self.add_period(version, KEYS, 45)
            else:
                version["until"] = self.add_period(version, chance.sample(KEYS, 4), chance.choice((0, 10, 30)))
        return {"topology": self.topology(), "records": self.records, "versions": versions, "features": self.features}


def draw_version_job(seed):
    return VersionDrawing(seed).job()
