# SPDX-License-Identifier: Apache-2.0
"""A directory of the sink `files`, in the place of a database of outlets.py."""
import collections
import contextlib
import gzip
import importlib
import json

from application import expect
from databases import Database, chain


class Folder(Database):
    """`written` has values in a directory for each account. `sums` has whole records, which are added up here in their order."""
    name = "files"

    def __init__(self, directory):
        self.folder = directory / "lake"

    def sinks(self, wrong=False):
        expect(not wrong, "the control of files is in reach.py")
        return {"written": {"use": "files", "params": {"folder": str(self.folder), "path": "written/:key"}},
                "sums": {"use": "files", "params": {"folder": str(self.folder), "path": "sums", "lines": "record"}}}

    def lock(self):
        return contextlib.nullcontext()

    def progress(self):
        return sum(1 for _ in self.folder.rglob("*.gz"))

    def lines(self, sink):
        """Names sort by the batch's end within each partition."""
        for path in sorted((self.folder / sink).rglob("*.gz")):
            for line in gzip.decompress(path.read_bytes()).splitlines():
                yield path, json.loads(line)

    def written(self):
        return [(path.parent.name, payment["id"], payment["amount"]) for path, payment in self.lines("written")]

    def sums(self):
        sums = collections.defaultdict(lambda: (0, 0, 0))
        for _, record in self.lines("sums"):
            payment, (count, balance, last) = json.loads(record["value"]), sums[record["key"]]
            sums[record["key"]] = count + 1, balance + payment["amount"], chain(last, payment["id"])
        return sums


class ParquetFolder(Folder):
    """`written` is Parquet. It needs the Python of build/tools/peers."""
    name = "parquet"

    def sinks(self, wrong=False):
        sinks = super().sinks(wrong)
        sinks["written"]["params"]["parquet"] = ["id long", "amount decimal(9,2)"]
        return sinks

    def progress(self):
        return super().progress() + sum(1 for _ in self.folder.rglob("*.parquet"))

    def written(self):
        read = importlib.import_module("pyarrow.parquet").ParquetFile
        return [(path.parent.name, row["id"], row["amount"])
                for path in self.folder.rglob("*.parquet") for row in read(path).read().to_pylist()]
