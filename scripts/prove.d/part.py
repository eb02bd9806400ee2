# SPDX-License-Identifier: Apache-2.0
"""A part as scripts/prove declares it, with what ctest knows about its tests."""
import json
import subprocess
from typing import Any


class Part:
    def __init__(self, declaration: str) -> None:
        self.name, self.preset, self.purpose, product, reads, self.load, locks, *self.command = declaration.split("\t")
        self.product, self.reads = product.split(), reads.split()
        self.file_name = self.name.replace("/", "-")
        self.tests = self.list_tests()
        self.uses_kafka = "kafka" in self.values("FIXTURES_REQUIRED")
        # A test has fixed ports and folders, so it never runs twice at once. That includes the start of the databases.
        self.locks = {*locks.split(), *self.tests, *self.values("RESOURCE_LOCK")}
        if "timed" in self.values("LABELS"):
            self.load = "alone"
        elif self.load == "ordinary" and any(test.get("RUN_SERIAL") for test in self.tests.values()):
            self.load = "serial"

    def list_tests(self) -> dict[str, dict[str, Any]]:
        """The properties of each test that the command runs through ctest."""
        if "ctest" not in self.command:
            return {}
        words = [word for word in self.command[self.command.index("ctest"):] if word != "--verbose"]
        listed = json.loads(subprocess.check_output([*words, "--show-only=json-v1"]))
        return {test["name"]: {item["name"]: item["value"] for item in test["properties"]} for test in listed["tests"]}

    def values(self, name: str) -> set[str]:
        return {value for test in self.tests.values() for value in test.get(name, ())}
