# SPDX-License-Identifier: Apache-2.0
"""The databases, Debezium and the schema registry for one run. Kafka is that of tests/crash/application.py."""
import subprocess

from application import ROOT

PASSWORD = "leat-secret"
ORDERS_TOPIC = "orders"
# Kafka takes up to six ports, and these follow.
DATABASE_PORT_OFFSET, CONNECT_PORT_OFFSET = 6, 7


def output_of(*words, given=""):
    return subprocess.run(list(map(str, words)), input=given, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


class Database:
    """A subclass has what differs: the name of its server and sink, its client, and the properties of its connector."""

    def __init__(self, folder, port):
        self.port = port
        self.options = [self.kind, "--port", port, "--directory", folder]
        self.connection = output_of(ROOT / "scripts/databases", "up", *self.options, "--binlog")

    def query(self, statements):
        """Returns a line for each row, with tabs between its columns."""
        return output_of(*self.client(), given=statements)

    def number(self, query):
        return int(self.query(query))

    def topic(self, prefix, table):
        return f"{prefix}.{self.schema}.{table}"

    def connector(self, name, kafka, tables):
        """Returns the properties of a connector for these tables, whose name is also the prefix of its topics."""
        return {"name": name, "topic.prefix": name, "database.hostname": "127.0.0.1", "database.port": self.port,
                "database.user": "leat", "database.password": PASSWORD,
                "table.include.list": ",".join(f"{self.schema}.{table}" for table in tables), **self.own_properties(name, kafka)}

    def close(self):
        output_of(ROOT / "scripts/databases", "down", *self.options)


class PostgreSQL(Database):
    name, kind, schema = "postgresql", "postgresql", "public"

    def client(self):
        return ["psql", "-qAtX", "-F", "\t", "-v", "ON_ERROR_STOP=1", self.connection]

    def own_properties(self, name, _):
        return {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "database.dbname": "leat",
                "plugin.name": "pgoutput", "slot.name": name, "publication.name": name, "publication.autocreate.mode": "filtered"}

    def streams(self):
        """So many connectors have taken their snapshot, and follow the log."""
        return self.number("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'START_REPLICATION%'")


class MariaDB(Database):
    name, kind, schema = "mariadb", "mysql", "leat"

    def __init__(self, folder, port):
        super().__init__(folder, port)
        self.replica_id = 100

    def client(self):
        return ["mariadb", "--no-defaults", "--skip-ssl", "--batch", "--raw", "--skip-column-names", "--unbuffered",
                "--default-character-set=utf8mb4", "--init-command=SET time_zone = '+00:00'", "--host=127.0.0.1",
                f"--port={self.port}", "--user=leat", f"--password={PASSWORD}", "leat"]

    def own_properties(self, name, kafka):
        self.replica_id += 1
        return {"connector.class": "io.debezium.connector.mariadb.MariaDbConnector", "database.server.id": self.replica_id,
                "schema.history.internal.kafka.bootstrap.servers": address_of(kafka),
                "schema.history.internal.kafka.topic": f"{name}-history"}

    def streams(self):
        return self.number("SELECT count(*) FROM information_schema.processlist WHERE command = 'Binlog Dump'")


DATABASES = {database.name: database for database in (PostgreSQL, MariaDB)}


def address_of(kafka):
    return kafka.spec.removeprefix("kafka:")


class Connect:
    """A worker of Kafka Connect. Each of `connectors` has the properties of one."""

    def __init__(self, folder, port, kafka, connectors, exactly_once=False):
        self.exactly_once = exactly_once
        self.options = ["--kafka", address_of(kafka), "--port", port, "--directory", folder / "connect",
                        *(["--exactly-once"] if exactly_once else [])]
        self.files = [folder / f"{properties['name']}.properties" for properties in connectors]
        for file, properties in zip(self.files, connectors, strict=True):
            guarantee = {"exactly.once.support": "required"} if exactly_once else {}
            file.write_text("".join(f"{name}={value}\n" for name, value in {**properties, **guarantee}.items()))

    def script(self, *words):
        output_of(ROOT / "scripts/connect", *words, *self.options)

    def start(self):
        self.script("up", *self.files)

    def restart(self):
        """A distributed worker finds its connectors in Kafka."""
        self.script("up", *([] if self.exactly_once else self.files))

    def kill(self):
        self.script("status")  # This fails if the worker has ended by itself.
        self.close()

    def close(self):
        self.script("kill")


class Registry:
    def __init__(self, folder, port):
        self.options = ["--port", port, "--directory", folder / "registry"]
        self.url = output_of(ROOT / "scripts/registry", "up", *self.options)

    def avro_converters(self):
        """Returns the properties that make a connector write Avro with Confluent's frame."""
        settings = {"url": self.url.replace("ccompat/v6", "registry/v2"), "auto-register": "true", "headers.enabled": "false",
                    "as-confluent": "true", "use-id": "contentId"}
        converter = {"": "io.apicurio.registry.utils.converter.AvroConverter",
                     **{f".apicurio.registry.{name}": value for name, value in settings.items()}}
        return {f"{part}.converter{name}": value for part in ("key", "value") for name, value in converter.items()}

    def close(self):
        output_of(ROOT / "scripts/registry", "down", *self.options)
