#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tests the tester. The program gets a job that is slightly wrong, and the first seeds must show that."""
import copy
import unittest

import ways
from draw import Drawing, PluginDrawing, draw_job
from random_jobs import work_in_memory
from results import milliseconds
from shrink import shrink
from splitting import SplitJudge, growing
from verdict import Judge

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


if __name__ == "__main__":
    work_in_memory()
    unittest.main()
