# SPDX-License-Identifier: Apache-2.0
"""The kind `chains`: durations in `order` delay the results of a chain of nodes, and change none of them.

With LEAT_OLD_BUILD, each chain also begins with the program of that build, and goes on with this one.
"""
import collections
import itertools
import os
import pathlib
import re
import subprocess

import harness
import ways
from data import START_MS
from draw_chain import MARKS, MOST_SKEW_MS, NAMES, PARTITIONS, as_job, has_timers, is_valid, needs_whole_delay
from running import Trial
from verdict import Failure, is_false

OLD_BUILD = os.environ.get("LEAT_OLD_BUILD") and pathlib.Path(os.environ["LEAT_OLD_BUILD"]).resolve()
Result = collections.namedtuple("Result", "ms v notes")


class Objection(Exception):
    """The program has refused the job, or has stopped at a record, with a message that names `order`."""

    def __init__(self, text, is_refusal):
        super().__init__(text)
        self.is_refusal = is_refusal


# ---- What the manual says of a chain ----

def durations_after(chain, is_cause):
    return any(step["duration"] for number, cause in enumerate(chain["steps"]) if is_cause(cause)
               for step in chain["steps"][number + 1:])


def must_be_refused(chain):
    """SQL computes `timestamp` upstream of a duration, and passes tombstones or rows that are made of deletions."""
    has_tombstones, is_dated = True, False
    has_deletions, has_markers, has_dated_markers = chain["has_field"], False, False
    for step in chain["steps"]:
        if (is_dated or has_dated_markers) and step["duration"]:
            return True
        has_tombstones |= step["side"]
        has_deletions |= step["side"] and chain["has_field"]
        has_markers |= has_deletions and "revive" in step["kind"]
        has_deletions &= "revive" not in step["kind"]
        has_dated_markers |= has_markers and "later" in step["kind"]
        passes = has_tombstones and "revive" not in step["kind"]
        is_dated = passes and (is_dated or step["kind"] == "later")
        has_tombstones = passes or step["kind"] in ("delete", "replace", "expire")
    return False


def may_be_refused(chain):
    """A sorter takes its input's delay as its duration. It may also refuse a shorter `order` with timers or two paths."""
    delays = itertools.accumulate((step["duration"] for step in chain["steps"]), max)
    pairs = list(zip(chain["steps"], delays, strict=True))
    return must_be_refused(chain | {"steps": [step | {"duration": delay_ms} for step, delay_ms in pairs]}) or any(
        needs_whole_delay(step) and step["duration"] < delay_ms for step, delay_ms in pairs)


def is_lengthened(chain):
    """A duration behind a computed timestamp is shorter than its input's delay, so the old release sorted nothing by it."""
    steps = chain["steps"]
    return any(0 < step["duration"] < max(one["duration"] for one in steps[:number + 1])
               and any("later" in one["kind"] for one in steps[:number]) for number, step in enumerate(steps))


def may_stop(chain):
    """A timer of its key can pass a deletion that is behind its partition, or behind a later deletion."""
    return has_skew(chain) and any(map(has_timers, chain["steps"]))


def has_two_paths(chain):
    """A second path can join the source and a repartition in one task, so they need the same number of partitions."""
    return any(step["side"] for step in chain["steps"])


def has_skew(chain):
    return any(change["skew"] for change in chain["changes"])


def has_disorder(chain):
    """A node dates rows later, or makes them from the time of a deletion that is off. A duration rightly moves them."""
    return durations_after(chain, lambda step: "later" in step["kind"] or (
        has_skew(chain) and ("revive" in step["kind"] or has_timers(step))))


def takes_deletions_at_once(chain):
    """A node with timers reads the source without a sorter. Only the rows of its partition fire timers before a deletion."""
    unsorted = itertools.takewhile(lambda step: not step["by"] and not step["duration"], chain["steps"])
    return chain["has_field"] and any(map(has_timers, unsorted))


def is_left_late(chain, way, change):
    """Behind two paths, 0.6.0 kept the delay of a plain tombstone. It let a deletion wait for a next row in its own task."""
    if chain["has_field"]:
        return change["skew"] > 0 and way["tasks"] > 1
    return change["v"] is None and has_two_paths(chain)


def first_part(chain):
    return chain | {"changes": [change for change in chain["changes"] if change["ms"] <= chain["pause"]]}


def without_durations(chain):
    """A node without a sorter gets a deletion at once, ahead of its timers. So `by` keeps the sorter of a duration."""
    by = "key" if chain["has_field"] and any(map(has_timers, chain["steps"])) else None
    steps = [step | {"duration": 0, "by": step["by"] or by} if step["duration"] else step for step in chain["steps"]]
    return chain | {"steps": steps}


# ---- Running ----

def way_of(partitions, tasks, builds=("new",)):
    """`partitions` are those of the source, and `tasks` those of each repartition. A second build takes over at the pause."""
    name = f"{partitions} source partitions, {tasks} after each `by`" + ", upgraded at the pause" * (len(builds) > 1)
    return {"name": name, "partitions": partitions, "tasks": tasks, "builds": list(builds)}


class ChainTrial(Trial):
    has_formats_in_c = False

    def __init__(self, chain, way, kafka):
        super().__init__(as_job(chain, way["tasks"]), kafka)
        self.programs = [(OLD_BUILD if build == "old" else harness.BUILD) / "topology" for build in way["builds"]]
        ends = [START_MS + chain["pause"], None][-len(self.programs):]
        self.way = ways.backlog(way["partitions"]) | {"rounds": list(map(ways.plain_round, ends)),
                                                      "settings": {"commit.interval": "2ms"}}
        self.program.program, self.is_upgrade = self.programs[0], False

    def before_round(self, _):
        self.is_upgrade = self.program.program != self.programs[0]
        self.program.program = self.programs.pop(0)

    def upgrade_options(self):
        """The state of "note" would change its meaning for a boolean, but `v` is never one."""
        return ["--keep-state"] * (self.is_upgrade and "a computed boolean" in self.program.check("--online", code=None))

    def results(self):
        """The results of each key, in their order."""
        try:
            records = self.run(self.way)["out"]
        except AssertionError as error:
            said = "\n".join(line for line in str(error).splitlines()[1:] if not re.search("level=(info|warn)", line))
            if "order" not in said:
                raise
            self.program.program = harness.BUILD / "topology"
            raise Objection(said, self.program.call("check", code=None).returncode != 0) from None
        results = collections.defaultdict(list)
        for key, value, timestamp_ms, _ in records:
            notes = {name: note for name, note in (value or {}).items() if name not in ("v", "at")}
            results[key].append(Result(timestamp_ms - START_MS, value and value["v"], notes))
        return results


# ---- Failures in words ----

def shown(result):
    notes = "".join(f"({name} after {note})" for name, note in result.notes.items())
    return f"{'deleted' if result.v is None else result.v}{notes}:{result.ms}"


def differences(expected, written):
    lines = []
    for key in sorted(expected.keys() | written.keys()):
        one, other = expected.get(key, []), written.get(key, [])
        if one != other:
            first = next(place for place, pair in enumerate(itertools.zip_longest(one, other)) if pair[0] != pair[1])
            start = max(first - 3, 0)
            lines += [f"{key}, from result {start + 1}, as value:ms",
                      "  expected " + " ".join(map(shown, one[start:start + 12])),
                      "  written  " + " ".join(map(shown, other[start:start + 12]))]
    return lines


def described(chain):
    lines = ["source " + ("with" if chain["has_field"] else "without") + f" `timestamp`, pause after {chain['pause']}"]
    for name, step in zip(NAMES, chain["steps"], strict=False):
        words = [step["kind"] + f" {step['timeout']}ms" * (has_timers(step) or "later" in step["kind"]),
                 step["side"] and "a second path from the source", step["by"] and f"by {step['by']}",
                 f"order {step['duration']}ms" if step["duration"] else "order time"]
        lines.append(f"{name}: {', '.join(filter(None, words))}")
    changes = [change for change in chain["changes"] if change["key"] not in MARKS or change["partition"] == 0]
    for change in changes if len(changes) <= 20 else []:
        time_ms = change["ms"] + change["skew"]
        lines.append(f"{time_ms}: a row in each partition" if change["key"] in MARKS else
                     f"{time_ms}: {change['key']} {change['v'] or 'deleted'}, partition {change['partition']} of {PARTITIONS}")
    return lines


def smaller_chains(chain):
    steps, changes = chain["steps"], chain["changes"]
    for number, step in enumerate(steps):
        for others in [], *([step | plain] for plain in ({"side": False}, {"kind": "pass"}, {"by": None}, {"duration": 0})):
            if others != [step] and is_valid(fewer := steps[:number] + others + steps[number + 1:]):
                yield chain | {"steps": fewer}
    size = len(changes)
    while size > 1:
        size = (size + 1) // 2
        for start in range(0, len(changes), size):
            fewer = [one for place, one in enumerate(changes) if one["key"] in MARKS or not start <= place < start + size]
            if fewer != changes:
                yield chain | {"changes": fewer}


class ChainJudge:
    def __init__(self, kafka=None):
        self.kafka = kafka
        self.events = collections.Counter()
        self.references = {}

    def run(self, chain, way):
        with ChainTrial(chain, way, self.kafka) as trial:
            return trial.results(), trial.log[trial.last_run_begins:]

    def expected(self, chain, way):
        """Where the rows of its partition give a deletion its place, the source keeps its partitions."""
        partitions = way["partitions"] if has_skew(chain) or takes_deletions_at_once(chain) else 1
        plain = way_of(partitions, partitions if has_two_paths(chain) else 1)
        reference = chain if has_disorder(chain) else without_durations(chain), plain
        if (name := repr(reference)) not in self.references:
            self.references[name] = self.run(*reference)[0]
        return self.references[name]

    def wrong_after_upgrade(self, chain, way, expected, written):
        """The old release may have decided on a wrong order before the pause. It has done so for a key if it gives wrong
        results for the first part alone, or has left one of its tombstones too late. With too short an `order`, it may also
        have fired any timer early. Such a key must still get each row of the source, and the right values once all timers
        of the first part are over. The other keys must be exact."""
        first = first_part(chain)
        right, old = self.expected(first, way), self.run(first, way | {"builds": ["old"]})[0]
        settled_ms = chain["pause"] + MOST_SKEW_MS + sum(step["timeout"] for step in chain["steps"])
        late = {change["key"][0] for change in first["changes"] if is_left_late(chain, way, change)}
        is_too_short = may_be_refused(chain) or is_lengthened(chain)
        spoilt = {key for key in right.keys() | old.keys()
                  if right.get(key) != old.get(key) or is_too_short or key[0] in late}
        self.events["upgrades after a wrong order"] += bool(spoilt)

        def certain(results):
            rows = sorted(result._replace(notes={}) for result in results if isinstance(result.v, int))
            return rows + [result._replace(notes={}) for result in results if result.ms > settled_ms]

        return differences(*({key: certain(results) if key in spoilt else results for key, results in side.items()}
                             for side in (expected, written)))

    def is_wrong_before_upgrade(self, chain, way):
        """The old release may have sorted a tombstone so late that a timer passes it after the upgrade."""
        old = way | {"builds": ["old"]}
        return "old" in way["builds"] and any(
            self.run(part, old)[0] != self.expected(part, way) for part in (first_part(chain), chain))

    def find_fault(self, chain, way):
        """The kind of the fault and its lines, or None."""
        try:
            written, log = self.run(chain, way)
            if must_be_refused(chain):
                return "the job is not refused", []
            expected = self.expected(chain, way)
            lines = differences(expected, written)
            if lines and "old" in way["builds"]:
                lines = self.wrong_after_upgrade(chain, way, expected, written)
        except Objection as objection:
            kind = "refusals" if objection.is_refusal else "stops"
            self.events[kind] += 1
            is_right = may_be_refused(chain) if objection.is_refusal else not must_be_refused(chain) and (
                may_stop(chain) or self.is_wrong_before_upgrade(chain, way))
            return None if is_right else (f"one of the {kind} that name `order` is needless", [str(objection)])
        except (AssertionError, subprocess.TimeoutExpired) as error:
            return "a command fails", [line for line in str(error).splitlines() if "level=info" not in line][:20]
        self.events["compared results"] += sum(map(len, expected.values()))
        warnings = [line.partition("level=warn ")[2][:600] for line in log.splitlines() if "level=warn" in line]
        if lines:
            return "results differ", lines + warnings[:3]
        if not has_skew(chain) and "old" not in way["builds"] and (wrong := list(filter(is_false, warnings))):
            return "a false warning", wrong
        return None

    def try_way(self, chain, way):
        fault = self.find_fault(chain, way)
        return fault and Failure(fault[0], "\n".join([*fault[1], *described(chain)]), chain, way)

    def try_job(self, chain, seed):
        self.events["jobs"] += 1
        layouts = [(1, 1), (PARTITIONS, PARTITIONS), *[(1, PARTITIONS)] * (has_skew(chain) and not has_two_paths(chain))]
        chosen = [way_of(*layout) for layout in layouts]
        if OLD_BUILD:
            chosen.append(way_of(*layouts[seed % len(layouts)], builds=("old", "new")))
        for way in chosen:
            if (failure := self.try_way(chain, way)) or self.events["refusals"]:
                return failure
        return None

    def shrink(self, failure, most_trials=300):
        chains = smaller_chains(failure.job)
        for _ in range(most_trials):
            if (chain := next(chains, None)) is None:
                break
            if (other := self.try_way(chain, failure.way)) and other.kind == failure.kind:
                failure, chains = other, smaller_chains(chain)
        return failure
