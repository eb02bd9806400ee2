# SPDX-License-Identifier: Apache-2.0
"""Draws the records of sources.

A record has a "key", a "value" as JSON text, its event time "timestamp_ms", and an "arrival" on a clock that all sources share.
Its timestamp is at most the job's disorder before its arrival. So runs that are cut by arrival keep the conditions under which
a job is repeatable. A record with a "slot" goes to that partition, modulo their number. Others follow their key.
"""
import json

START_MS = 1714554000000
DAY_MS = 86400000
# The kind of a field decides which expressions and columns take it. A "group" has the same values as the keys.
FIELDS = {"id": "integer", "g": "group", "n": "integer", "x": "number", "s": "text"}
WORDS = ("ash", "elm", "oak", "Öl", "木", 'a "b"', "7", "")
# A store splits keys after 400 bytes, LMDB takes 511, and partials end at about 4 KiB.
LONG_KEY_SIZES = (395, 401, 505, 600, 4090)


class Data:
    """What the sources of one job have in common."""

    def __init__(self, random):
        self.random = random
        # With a unit of 1 ms, records lie on both sides of the edges of windows and intervals.
        self.unit_ms = random.choice((1, 1, 1, 1000, DAY_MS // 4))
        self.disorder_ms = random.choice((0, 0, 0, 3, 20)) * self.unit_ms
        self.count = random.choice((20, 60, 60, 150))
        self.span = self.count * random.choice((3, 6))
        self.ties = random.random() < 0.2
        self.padding = random.choice((0,) * 10 + (3000, 9000, 30000))
        self.keys = ["ann", "bob", "cém", "d d", "e\\", "7", "f", "g"][:random.randint(2, 8)]
        if random.random() < 0.25:
            self.keys = [key.rjust(random.choice(LONG_KEY_SIZES), "k") for key in self.keys]
        if random.random() < 0.1:
            self.keys.append("")
        self.used_ms = set()

    def duration_ms(self, *units):
        return self.random.choice(units) * self.unit_ms

    def key(self):
        """The first keys are the most frequent."""
        return self.keys[min(self.random.randrange(len(self.keys)), self.random.randrange(len(self.keys)))]

    def value(self, timestamp_ms):
        random = self.random
        value = {"id": random.randrange(10**6), "t": timestamp_ms, "g": self.key(), "n": random.randint(-3, 12),
                 "x": random.choice((random.randint(-50, 50), random.randint(-9999, 9999) / 100, str(random.randint(0, 99)))),
                 "s": random.choice(WORDS)}
        for name in "gnxs":
            if random.random() < 0.03:
                del value[name]
            elif random.random() < 0.03:
                value[name] = None
        if self.padding and random.random() < 0.3:
            value["padding"] = "p" * self.padding
        return json.dumps(value, ensure_ascii=random.random() < 0.5, separators=random.choice(((",", ":"), (", ", ": "))))

    def times(self, count, disorder_ms):
        """Pairs of arrival and timestamp. Some sources begin late or end early."""
        first, last = self.random.choice(((0, 3),) * 4 + ((1, 3), (0, 2)))
        pairs = []
        for _ in range(count):
            arrival = START_MS + self.random.randint(first * self.span // 3, last * self.span // 3) * self.unit_ms
            timestamp_ms = arrival - self.random.randint(0, disorder_ms // self.unit_ms) * self.unit_ms
            if self.ties or timestamp_ms not in self.used_ms:
                self.used_ms.add(timestamp_ms)
                pairs.append((arrival, timestamp_ms))
        return sorted(pairs, key=lambda pair: pair[0])

    def stream(self, keyed):
        random = self.random
        slots = random.choice(((0, 1, 2, 3), (0, 1, 2, 3), (0, 0, 0, 0, 0, 1, 2), (1, 3)))
        nameless = not keyed and random.random() < 0.3
        records = []
        for arrival, timestamp_ms in self.times(self.count, self.disorder_ms):
            record = {"key": None if nameless else self.key(), "value": self.value(timestamp_ms),
                      "timestamp_ms": timestamp_ms, "arrival": arrival}
            copies = 2 if self.ties and random.random() < 0.1 else 1
            records += [record if keyed else record | {"slot": random.choice(slots)}] * copies
        return records

    def stream_with_stragglers(self):
        """It is further out of order than the job allows. In one partition, that still determines which records are late."""
        return [{"key": self.key(), "value": self.value(timestamp_ms), "timestamp_ms": timestamp_ms, "arrival": arrival,
                 "slot": 1} for arrival, timestamp_ms in self.times(self.count, 20 * self.unit_ms)]

    def table(self):
        return [{"key": self.random.choice([key for key in self.keys if key]),
                 "value": None if self.random.random() < 0.15 else self.value(timestamp_ms),
                 "timestamp_ms": timestamp_ms, "arrival": arrival} for arrival, timestamp_ms in self.times(self.count // 2, 0)]

    def shift_ms(self):
        """It moves a table before or after all records."""
        return self.random.choice((-1, 1)) * (self.span + 30) * self.unit_ms

    def loaded_table(self):
        """All its rows are there before the first run. They may be newer than all records, as after `produce`."""
        shift_ms = self.shift_ms()
        return [record | {"arrival": 0, "timestamp_ms": record["timestamp_ms"] + shift_ms} for record in self.table()]

    def refreshed_table(self):
        """A loaded table whose final rows are written again among the records, seldom or often, and perhaps with old timestamps.

        A record finds the same row whenever it looks, but the time of the table moves while the job runs.
        """
        shift_ms = (self.span + 30) * self.unit_ms
        loaded = [record | {"arrival": 0, "timestamp_ms": record["timestamp_ms"] - 2 * shift_ms} for record in self.table()]
        rows = list({record["key"]: record for record in loaded}.values())
        lag_ms = self.random.choice((0, 0, self.duration_ms(10), shift_ms))
        times = dict.fromkeys(arrival for arrival, _ in self.times(self.random.choice((2, 6, self.count)), 0))
        return loaded + [self.random.choice(rows) | {"arrival": arrival, "timestamp_ms": arrival - lag_ms}
                         for arrival in times if rows]
