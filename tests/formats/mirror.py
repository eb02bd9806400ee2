#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""mirror.py PORT: runs the README of examples/mirror on the PostgreSQL of the tests, in a schema of its own."""
import os
import pathlib
import shutil
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "examples"))
from examples import ROOT, follow, run_shell
from harness import BUILD

os.environ["PGPASSWORD"] = "leat-secret"
os.environ["DATABASE"] = f"host=127.0.0.1 port={sys.argv[1]} user=leat dbname=leat options=-csearch_path=mirror_example"
with tempfile.TemporaryDirectory(prefix="leat-mirror.") as folder:
    example = shutil.copytree(ROOT / "examples" / "mirror", pathlib.Path(folder, "mirror"))
    run_shell('psql -q "$DATABASE" -c "DROP SCHEMA IF EXISTS mirror_example CASCADE" -c "CREATE SCHEMA mirror_example"', example)
    follow((example / "README.md").read_text(encoding="utf-8"), example, BUILD)
    counts = run_shell('psql -At "$DATABASE" -c "SELECT count(*) FROM customers" -c "SELECT count(*) FROM orders"', example)
    assert counts.split() == ["1", "2"], f"the deleted rows are not gone: {counts}"
    assert len((example / "topology.json").read_text(encoding="utf-8").splitlines()) <= 20
