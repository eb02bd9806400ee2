# SPDX-License-Identifier: Apache-2.0
"""The kind `deletions`: small jobs that all read deletions with a time field. Two jobs in ten have an "incident".

    outage  The table's changes after a time arrive only when all records are joined. The run must warn of them.
    purge   The table gets nothing but deletions after a time. They go on until all records have given their results.

The job of an incident has one node, in which each left record gives a result at once.
"""
import contextlib
import itertools
import random
import signal
import subprocess
import threading
import time

import connector
import draw_deletions
import harness
import oracle
import ways
from draw import DeletionDrawing, draw_job
from running import Run, Trial, slices
from splitting import GrowingTrial, growing, splittable_parts
from verdict import LATE_CHANGE, Judge

INCIDENTS = {3: "outage", 7: "purge"}  # by the last digit of the seed
PURGED = "purged "  # The keys of a purge begin so.


class IncidentDrawing(DeletionDrawing):
    NODE_COUNTS = (1,)
    READERS = draw_deletions.WEIGHTS

    def add_clauses(self, _, flow):
        return flow


def sides_of(job):
    (node,) = job["topology"]["operators"].values()
    return node["from"]["left"], node["from"]["right"]


def with_incident(job, kind, chance):
    """None: the job does not suit the incident."""
    (node,) = job["topology"]["operators"].values()
    params = node["params"]
    if (node["use"] == "keyed" or (node["use"], kind) == ("keyed_pair", "outage") or "wait" in params
            or node.get("order", "time") != "time" or not (params.get("passes") or params.get("type") == "left")):
        return None
    left, right = sides_of(job)
    stream = job["records"][left]
    begin = stream[len(stream) // 2]["arrival"]
    cut = job | {"records": job["records"] | {right: slices(job, None, begin)[right]}}
    if kind == "purge":
        incident = {"time_ms": chance.choice((begin + 1, connector.TODAY_MS))}
    else:
        only_deletions = chance.random() < 0.5
        late = [record for record in slices(job, begin, None)[right] if record["value"] is None or not only_deletions]
        whole = cut | {"records": cut["records"] | {right: cut["records"][right] + late}}
        if not (oracle.is_determined(whole) and oracle.is_determined(cut)) or oracle.expected(whole) == oracle.expected(cut):
            return None
        incident = {"late": late, "restarts": chance.random() < 0.5}
    return cut | {"incident": incident | {"kind": kind, "begin": begin}} if oracle.is_determined(cut) else None


def draw_deletion_job(seed):
    kind, chance = INCIDENTS.get(seed % 10), random.Random(f"incident {seed}")
    jobs = (draw_job(f"{seed}.{n}", IncidentDrawing if kind else DeletionDrawing) for n in itertools.count())
    jobs = filter(connector.has_deletions, jobs)
    return next(filter(None, (with_incident(job, kind, chance) if kind else job for job in jobs)))


class IncidentTrial(GrowingTrial):
    patience_seconds = harness.HANG_SECONDS / 2  # It ends before the watchdog of the run does.

    def feed_live(self, way, after, round_, options):
        if "incident" not in self.job:
            super().feed_live(way, after, round_, options)
            return
        kind = self.job["incident"]["kind"]
        with Run(self, options) as run:
            run.read_until("component=runtime starting")
            run.read_in_background()
            getattr(self, kind)(way, run)
        self.events[f"{kind}s"] += 1

    def wait_for(self, condition, otherwise):
        deadline = time.monotonic() + self.patience_seconds
        while not condition():
            assert time.monotonic() < deadline, otherwise
            time.sleep(0.3)

    def join_the_rest(self, way):
        """Produces the remaining left records, and waits for their results."""
        begin, (topic,) = self.job["incident"]["begin"], self.outputs
        self.produce(way, begin, None)
        wanted = {(record.key, record.timestamp) for record in oracle.expected(self.job)[topic]
                  if record.value.get("cause", "record") == "record"}
        self.wait_for(lambda: wanted <= {(record.key, record.timestamp) for record in self.written(topic)},
                      "the results do not come")

    def outage(self, way, run):
        incident, (_, table) = self.job["incident"], sides_of(self.job)
        self.join_the_rest(way)
        assert not any(LATE_CHANGE in line for line in run.lines) or oracle.may_come_late(self.job), "".join(run.lines)
        if incident["restarts"]:
            run.end(signal.SIGTERM, 0)
        self.program.produce(self.prefix + table, [self.line(table, record) for record in incident["late"]])
        if not incident["restarts"]:
            self.wait_for(lambda: any(LATE_CHANGE in line for line in run.lines), "no warning of the late changes")
            run.end(signal.SIGTERM, 0)

    def purge_lines(self, table, number):
        record = {"key": f"{PURGED}{number}", "value": None, "sent_ms": self.job["incident"]["time_ms"]}
        event = {"op": "d", "source": {"ts_ms": record["sent_ms"]}}
        events = [record | {"event": event}] * ("format" in self.topology["sources"][table])
        return [self.line(table, each) for each in [*events, record]]

    @contextlib.contextmanager
    def purging(self):
        """Twenty keys a second leave no partition without a deletion for long."""
        (_, table), has_ended = sides_of(self.job), threading.Event()
        writer = self.program.start("produce", self.prefix + table, "--format", "json", stdin=subprocess.PIPE,
                                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, text=True, bufsize=1)

        def write():
            for number in itertools.takewhile(lambda _: not has_ended.wait(0.05), itertools.count()):
                writer.stdin.write(harness.json_lines(self.purge_lines(table, number)))
        thread = threading.Thread(target=write)
        thread.start()
        try:
            self.wait_for(lambda: len(self.program.consume(self.prefix + table)) > len(self.job["records"][table]) + 12,
                          "the purge does not begin")
            yield
        finally:
            has_ended.set()
            thread.join()
            writer.stdin.close()
        assert writer.wait(harness.HANG_SECONDS) == 0, "the purge has failed"

    def purge(self, way, run):
        with self.purging():
            self.join_the_rest(way)
        run.end(signal.SIGTERM, 0)

    def written(self, topic):
        """A keyed plugin also reports the purged keys, whose number depends on timing."""
        return [record for record in super().written(topic) if not (record.key or "").startswith(PURGED)]


class DeletionJudge(Judge):
    trial_class = IncidentTrial

    def wrong_about_late_changes(self, job, warnings):
        incident = job.get("incident", {})
        if incident.get("time_ms", connector.TODAY_MS) < connector.TODAY_MS:
            # The next run reads the end of the purge, and no longer knows that no record had those keys.
            warnings = [text for text in warnings if PURGED not in text or "if one of them" not in text]
        if "late" not in incident:
            return super().wrong_about_late_changes(job, warnings)
        is_told = any(LATE_CHANGE in text and ("wait" in text or "idle" in text) for text in warnings)
        return [] if is_told else ["no warning of the late changes"]

    def shrink(self, failure):
        """With fewer records, the changes of an outage might not be late."""
        return failure if "incident" in failure.job else super().shrink(failure)

    def choose_ways(self, job, seed, report):
        if "incident" in job:
            rounds = [ways.plain_round(job["incident"]["begin"]), ways.plain_round() | {"live": [0]}]
            return [ways.backlog(1 + seed // 10 % 3) | {"name": f"a live {job['incident']['kind']}", "rounds": rounds}]
        # One node has one result here, even if `check` cannot promise that for all data.
        if len(job["topology"]["operators"]) == 1:
            report = report | {"repeatable": True}
        chosen = super().choose_ways(job, seed, report)
        if seed % 4 == 0:
            with Trial(job) as trial:
                if any(part["stateful"] for part in splittable_parts(trial)):
                    chosen[0] = growing(chosen[0], job, seed)
        return chosen
