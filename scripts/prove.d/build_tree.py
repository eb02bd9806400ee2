# SPDX-License-Identifier: Apache-2.0
"""What CMake has generated for a preset: how each file is built, and the command of each test. Nothing needs to be built yet."""
import os
import pathlib
import re


def relative(text: str) -> str:
    return text.replace(f"{os.getcwd()}/", "")


class BuildTree:
    """All paths begin at the top of the clone."""

    def __init__(self, preset: str) -> None:
        self.folder = f"build/{preset}"
        self.inputs: dict[str, list[str]] = {}
        self.flags: dict[str, list[str]] = {}
        self.programs: list[str] = []  # Plugins are among them.
        self.commands: dict[str, str] = {}
        self.read_rules()
        self.read_tests(pathlib.Path(self.folder))

    def paths(self, words: str) -> list[str]:
        return [relative(os.path.abspath(os.path.join(self.folder, re.sub(r"\$(.)", r"\1", word))))
                for word in re.findall(r"(?:\$.|[^ |])+", words)]

    def read_rules(self) -> None:
        text = pathlib.Path(self.folder, "build.ninja").read_text(encoding="utf-8")
        for outputs, rule, inputs, variables in re.findall(r"(?m)^build (.+?): (\S+)(.*)((?:\n  .*)*)", text):
            for output in self.paths(outputs):
                self.inputs[output] = self.paths(inputs)
                self.flags[output] = re.findall(r"(?m)^  (?:FLAGS|DEFINES|INCLUDES|LINK_FLAGS|COMMAND) = (.*)", variables)
                if re.search("(EXECUTABLE|MODULE_LIBRARY|SHARED_LIBRARY)_LINKER", rule):
                    self.programs.append(output)

    def read_tests(self, folder: pathlib.Path) -> None:
        """ctest's JSON lacks the command of a test whose program is not built."""
        text = (folder / "CTestTestfile.cmake").read_text(encoding="utf-8")
        for name, command in re.findall(r"(?ms)^add_test\((\S+) (.*?)\)\nset_tests_properties", text):
            self.commands[name.strip('[=]"')] = command
        for child in re.findall(r'(?m)^subdirs\("(.*)"\)', text):
            self.read_tests(folder / child)
