#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that every reference to the manual leads to a page, and to a heading if it names one.

References are the links of Markdown files, and the paths below docs/ in messages, comments and the man page.
"""
import functools
import os
import re
import sys

from harness import BUILD, ROOT

DIRECTORIES = ("bench", "cmake", "docs", "examples", "framework", "include", "operators", "scripts", "tests")
SOURCE_SUFFIXES = ("", ".c", ".h", ".cpp", ".hpp", ".rs", ".py", ".sh", ".cmake", ".txt", ".yml", ".html", ".in", ".pml")
# Recorded releases never change, the tests of scripts make up their pages, and the rest are results of builds and runs.
LEFT_OUT = re.compile(r"tests/releases/[0-9a-f]{7}|tests/scripts|.*/(build|target|venv|__pycache__|[^/]*\.(data|state))")
# A heading stands before the path as in `"Order" in PATH`, or after it as in `PATH, "Order"` and `PATH#order`.
REFERENCE = re.compile(r'(?:"([^"\\\n]+)\\?" in )?\b(docs/[\w/-]+\.md)(?:#([\w-]+)|, "([^"\n]+)")?')


def files():
    yield from sorted([*ROOT.glob("*.md"), ROOT / "Containerfile"])
    for directory in DIRECTORIES:
        for folder, children, names in os.walk(ROOT / directory):
            place = os.path.relpath(folder, ROOT)
            children[:] = sorted(child for child in children if not LEFT_OUT.fullmatch(f"{place}/{child}"))
            yield from (ROOT / folder / name for name in sorted(names))


def prose(page):
    return re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.S | re.M)


def anchor_of(heading):
    """Returns the anchor that GitHub derives from a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


@functools.cache
def anchors(page):
    return {anchor_of(heading) for heading in re.findall(r"^#+ (.*)", prose(page), re.M)}


def links(page):
    for file, anchor in re.findall(r"\]\(([^)#: ]*)(?:#([^)]*))?\)", prose(page)):
        yield (page.parent / file).resolve() if file else page, anchor


def references(source):
    text = source.read_text(encoding="utf-8", errors="replace")
    if "docs/" not in text:
        return
    # A message in C may be split into several strings, and the man page escapes its hyphens.
    text = re.sub(r'"\n\s*"', "", text).replace("\\-", "-")
    for before, path, anchor, after in REFERENCE.findall(text):
        yield ROOT / path, anchor or anchor_of(before or after)


def main():
    man_page = BUILD / "reference" / "topology.1"
    found = {man_page: list(references(man_page))}
    assert found[man_page], "the man page does not lead to the manual"
    for file in files():
        if file.suffix == ".md":
            found[file] = list(links(file))
        elif file.suffix in SOURCE_SUFFIXES:
            found[file] = list(references(file))
    errors = []
    for file, targets in found.items():
        for target, anchor in targets:
            if not target.exists():
                errors.append(f"{file}: there is no {target}")
            elif anchor and anchor not in anchors(target):
                errors.append(f"{file}: {target} has no heading for #{anchor}")
    internals = ROOT / "docs/internals/README.md"
    for page in ROOT.glob("docs/*/*.md"):
        index = internals if page.parent == internals.parent and page != internals else ROOT / "docs/README.md"
        if page not in {target for target, _ in found[index]}:
            errors.append(f"{index} does not list {page}")
    if errors:
        sys.exit("\n".join(errors))
    print(f"{sum(map(len, found.values()))} references lead somewhere")


if __name__ == "__main__":
    main()
