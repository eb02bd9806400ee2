#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The manual's chart of Nexmark agrees with its table, and both can be made from what the benchmark prints."""
import collections
import contextlib
import importlib
import io
import re
import sys
import types
import unittest

from harness import ROOT

sys.path.insert(0, str(ROOT / "bench"))
chart = importlib.import_module("nexmark_chart")
peers = importlib.import_module("nexmark_peers")
PAGE = chart.PAGE.read_text(encoding="utf-8")


def printed():
    """Returns what the benchmark prints for made-up measurements, which differ for each system."""

    def run(_query, system, **_):
        n = ("leat", "leat-w2", "flink", "fields").index(system) + 1
        return {"rate": n * 1e5, "seconds": 9, "cpu": n, "broker_cpu": n / 10, "peak_mib": n * 500}, collections.Counter("a")

    with contextlib.redirect_stdout(io.StringIO()) as output:
        for query in peers.QUERIES:
            peers.Comparison.compare(types.SimpleNamespace(systems=list(chart.SYSTEMS), reference="flink", run=run), query, 1)
    return output.getvalue()


class Chart(unittest.TestCase):
    def test_the_chart_is_that_of_the_table(self):
        self.assertEqual(chart.CHART.read_text(encoding="utf-8"), chart.draw(chart.read_page(PAGE)), "run bench/nexmark_chart.py")

    def test_a_new_run_replaces_the_table(self):
        page = chart.with_table(PAGE, chart.read_output(printed()))
        self.assertIn("\n| q20 | 100 | 200 | 300 | 1.0 | 3.0 | 0.1 | 0.3 | 1,000 | 1,500 |\n", page)
        self.assertEqual(list(chart.read_page(page)), peers.QUERIES)
        self.assertEqual(chart.TABLE_ROWS.sub("", page), chart.TABLE_ROWS.sub("", PAGE))
        self.assertEqual(chart.with_table(PAGE, chart.read_page(PAGE)), PAGE)

    def test_the_cpu_time_in_the_chart_includes_the_brokers(self):
        bars = "".join(chart.panel({"q1": chart.read_output(printed())["q1"]}, "cpu", 0))
        self.assertEqual(re.findall(">([^<]+)</text>", bars), ["1.1", "3.3"])

    def test_flink_has_every_query(self):
        self.assertEqual({file.stem for file in peers.SCRIPTS.glob("*.sql")}, set(peers.QUERIES))

    def test_a_partial_or_inexact_run_is_refused(self):
        whole = printed()
        for output, message in ((whole.rsplit("q22", 1)[0], "lacks figures of q22"), (whole + "NOT EXACT", "different rows")):
            with self.assertRaisesRegex(ValueError, message):
                chart.with_table(PAGE, chart.read_output(output))


if __name__ == "__main__":
    unittest.main()
