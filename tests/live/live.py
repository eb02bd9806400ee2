#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs two jobs between a real database, Debezium and Kafka under kills, and compares their results with the database's."""
import argparse
import contextlib
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "crash"))
from application import Failure, Kafka
from comparison import compare
from disturbances import Disturbances
from job import INSTANCES, Job
from servers import CONNECT_PORT_OFFSET, DATABASE_PORT_OFFSET, DATABASES, PASSWORD, Connect
from stock import TABLES, Stock
from writer import Writer


def run(options, folder, stack):
    def owned(resource):
        return stack.enter_context(contextlib.closing(resource))

    kafka = owned(Kafka(port=options.port))
    database = owned(DATABASES[options.database](folder, kafka.port + DATABASE_PORT_OFFSET))
    for name in ("schema.sql", f"{database.name}.sql"):
        database.query(pathlib.Path(__file__).with_name(name).read_text())
    job, stock = Job(kafka, database), Stock(kafka, database)
    for name, part in {"job": job, "stock": stock}.items():
        stack.callback(shutil.move, part.application.directory, folder / name)
        stack.callback(part.application.close, keep=True)
        part.create_topics()
    writer = owned(Writer(database, kafka, options.seed))
    properties = database.connector("shop", kafka, ["prices", *TABLES])
    connector = owned(Connect(folder, kafka.port + CONNECT_PORT_OFFSET, kafka, [properties], not options.at_least_once))
    connector.start()
    # A snapshot has no history, so the prices change only after it.
    job.wait_until(database.streams, "the connector has taken its snapshot")
    stock.write_job()
    writer.start()
    stock.start()
    for name in INSTANCES:
        job.start(name)

    disturbances = Disturbances(job, connector, database).one_round() * options.rounds
    for disturb in disturbances:
        job.catch_up()
        print(f"{time.time() * 1000:.0f}: {disturb()}", flush=True)
        stock.restart()
    job.catch_up()
    summary = compare(database, job.catch_up())  # The second wait adds orders that came after the recovery.
    writer.check()
    job.check_logs()
    writer.close()
    return f"{len(disturbances)} disturbances; {summary}; {stock.compare()}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--database", choices=DATABASES, default="postgresql", help="is both the source and the sink")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="decides what the writer writes")
    parser.add_argument("--rounds", type=int, default=1, help="how often each disturbance happens")
    parser.add_argument("--port", type=int, help="the first of eight ports for the servers")
    parser.add_argument("--at-least-once", action="store_true", help="let the connector repeat events, which fails the test")
    options = parser.parse_args()
    os.environ["PGPASSWORD"] = PASSWORD
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The servers are then stopped too.
    folder = pathlib.Path(tempfile.mkdtemp(prefix="leat-live."))
    folder.chmod(0o755)  # The database may run as another user.
    print(f"seed {options.seed}; a failure leaves the logs and the database in {folder}", flush=True)
    try:
        with contextlib.ExitStack() as stack:
            summary = run(options, folder, stack)
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
    shutil.rmtree(folder)
    print(summary)


if __name__ == "__main__":
    main()
