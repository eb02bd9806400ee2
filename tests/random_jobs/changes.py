# SPDX-License-Identifier: Apache-2.0
"""Changes the file of a job five times, with resets and lost disks. Each step must be right, or be refused without a trace.

A node is right if its new results are those of its present definition over all records that it has ever read. So state that is
lost, or that is read under another definition, gives a wrong result.
"""
import collections
import json
import random
import shutil
import subprocess

import harness
from data import START_MS
from verdict import Failure

NAMES, TOPICS, KEYS = ("one", "two", "three"), ("orders", "users", "web"), ("a", "b", "A", "B")
# What each kind of node may have. The first input of a join is its stream.
CHOICES = {
    "aggregate": {"from": (["orders"], ["orders"], ["web"], ["orders", "web"]), "by": (None, "key", "upper(key)"),
                  "function": ("sum", "min")},
    "join_table": {"from": (["orders", "users"], ["orders", "users"], ["web", "users"], ["orders", "users", "web"]),
                   "by": (None, "key", "upper(key)")},
    "sql": {"from": (["orders"], ["web"], ["users"])},
}


def draw_node(chance):
    use = chance.choice(("aggregate", "aggregate", "join_table", "join_table", "sql"))
    return {"use": use} | {key: chance.choice(values) for key, values in CHOICES[use].items()}


def draw_changes(seed):
    """A step edits the last file that ran. It gives nodes a definition, which is often an earlier one or near it, or None."""
    chance = random.Random(f"changes {seed}")
    known = {name: [draw_node(chance)] for name in NAMES}
    steps = [{"edits": {name: known[name][0] for name in NAMES[:2]}}]
    for _ in range(5):
        edits = {}
        for name in chance.choices(NAMES, (5, 2, 1), k=chance.choice((1, 1, 2))):
            old = chance.choice(known[name])
            near = old | {key: chance.choice(values) for key, values in CHOICES[old["use"]].items() if chance.random() < 0.6}
            edits[name] = chance.choice((None, None, old, near, near, near, draw_node(chance)))
            known[name] += filter(None, [edits[name]])
        steps.append({"edits": edits, "reset": chance.random() < 0.15, "lose_disk": chance.random() < 0.3})
    for number, step in enumerate(steps):
        keys = {"users": chance.sample(KEYS[:2], 1 if number else 2), "orders": KEYS, "web": KEYS}
        step["records"] = [[topic, key, 100 * number + 10 * i + k] for i, topic in enumerate(keys) for k,
                           key in enumerate(keys[topic])]
    return {"steps": steps, "partitions": chance.choice((1, 2))}


def topics_of(nodes):
    return sorted({topic for node in nodes.values() for topic in node["from"]})


def operator_of(name, node):
    if node["use"] == "sql":
        return {"use": "sql", "from": node["from"], "params": {"select": f"SELECT '{name}' AS node, n FROM record"}}
    if node["use"] == "aggregate":
        return {"use": "aggregate", "from": node["from"], "params": {"columns": [f"{node['function']}(n) AS n"]},
                "select": f"'{name}' AS node, n", **({"by": node["by"]} if node["by"] else {})}
    return {"use": "join_table", "from": {"left": node["from"][0], "right": node["from"][1:]},
            "params": {"history": "1h", "type": "left"},
            "select": f"'{name}' AS node, right.n AS n", **({"by": {"right": node["by"]}} if node["by"] else {})}


def file_of(nodes):
    """A reset waits for static members, so these are dynamic."""
    return {"application": "job", "broker": {"kind": "local", "directory": "data", "membership": "dynamic"},
            "state": {"directory": "state"},
            "sources": {topic: {"topic": topic} for topic in topics_of(nodes)},
            "operators": {name: operator_of(name, node) for name, node in nodes.items()},
            "sinks": {f"to_{name}": {"topic": "out", "from": name} for name in nodes}}


def expected(node, old, new):
    """The last result of each key after the `new` records. A record is its topic, its key, and a number that is also its time."""
    def group(key):
        return key.upper() if node.get("by") == "upper(key)" else key

    if node["use"] == "aggregate":
        function = {"sum": sum, "min": min}[node["function"]]
        return {group(key): function(n for _, other, n in old + new if group(other) == group(key)) for _, key, _ in new}
    last = {key: n for topic, key, n in new if topic == node["from"][0]}
    if node["use"] == "sql":
        return last
    rows = old + kept(node, new)
    return {key: max((n for _, other, n in rows if group(other) == key and n <= at), default=None) for key, at in last.items()}


def kept(node, records):
    """The records that become state."""
    topics = {"aggregate": node["from"], "join_table": node["from"][1:], "sql": []}[node["use"]]
    return [record for record in records if record[0] in topics]


class Application:
    """The program, and what the manual says of its offsets and state."""

    def __init__(self, program, events):
        self.program, self.events = program, events
        self.nodes, self.records, self.result_count = {}, [], 0
        self.offsets = collections.Counter()  # by topic, as positions in `records`
        self.states = {}  # For each stateful node of the file, the lists of records that its results leave possible.
        self.unused = collections.defaultdict(list)  # The same for removed nodes, which may find their state again.

    def step(self, step):
        for topic in TOPICS:
            self.program.produce(topic, [{"key": key, "value": {"n": n}, "timestamp_ms": START_MS + n}
                                         for own, key, n in step["records"] if own == topic])
        self.records += step["records"]
        nodes = {name: node for name, node in (self.nodes | step["edits"]).items() if node} or self.nodes
        self.program.write(file_of(nodes))
        if any(node["use"] == "join_table" and node["by"] for node in nodes.values()) and "cannot wait" in self.program.check():
            # `check` warns that such a join has no certain results.
            self.program.write(file_of(nodes := self.nodes or {NAMES[0]: nodes[NAMES[0]]}))
        if step.get("lose_disk"):
            shutil.rmtree(self.program.folder / "state", ignore_errors=True)
        if step.get("reset"):
            self.reset(nodes)
        done = self.program.call("run", "--until-end", code=None)
        if done.returncode != 0:
            assert done.returncode in (1, 2) and nodes != self.nodes and not step.get("reset"), done.stderr
            assert not self.new_results(), f"a refused file has written results\n{done.stderr}"
            self.program.write(file_of(nodes := self.nodes))
            self.program.run()
        self.events["refused" if done.returncode else "accepted"] += 1
        self.compare(nodes)

    def forget_removed(self, nodes):
        for name in [name for name in self.states if nodes.get(name, {}).get("use", "sql") == "sql"]:
            self.unused[name] += self.states.pop(name)

    def reset(self, nodes):
        """Only the changelogs that the new file uses are emptied."""
        self.program.call("reset", "--to", "beginning", "--execute")
        self.forget_removed({})
        self.states = {name: [[]] for name in nodes}
        for topic in topics_of(nodes):
            self.offsets[topic] = 0
        self.events["resets"] += 1

    def new_results(self):
        records = self.program.consume("out")[self.result_count:]
        self.result_count += len(records)
        return [json.loads(record["value"]) | {"key": record["key"]} for record in records]

    def compare(self, nodes):
        results = self.new_results()
        self.forget_removed(nodes)
        for name, node in nodes.items():
            new = [record for i, record in enumerate(self.records) if record[0] in node["from"] and i >= self.offsets[record[0]]]
            written = {result["key"]: result["n"] for result in results if result["node"] == name}
            possible = self.states.get(name, [[], *self.unused[name]])
            self.states[name] = [old + kept(node, new) for old in possible if expected(node, old, new) == written]
            assert self.states[name], f"{name} has {written}, not one of {[expected(node, old, new) for old in possible]}"
        self.forget_removed(nodes)
        self.nodes = nodes
        for topic in topics_of(nodes):
            self.offsets[topic] = len(self.records)


class Changes:
    def __init__(self, kafka=None):
        assert kafka is None, "changes are tested on the embedded broker only"
        self.events = collections.Counter()

    def try_way(self, job, way):
        with harness.Job(file_of(job["steps"][0]["edits"])) as program:
            program.create_topics(*TOPICS, partitions=job["partitions"])
            program.create_topics("out")
            application, lines = Application(program, self.events), []
            for step in job["steps"]:
                lines.append(json.dumps({key: value for key, value in step.items() if value and key != "records"}))
                refused = self.events["refused"]
                try:
                    application.step(step)
                except (AssertionError, subprocess.TimeoutExpired) as error:
                    said = [line for line in str(error).splitlines() if "level=info" not in line]
                    return Failure("a step is wrong", "\n".join(lines + said), job, way)
                lines[-1] += " is refused" * (self.events["refused"] - refused)
        self.events["sequences"] += 1
        return None

    def try_job(self, job, _):
        return self.try_way(job, {"name": "changes of the file"})

    def shrink(self, failure):
        """Leaves out the steps that the failure does not need."""
        for i in reversed(range(1, len(failure.job["steps"]))):
            steps = failure.job["steps"]
            failure = self.try_way(failure.job | {"steps": steps[:i] + steps[i + 1:]}, failure.way) or failure
        return failure
