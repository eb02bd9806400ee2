# SPDX-License-Identifier: Apache-2.0
"""What happens to the job while the writer writes. Each disturbance checks that it has had its effect, and describes it."""
import itertools
import json
import shutil
import time

from application import expect
from job import HANG_SECONDS, IDLE_SECONDS, INSTANCES, WAIT_SECONDS

# `wait` alone must not cover an outage.
OUTAGE_SECONDS = 2 * WAIT_SECONDS


class Disturbances:
    def __init__(self, job, connector, database):
        self.job, self.connector, self.database = job, connector, database
        self.victims = itertools.cycle(INSTANCES)

    def one_round(self):
        return [self.restart_instance, self.kill_connector, self.replace_plugin, self.lose_instance,
                self.kill_connector_and_instance, self.replace_plugin, self.restore_backup]

    def replace_plugin(self):
        """The first new instance must wait while the old one carries all tasks."""
        plugin = self.job.install_next_plugin()
        verdicts = self.job.application.run_command("check", "--online")
        expect("visits  converted" in verdicts, f"the dry run converts nothing:\n{verdicts}")
        first, second = next(self.victims), next(self.victims)
        self.job.kill(first)
        self.job.start(first)
        self.job.catch_up()
        expect(self.job.running[first].phase() == "start", f"instance {first} works beside one with another struct")
        self.job.kill(second)
        self.job.start(second)
        return f"instances {first} and {second} were killed in turn, and started with {plugin}"

    def restart_instance(self):
        name = next(self.victims)
        self.job.kill(name)
        self.job.start(name)
        return f"instance {name} was killed, and started with its state"

    def lose_instance(self):
        name = next(self.victims)
        self.job.kill(name)
        expect(self.job.application.state_directory(name).is_dir(), f"instance {name} had no state to lose")
        self.job.application.delete_state(name)
        self.job.catch_up()
        self.job.start(name)
        return f"instance {name} was killed, and started without its state after its tasks had moved"

    def kill_connector(self, meanwhile=lambda: "the instances ran on"):
        self.connector.kill()
        killed_ms = int(time.time() * 1000)
        time.sleep(OUTAGE_SECONDS)
        expect(self.database.streams() == 0, "the connector has survived its kill")
        also = meanwhile()
        self.connector.restart()
        self.job.wait_until(self.database.streams, "the connector is back")
        seconds = round(time.time() - killed_ms / 1000)
        expect(seconds < IDLE_SECONDS, f"this machine is too slow: the outage took {seconds} s, which `idle` does not cover")
        deletions = self.database.number(f"SELECT count(*) FROM changes WHERE operation = 'DELETE' AND from_ms > {killed_ms}")
        expect(deletions > 0, "no price was deleted during the outage")
        return f"the connector was down for {seconds} s and {deletions} deletions, while {also}"

    def kill_connector_and_instance(self):
        return self.kill_connector(self.restart_instance)

    def restore_backup(self):
        """The sink's table loses what followed the export, so that only the imported job can bring those rows back."""
        application = self.job.application
        backup = application.directory / "backup"
        report = json.loads(application.run_command("export", str(backup), "--live", "--json", seconds=HANG_SECONDS))
        exported_ms = self.database.number("SELECT max(window_end) FROM sales")
        self.job.catch_up()
        for name in INSTANCES:
            self.job.kill(name)
            application.delete_state(name)
        topics = [json.loads(line)["topic"] for line in application.run_command("topics", "list", "--json").splitlines()]
        internal = [topic for topic in topics if topic.startswith(f"{application.name}-")]
        for topic in internal:
            application.run_command("topics", "delete", topic)
        rows = len(self.database.query(f"DELETE FROM sales WHERE window_end > {exported_ms} RETURNING 1").split())
        expect(internal and rows > 0, "no topic or no row was lost")
        application.run_command("import", str(backup), "--rewind", "--execute", seconds=HANG_SECONDS)
        shutil.rmtree(backup)
        for name in INSTANCES:
            self.job.start(name)
        unread = sum(node["records"] for node in report.get("unread", []))
        return f"{len(internal)} topics, all disks and {rows} rows were lost; the live export had {unread} unread records"
