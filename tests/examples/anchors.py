#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that every link with an #anchor in the Markdown files leads to a heading."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
DIRECTORIES = ("bench", "docs", "examples", "operators", "scripts", "tests")


def prose(page):
    return re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.S | re.M)


def anchors(page):
    """Returns the anchors that GitHub derives from the headings of a page."""
    headings = re.findall(r"^#+ (.*)", prose(page), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def main():
    pages = list(ROOT.glob("*.md"))
    for directory in DIRECTORIES:
        pages += (ROOT / directory).rglob("*.md")
    links = [(page, file, anchor) for page in sorted(pages)
             for file, anchor in re.findall(r"\]\(([^)#: ]*)#([^)]*)\)", prose(page))]
    assert links, "no page has a link with an anchor"
    dead = [f"{page.relative_to(ROOT)}: no heading for {file}#{anchor}" for page, file, anchor in links
            if anchor not in anchors(page.parent / file if file else page)]
    if dead:
        sys.exit("\n".join(dead))
    print(f"{len(links)} anchors resolve")


if __name__ == "__main__":
    main()
