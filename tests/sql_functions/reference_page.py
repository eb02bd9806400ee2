#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""reference_page.py [--write]: runs the example of each function, and checks that docs/reference/sql-functions.md is current.

The table under each heading comes from the table of functions, and --write renews it. The prose is edited in the page.
"""
import itertools
import re
import sys

import harness
import probe

PAGE = harness.ROOT / "docs" / "reference" / "sql-functions.md"
HEAD = "| SQL | what it does | example | result |\n|---|---|---|---|\n"


def line_of(row):
    named = re.findall(r"\w+", row.usage)
    others = [name for name in row.names.split() if name.isidentifier() and name not in named]
    usage = ", ".join(f"`{text}`" for text in [row.usage, *others])
    cells = [usage, row.summary, f"`{row.example}`", f"`{row.gives}`"]
    return "| " + " | ".join(cell.replace("|", r"\|") for cell in cells) + " |\n"


def renewed(page, rows):
    for group, members in itertools.groupby(rows, lambda row: row.group):
        start = page.index(HEAD, page.index(f"\n## {group}\n")) + len(HEAD)
        page = page[:start] + "".join(map(line_of, members)) + re.sub(r"\A(\|.*\n)*", "", page[start:])
    return page


def differences(page):
    """Returns the SQL, the outcome and the result of each row in the table of choices."""
    lines = re.findall(r"^\| `.*", page.split("\n## ")[1], re.MULTILINE)
    assert lines
    for line in lines:
        sql, result = re.match(r"\| `(.*?)` \| `(.*?)` \|", line).groups()
        yield f"ARRAY[{sql}]".replace(r"\|", "|"), "silent", f"[{result}]"


def main():
    rows = [row for row in probe.table() if row.usage]
    page = renewed(PAGE.read_text("utf-8"), rows)
    if "--write" in sys.argv:
        PAGE.write_text(page, "utf-8")
    assert PAGE.read_text("utf-8") == page, f"run: PYTHONPATH=tests/support {sys.argv[0]} --write"
    # Within an array, a boolean is true or false.
    cases = [(f"ARRAY[{row.example}]", "silent", f"[{row.gives}]") for row in rows] + list(differences(page))
    answers = probe.evaluate((case[0], {}) for case in cases)
    probe.finish([f"{case}: {answer}" for case, answer in zip(cases, answers, strict=True) if answer[:2] != case[1:]],
                 len(cases))


if __name__ == "__main__":
    main()
