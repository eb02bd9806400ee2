#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""outbox.py PORT: runs the README of examples/outbox on the PostgreSQL of the tests, in a schema of its own."""
import os
import shutil
import sys

import harness
from examples import follow, run_shell

os.environ["PGPASSWORD"] = "leat-secret"
os.environ["DATABASE"] = f"host=127.0.0.1 port={sys.argv[1]} user=leat dbname=leat options=-csearch_path=outbox_example"
with harness.Job(file="topology.json") as job:
    shutil.copytree(harness.ROOT / "examples" / "outbox", job.folder, dirs_exist_ok=True)
    run_shell("""psql -q "$DATABASE" -c "DROP SCHEMA IF EXISTS outbox_example CASCADE; CREATE SCHEMA outbox_example;
        DROP PUBLICATION IF EXISTS outbox;
        SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = 'outbox'" """, job.folder)
    follow((job.folder / "README.md").read_text(encoding="utf-8"), job.folder, harness.BUILD)
    assert [order["key"] for order in job.consume("orders")] == ["ann", "bob", "ann"]
