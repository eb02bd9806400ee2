# SPDX-License-Identifier: Apache-2.0
"""Parquet as pyarrow, DuckDB and PyIceberg read it. It needs the Python of build/tools/peers after scripts/setup --tests.

LEAT_EARTHQUAKES may name a CSV feed of the USGS, in place of the example's few rows.
"""
import csv
import datetime
import decimal
import os
import pathlib
import subprocess
import sys
import unittest

import harness
import pyarrow.parquet
from pyiceberg.catalog import load_catalog
from parquet_case import Case, draw_table, read_with_duckdb


def read_with_pyarrow(path):
    """It also compares the statistics with the values, because readers skip files by them."""
    file = pyarrow.parquet.ParquetFile(path)
    table = file.read()
    table.validate(full=True)
    for index, column in enumerate(table.columns):
        facts, values = file.metadata.row_group(0).column(index).statistics, column.drop_null().to_pylist()
        assert facts.null_count == column.null_count
        if values and facts.physical_type.startswith("INT"):
            assert (facts.min, facts.max) == (min(values), max(values))
    return table.to_pylist()


class Readers(Case):
    readers = (read_with_duckdb, read_with_pyarrow)

    def test_random_columns(self):
        for seed in range(100, 160):
            self.check_seed(seed, (1, 7, 8, 9, 500)[seed % 5])
        self.check_seed(0, 17000)

    def test_earthquakes(self):
        path = pathlib.Path(os.environ.get("LEAT_EARTHQUAKES", harness.ROOT / "examples" / "earthquakes" / "input.csv"))
        types = {"timestamp": (datetime.datetime.fromisoformat, "time updated"), "long": (int, "nst magNst"),
                 "decimal(10,7)": (decimal.Decimal, "latitude longitude"),
                 "double": (float, "depth mag gap dmin rms horizontalError depthError magError"),
                 "text": (str, "magType net id place type status locationSource magSource")}
        columns = {name: kind for kind, (_, names) in types.items() for name in names.split()}
        self.write([f"{name} {kind}" for name, kind in columns.items()])
        self.job.create_topics()
        self.job.call("produce", "in", path.resolve())
        self.assertNotIn("level=warn", self.job.run())
        with path.open(encoding="utf-8") as file:
            self.assert_rows([{name: types[columns[name]][0](cell) if cell else None for name, cell in row.items()}
                              for row in csv.DictReader(file)])

    def test_iceberg_takes_every_type_and_each_file_once(self):
        columns, values, rows = draw_table(2, 100)
        self.write([column.replace("\u00e9.", "e") for column in columns])  # To Iceberg a point means a nested field.
        self.load([value.replace('"\\u00e9.', '"e') for value in values])
        files = [str(path) for path in self.paths()]
        catalog = load_catalog("test", uri="sqlite:///:memory:", warehouse=self.job.folder.as_uri())
        catalog.create_namespace("n")
        table = catalog.create_table("n.t", pyarrow.parquet.read_schema(files[0]))
        table.add_files(files)
        self.assertEqual([list(row.values()) for row in table.scan().to_arrow().to_pylist()],
                         [list(row.values()) for row in rows])
        self.assertRaisesRegex(ValueError, "already referenced", table.add_files, files)

    def test_the_guide(self):
        subprocess.run([harness.ROOT / "tests" / "examples" / "examples.py", "parquet"], check=True,
                       env={**os.environ, "PATH": f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}"})


if __name__ == "__main__":
    unittest.main()
