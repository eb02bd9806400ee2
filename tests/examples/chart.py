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
chart = importlib.import_module("flink.nexmark_chart")
peers = importlib.import_module("flink.nexmark_peers")
flink = importlib.import_module("flink.nexmark_flink")
PAGE = chart.PAGE.read_text(encoding="utf-8")


def printed():
    """Returns what the benchmark prints for made-up measurements, which differ for each system."""

    def run(_query, system, **_):
        n = list(peers.SYSTEMS.values()).index(system) + 1
        figures = {"rate": n * 1e5, "interval": 1, "cpu": n, "broker_cpu": n / 10, "jit_percent": 9, "peak_mib": n * 500,
                   "outputs": 3}
        return figures, collections.Counter("a")

    comparison = types.SimpleNamespace(run=run, bench=types.SimpleNamespace(exact=True))
    with contextlib.redirect_stdout(io.StringIO()) as output:
        for query in peers.QUERIES:
            options = types.SimpleNamespace(peers=True, before="build", repetitions=1, only=None)
            peers.Comparison.compare(comparison, query, options)
    return output.getvalue()


class Chart(unittest.TestCase):
    def test_the_chart_is_that_of_the_table(self):
        self.assertEqual(chart.CHART.read_text(encoding="utf-8"), chart.draw(chart.read_page(PAGE)),
                         "run bench/flink/nexmark_chart.py")

    def test_a_new_run_replaces_the_table(self):
        page = chart.with_table(PAGE, chart.read_output(printed()))
        self.assertIn("\n| q19 | 1.1 | 2.2 | 4.4 | 5.5 | 0.1 | 0.2 | 500 | 1,000 | 9.9 |"
                      "\n| q20 | 1.1 | 2.2 | 1.1 | 2.2 | 0.1 | 0.2 | 500 | 1,000 | 9.9 |\n", page)
        self.assertEqual(list(chart.read_page(page)), peers.QUERIES)
        self.assertEqual(chart.TABLE_ROWS.sub("", page), chart.TABLE_ROWS.sub("", PAGE))
        self.assertEqual(chart.with_table(PAGE, chart.read_page(PAGE)), PAGE)

    def test_the_cpu_time_in_the_chart_includes_the_brokers(self):
        bars = "".join(chart.panel({"q1": chart.read_output(printed())["q1"]}, "total_cpu", 0))
        self.assertEqual(re.findall(">([^<]+)</text>", bars), ["1.1", "2.2"])

    def test_rows_agree_by_value_and_by_number(self):
        one, same, other = '{"a":1,"b":2}', '{"b":2.0,"a":1}', '{"a":3}'
        for found, expected, agree in (([one], [one], True), ([same, other], [one, other], True), ([], [], False),
                                       ([one, same], [one], False), ([one], [one, other], False), ([other], [one], False)):
            with contextlib.redirect_stdout(io.StringIO()):
                self.assertEqual(peers.agree("q1", "flink", collections.Counter(found), collections.Counter(expected)), agree)

    def test_flink_has_every_query(self):
        self.assertEqual({file.stem for file in flink.SCRIPTS.glob("*.sql")}, set(peers.QUERIES))

    def test_a_partial_or_inexact_run_is_refused(self):
        whole = printed()
        for output, message in ((whole.split("q22  flink")[0], "lacks figures of q22"), (whole + "NOT EXACT", "different rows")):
            with self.assertRaisesRegex(ValueError, message):
                chart.with_table(PAGE, chart.read_output(output))


if __name__ == "__main__":
    unittest.main()
