#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests the tester. The program gets a job that is slightly wrong, and the first seeds must show that."""
import copy
import json
import re
import unittest

import connector
import ways
from deletions import INCIDENTS, PURGED, DeletionJudge, IncidentTrial, draw_deletion_job
from draw import Drawing, PluginDrawing, draw_job
from draw_versions import draw_version_job
from random_jobs import work_in_memory
from results import milliseconds
from shrink import shrink
from splitting import SplitJudge, growing
from verdict import LATE_CHANGE, Judge
from versions import VersionJudge

SEEDS = range(1, 151)


def one_less(parameter):
    """A fault that takes 1 ms from this parameter of each node."""
    def plant(job):
        job = copy.deepcopy(job)
        for node in job["topology"]["operators"].values():
            if (duration_ms := milliseconds(node["params"].get(parameter, "0ms"))) > 1:
                node["params"][parameter] = f"{duration_ms - 1}ms"
        return job
    return plant


def without_order(job):
    job = copy.deepcopy(job)
    for node in job["topology"]["operators"].values():
        if node.get("order", "time") != "time":
            del node["order"]
    return job


def declaring_no_results(job):
    job = copy.deepcopy(job)
    for node in job["topology"]["operators"].values():
        if node["params"].get("time") == "releases":
            node["params"]["time"] = "absent"
    return job


def telling_keys(fault):
    """A fault in the record keys that the plugin tells for a split."""
    def plant(job):
        job = copy.deepcopy(job)
        for node in job["topology"]["operators"].values():
            if node["use"] == "timed" and "by" in node and "x-python" not in node and "timeout" in node["params"]:
                node["params"]["split"] = fault
        return job
    return plant


def each_source(change):
    return lambda job: job | {"records": {name: change(records) for name, records in job["records"].items()}}


def dated_by_broker(records):
    return [record | {"event": record["event"] | {"source": {}}} if "event" in record else record for record in records]


def deletions_sorted_by_time(records):
    """A deletion leaves its place for that of its timestamp, behind the rows that followed it."""
    return sorted(records, key=lambda record: record["timestamp_ms" if connector.is_deletion(record) else "arrival"])


class BusyPurge(IncidentTrial):
    """Each deletion keeps its partition busy and moves no time, as an old row does."""

    patience_seconds = 6

    def purge_lines(self, table, number):
        row = {"key": f"{PURGED}{number}", "value": json.dumps({"t": 1}), "sent_ms": 1}
        event = {"event": {"op": "u"}} if "format" in self.topology["sources"][table] else {}
        return [self.line(table, row | event), *super().purge_lines(table, number)]


class SilentOutage(IncidentTrial):
    def after_last_run(self, _):
        self.log = "\n".join(line for line in self.log.splitlines() if LATE_CHANGE not in line)


class PlantedInDeletions(unittest.TestCase):
    """There is one fault for each rule of deletions."""

    def find(self, judge, incident, text):
        seeds = (seed for seed in SEEDS if INCIDENTS.get(seed % 10) == incident)
        jobs = ((job, seed) for seed in seeds if judge.plant(job := draw_deletion_job(seed)) != job or incident)
        failures = (judge.try_job(job, seed) if incident else judge.try_way(job, ways.backlog(2)) for job, seed in jobs)
        failure = next((failure for failure in failures if failure and text in failure.kind + failure.text), None)
        self.assertIsNotNone(failure, "no seed shows the fault")
        self.assertIsNone(DeletionJudge().try_way(failure.job, failure.way))

    def find_in_incident(self, trial_class, incident, text):
        judge = DeletionJudge()
        judge.trial_class = trial_class
        self.find(judge, incident, text)

    def test_a_deletion_with_the_time_of_the_broker(self):
        self.find(DeletionJudge(plant=each_source(dated_by_broker)), None, "results differ")

    def test_a_deletion_that_outlasts_a_later_row(self):
        self.find(DeletionJudge(plant=each_source(deletions_sorted_by_time)), None, "results differ")

    def test_a_purge_that_holds_up_the_stream(self):
        self.find_in_incident(BusyPurge, "purge", "the results do not come")

    def test_late_changes_without_a_warning(self):
        self.find_in_incident(SilentOutage, "outage", "no warning of the late changes")


class Planted(unittest.TestCase):
    def find(self, plant, kind="results differ", drawing_class=Drawing):
        judge = Judge(plant=plant)
        jobs = (job for job in (draw_job(seed, drawing_class) for seed in SEEDS) if plant(job) != job)
        failures = filter(None, (judge.try_way(job, ways.backlog(2)) for job in jobs))
        failure = next((failure for failure in failures if failure.kind == kind), None)
        self.assertIsNotNone(failure, "no seed shows the fault")
        self.assertIsNone(Judge().try_way(failure.job, failure.way))
        return judge, failure

    def find_in_split(self, fault):
        """It begins with one partition, where the import cannot see that a key is wrong."""
        plant = telling_keys(fault)
        jobs = ((job, seed) for seed in SEEDS if plant(job := draw_job(seed, PluginDrawing)) != job)
        failures = (SplitJudge(plant=plant).try_way(job, growing(ways.backlog(1), job, seed)) for job, seed in jobs)
        failure = next(filter(None, failures), None)
        self.assertIsNotNone(failure, "no seed shows the fault")
        self.assertIsNone(SplitJudge().try_way(failure.job, failure.way))

    def test_a_split_that_takes_the_time_of_a_timer_for_its_record_key(self):
        self.find_in_split("timer_time")

    def test_a_split_that_takes_a_stored_value_for_its_record_key(self):
        self.find_in_split("stored_value")

    def test_a_split_that_copies_keyed_entries_to_all_tasks(self):
        self.find_in_split("copies")

    def test_a_session_gap_that_is_short_by_1_ms_shrinks_to_few_records(self):
        small = shrink(*self.find(one_less("gap")))
        self.assertEqual(small.way, ways.backlog(1))
        self.assertEqual(len(small.job["topology"]["sinks"]), 1)
        self.assertLessEqual(sum(map(len, small.job["records"].values())), 6)

    def test_a_join_interval_that_is_short_by_1_ms(self):
        self.find(one_less("after"))

    def test_a_timer_of_a_plugin_that_is_early_by_1_ms(self):
        self.find(one_less("timeout"), drawing_class=PluginDrawing)

    def test_a_schedule_that_is_short_by_1_ms(self):
        self.find(one_less("every"), drawing_class=PluginDrawing)

    def test_timers_of_a_plugin_that_closing_leaves_out(self):
        self.find(declaring_no_results, drawing_class=PluginDrawing)

    def test_disorder_that_is_not_repaired(self):
        self.find(without_order)

    def test_a_record_that_is_lost(self):
        self.find(each_source(lambda records: records[:5] + records[6:]))

    def test_a_record_that_is_doubled(self):
        self.find(each_source(lambda records: records[:6] + records[5:]))

    def test_a_run_that_stops(self):
        self.find(each_source(lambda records: [record | {"value": "{"} for record in records]), "a command fails")


class PlantedInVersions(unittest.TestCase):
    def expect_found(self, pattern, replace):
        """The program gets the job with this change in its JSON text."""
        judge = VersionJudge(plant=lambda job: json.loads(re.sub(pattern, replace, json.dumps(job))))
        failure = next(filter(None, (judge.try_job(draw_version_job(seed), seed) for seed in range(1, 21))), None)
        self.assertEqual(failure and failure.kind, "results differ")

    def test_a_key_that_expires_a_millisecond_late(self):
        self.expect_found(r"(expire \w \d{12})0", r"\g<1>1")

    def test_a_deletion_that_applies_a_millisecond_late(self):
        self.expect_found(r'("sent_ms": \d{12})0', r"\g<1>1")

    def test_an_upgrade_that_gets_another_format(self):
        self.expect_found(r'("format": [1-9]\d*)', r"\g<1>0")


if __name__ == "__main__":
    work_in_memory()
    unittest.main()
