#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each page of the reference begins with an example that prints what the page shows, and ends with its limits.

The example is all that stands before the page's first section, in the form that `follow` of examples.py describes.
With names of pages as arguments, only these are checked.
"""
import concurrent.futures
import pathlib
import re
import socket
import sys
import tempfile

from examples import BUILD, ROOT, follow

# The glossary describes no feature, so it has neither examples nor limits.
PAGES = sorted(page for page in ROOT.glob("docs/reference/*.md") if page.stem != "glossary")
MOST_WORDS_BEFORE_EXAMPLE = 120


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def run(example):
    """A command that fails leaves no job in the background."""
    example = example.replace("```sh\n", "```sh\ntrap 'jobs -rp | xargs -r kill || true' EXIT\n")
    with tempfile.TemporaryDirectory(prefix="leat-reference.") as folder:
        pathlib.Path(folder, "include").symlink_to(ROOT / "include")
        follow(example.replace("8080", str(free_port())), pathlib.Path(folder), BUILD)


def failure(page):
    beginning, *sections = page.read_text(encoding="utf-8").split("\n## ")
    try:
        assert sections and sections[-1].startswith("Limits\n"), 'its last section is not "Limits"'
        assert re.search(r"^```sh\n.*^```\n\n```\n", beginning, re.S | re.M), "it does not begin with commands and their output"
        assert len(beginning.partition("```")[0].split()) <= MOST_WORDS_BEFORE_EXAMPLE, "too much text stands before its example"
        run(beginning)
    except (AssertionError, SystemExit) as error:
        return f"{page.relative_to(ROOT)}: {error}"
    return None


def main():
    pages = [ROOT / "docs/reference" / f"{name}.md" for name in sys.argv[1:]] or PAGES
    # A run mostly waits for the disk, so several go side by side.
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        failures = list(filter(None, pool.map(failure, pages)))
    if failures:
        sys.exit("\n".join(failures))
    print(f"{len(pages)} pages begin with an example that works, and end with their limits")


if __name__ == "__main__":
    main()
