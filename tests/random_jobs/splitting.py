# SPDX-License-Identifier: Apache-2.0
"""Exports a job in the middle of its input, and imports it with two or three times the partitions. No result may change.

A round of a way may have "growth", which happens after its disturbances or after its last run. Each sub-topology that reads no
source then gets "factor" times its partitions, unless the import finds that a node upstream may have changed its keys.
"""
import collections
import copy
import itertools
import json
import pathlib
import random
import re

import harness
import ways
from agreement import Agreement
from data import START_MS
from draw import Drawing, KeyedDrawing, PluginDrawing, SwarmDrawing, draw_job
from draw_graph import draw_graph
from running import Trial
from verdict import Judge

DRAWINGS = Drawing, SwarmDrawing, PluginDrawing, Drawing, SwarmDrawing, KeyedDrawing
CHANGED_KEY = re.compile(r'cannot be split; .* may change the key after the repartition "(\w+)"')
# A run that was interrupted may have left a record whose results cannot be split.
UNFINISHED = re.compile("the last run ended within a record")


def splittable_parts(trial):
    """The sub-topologies that read no source, as `describe` gives them."""
    parts = json.loads(trial.program.call("describe", "--json").stdout)["sub_topologies"]
    return [part for part in parts if not any(read["node"] in trial.topology["sources"] for read in part["inputs"])]


def with_partitions(file, part, count):
    """The file in which all repartitions of the sub-topology have `count` partitions."""
    file = copy.deepcopy(file)
    owners = {step["name"]: node["name"] for node in part["nodes"]
              for step in node.get("parts", []) if step["kind"] == "repartition"}
    for read in part["inputs"]:
        name = read["node"]
        if name in owners:  # The file may have left that `by` to the plan.
            file["operators"][owners[name]] = {"by": "key"} | file["operators"][owners[name]] | {"partitions": count}
        else:
            file["repartitions"][name]["partitions"] = count
    return file


class GrowingTrial(Trial):
    def __init__(self, job, kafka=None):
        super().__init__(job, kafka)
        self.export_count = 0

    def before_last_run(self, round_):
        if round_.get("growth", {}).get("early") and not self.grow(round_["growth"], may_be_unfinished=True):
            self.events["exports that came too early"] += 1

    def after_last_run(self, round_):
        if "growth" in round_ and not round_["growth"]["early"]:
            self.grow(round_["growth"], may_be_unfinished=False)

    def grow(self, growth, may_be_unfinished):
        """Returns whether the job was exported and imported."""
        self.export_count += 1
        directory = f"export{self.export_count}"
        file = json.loads((self.program.folder / self.program.file).read_text())
        self.program.call("export", directory)
        done = self.import_grown(file, directory, growth, *["--rewind"] * growth["renames"])
        if done.returncode != 0:
            assert may_be_unfinished and UNFINISHED.search(done.stderr), done.stderr
            self.program.write(file)
        return done.returncode == 0

    def import_grown(self, file, directory, growth, *options):
        counts = collections.Counter(row["topic"] for row in harness.objects(self.program.call("lag", "--json").stdout))
        parts = splittable_parts(self)
        if growth["renames"]:
            file = file | {"application": f"{file['application']}{self.export_count}"}
        while True:
            grown = file
            for part in parts:
                grown = with_partitions(grown, part, counts[part["inputs"][0]["topic"]] * growth["factor"])
            self.program.write(grown)
            done = self.program.call("import", directory, "--execute", *options, code=None)
            if not (refused := CHANGED_KEY.search(done.stderr)):
                break
            kept = [part for part in parts if part["name"] != refused[1]]
            assert kept != parts, done.stderr
            parts = kept
            self.events["refusals for a changed key"] += 1
        if done.returncode == 0:
            self.count_split([part for part in parts if part["stateful"] and growth["factor"] > 1], growth)
        return done

    def count_split(self, parts, growth):
        self.events["imports under another application"] += growth["renames"]
        self.events["imports after an interrupted run"] += growth["early"]
        if parts:
            self.events["jobs that were split"] = 1
        stateful = [node for part in parts for node in part["nodes"] if node.get("stores")]
        for use in {pathlib.Path(node["use"]).stem for node in stateful}:
            self.events[f"splits of {use}"] += 1


def draw_growth(chance, early):
    return {"factor": chance.choice((2, 3)), "renames": chance.random() < 0.25, "early": early}


def growing(way, job, seed):
    """The way with a growth near the middle of the input. A third of the ways has another one after an interrupted run."""
    chance = random.Random(f"growth {seed}")
    arrivals = sorted(record["arrival"] for records in job["records"].values()
                      for record in records if record["arrival"] >= START_MS)
    middle = arrivals[int(len(arrivals) * chance.uniform(0.3, 0.7))]
    rounds = [dict(round_) for round_ in way["rounds"] if round_["until"] != middle]
    if chance.random() < 1 / 3:
        interrupted = chance.choice(rounds)
        interrupted["disturbances"] = [{"kind": "terminate", "after_steps": chance.randint(1, 60)}]
        interrupted["growth"] = draw_growth(chance, early=True)
    rounds.append(ways.plain_round(middle) | {"growth": draw_growth(chance, early=False)})
    rounds.sort(key=lambda round_: float("inf") if round_["until"] is None else round_["until"])
    return way | {"name": "a split", "partitions": min(way["partitions"], 3), "rounds": rounds}


class SplitJudge(Judge):
    trial_class = GrowingTrial

    def choose_ways(self, job, seed, _report):
        return [growing(ways.draw_way(job, seed), job, seed)]


class SplitAgreement(Agreement):
    trial_class = GrowingTrial

    def try_job(self, job, seed):
        self.events["jobs"] += 1
        return self.try_way(job, growing(ways.backlog(1 + seed % 3), job, seed))


def first_with_state_to_split(jobs):
    for job in jobs:
        with Trial(job) as trial:
            if any(part["stateful"] for part in splittable_parts(trial)):
                return job
    raise AssertionError("the jobs have no end")


def draw_split_job(seed):
    return first_with_state_to_split(draw_job(f"{seed}.{n}", DRAWINGS[seed % len(DRAWINGS)]) for n in itertools.count())


def draw_split_graph(seed):
    return first_with_state_to_split(draw_graph(1000 * seed + n, with_plugin=seed % 3 == 0) for n in itertools.count())
