# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL and Debezium for one run. Kafka is that of tests/crash/application.py."""
import subprocess

from application import ROOT

PASSWORD = "leat-secret"
PRICES_TOPIC, ORDERS_TOPIC = "shop.public.prices", "orders"


def output_of(*words, given=""):
    return subprocess.run(list(map(str, words)), input=given, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


class Database:
    def __init__(self, folder, port):
        self.port = port
        self.options = ["postgresql", "--port", port, "--directory", folder]
        self.connection = output_of(ROOT / "scripts/databases", "up", *self.options)
        self.psql = ["psql", "-qAtX", "-v", "ON_ERROR_STOP=1", self.connection]

    def query(self, statements):
        return output_of(*self.psql, given=statements)

    def number(self, query):
        return int(self.query(query))

    def close(self):
        output_of(ROOT / "scripts/databases", "down", *self.options)


class Connector:
    """Debezium sends the changes of the table `prices`."""

    def __init__(self, folder, port, kafka, database, exactly_once):
        self.database, self.exactly_once = database, exactly_once
        self.options = ["--kafka", kafka.spec.removeprefix("kafka:"), "--port", port, "--directory", folder / "connect",
                        *(["--exactly-once"] if exactly_once else [])]
        self.file = folder / "shop.properties"
        self.file.write_text("\n".join([
            "name=shop", "connector.class=io.debezium.connector.postgresql.PostgresConnector", "topic.prefix=shop",
            "database.hostname=127.0.0.1", f"database.port={database.port}", "database.dbname=leat", "database.user=leat",
            f"database.password={PASSWORD}", "plugin.name=pgoutput", "publication.name=shop",
            "publication.autocreate.mode=disabled", "table.include.list=public.prices",
            *(["exactly.once.support=required"] if exactly_once else [])]))

    def script(self, *words):
        output_of(ROOT / "scripts/connect", *words, *self.options)

    def start(self):
        self.script("up", self.file)

    def restart(self):
        """A distributed worker finds its connector in Kafka."""
        self.script("up", *([] if self.exactly_once else [self.file]))

    def is_streaming(self):
        return self.database.number("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'START_REPLICATION%'") > 0

    def kill(self):
        self.script("status")  # This fails if the worker has ended by itself.
        self.close()

    def close(self):
        self.script("kill")
