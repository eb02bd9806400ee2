# SPDX-License-Identifier: Apache-2.0
"""Makes a failure smaller, as long as it stays. No step takes away a `by`, `grace` or `order` that makes the results certain."""
import copy

import connector
import oracle
import ways
from draw import prune


def fewer_nodes(job, way):
    """One sink, as far upstream as it can be."""
    names = list(job["topology"]["operators"])
    sinks = [sink["from"] for sink in job["topology"]["sinks"].values() if sink["from"] in names]
    return ((prune(job, [name]), way) for name in names if [name] != sinks)


def weight(way):
    return len(str(way)), way["partitions"] + sum(round_["workers"] for round_ in way["rounds"])


def plainer_ways(job, way):
    if way in (ways.TEST, ways.TRY):
        return
    rounds = way["rounds"]
    faults = {"faults": way["faults"]} if "faults" in way else {}
    candidates = [ways.backlog(1) | faults, ways.backlog(way["partitions"]) | faults]
    candidates += [way | {"rounds": [round_ | {name: plain} for round_ in rounds]}
                   for name, plain in (("disturbances", []), ("live", []), ("workers", 1))]
    candidates += [way | {"rounds": rounds[:i] + rounds[i + 1:]} for i in range(len(rounds) - 1)]
    candidates += [way | {"settings": {}}, way | {"partitions": 1}, way | {"partitions": min(way["partitions"], 2)}]
    yield from ((job, other) for other in candidates if weight(other) < weight(way))


def fewer_clauses(job, way):
    """Columns are only taken from the last node, since nothing reads them there."""
    last = [sink["from"] for sink in job["topology"]["sinks"].values()]
    for name, node in job["topology"]["operators"].items():
        smaller = [{key: part for key, part in node.items() if key != clause}
                   for clause in ("where", "having", *["select"] * (name in last)) if clause in node]
        columns = node["params"].get("columns", [])
        if name in last and len(columns) > 1 and not node.keys() & {"having", "select"}:
            smaller += [node | {"params": node["params"] | {"columns": [column]}} for column in columns]
        for other in smaller:
            changed = copy.deepcopy(job)
            changed["topology"]["operators"][name] = other
            yield changed, way


class Shrinker:
    def __init__(self, judge, failure, most_trials):
        self.judge, self.failure, self.trials_left = judge, failure, most_trials

    def still_fails(self, job, way):
        if self.trials_left == 0 or not oracle.is_determined(job):
            return False
        self.trials_left -= 1
        failure = self.judge.try_way(job, way)
        if failure is None or failure.kind != self.failure.kind:
            return False
        self.failure = failure
        return True

    def take_steps(self, step):
        while any(self.still_fails(job, way) for job, way in step(self.failure.job, self.failure.way)):
            pass

    def take_records(self, size):
        """Tries to leave out each run of `size` records."""
        for name in self.failure.job["records"]:
            start = 0
            while start < len(records := (job := self.failure.job)["records"][name]):
                fewer = job["records"] | {name: connector.without(records, start, start + size)}
                if not self.still_fails(job | {"records": fewer}, self.failure.way):
                    start += size


def shrink(judge, failure, most_trials=200):
    shrinker = Shrinker(judge, failure, most_trials)
    for step in (plainer_ways, fewer_nodes, fewer_clauses):
        shrinker.take_steps(step)
    size = max(map(len, shrinker.failure.job["records"].values()))
    while size > 1:
        size = (size + 1) // 2
        shrinker.take_records(size)
    shrinker.take_steps(plainer_ways)
    return shrinker.failure
