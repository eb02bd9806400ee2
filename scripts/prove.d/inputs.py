# SPDX-License-Identifier: Apache-2.0
"""What the result of a part depends on: the product, its commands, and its own files.

The own files are found by following references from its commands. In doubt, a file counts.

- A built file refers to its sources. Its flags count too, so the tests' CMakeLists.txt need not.
- A source refers to the modules, headers, files, folders and built programs that it names.
- A source also refers to all data in and below its folder, since it may compute their names.
"""
import functools
import json
import os
import pathlib
import re

from build_tree import BuildTree, relative
from mentions import Mentions, language_of, mentions_of
from part import Part
from sources import digest, is_product, modification_times, select

# Messages name these scripts, and they name nearly everything. A part that runs one says so with `reads`.
NOT_FOLLOWED = {"scripts/prove", "scripts/setup", "scripts/test"}


class Inputs:
    """It describes the clone at the time of its creation."""

    def __init__(self) -> None:
        self.times = modification_times()
        self.product = set(filter(is_product, self.times))
        self.others = self.times.keys() - self.product
        self.code = set(filter(language_of, self.others))
        self.data = {file for file in self.others - self.code if not file.endswith((".md", "CMakeLists.txt"))}
        self.folders = {str(folder) for file in self.others for folder in pathlib.Path(file).parents}
        self.build_tree = functools.cache(BuildTree)
        self.references = functools.cache(self.find_references)
        self.mentions = functools.cache(mentions_of)
        self.matching = functools.cache(self.find_matching)

    def find_matching(self, path: str) -> set[str]:
        if path in self.folders or "*" in path and (os.path.dirname(path.partition("*")[0]) or ".") in self.folders:
            return select(self.others, [path])
        return {path} & self.others

    def resolve(self, found: Mentions, folder: str, build: BuildTree) -> set[str]:
        files = {f"{folder}/{word}" for word in found.words if "." in word} & self.others
        for module in found.modules:
            beside = set() if found.changes_module_path else self.matching(f"{folder}/{module}.py")
            files |= beside or self.matching(f"*/{module}.py")
        for path in found.paths:
            for base in {"/": ["."], ".": [folder]}.get(path[0], [folder, *map(str, pathlib.Path(folder).parents)]):
                files |= self.matching(os.path.normpath(f"{base}/{path}"))
        # A header may be on any include path.
        for name in found.words | {path.lstrip("./") for path in found.paths}:
            if name.endswith(".h") and not any(f"{base}/{name}" in self.times for base in (folder, "include")):
                files |= self.matching(f"*/{name}")
        files |= select(build.programs, [f"{build.folder}/{path}" for path in found.built if path.strip("*/")])
        names = {os.path.basename(path) for path in found.paths | found.built} | found.words
        return files | {program for program in build.programs if os.path.basename(program) in names}

    def find_references(self, file: str, build: BuildTree) -> set[str]:
        if file in build.inputs and file not in self.times:
            # A definition can tell a test where its plugins or data are.
            paths = re.findall(r'-D\w+="?\\"([^\\]+)', " ".join(build.flags[file]))
            return set(build.inputs[file]) | self.named_by(" ".join(paths), build)
        if file not in self.code:
            return set()
        folder = os.path.dirname(file) or "."
        data = self.matching(folder) & self.data if folder not in (".", "scripts") else set()
        return (self.resolve(self.mentions(file), folder, build) | data) - NOT_FOLLOWED

    def named_by(self, command: str, build: BuildTree) -> set[str]:
        if not command:
            return set()
        found = Mentions()
        found.add_text(relative(command))
        return self.resolve(found, ".", build)

    def of(self, part: Part) -> tuple[set[str], str]:
        """Returns the part's files, and a hash of all that it depends on."""
        build = self.build_tree(part.preset)
        tests = [*part.tests, *(["kafka_up"] if part.uses_kafka else [])]
        commands = [" ".join(part.command), *(build.commands[test] for test in tests)]
        settings = [setting for setting in part.values("ENVIRONMENT") if not setting.startswith("PYTHONPATH=")]
        new = self.named_by(" ".join(commands + settings), build)
        if part.product == ["."]:
            new.add(f"{build.folder}/topology")  # With a sanitizer it has sources and flags from tests/.
        declared = select(self.others, part.reads)
        new |= declared - NOT_FOLLOWED
        reached: set[str] = set()
        while new:
            reached |= new
            new = {other for file in new for other in self.references(file, build)} - reached
        unread = select(self.others, [path[1:] for path in part.reads if path[0] == "!"])
        files = (reached & self.others) - unread | declared | select(self.product, part.product)
        flags = {f"{file} {build.flags[file]}" for file in reached & build.flags.keys()
                 if part.product == ["."] or file.startswith(f"{build.folder}/tests/")}
        return files, digest(files, [part.preset, json.dumps(part.tests), *commands, *flags])

    def have_changed(self, files: set[str]) -> bool:
        """Whether one of the files has been written or removed since, or their folders have a new one."""
        now, folders = modification_times(), set(map(os.path.dirname, files))
        return (any(now.get(file) != self.times[file] for file in files)
                or any(os.path.dirname(file) in folders for file in now.keys() - self.times.keys()))
