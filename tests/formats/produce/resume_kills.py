#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""resume_kills.py Embedded|OnKafka: `produce --resume` is exact under 20 kills and a suspended process."""
import contextlib
import random
import signal
import subprocess
import sys
import time
import unittest

import harness
from resume import JOB

sys.path.insert(0, str(harness.ROOT / "tests" / "crash"))
from application import Kafka  # noqa: E402

KILLS, ROWS = 20, 2000
EXAMPLE = harness.ROOT / "examples" / "outbox"
SOURCE = """n=${LEAT_POSITION:-0}
until [ -e enough ]; do printf '{"value":"%d"}\\n{"value":"%d"}\\n{"position":"%d"}\\n' $n $((n + 1)) $((n + 2))
n=$((n + 2)); sleep 0.002; done; echo $n > total"""


class Embedded(harness.TestCase):
    def broker(self):
        return {}

    def setUp(self):
        super().setUp()
        self.topic = self.id().split(".")[-1]
        self.job.write({**JOB, "application": self.topic, "broker": self.broker(), "commit": {"records": 10}})
        self.job.create_topics(self.topic, partitions=3)
        self.seen = self.job.folder / "seen"
        with self.seen.open("w") as file:
            self.job.start("consume", self.topic, stdout=file)

    def await_progress(self, process):
        size = self.seen.stat().st_size
        harness.wait_until(lambda: self.seen.stat().st_size > size or process.poll() is not None, lambda: "nothing is written")

    def start(self, words, supply=lambda: None):
        """Returns a suspended process that was in the middle of its work."""
        for _ in range(20):
            supply()
            process = self.job.start("produce", self.topic, "--resume", "load", *words)
            self.await_progress(process)
            self.await_progress(process)
            time.sleep(random.uniform(0, 0.02))
            process.send_signal(signal.SIGSTOP)
            if process.poll() is None:
                return process
        self.fail("each process ended by itself")

    def replace(self, words, supply=lambda: None):
        """On the embedded broker, the successor waits while the suspended process holds the lock of the log."""
        zombie = self.start(words, supply)
        self.job.write_file("enough", "")
        successor = self.job.start("produce", self.topic, "--resume", "load", *words)
        with contextlib.suppress(subprocess.TimeoutExpired):
            successor.wait(8)
        zombie.send_signal(signal.SIGCONT)
        codes = zombie.wait(harness.HANG_SECONDS), successor.wait(harness.HANG_SECONDS)
        print(f"{self.topic}: the suspended process and its successor ended with {codes}")
        self.assertIn(codes, [(3, 0), (0, 0)])

    def assert_exact(self, total):
        numbers = sorted(int(record["value"]) for record in self.job.consume(self.topic))
        self.assertTrue(numbers == list(range(total)), f"{len(numbers)} records, {len(set(numbers))} distinct, not {total}")
        print(f"{self.topic}: {total} records, each once")

    def test_files(self):
        names, total = [self.job.write_file(name, "") for name in "abc"], 0

        def supply():
            nonlocal total
            while total - self.seen.read_text().count("\n") < ROWS * 2:
                with (self.job.folder / random.choice(names)).open("a") as file:
                    file.writelines(f"{n}\n" for n in range(total, total + ROWS))
                total += ROWS

        for _ in range(KILLS):
            self.start(names, supply).kill()
        self.replace(names, supply)
        self.assert_exact(total)

    def test_command(self):
        words = ["--command", SOURCE]
        for _ in range(KILLS):
            self.start(words).kill()
        self.replace(words)
        self.job.call("produce", self.topic, "--resume", "load", *words)
        self.assert_exact(int((self.job.folder / "total").read_text()))

    def test_outbox(self):
        script, place = harness.ROOT / "scripts" / "databases", ["postgresql", "--directory", self.job.folder / "databases"]
        self.addCleanup(subprocess.run, [script, "down", *place, "--remove"], check=True)
        database = subprocess.check_output([script, "up", *place, "--port", str(Kafka.free_port("127.0.0.1"))], text=True)
        self.job.environment["DATABASE"] = f"{database.strip()} password=leat-secret"
        psql = ["psql", "-qAt", "-v", "ON_ERROR_STOP=1", self.job.environment["DATABASE"]]
        subprocess.check_output([*psql, "-f", EXAMPLE / "schema.sql",
                                 "-c", "CREATE SEQUENCE n MINVALUE 0; CREATE TABLE enough ()"])
        overlapping = """DO $$ BEGIN WHILE NOT EXISTS (TABLE enough) LOOP
            INSERT INTO outbox SELECT NULL, to_json(nextval('n')) FROM generate_series(1, 50);
            PERFORM pg_sleep(random() / 3); COMMIT; END LOOP; END $$"""
        writers = [subprocess.Popen([*psql, "-c", overlapping]) for _ in range(3)]
        reader = f"/usr/bin/python3 {EXAMPLE}/postgresql.py"
        for _ in range(KILLS):
            self.start(["--command", reader]).kill()
        subprocess.check_call([*psql, "-c", "INSERT INTO enough DEFAULT VALUES"])
        self.assertEqual([writer.wait(harness.HANG_SECONDS) for writer in writers], [0, 0, 0])
        self.job.call("produce", self.topic, "--resume", "load", "--command", f"{reader} --until-end")
        self.assert_exact(int(subprocess.check_output([*psql, "-c", "SELECT count(*) FROM outbox"])))


class OnKafka(Embedded):
    @classmethod
    def setUpClass(cls):
        cls.kafka = Kafka()
        cls.addClassCleanup(cls.kafka.close)

    def broker(self):
        return {"kind": "kafka", "properties": {"bootstrap.servers": f"127.0.0.1:{self.kafka.port}"}}

    def test_outage(self):
        """A transaction that times out leads to a new start, and is not taken for a successor."""
        process = self.start(["--set", "broker.transaction_timeout=5s",
                              "--command", "echo >> starts;" + SOURCE])
        self.kafka.script("kill")
        process.send_signal(signal.SIGCONT)
        time.sleep(6)
        self.kafka.up()
        harness.wait_until(lambda: (self.job.folder / "starts").stat().st_size > 1, lambda: "it does not start again")
        self.await_progress(process)
        self.job.write_file("enough", "")
        self.assertEqual(process.wait(harness.HANG_SECONDS), 0)
        self.assert_exact(int((self.job.folder / "total").read_text()))


if __name__ == "__main__":
    unittest.main()
