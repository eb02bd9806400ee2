# SPDX-License-Identifier: Apache-2.0
"""The job under test, and its instances. expected.sql computes the same results."""
import itertools
import shutil
import time

from application import Application, build_directory, expect, wait_until
from servers import ORDERS_TOPIC, address_of

INSTANCES, PARTITIONS = "ab", 2
# docs/reference/lookup-tables.md advises these settings for a busy table from Debezium.
WAIT_SECONDS, IDLE_SECONDS = 5, 120
HANG_SECONDS = 300


def topology(database):
    return {
        "broker": {"kind": "kafka", "session_timeout": "6s"},
        "operator_directories": [str(build_directory() / "operators")],
        "sources": {
            "orders": {"topic": ORDERS_TOPIC, "timestamp": "placed_ms"},
            "prices": {"topic": database.topic("shop", "prices"), "timestamp": "changed_ms", "idle": f"{IDLE_SECONDS}s",
                       "key_format": "connect_json", "format": {"type": "connect_json", "unwrap": "debezium"}}},
        "operators": {
            "priced": {"use": "join_table", "from": {"left": "orders", "right": "prices"},
                       "by": {"left": "product", "right": "key.product"},
                       "params": {"type": "left", "history": "1m", "wait": f"{WAIT_SECONDS}s"},
                       "select": ["left.customer AS customer", "left.product AS product", "coalesce(right.cents, 0) AS cents"]},
            "visits": {"use": "./visits.so", "from": "priced", "by": "customer"},
            "sales": {"use": "aggregate", "from": "visits", "by": "product",
                      "params": {"window": "tumbling", "size": "1s", "columns": [
                          "product", "count(*) AS orders", "count_if(cents = 0) AS unpriced", "sum(cents) AS revenue",
                          "sum(number) AS numbers", "sum(visit_cents) AS visit_revenue"]},
                      "select": ["window_end", "product", "orders", "unpriced", "revenue", "numbers", "visit_revenue"]}},
        "sinks": {"rows": {"use": database.kind, "from": "sales",
                           "params": {"connection": database.connection, "password": {"env": "PGPASSWORD"}, "upsert": "sales"}}}}


class Job:
    def __init__(self, kafka, database):
        self.database = database
        config = topology(database)
        config["broker"]["properties"] = {"bootstrap.servers": address_of(kafka)}
        self.application = Application(config, kafka.spec, "live")
        self.running = {}
        self.plugins = itertools.cycle(("visits.so", "other_visits.so"))
        self.install_next_plugin()

    def install_next_plugin(self):
        """Renames the other build into place, so that running instances keep theirs. Returns its name."""
        name, folder = next(self.plugins), self.application.file.parent
        shutil.copy(build_directory() / "tests" / "live_operators" / name, folder / "next.so")
        (folder / "next.so").replace(folder / "visits.so")
        return name

    def create_topics(self):
        """The connector for MariaDB writes its statements to the topic that has its name."""
        for topic in (ORDERS_TOPIC, self.database.topic("shop", "prices"), "shop"):
            self.application.create_topic(topic, PARTITIONS)

    def start(self, name):
        self.running[name] = self.application.start(name)

    def kill(self, name):
        """Kills an instance as soon as it runs tasks."""
        self.wait_until(lambda: self.running[name].phase() == "idle", f"instance {name} runs tasks")
        self.running.pop(name).kill()

    def wait_until(self, condition, what):
        """No instance may end by itself meanwhile."""
        def holds():
            time.sleep(0.5)
            for name, instance in self.running.items():
                expect(instance.alive(), f"instance {name} has ended:\n{instance.tail()}")
            return condition()
        wait_until(holds, HANG_SECONDS, what)

    def reached_ms(self):
        """The sink has the windows of every product up to this time."""
        return self.database.number("SELECT coalesce(min(last), 0) FROM "
                                    "(SELECT max(window_end) AS last FROM sales GROUP BY product) AS products")

    def catch_up(self):
        """Waits for the results of all orders so far, and returns the end of their last window."""
        end_ms = (int(time.time()) + 1) * 1000
        self.wait_until(lambda: self.reached_ms() >= end_ms, f"the sink has the windows up to {end_ms}")
        return end_ms

    def check_logs(self):
        self.application.check_sanitizers()
        late = [line for log in self.application.directory.glob("run-*.log") for line in log.read_text().splitlines()
                if "too late" in line or "it needed" in line]
        expect(not late, "the job warns of late data:\n" + "\n".join(late))
