# SPDX-License-Identifier: Apache-2.0
"""The oracle's side of plugins/timed.c: it calls a model of that plugin in the order that the manual promises.

- A timer for T comes after the records before T, and before those at T. A tick at T comes between that timer and those records.
- At the end, all timers fire if the plugin declares that they release results, and so does the tick that ends the last period.
  Otherwise only the timers and ticks up to the end of the input fire. That end includes what closing gives upstream.
- Ticks count from the earliest timestamp of the sources. A task that reads one source itself skips the ticks that it has missed.
"""
import collections
import math

from expressions import evaluate
from oracle_deletions import arrived_until, row_at
from results import Record, Undetermined, by_key, in_order, milliseconds

MODULUS = 1009


class Unfinished(list):
    """The results of a plugin that still has a timer at the end."""


class Key:
    """The plugin, for one key."""

    def __init__(self, params, key, versions):
        self.params, self.key, self.versions = params, key, versions
        self.timeout_ms = milliseconds(params.get("timeout", "0ms"))
        self.count = self.checksum = self.reports_left = 0
        self.timer_ms = math.inf
        self.results = []

    def report(self, cause, time_ms):
        value = {"cause": cause, "seen": self.count, "checksum": self.checksum, "at": time_ms}
        self.results.append(Record(self.key, value, time_ms))

    def process(self, record):
        row = row_at(self.versions, arrived_until(self.params, record), has_history=False)
        number = int(evaluate(self.params["field"], record) or 0) + (row["id"] if row else 0)
        self.count, self.checksum = self.count + 1, (self.checksum * 31 + number) % MODULUS
        effect = "sets" if self.timer_ms == math.inf else self.params.get("next_record", "moves")
        if effect == "cancels":
            self.timer_ms = math.inf
        elif effect != "keeps" and self.timeout_ms:
            self.timer_ms, self.reports_left = record.timestamp + self.timeout_ms, self.params.get("reports", 0)
        if self.params.get("passes"):
            self.report("record", record.timestamp)

    def timer(self):
        if self.reports_left > 0:
            self.report("timer", self.timer_ms)
        self.reports_left -= 1
        if self.reports_left > 0:
            self.timer_ms += self.timeout_ms
        else:
            self.count, self.checksum, self.timer_ms = 0, 0, math.inf

    def tick(self, time_ms):
        if self.count:
            self.report("tick", time_ms)
        if self.params.get("tick_clears", True):
            self.count = self.checksum = 0

    def advance(self, ticks, until_ms):
        """Fires the timers and takes the ticks up to this time."""
        while (time_ms := min(self.timer_ms, ticks[0] if ticks else math.inf)) <= until_ms and time_ms < math.inf:
            if time_ms == self.timer_ms:
                self.timer()
            else:
                self.tick(ticks.popleft())


def tick_times(params, clock, end_ms):
    """The ticks up to the one that ends the period of `end_ms`."""
    if "every" not in params:
        return []
    times, every_ms = clock.times, milliseconds(params["every"])
    first_ms = min(times)
    ticks = range(first_ms + every_ms, end_ms + every_ms + 1, every_ms)
    if not clock.has_known_start:
        raise Undetermined("a table may begin the schedule")
    if clock.is_shared:
        return ticks
    if not (clock.is_direct and clock.is_one_partition and times == sorted(times)):
        raise Undetermined("each partition has its own schedule")
    newest = {time_ms - (time_ms - first_ms) % every_ms for time_ms in times}
    return [time_ms for time_ms in ticks if time_ms in newest or time_ms > end_ms]


def run_key(params, key, records, versions, end_ms):
    plugin, ticks = Key(params, key, versions), collections.deque(tick_times(params, params["x-clock"], end_ms))
    for record in records:
        time_ms = record.timestamp + params["x-lag"]
        plugin.advance(ticks, time_ms - 1)
        # The result of an upstream timer for that very time would come first, and any other record second.
        if params["x-behind-end"] and time_ms in (plugin.timer_ms, *ticks):
            raise Undetermined("a record at the time of a timer may be the result of another timer")
        plugin.advance(ticks, time_ms)
        plugin.process(record)
    plugin.advance(ticks, math.inf if params.get("time") == "releases" else end_ms)
    return plugin


def end_of_input(params, records):
    """The least and the greatest time at which the input of the node may end."""
    clock, lag_ms = params["x-clock"], params["x-lag"]
    end_ms = max(clock.times + [record.timestamp + lag_ms for record in records], default=0)
    if params["x-window-end"] is not None:
        # The end of a window fires a timer of that time, but begins no further period.
        end_ms = max(end_ms, params["x-window-end"] + lag_ms - (params.get("time") == "releases"))
    elif clock.closed_upstream:
        return end_ms, beyond(params, end_ms)
    return end_ms, end_ms


def beyond(params, end_ms):
    """A time after all timers that records up to `end_ms` can set, and after further ticks."""
    return end_ms + 10 * max(milliseconds(params.get(name, "0ms")) for name in ("timeout", "every"))


def timed(params, records, table=()):
    """"x-lag" says by how much less the timers wait than the records do, since the plugin has declared a grace."""
    versions = {key: in_order(group) for key, group in by_key(table).items()}
    least_ms, greatest_ms = end_of_input(params, records)
    results, is_unfinished = [], False
    for key, group in by_key(record for record in records if record.key).items():
        ordered = in_order(group)
        ends = (least_ms, greatest_ms) if params["x-clock"].has_known_end else (ordered[-1].timestamp, beyond(params, least_ms))
        plugins = [run_key(params, key, ordered, versions.get(key, []), one) for one in ends]
        if plugins[0].results != plugins[-1].results:
            raise Undetermined("the results depend on where the input of a task ends")
        results += plugins[0].results
        is_unfinished |= plugins[-1].timer_ms < math.inf
    return Unfinished(results) if is_unfinished else results
