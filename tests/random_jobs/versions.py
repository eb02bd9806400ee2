# SPDX-License-Identifier: Apache-2.0
"""The kind `versions`: each round of a way runs another build of a keyed plugin on the state of the builds before it.

A round has the number of its "version". Before it begins, a "refused" build may be tried, and with "loses_disk" the stores go.
"""
import collections
import json
import pathlib
import random
import shutil
import signal
import subprocess

import harness
import layouts
import oracle_versions
import ways
from running import Run, slices
from splitting import GrowingTrial, draw_growth
from verdict import Judge

SOURCE = pathlib.Path(__file__).resolve().parent / "plugins" / "evolving.c"


def count_alarms(records):
    return sum("clock" in record.value for record in records)


class VersionTrial(GrowingTrial):
    def __init__(self, job, kafka=None):
        super().__init__(job, kafka)
        self.build(0, job["versions"][0])

    def build(self, number, version):
        rows = " ".join(f"row({type_}, {name}, {f'[{count}]' if count else ''})" for name, type_, count in version["members"])
        macros = {"MEMBERS(row)": rows, "VERSION": f'"{number}"', "FORMAT": version["format"],
                  "HAS_MEMBERS": int(version["lists"]), "HAS_TABLE": int("rules" in self.job["records"]),
                  "HAS_TIMERS": int("timers" in self.job["features"]), "HAS_CLOCK": int("clock" in self.job["features"])}
        subprocess.run(["cc", "-shared", "-fPIC", "-I", harness.ROOT / "include", SOURCE, "-o", "evolving.so",
                        *(f"-D{name}={value}" for name, value in macros.items())], cwd=self.program.folder, check=True)

    def line(self, source, record):
        return super().line(source, record) | {"headers": record.get("headers", [])}

    def record(self, topic, fields):
        """The result of a clock timer has whatever event time the node has reached."""
        record = super().record(topic, fields)
        return record._replace(timestamp=None) if "clock" in record.value else record

    def expect_verdict(self, *verdicts, code=0):
        report = json.loads(self.program.call("check", "--online", "--json", code=code).stdout)
        found = [change["verdict"] for change in report["changes"] if change["node"] == "n"]
        assert len(found) == 1 and found[0] in verdicts, f"expected {verdicts} of the dry run: {report}"
        self.events[f"builds that were {found[0]}"] += 1

    def before_round(self, round_):
        if (number := round_.get("version", 0)) == 0:
            return
        old, new = self.job["versions"][number - 1:number + 1]
        if round_.get("loses_disk"):
            shutil.rmtree(self.program.folder / "state", ignore_errors=True)
            self.events["disks lost between builds"] += 1
        if "refused" in round_:
            self.build(number, round_["refused"])
            self.expect_verdict("refused", code=2)
            self.program.run(code=2)
        self.build(number, new)
        if old["lists"]:
            self.expect_verdict("kept" if (old["members"], old["format"]) == (new["members"], new["format"]) else "converted")

    def after_last_run(self, round_):
        """The end of the input fires no clock timer, so an idle run waits for those that are left."""
        super().after_last_run(round_)
        if round_["until"] is not None:
            return
        count = count_alarms(oracle_versions.expected(self.job, collections.Counter()))
        if count > 0:
            with Run(self, []) as run:
                run.read_until("component=runtime starting")
                run.read_in_background()
                harness.wait_until(lambda: count_alarms(self.written("out")) >= count, lambda: "a clock timer does not fire")
                run.end(signal.SIGTERM, 0)


def draw_way(job, seed):
    chance, versions = random.Random(f"rounds {seed}"), job["versions"]
    way = ways.draw_way(job, seed)
    rounds = [chance.choice([*way["rounds"], ways.plain_round()]) | {"version": number, "until": version["until"]}
              for number, version in enumerate(versions)]
    rounds[-1]["until"] = None
    for round_, before in zip(rounds[1:], versions, strict=False):
        round_["loses_disk"] = chance.random() < 0.2
        if before["lists"] and chance.random() < 0.15:
            round_["refused"] = layouts.draw_refused(chance, before)
    if "by" in job["features"] and chance.random() < 0.5:
        chance.choice(rounds[:-1])["growth"] = draw_growth(chance, early=False)
    return way | {"name": "several builds", "rounds": rounds}


def with_events(job, keep):
    return job | {"records": job["records"] | {"events": list(filter(keep, job["records"]["events"]))}}


def first_version(job):
    """This part of the job suits `test` and `try`, which have one build and do not wait for the clock."""
    job = job | {"versions": job["versions"][:1], "records": slices(job, None, job["versions"][0]["until"])}
    return with_events(job, lambda record: not record["key"].startswith("alarm"))


class VersionJudge(Judge):
    trial_class = VersionTrial

    def expected(self, job):
        return {"out": oracle_versions.expected(job, self.events)}

    def wrong_about_timers(self, job, trial):
        """Only clock timers may be left at the end, and an expiry never counts as a timer."""
        log = trial.log[trial.last_run_begins:] if "timers" in job["features"] else trial.log
        return [line for line in log.splitlines()
                if "not fired" in line and not ("wall clock" in line and "clock" in job["features"])]

    def wrong_about_late_changes(self, _job, warnings):
        return [warning for warning in warnings if "too late" in warning]

    def try_job(self, job, seed):
        self.events["jobs"] += 1
        return (self.try_way(first_version(job), ways.TEST) or self.try_way(first_version(job), ways.TRY)
                or self.try_way(job, draw_way(job, seed)))

    def shrink(self, failure):
        """Leaves out the disturbances, then whole keys, and then single records. The ends of the periods stay."""
        def attempt(job, way):
            found = self.try_way(job, way)
            return found if found and found.kind == failure.kind else failure

        def events():
            return [record for record in failure.job["records"]["events"] if not record["key"].startswith("end")]

        if "rounds" in failure.way:
            rounds = [ways.plain_round(round_["until"]) | {"version": round_["version"]} for round_ in failure.way["rounds"]]
            failure = attempt(failure.job, failure.way | {"rounds": rounds, "settings": {}, "clusters": {}})
        for key in sorted({record["key"] for record in events()}):
            failure = attempt(with_events(failure.job, lambda record, key=key: record["key"] != key), failure.way)
        for event in reversed(events()):
            failure = attempt(with_events(failure.job, lambda record, event=event: record is not event), failure.way)
        return failure
