#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tests/examples/archive.py [--whole [FILE]]: runs examples/archive, and compares what it wrote with the CSV file.

Without --whole it runs the part that needs neither a server nor PyPI. With it, SEARCH_URL names an OpenSearch
without an index "quakes". FILE is a feed of the USGS that takes the place of input.csv.
"""
import csv
import gzip
import json
import os
import pathlib
import shutil
import sys
import urllib.request

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import harness

import examples


def expect_same(found, rows):
    """The cells of CSV are texts, which `produce` has made numbers or null where they look like it."""
    assert sorted(document["id"] for document in found) == sorted(rows), f"{len(found)} are not the {len(rows)} rows"
    for document in found:
        row = rows[document["id"]]
        right = {name: type(document[name])(cell) if cell else None for name, cell in row.items()}
        assert document == right, f"{document} is not {row}"


def main():
    whole, feed = "--whole" in sys.argv, sys.argv[2:]
    with harness.Job(file="topology.json") as job:
        shutil.copytree(harness.ROOT / "examples" / "archive", job.folder, dirs_exist_ok=True)
        readme = job.folder / "README.md"
        if feed:
            job.write_file("input.csv", pathlib.Path(feed[0]).read_bytes())
            print(examples.run_shell(examples.readme_commands(readme), job.folder, harness.BUILD))
        else:
            text = readme.read_text(encoding="utf-8")
            examples.follow(text if whole else text.split("\n## Back with DuckDB\n")[0], job.folder, harness.BUILD)
        job.run()  # A second run adds nothing.
        rows = {row["id"]: row for row in csv.DictReader((job.folder / "input.csv").read_text(encoding="utf-8").splitlines())}
        days = [(path.parent.name, document) for path in job.folder.glob("lake/*/*")
                for document in harness.objects(gzip.decompress(path.read_bytes()).decode())]
    assert all(day == f"day={document['time'][:10]}" for day, document in days)
    expect_same([document for _, document in days], rows)
    if whole:
        with urllib.request.urlopen(f"{os.environ['SEARCH_URL']}/quakes/_search?size=10000") as answer:
            expect_same([hit["_source"] for hit in json.load(answer)["hits"]["hits"]], rows)
    print(f"all {len(rows)} rows are in the files of {len(dict(days))} days{' and in the index' if whole else ''}")


if __name__ == "__main__":
    main()
