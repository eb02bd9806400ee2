#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bench/flink/nexmark_chart.py [OUTPUT]: draws the manual's chart of Nexmark beside Flink.

OUTPUT is a file with what `bench/run nexmark --peers` has printed. Its figures replace the table in
bench/README.md. The chart is always drawn from that table, so the two agree.
"""
import argparse
import math
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "bench/README.md"
CHART = ROOT / "docs/images/nexmark.svg"
TABLE_ROWS = re.compile(r"(?:^\| q\d+ \|.*\n)+", re.MULTILINE)

# These are the figures of a line of the benchmark, and those that the table keeps, in their order.
PRINTED = ("rate", "interval", "cpu", "broker_cpu", "jit_percent", "peak_mib", "outputs", "rows")
COLUMNS = (("leat", "total_cpu"), ("flink", "total_cpu"), ("leat", "merged_cpu"), ("flink", "merged_cpu"),
           ("leat", "broker_cpu"), ("flink", "broker_cpu"), ("leat", "peak_mib"), ("flink", "peak_mib"),
           ("leat-2", "total_cpu"))
UNMEASURED = "none"

SYSTEMS = {"leat": ("Leat", "#1f5f9e"), "flink": ("Flink", "#e08a2e")}
PANELS = (("total_cpu", "Every update", "CPU s per million events, with the broker"),
          ("merged_cpu", "Merged updates", "CPU s per million events, with the broker"),
          ("peak_mib", "Peak memory", "MiB"))
LEFT, TOP, PANEL_WIDTH, LONGEST_BAR, BAR_HEIGHT, QUERY_HEIGHT = 55, 95, 255, 195, 13, 36

Table = dict[str, dict[tuple[str, str], float]]  # For each query, the value of each system and figure.


def shown(figure: str, value: float) -> str:
    if math.isnan(value):
        return UNMEASURED
    return f"{value:.1f}" if figure.endswith("cpu") else f"{value:,.0f}"


def read_output(output: str) -> Table:
    if "NOT EXACT" in output:
        raise ValueError("the systems gave different rows in this run")
    table: Table = {}
    for query, system, numbers in re.findall(r"^(q\d+) +(\S+)((?: +[\d.]+){8})$", output, re.MULTILINE):
        figures = dict(zip(PRINTED, map(float, numbers.split()), strict=True))
        total, values = figures["cpu"] + figures["broker_cpu"], table.setdefault(query, {})
        values.update({(system, figure): value for figure, value in (figures | {"total_cpu": total}).items()})
        # The line of merged updates comes later. A query without updates has none.
        values[system.removesuffix("-merged"), "merged_cpu"] = total
    return table


def read_page(page: str) -> Table:
    table: Table = {}
    [rows] = TABLE_ROWS.findall(page)
    for row in rows.splitlines():
        query, *cells = row.replace(",", "").replace(UNMEASURED, "nan").strip("| ").split(" | ")
        table[query] = dict(zip(COLUMNS, map(float, cells), strict=True))
    return table


def with_table(page: str, table: Table) -> str:
    missing = [query for query in read_page(page) | table if not set(COLUMNS) <= set(table.get(query, {}))]
    if missing:
        raise ValueError(f"it lacks figures of {', '.join(missing)}; give the whole output of bench/run nexmark --peers")
    rows = ""
    for query, values in sorted(table.items(), key=lambda item: int(item[0][1:])):
        cells = [shown(figure, values[system, figure]) for system, figure in COLUMNS]
        rows += f"| {query} | {' | '.join(cells)} |\n"
    return TABLE_ROWS.sub(rows, page)


def text(x: float, y: float, words: str, size: int = 14) -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" font-size="{size}">{words}</text>'


def bar(x: float, y: float, width: float, system: str) -> str:
    return f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.1f}" height="{BAR_HEIGHT - 1}" fill="{SYSTEMS[system][1]}"/>'


def panel(table: Table, figure: str, x: int) -> list[str]:
    """Returns the bars of one figure, on a linear scale that begins at 0. All CPU times share one scale."""
    alike = [column for column in COLUMNS if column[1].endswith("cpu") == figure.endswith("cpu")]
    largest = max(values[column] for values in table.values() for column in alike)
    parts = []
    for row, values in enumerate(table.values()):
        top = TOP + row * QUERY_HEIGHT
        for place, system in enumerate(SYSTEMS):
            value = values[system, figure]
            y, width = top + place * BAR_HEIGHT, value / largest * LONGEST_BAR
            parts += [bar(x, y, width, system), text(x + width + 4, y + 10, shown(figure, value), 11)]
    return parts


def draw(table: Table) -> str:
    width, height = LEFT + len(PANELS) * PANEL_WIDTH, TOP + len(table) * QUERY_HEIGHT
    parts = ["<title>Nexmark: Leat beside Flink</title>", f'<rect width="{width}" height="{height}" fill="#fff"/>']
    for place, (system, (name, _)) in enumerate(SYSTEMS.items()):
        x = LEFT + place * 165
        parts += [bar(x, 15, 14, system), text(x + 20, 26, name)]
    parts += [text(15, TOP + row * QUERY_HEIGHT + 17, query) for row, query in enumerate(table)]
    for place, (figure, title, hint) in enumerate(PANELS):
        x = LEFT + place * PANEL_WIDTH
        parts += [text(x, TOP - 32, title, 15), text(x, TOP - 14, hint, 12), *panel(table, figure, x)]
    head = (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" '
            'font-family="Helvetica, Arial, sans-serif" fill="#1f2328">')
    return "\n  ".join([head, *parts]) + "\n</svg>\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("output", nargs="?", type=Path)
    output = parser.parse_args().output
    page = PAGE.read_text(encoding="utf-8")
    if output is not None:
        try:
            page = with_table(page, read_output(output.read_text(encoding="utf-8")))
        except (OSError, ValueError) as error:
            sys.exit(f"{output}: {error}")
        PAGE.write_text(page, encoding="utf-8")
        print(f"{PAGE.relative_to(ROOT)} has the new table. Update its sentences there, in Performance and in README.md.")
    CHART.write_text(draw(read_page(page)), encoding="utf-8")


if __name__ == "__main__":
    main()
