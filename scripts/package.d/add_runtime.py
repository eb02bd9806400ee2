#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""add_runtime.py CONDA TREE: makes the installed Leat in TREE run from any folder, on any Linux with glibc 2.28.

It copies what Leat needs from the conda environment into TREE/lib/leat/runtime, which has the same layout: libraries,
Python, certificates and time zones. Their licences go into TREE/share/doc/leat/licenses. scripts/package calls it.
"""
import compileall
import fnmatch
import json
import os
import py_compile
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import licenses

SOURCE = Path(__file__).resolve().parents[2]
PYTHON = "python{}.{}".format(*sys.version_info)
# The libraries look for configuration and modules where they were installed. The builder's folder could belong to
# anybody on another machine, so this one, which only root can make, takes its place.
NEUTRAL_PREFIX = b"/opt/leat"
GLIBC = re.compile(r"ld-linux.*|lib(c|dl|m|pthread|resolv|rt|util)\.so\.\d")
# CMake leaves a plugin out if it misses a library, and the archive must have all.
OPTIONAL_PLUGINS = ["elasticsearch", "files", "hbase", "http", "http_batch", "mysql", "postgresql",
                    "python", "python_keyed", "redis"]
# What no library names as needed. The tests of a user's plugin link LMDB, jansson and PCRE2.
WANTED = [f"bin/{PYTHON}", f"lib/{PYTHON}/**/*", "ssl/cacert.pem", "share/zoneinfo/**/*",
          "lib/sasl2/libgssapiv2.so", "lib/mariadb/plugin/*.so",
          "include/lmdb.h", "include/jansson.h", "include/jansson_config.h", "lib/libjansson.so",
          "include/pcre2.h", "lib/libpcre2-8.so"]
# Python's own tests, windows and terminals are of no use to an operator, and readline is under the GPL.
UNWANTED = ["*/__pycache__/*", "*/remote_io.so", "share/zoneinfo/right/*", "share/zoneinfo/posix/*", "share/zoneinfo/build/*",
            *(f"lib/{PYTHON}/{name}" for name in ("site-packages/*", "config-*", "test/*", "idlelib/*", "tkinter/*", "turtle*",
                                                  "curses/*", "_sysconfigdata_*conda*")),
            *(f"*/lib-dynload/{name}*" for name in ("_test", "_ctypes_test", "xx", "_xx", "_tkinter", "_curses", "readline"))]


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def is_elf(file: Path) -> bool:
    with file.open("rb") as stream:
        return stream.read(4) == b"\x7fELF"


class Runtime:
    def __init__(self, conda: Path, tree: Path) -> None:
        self.conda = conda
        self.tree = tree
        self.folder = tree / "lib/leat/runtime"
        self.originals: set[Path] = set()

    def add(self, name: Path) -> None:
        """Copies a file of the environment, with the libraries that it needs. A wheel has no links, so they become files."""
        copy = self.folder / name
        if copy.exists():
            return
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(self.conda / name, copy)
        self.originals.add((self.conda / name).resolve())
        if is_elf(copy):
            output_of("strip", "--strip-unneeded", copy)
            self.link(copy)
        elif os.fsencode(self.conda) in (text := copy.read_bytes()):
            copy.write_bytes(text.replace(os.fsencode(self.conda), NEUTRAL_PREFIX))

    def link(self, binary: Path) -> None:
        """Adds the libraries of a program or library, and lets it find them by a path relative to itself."""
        self.replace_prefix(binary)  # Later, it would damage the names that patchelf takes from the end of a path.
        folders = set()
        for needed in output_of("patchelf", "--print-needed", binary).split():
            name = Path(needed).name
            if GLIBC.fullmatch(name):
                continue
            if name != needed:  # The linker writes the whole path of a library that has no soname, such as LMDB.
                output_of("patchelf", "--replace-needed", needed, name, binary)
            library = Path("lib/mariadb" if name.startswith("libmariadb") else "lib", name)
            self.add(library)
            folders.add("$ORIGIN/" + os.path.relpath(self.folder / library.parent, binary.parent))
        # Unlike RUNPATH, RPATH comes before the user's LD_LIBRARY_PATH.
        options = ["--force-rpath", "--set-rpath", ":".join(sorted(folders))] if folders else ["--remove-rpath"]
        output_of("patchelf", *options, binary)

    def replace_prefix(self, binary: Path) -> None:
        """Each C string keeps its size, by zeros at its end."""
        prefix = os.fsencode(self.conda)
        binary.write_bytes(re.sub(re.escape(prefix) + rb"[^\0]*", lambda found: found[0].replace(prefix, NEUTRAL_PREFIX)
                                  .ljust(len(found[0]), b"\0"), binary.read_bytes()))

    def add_wanted(self) -> None:
        for pattern in WANTED:
            names = [file.relative_to(self.conda) for file in self.conda.glob(pattern) if file.is_file()]
            if not names:
                sys.exit(f"{self.conda} has no {pattern}")
            for name in names:
                if not any(fnmatch.fnmatch(str(name), unwanted) for unwanted in UNWANTED):
                    self.add(name)

    def compile_python(self) -> None:
        """The folder may be read-only for its user, and an installer may change the times of its files."""
        if not compileall.compile_dir(self.folder / "lib" / PYTHON, quiet=1, stripdir=str(self.folder),
                                      invalidation_mode=py_compile.PycInvalidationMode.UNCHECKED_HASH):
            sys.exit("Python's library does not compile")

    def packages(self) -> list[dict[str, Any]]:
        """Returns conda's records of the packages from which files were taken."""
        records = [json.loads(file.read_bytes()) for file in sorted(self.conda.glob("conda-meta/*.json"))]
        return [record for record in records if any(self.conda / name in self.originals for name in record["files"])]

    def add_licenses(self) -> None:
        pins = (SOURCE / "scripts/conda.d/packages.txt").read_text(encoding="utf-8")
        packages = self.packages()
        for package in packages:
            if f"\n{(name := package['name'])}=" not in pins:
                sys.exit(f"the archive needs {name}; add {name}={package['version']} to scripts/conda.d/packages.txt")
        licenses.write(packages, self.conda, self.tree / "share/doc/leat/licenses")
        shutil.copy(SOURCE / "LICENSE", self.tree)


def main(conda: Path, tree: Path) -> None:
    plugins = tree / "lib/leat/operators"
    if missing := [name for name in OPTIONAL_PLUGINS if not (plugins / f"{name}.so").exists()]:
        sys.exit(f"the build lacks the plugins {', '.join(missing)}")
    runtime = Runtime(conda, tree)
    for binary in (tree / "bin/topology", *plugins.glob("*.so")):
        runtime.link(binary)
    runtime.add_wanted()
    shutil.copy(SOURCE / "scripts/package.d/sitecustomize.py", runtime.folder / "lib" / PYTHON)
    runtime.compile_python()
    runtime.add_licenses()
    shutil.copy(SOURCE / "scripts/package.d/archive-readme.md", tree / "README.md")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
