# SPDX-License-Identifier: Apache-2.0
"""The oracle's side of plugins/keyed.c. `Call` has the plugin's commands, and `Host` calls them as leat/keyed.h promises.

- A key's timer for T comes after its records before T, and before those at T. Its timers of one time go by their ids.
- A timer that a record sets for its own time or earlier is a part of that record. Its periods begin after the record.
- A record or timer that fails changes nothing, and gives no result. A periodic timer goes on after that.
- A deletion in a source with `timestamp` fires no timer that was set before it, and does not move the end of the input.
- At the end all timers fire, a periodic one up to the period in which the input has ended.
"""
import collections
import dataclasses
import math

from expressions import evaluate
from oracle_deletions import OpenPlace, as_delivered, is_deletion, need_sorted_places
from oracle_timed import end_of_input
from results import FAILED, Record, Undetermined, by_key, in_order, milliseconds

MODULUS, LONG_NAME, LONG_VALUE, FUEL = 1000003, 600, 5000, 3
# The interval is 0 if it fires once. A period that a record has asked for is reported even if it begins after the end.
Timer = collections.namedtuple("Timer", "time_ms id interval_ms by_record", defaults=[False])


@dataclasses.dataclass
class State:
    """All that the host keeps for a key. The first three are the struct."""
    seen: int = 0
    checksum: int = 0
    fuel: int = 0
    maps: dict = dataclasses.field(default_factory=dict)
    lists: dict = dataclasses.field(default_factory=dict)
    timers: dict = dataclasses.field(default_factory=dict)

    def copy(self):
        return dataclasses.replace(self, maps={number: dict(entries) for number, entries in self.maps.items()},
                                   lists={number: list(items) for number, items in self.lists.items()}, timers=dict(self.timers))


class Call:
    """One callback of the plugin. `timestamp` is that of its results."""

    def __init__(self, params, state, time_ms, timestamp, is_timer):
        self.params, self.state, self.time_ms, self.is_timer = params, state, time_ms, is_timer
        self.now_ms, self.in_record = max(time_ms, timestamp), timestamp >= time_ms
        self.unit_ms = milliseconds(params["unit"])
        self.may_set_timers, self.has_failed, self.dice = not is_timer or state.fuel > 0, False, 0

    def roll(self, sides):
        self.dice = (self.dice * 1664525 + 1013904223) % 2**32
        return (self.dice >> 8) % sides

    def fold(self, number):
        self.state.checksum = (self.state.checksum * 31 + number) % MODULUS

    def fold_bytes(self, data):
        self.fold(-1 if data is None else len(data) + 7 * sum(data))

    def any_map(self):
        return self.state.maps.setdefault((0, 0, 1, 15)[self.roll(4)], {})

    def any_list(self):
        return self.state.lists.setdefault((0, 0, 1, 15)[self.roll(4)], [])

    def any_name(self):
        kind, number = self.roll(4), self.roll(9)
        if kind < 2:
            return (b"\0", b"a", b"\xff")[number % 3] * (number // 3)
        name = (number - 4 + 2**63).to_bytes(8, "big")
        return name if kind == 2 else b"a" * LONG_NAME + b"\0" + name

    def any_value(self):
        size = (0, 1, 8, 8, 8, 8, 30, LONG_VALUE)[self.roll(8)]
        return bytes([self.roll(256)]) * size

    def any_id(self):
        return self.roll(self.params["timer_ids"])

    # ---- Maps and lists ----

    def put_into(self, entries):
        name = self.any_name()
        entries[name] = self.any_value()

    def run_put(self):
        self.put_into(self.any_map())

    def run_remove(self):
        entries = self.any_map()
        entries.pop(self.any_name(), None)
        self.fold(len(entries))

    def run_find(self):
        entries, name = self.any_map(), self.any_name()
        value = entries.get(name)
        if value is None or len(value) == 8:
            eight = value or bytes(8)
            self.fold(value is not None)
            self.fold(eight[0])
            entries[name] = bytes([(eight[0] + 1) % 256]) + eight[1:]
        self.fold_bytes(value)

    def run_walk(self):
        entries, forwards = self.any_map(), self.roll(2) == 0
        name = self.any_name() if self.roll(2) == 0 else None
        for _ in range(8):
            further = [other for other in entries if name is None or (other > name if forwards else other < name)]
            if not further:
                break
            name = min(further) if forwards else max(further)
            value, action = entries[name], self.roll(8)
            if action == 0:
                del entries[name]
            elif action == 1:
                self.put_into(entries)
            elif action == 2:
                self.run_remove()
            elif action == 3:
                forwards = not forwards
            self.fold_bytes(name)
            self.fold_bytes(value)

    def run_push(self):
        self.any_list().append(self.any_value())

    def run_drop(self):
        items = self.any_list()
        self.fold_bytes(items[0] if items else None)
        del items[:max(self.roll(5) - 1, 0)]

    def run_item(self):
        items = self.any_list()
        index = self.roll(len(items) + 2) - 1
        self.fold(len(items))
        self.fold_bytes(items[index] if 0 <= index < len(items) else None)

    # ---- Timers ----

    def set_timer(self, id_, units):
        if self.may_set_timers:
            self.has_failed |= self.is_timer and units <= 0
            self.state.timers[id_] = Timer(self.time_ms + units * self.unit_ms, id_, 0)

    def run_timer(self):
        self.set_timer(self.any_id(), 1 + self.roll(30))

    def run_all_timers(self):
        first = 1 + self.roll(10)
        for id_ in range(self.params["timer_ids"]):
            self.set_timer(id_, first + id_ * 5 % 13)

    def run_timer_in_past(self):
        self.set_timer(self.any_id(), -self.roll(12))

    def run_record_in_past(self):
        if self.state.fuel == FUEL:
            self.run_timer_in_past()

    def run_every(self):
        id_, interval_ms = self.any_id(), (7 if self.roll(4) == 0 else 20) * self.unit_ms
        timers = self.state.timers
        if self.may_set_timers and (id_ not in timers or timers[id_].interval_ms != interval_ms):
            timers[id_] = Timer(self.now_ms - self.now_ms % interval_ms + interval_ms, id_, interval_ms, self.in_record)

    def run_cancel(self):
        self.state.timers.pop(self.any_id(), None)

    # ---- The key ----

    def run_clear(self):
        if self.roll(3) == 0:
            vars(self.state).update(vars(State()))

    def run_zero(self):
        self.state.seen = self.state.checksum = self.state.fuel = 0

    def run_reject(self):
        self.has_failed |= self.roll(2) == 0

    # ---- The callbacks. Each returns the values that it emits. ----

    def run_commands(self, number, cause):
        self.fold(number)
        self.state.seen += 1
        self.dice = (self.state.checksum + self.time_ms) % 2**32
        commands = self.params["commands"].split()
        for _ in range(self.params["steps"]):
            getattr(self, f"run_{commands[self.roll(len(commands))]}")()
        return [{"cause": cause, "seen": self.state.seen, "checksum": self.state.checksum, "at": self.time_ms}]

    def process(self, record, input_):
        self.state.fuel = FUEL
        self.fold(input_ + 2 * len(record.key.encode()))
        number = -1 if record.value is None else int(evaluate(self.params["field"], record) or 0)
        return self.run_commands(number, "record") * self.params["passes"]

    def timer(self, id_):
        if self.may_set_timers:
            self.state.fuel -= 1
        elif self.params["periods_end"]:
            self.state.timers.pop(id_, None)
        return self.run_commands(id_, "timer")


class Host:
    """The host, for one key. The input ends at `end_ms`, or later unless `is_end_known`."""

    def __init__(self, params, key, end_ms, is_end_known):
        self.params, self.key, self.end_ms, self.is_end_known = params, key, end_ms, is_end_known
        self.state, self.results = State(), []

    def take_due(self, until_ms, spared=()):
        """The first timer up to this time, or None. A periodic one is set again before its callback, which may cancel it."""
        while timer := min((timer for timer in self.state.timers.values()
                            if timer.time_ms <= until_ms and not any(timer is other for other in spared)), default=None):
            del self.state.timers[timer.id]
            if not timer.interval_ms:
                return timer
            if timer.by_record or timer.time_ms - timer.interval_ms <= self.end_ms:
                self.state.timers[timer.id] = timer._replace(time_ms=timer.time_ms + timer.interval_ms, by_record=False)
                return timer
            if not self.is_end_known:
                raise Undetermined("a periodic timer ends with the input of its task")
        return None

    def fire(self, timer, timestamp):
        """The results, or None if it fails."""
        call = Call(self.params, self.state, timer.time_ms, timestamp, is_timer=True)
        values = call.timer(timer.id)
        return None if call.has_failed else [Record(self.key, value, timestamp) for value in values]

    def settle(self, before, results):
        if results is None:
            self.state = before
        self.results += [FAILED] if results is None else results

    def advance(self, until_ms):
        while timer := self.take_due(until_ms):
            self.settle(self.state.copy(), self.fire(timer, timer.time_ms - 1))

    def process(self, record, input_):
        """The results of the record and of its timers in the past, or None if one of them fails."""
        earlier = list(self.state.timers.values())
        call = Call(self.params, self.state, record.timestamp, record.timestamp, is_timer=False)
        results = [Record(self.key, value, record.timestamp) for value in call.process(record, input_)]
        if call.has_failed:
            return None
        while timer := self.take_due(record.timestamp, spared=earlier):
            if (more := self.fire(timer, record.timestamp)) is None:
                return None
            results += more
        return results

    def advance_to_deletion(self, deletion):
        """The rows of other keys fire the timers before it, if they are sure to move the watermark of this key's task."""
        clock, change = self.params["x-clock"], deletion.change
        if clock.is_shared or clock.is_one_partition:
            self.advance(min(change.watermark_ms, change.earliest_ms))
        if any(timer.time_ms <= change.latest_ms for timer in self.state.timers.values()):
            raise OpenPlace(deletion)

    def run(self, records):
        """The value of each record is a pair of its input and its real value."""
        for paired in records:
            input_, value = paired.value
            record = paired._replace(value=value)
            if is_deletion(record):
                self.advance_to_deletion(record)
            else:
                self.advance(record.timestamp)
            self.settle(self.state.copy(), self.process(as_delivered(record), input_))
        self.advance(math.inf)
        return self.results


def keyed(params, *inputs):
    records = [record._replace(value=(input_, record.value)) for input_, each in enumerate(inputs) for record in each]
    need_sorted_places([record for each in inputs for record in each])
    rows = [record for each in inputs for record in each if not is_deletion(record)]
    least_ms, greatest_ms = end_of_input(params | {"time": "releases", "timeout": "1ms", "every": "1ms"}, rows)
    has_known_end = params["x-clock"].has_known_end
    results = [FAILED for record in records if record.key is None]
    for key, group in by_key(record for record in records if record.key is not None).items():
        ordered = in_order(group)
        end_ms = least_ms if has_known_end else max((row.timestamp for row in rows if row.key == key), default=0)
        results += Host(params, key, end_ms, has_known_end and least_ms == greatest_ms).run(ordered)
    if FAILED in results and not params["x-may-fail"]:
        raise Undetermined("the run would stop at a failed record")
    return results
