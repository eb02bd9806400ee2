# SPDX-License-Identifier: Apache-2.0
"""`bench/run try`: `topology try` runs the README's job on a CSV file, in turns with DuckDB."""

import csv
import json
from pathlib import Path
from typing import Any

from comparison import Figures, Rows, Runs, median, print_ratio, same_rows
from jobs import payments
from jobs.ordinary import FOLDER, RUN_LIMIT_S, counted
from measure import ROOT, Failure, Process

PYTHON = ROOT / "build/tools/peers/bin/python3"
DUCKDB = "import sys, duckdb; duckdb.connect(config={'threads': 1}).execute(sys.argv[1], sys.argv[2:])"
QUERY = """COPY (
  SELECT customer AS key, epoch_ms(time) // 3600000 * 3600000 AS window_start, window_start + 3600000 AS window_end,
    sum(amount) AS total
  FROM (SELECT DISTINCT ON (customer, id) * FROM read_csv($1, types = {'amount': 'DECIMAL(18, 2)'}))
  GROUP BY ALL) TO '/dev/stdout' (FORMAT json, USE_TMP_FILE false)"""


def write_csv(file: Path, paid: list[payments.Payment]) -> None:
    with open(file, "w", newline="") as out:
        writer = csv.DictWriter(out, list(paid[0].fields()), lineterminator="\n")
        writer.writeheader()
        writer.writerows(payment.fields() for payment in paid)


def run(bench: Any, system: str, argv: list[object]) -> tuple[Figures, Rows]:
    with open(bench.work / "results.jsonl", "w+") as output:
        process = Process(argv, bench.log(bench.fresh(f"try-{system}")), output)
        process.expect(RUN_LIMIT_S)
        output.seek(0)
        rows = counted(row if system == "duckdb" else {"key": row["key"], **row["value"]} for row in map(json.loads, output))
    return {"seconds": process.ended - process.began, "cpu": process.cpu / bench.options.records * 1e6,
            "peak_mib": process.peak_mib}, rows


def measure(bench: Any) -> None:
    options, file = bench.options, bench.work / "payments.csv"
    if not PYTHON.exists():
        raise Failure(f"DuckDB is missing, since there is no {PYTHON}; run scripts/setup --tests")
    paid = payments.generate(options.records)
    write_csv(file, paid)
    expected = counted(payments.hourly(paid))
    arguments = ["try", FOLDER / "hourly.json", file, "--output", "json"]
    commands = {"leat": [bench.programs / "topology", *arguments], "duckdb": [PYTHON, "-c", DUCKDB, QUERY, file]}
    if options.before:
        commands["before"] = [ROOT / options.before / "topology", *arguments]
    runs: Runs = {system: [] for system in commands}
    bench.results["try"] = runs
    for repetition in range(-options.warm_up, options.repetitions):
        for system, argv in commands.items():
            figures, rows = run(bench, system, argv)
            if not same_rows("try", system, rows, "Python", expected):
                bench.exact = False
            if repetition >= 0:
                runs[system].append(figures)
    print(f"try: {options.records} CSV rows give {expected.total()} results; median of {options.repetitions}\n{'':8}" +
          "".join(f"{title:>12}" for title in ("whole run s", "CPU s/M", "peak MiB")))
    for system, each in runs.items():
        print(f"{system:8}{median(each, 'seconds'):12.2f}{median(each, 'cpu'):12.2f}{median(each, 'peak_mib'):12.0f}")
    for other in "before", "duckdb":
        print_ratio({"hourly": runs}, "leat", other, "cpu")
