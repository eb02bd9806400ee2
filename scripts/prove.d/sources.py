# SPDX-License-Identifier: Apache-2.0
"""The files of the clone, committed or not, and which of them are the product. As a program, it prints the product's hash."""
import fnmatch
import functools
import hashlib
import os
import pathlib
import re
import subprocess
from collections.abc import Iterable

PRODUCT = re.compile(r"(framework|include|operators|cmake)/|CMakeLists\.txt$|CMakePresets\.json$|scripts/new-operator")
# These pages and tests lie among the product's sources.
NOT_PRODUCT = re.compile(r"\.md$|^operators/.*/(test_|testing_|cases/|stored_forms\.json$)|^cmake/LeatTest\.cmake$")


def is_product(file: str) -> bool:
    return bool(PRODUCT.match(file)) and not NOT_PRODUCT.search(file)


def modification_times() -> dict[str, int]:
    """Has an entry for each file. It is empty outside a clone."""
    if not os.path.exists(".git"):
        return {}
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], text=True)
    return {file: os.stat(file).st_mtime_ns for file in listed.split("\0") if os.path.isfile(file)}


def select(files: Iterable[str], patterns: Iterable[str]) -> set[str]:
    """The files that match a pattern, or lie in a folder that does. `.` is the top folder, and `*` also matches slashes."""
    return {file for pattern in patterns for form in (pattern, "*" if pattern == "." else f"{pattern}/*")
            for file in fnmatch.filter(files, form)}


@functools.cache
def describe(file: str) -> str:
    return f"{file} {os.access(file, os.X_OK)} {hashlib.sha256(pathlib.Path(file).read_bytes()).hexdigest()}"


def digest(files: Iterable[str], texts: Iterable[str] = ()) -> str:
    return hashlib.sha256("\0".join(sorted([*map(describe, files), *texts])).encode()).hexdigest()[:32]


if __name__ == "__main__":
    print(digest(filter(is_product, modification_times())))
