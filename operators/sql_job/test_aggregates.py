#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Jobs in SQL have the aggregate functions of `aggregate`, with their types."""
import re
import unittest

import harness

SOURCE = "CREATE SOURCE s (id INT {}, n INT, w TEXT, d DOUBLE, t TIMESTAMP, WATERMARK FOR t AS t - INTERVAL '1' MINUTE);"
ROWS = [{"id": 1, "n": 4, "w": "2024-05-01", "d": 0.30000000000000004, "t": "2024-05-01 09:00:00.000002"},
        {"id": 2, "n": 1, "w": "10", "d": 0.3, "t": "2024-05-01 09:00:00.000003"},
        {"id": 3, "n": 4, "t": "2024-05-01 09:00:00.000001"}]
WINDOW = "TUMBLE(s, t, INTERVAL '1' HOUR) GROUP BY window_end"
ARGUMENTS = {"x": "n", "n": "n", "o": "id", "b": "n > 1", "t": "w", "p": "w", "f": "0.5", "c": "2", "s": "'-'"}


class Aggregates(unittest.TestCase):
    def results(self, calls, rest, key=""):
        columns = ", ".join(f"{call} AS c{i}" for i, call in enumerate(calls))
        with harness.Job(file="job.sql") as job:
            job.write_file("job.sql", f"{SOURCE.format(key)} CREATE VIEW v AS SELECT {columns} FROM {rest};")
            [result] = harness.objects(job.call("try", job.write_file("s.jsonl", harness.json_lines(ROWS))).stdout)
        return dict(zip(calls, result["value"].values(), strict=True))

    def test_each_name_gives_one_result_wherever_the_table_allows_it(self):
        table = re.findall(r'\{"([\w ]+)",\s+"\S+",\s+"(\w+)",\s+AGGREGATE_GIVES_(?!ROWS)([^}]*)',
                           (harness.ROOT / "operators/sql_base/aggregate_table.c").read_text())
        self.assertGreater(len(table), 25)
        for rest, key, unfit in (WINDOW, "", "none"), ("s", "", "NEEDS_WINDOW"), ("s", "PRIMARY KEY", "NEEDS"):
            functions = [[f"{name}({', '.join(map(ARGUMENTS.get, letters))}) FILTER (WHERE n = 4)" for name in names.split()]
                         for names, letters, traits in table if unfit not in traits]
            results = self.results([call for calls in functions for call in calls], rest, key)
            self.assertNotIn(None, results.values())
            self.assertEqual(results, {call: results[calls[0]] for calls in functions for call in calls})

    def test_the_types_decide(self):
        expected = {"max_by(id, w)": 1, "min_by(id, d)": 2, "max_by(d, t)": 0.3, "min_by(d, t)": 0.30000000000000004,
                    "max_by(t, id) + INTERVAL '1' DAY": "2024-05-02T09:00:00.000001", "count_if(id > 0) / 2": 1,
                    "bool_and(n > 1)": False, "max_by(n > 1, id)": True, "var_pop(n)": 2, "variance(n) / 2": 1.5,
                    "max_by(id, to_timestamp(t::text))": 2,
                    "array_agg(w ORDER BY n DESC, d NULLS FIRST)": [None, "2024-05-01", "10"],
                    "string_agg(DISTINCT n, ', ''x' ORDER BY n DESC)": "4, 'x1",
                    "listagg(w) WITHIN GROUP (ORDER BY w)": "10,2024-05-01"}
        self.assertEqual(repr(self.results(expected, "s", "PRIMARY KEY")), repr(expected))
        expected |= {"percentile_cont(0.25) WITHIN GROUP (ORDER BY n)": 2.5, "top(d, 1)": [0.30000000000000004],
                     "top(id, 2, n)": [4, 1], "first(id)": 3, "latest(id)": 2, "first_value(id)": 1, "last_value(id)": 3}
        self.assertEqual(repr(self.results(expected, WINDOW)), repr(expected))


if __name__ == "__main__":
    unittest.main()
