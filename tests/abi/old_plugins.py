#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each kind of plugin is refused if it was built for an ABI before 0.6, and runs once it is built again."""
import unittest

import harness

SELECT = "SELECT probe_twice(n) AS n FROM record"


class OldPlugins(harness.TestCase):
    def expect(self, probe, keys_with):
        """`keys_with` gives the keys of a topology file that uses the plugin at a path."""
        def write(folder):
            path = str(harness.BUILD / folder / f"{probe}.so")
            self.job.write({"application": "t", "sources": {"in": {"topic": "in"}},
                            "sinks": {"out": {"topic": "out", "from": "node"}}} | keys_with(path))

        write("abi_plugins/0_5")
        refusal = rf"{probe}\.so: built for operator ABI 0\.5, but .*; build it again"
        self.assertRegex(self.job.check(code=2), refusal)
        self.assertRegex(self.job.run(code=2), refusal)
        write("release_probes/today")
        self.job.create_topics()
        self.job.run()

    def test_an_operator(self):
        self.expect("probe", lambda path: {"operators": {"probe": {"use": path, "from": "in"}},
                                           "sinks": {"out": {"topic": "out", "from": "probe"}}})

    def test_a_keyed_operator(self):
        self.expect("probe_keyed", lambda path: {"operators": {"node": {"use": path, "from": "in"}}})

    def test_a_sink_plugin(self):
        self.expect("probe_sink", lambda path: {
            "sinks": {"out": {"use": path, "from": "in", "delivery": "at_least_once", "params": {"file": "sink.txt"}}}})

    def test_functions(self):
        self.expect("probe_functions", lambda path: {
            "functions": [path], "operators": {"node": {"use": "sql", "from": "in", "params": {"select": SELECT}}}})


if __name__ == "__main__":
    unittest.main()
