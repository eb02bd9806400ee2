#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A job stops if its state is lost, and an import neither loses it nor shares it with an older process.

LEAT_TEST_KAFKA=HOST:PORT runs the tests on that Kafka.
"""
import shutil
import signal
import subprocess
import unittest

import harness
from moving_state import TOTALS, Case


class InternalTopics(Case):
    def internal(self, kind):
        return f"{self.name}-totals_by-{kind}"

    def lose_topics(self):
        for kind in ("changelog", "repartition"):
            self.job.call("topics", "delete", self.internal(kind))

    def make_topics(self, *words):
        self.job.create_topics(self.internal("changelog"), "--set", "cleanup.policy=compact", *words, partitions=2)
        self.job.create_topics(self.internal("repartition"), "--set", "retention.ms=-1", partitions=2)


class Lost(InternalTopics):
    def setUp(self):
        super().setUp()
        self.begin()
        self.lose_topics()
        self.send(10)

    def assert_stops(self, how):
        shutil.rmtree(self.job.folder / "state")
        for words in (("run", "--until-end"), ("verify",), ("run", "--until-end", "--continue-from", "state")):
            self.assertRegex(self.job.call(*words, code=1).stderr,
                             f'the state of "totals_by" is lost: .* is {how}.* topology import.* --continue-from empty')
        self.assert_results(1)

    def test_an_import_brings_the_state_back(self):
        self.assert_stops("missing")
        self.restore()
        self.job.run()
        self.assert_results(11)

    def test_recreated_topics_do_not_hide_the_loss_and_the_user_can_accept_it(self):
        self.make_topics()
        self.assert_stops("empty")
        self.job.run("--continue-from", "empty")
        self.send(100)
        self.job.run()
        self.assert_results(10, 110)

    def test_an_edit_does_not_hide_the_loss_and_a_reset_repairs_it(self):
        self.write(operators={"again": TOTALS}, sinks={name: {"topic": self.topic(name), "from": node}
                                                       for name, node in (("out", "totals"), ("more", "again"))})
        self.job.create_topics(self.topic("more"))
        self.assert_stops("missing")
        self.job.call("reset", "--to", "beginning", "--execute")
        self.job.run()
        self.assert_results(1, 11)

    def test_a_run_that_has_stopped_over_its_stores_does_not_hide_the_loss(self):
        self.assertRegex(self.job.run(code=1), "--continue-from state .* --continue-from empty .* topology import")
        self.assert_stops("empty")


class Exports(InternalTopics):
    def test_one_lost_state_of_two_is_not_exported_as_empty(self):
        self.begin(operators={"again": TOTALS}, sinks={name: {"topic": self.topic(name), "from": node}
                                                       for name, node in (("out", "totals"), ("more", "again"))})
        self.lose_topics()
        self.make_topics()
        for words in ((), ("--live",)):
            self.assertIn('the state of "totals_by" is lost', self.job.call("export", "tuesday", *words, code=1).stderr)


class Imports(InternalTopics):
    def test_topics_that_the_broker_would_refuse_are_found_first(self):
        self.begin()
        for wrong, code, text in (({"replication_factor": 7}, 2, "nothing was changed"),
                                  ({"properties": {"no.such": "1"}}, 2, "nothing was changed"),
                                  ({"properties": {"max.message.bytes": "10"}}, 1, "raise max.message.bytes")):
            self.write(internal_topics=wrong)
            self.assert_refused(code, text)
        self.write()
        self.send(10)
        self.job.run()
        self.assert_results(1, 11)

    def test_settings_outlast_a_split(self):
        self.write()
        self.make_topics("--set", "delete.retention.ms=999000000")
        self.begin()
        self.write({**TOTALS, "partitions": 4})
        for _ in range(2):
            self.assertIn(f"{self.internal('changelog')} keeps delete.retention.ms=999000000\n", self.restore())


class OlderProcesses(Case):
    def start(self, instance, *words):
        log = self.job.folder / f"{instance}.log"
        with log.open("w") as file:
            process = self.job.start("run", "--set", f"instance={instance}", *words, stdout=subprocess.DEVNULL, stderr=file)
        harness.wait_until(lambda: "assigned partitions" in log.read_text(), log.read_text)
        return process, log

    def test_a_process_exits_when_it_wakes_even_if_it_gets_no_task(self):
        # With these settings, a library that reads freed metadata of a replaced topic crashes every time.
        self.job.environment = {**self.job.environment, "MALLOC_PERTURB_": "165", "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0"}
        self.write({**TOTALS, "partitions": 1})
        self.job.create_topics()
        self.send(1)
        self.job.run()
        self.job.call("export", "monday")
        old, log = self.start("z")
        self.job.suspend(old)
        self.restore()
        self.start("a")
        self.send(10)
        harness.wait_until(lambda: len(self.job.consume(self.topic("out"))) == 24, lambda: "no results")
        old.send_signal(signal.SIGCONT)
        self.assertEqual(old.wait(harness.HANG_SECONDS), 1)
        self.assertIn("an import has replaced the job's state since this instance started", log.read_text())
        self.assert_results(1, 11)

    def test_a_store_from_before_an_import_is_removed(self):
        self.begin(state={"directory": "state", "cleanup_delay": "1s"})
        self.restore()
        self.start("b")
        _, log = self.start("a")
        harness.wait_until(lambda: "store of a task that has moved" in log.read_text(), log.read_text)
        self.assertIn("removed the store", log.read_text())


if __name__ == "__main__":
    unittest.main()
