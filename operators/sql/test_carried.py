#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""test_carried.py [SEED [PAIRS]]: random JSON values pass every path that only carries a value, and PAIRS random pairs of
paths. Each must come back with its kind and its digits, and without a warning. PAIRS 0 stands for all."""

import itertools
import json
import random
import re
import sys
import unittest

import harness

SEED = int(sys.argv[1]) if len(sys.argv) > 1 else 1
PAIRS = int(sys.argv[2]) if len(sys.argv) > 2 else 120

# `@` is the value, and `#` a number that keeps the names of nested paths apart.
PATHS = [
    "@",
    "coalesce(@, NULL)",
    "coalesce(absent, @)",
    "CASE WHEN n >= 0 THEN @ ELSE 0 END",
    "CASE n WHEN -1 THEN 'x' ELSE @ END",
    "iif(json_valid('1'), @, 1.5)",
    "nullif(@, 'never')",
    "greatest(@, NULL)",
    "(SELECT @)",
    "(SELECT c# FROM (SELECT @ AS c#))",
    "(SELECT * FROM (SELECT DISTINCT @ AS c#) ORDER BY 1)",
    "(WITH t# AS MATERIALIZED (SELECT @ AS c#, 1 AS d#) SELECT c# FROM t# ORDER BY d#)",
    "(WITH t#(c#) AS (VALUES (@)) SELECT c# FROM t# GROUP BY c#)",
    "(SELECT c# FROM (SELECT @ AS c#, 1 AS d# UNION ALL SELECT 'other', 2) ORDER BY d# LIMIT 1)",
    "(SELECT @ AS c# UNION SELECT NULL ORDER BY c# DESC LIMIT 1)",
    "(WITH RECURSIVE t#(c#, d#) AS (SELECT @, 0 UNION ALL SELECT c#, d# + 1 FROM t# WHERE d# < 1) SELECT c# FROM t# WHERE d#)",
    "(SELECT max(c#) FROM (SELECT @ AS c#))",
    "(SELECT first_value(c#) OVER (ORDER BY d#) FROM (SELECT @ AS c#, 1 AS d#))",
    "(SELECT lag(0, 1, c#) OVER () FROM (SELECT @ AS c#))",
    "(SELECT e#.value FROM json_each(json_array(@)) e#)",
    "(SELECT e#.value FROM json_each(json_object('a', json_array(@)), '$.a') e# ORDER BY e#.key)",
    "(SELECT e#.value FROM json_tree(json_object('a', 1, 'b', @)) e# WHERE e#.fullkey = '$.b')",
    "(SELECT i# FROM UNNEST(ARRAY[@]) AS i#)",
    "(SELECT i#.a FROM UNNEST(ARRAY[STRUCT(a := @)]) AS i# ORDER BY i#.a)",
    "(SELECT i# FROM UNNEST(ARRAY[0, @]) WITH ORDINALITY AS t#(i#, p#) WHERE p# = 2)",
    "(SELECT i# FROM UNNEST(json_build_object('a', @)) AS t#(k#, i#))",
    "(json_set('{}', '$.a', @))['a']",
    "(json_insert('[]', '$[0]', @))[0]",
    "(ARRAY[to_json(@)])[1]",
    "(SELECT json_group_array(c#) FROM (SELECT @ AS c#))[0]",
    "(SELECT json_group_object('a', c#) FROM (SELECT @ AS c#, 1 AS d#) GROUP BY d#)['a']",
    "(SELECT array_agg(c# ORDER BY d# DESC) FROM (SELECT 0 AS c#, 1 AS d# UNION ALL SELECT @, 2))[1]",
]
# Each of these has the value leave the job in another way.
ENDS = {
    "field": lambda sql: {"use": "sql", "params": {"select": f"SELECT {sql} AS r FROM record"}},
    "join": lambda sql: {"use": "sql", "params": {"select": f"SELECT {sql} AS r FROM record, (SELECT 1)"}},
    "star": lambda sql: {"use": "sql", "params": {"select": f"SELECT * FROM (SELECT {sql} AS r FROM record LIMIT 1)"}},
    "built": lambda sql: {"use": "sql", "params": {"select": f"SELECT json_object('r', {sql}) AS value FROM record"}},
    "state": lambda sql: keyed(f"CASE WHEN again THEN state ELSE {sql} END", "state"),
    "before": lambda sql: keyed(f"CASE WHEN again THEN 0 ELSE {sql} END", "before"),
    "in_state": lambda sql: keyed(f"json_object('v', {sql})", "before.v"),
    "first": lambda sql: {"use": "aggregate", "having": "n = 2", "select": "r",
                          "params": {"columns": [f"first(({sql})) AS r", "count(*) AS n"]}},
    "last": lambda sql: {"use": "aggregate", "params": {"columns": [f"last(({sql})) AS r"]}},
    "list": lambda sql: {"use": "aggregate", "select": "l[0] AS r", "params": {"columns": [f"list(({sql})) AS l"]}},
}
NUMBERS = ["0", "1", "-0", "1.0", "1.10", "0.1", "-0.0", "1e3", "1E+2", "1.5e-7", "0.00001", "21.299999237060547",
           "1696411200.654321", "9223372036854775807", "9223372036854775808", "18446744073709551615", "1e400",
           "-123456789012345678901234567890", "123456789012345.6"]
TEXTS = ["", "a", "1.10", "12", "12e3", "true", "null", "[1]", ' {"a": 1}', '"q"', "2024-05-01", "é\n\\", "\xff", "\0t1"]
ARROWS = ["record.value->>'v'", "json_extract(record.value, '$.v')"]
ID = "18446744073709551615"
# `@` is that id, and `%` the one before it. Each of the first statements gives 2, and each of the others fails.
BOTH = "(SELECT @ AS x FROM record UNION ALL SELECT % FROM record)"
COMPARED = [
    *(f"SELECT 2 AS r FROM record WHERE {test}" for test in (
        "@ > %", f"% <> {ID}", f"% NOT IN (1, {ID})", "@ NOT BETWEEN % AND %", "CASE @ WHEN % THEN 0 ELSE 1 END",
        "@ NOT IN (SELECT %)", "nullif(@, %) IS NOT NULL", "greatest(%, @) = @", "least(%, @) = %",
        f"(SELECT @)::text = '{ID}'")),
    f"SELECT count(DISTINCT x) AS r FROM {BOTH}",
    f"SELECT count(*) AS r FROM (SELECT x FROM {BOTH} GROUP BY x)",
    f"SELECT count(*) AS r FROM {BOTH} a JOIN {BOTH} b ON a.x = b.x",
    f"SELECT sum(n) AS r FROM (SELECT count(*) OVER (PARTITION BY x) AS n FROM {BOTH})",
    "SELECT count(*) AS r FROM (SELECT @ AS x FROM record UNION SELECT % FROM record)",
]
# Each of these has the id as its key.
KEYS = [text for call in ("coalesce", "nullif", "greatest", "least") for text in (
    f"SELECT x || '' AS key FROM (SELECT {call}(@, NULL) AS x FROM record)",
    f"SELECT {call}(x, NULL) || '' AS key FROM (SELECT @ AS x FROM record)",
    f"SELECT (SELECT {call}(@, NULL) FROM (SELECT 1), (SELECT 2)) || '' AS key FROM record")]
ROUNDED = [
    f"SELECT x FROM {BOTH} a JOIN {BOTH} b USING (x)",
    f"SELECT x FROM {BOTH} a NATURAL JOIN {BOTH} b",
    f"SELECT rank() OVER (ORDER BY x) AS r FROM {BOTH}",
    "SELECT x FROM (SELECT (@) COLLATE NOCASE AS x FROM record)",
    "SELECT 1 AS r FROM record WHERE (@, 1) = (%, 1)",
    "SELECT 1 AS r FROM record WHERE @ IN (SELECT % UNION SELECT 1)",
]


def keyed(state, result):
    return {"use": "sql_keyed", "params": {"state": state, "select": f"SELECT {result} AS r FROM record WHERE again"}}


def draw(dice, depth=0):
    """Returns the text of a JSON value."""
    kind = dice.randrange(6 if depth < 2 else 4)
    if kind == 0:
        digits = "".join(dice.choices("0123456789", k=dice.randint(1, 20)))
        return f"{dice.choice(['', '-'])}{dice.randrange(10 ** dice.randint(1, 22))}{dice.choice(['', '.' + digits])}"
    if kind < 4:
        return [dice.choice(NUMBERS), json.dumps(dice.choice(TEXTS)), dice.choice(["true", "false", "null"])][kind - 1]
    items = [draw(dice, depth + 1) for _ in range(dice.randrange(4))]
    return f"[{', '.join(items)}]" if kind == 4 else "{" + ", ".join(f'"k {i}": {item}' for i, item in enumerate(items)) + "}"


def exactly(text):
    """Reads JSON so that true differs from 1, and 1.10 from 1.1."""
    return json.loads(text, parse_int=lambda digits: (digits,), parse_float=lambda digits: (digits,))


def compose(*paths):
    sql = "v"
    for number, path in enumerate(paths):
        sql = path.replace("#", str(number)).replace("@", sql)
    return sql


class Carried(harness.TestCase):
    def results(self, nodes, values):
        """Returns the last value that each node gives for each key."""
        self.job.write({"application": "t", "sources": {"in": {"topic": "in"}},
                        "operators": {name: {"from": "in", **node} for name, node in nodes.items()},
                        "sinks": {f"to_{name}": {"topic": name, "from": name} for name in nodes}})
        done = self.job.call("try", self.job.write_file("in.jsonl", "".join(values)), "--output", "json", "--key", "n")
        self.assertNotIn("level=warn", done.stderr)
        return {(row["node"].removeprefix("to_"), row["key"]): row["value"] for row in map(exactly, done.stdout.split("\n")[:-1])}

    def expect_back(self, cases, values):
        records = [f'{{"v": {value}, "n": {key}, "absent": null, "again": {again}}}\n'
                   for again in ("false", "true") for key, value in enumerate(values)]
        results = self.results({f"n{i}": ENDS[end](sql) for i, (end, sql) in enumerate(cases)}, records)
        wrong = [f"{end}: {sql} of {value} gives {results.get((f'n{i}', str(key)))}"
                 for i, (end, sql) in enumerate(cases) for key, value in enumerate(values)
                 if results.get((f"n{i}", str(key))) != {"r": exactly(value)}]
        self.assertEqual(len(wrong), 0, "\n" + "\n".join(wrong[:: 1 + len(wrong) // 20]))

    def test_each_path_and_each_end_gives_each_value_back(self):
        values = [*NUMBERS, *map(json.dumps, TEXTS), "true", "false", "null", "[]", '{"a": [1.50, true]}']
        self.expect_back([("field", compose(path)) for path in PATHS] + [(end, "coalesce(v, NULL)") for end in ENDS]
                         + [(end, "v") for end in ENDS], values)

    def test_pairs_of_paths_give_random_values_back(self):
        dice, pairs = random.Random(SEED), list(itertools.product(PATHS, PATHS))
        texts = [compose(*pair) for pair in dice.sample(pairs, PAIRS or len(pairs))]
        # A column of `aggregate` cannot have one square bracket within another.
        cases = [(dice.choice(list(ENDS)[: -3 if "[" in sql else None]), sql) for sql in texts]
        for start in range(0, len(cases), 60):
            self.expect_back(cases[start : start + 60], [draw(dice) for _ in range(30)])

    def test_each_path_keeps_the_digits_of_an_arrow_and_of_a_literal(self):
        for origin in ARROWS:
            self.expect_back([("field", compose(origin, path)) for path in PATHS] + [(end, origin) for end in ENDS], NUMBERS)
        self.expect_back([("field", compose(ID, path)) for path in PATHS], [ID])

    def test_a_key_from_a_subquery_keeps_the_bytes_that_stored_state_has(self):
        nodes = {f"n{i}": {"use": "sql", "params": {"select": f"SELECT x AS key FROM (SELECT {origin} AS x FROM record), record"}}
                 for i, origin in enumerate(ARROWS)}
        self.assertEqual(sorted(self.results(nodes, ['{"n": 1, "v": 1.10}\n'])), [("n0", "1.1"), ("n1", "1.10")])

    def test_long_ids_keep_their_digits_or_fail_the_record(self):
        record = self.job.write_file("in.jsonl", f'{{"v": {ID}, "w": {int(ID) - 1}}}\n')
        for origin in ["value.v", *ARROWS]:
            texts = [text.replace("@", origin).replace("%", re.sub(r"\bv\b", "w", origin)) for text in COMPARED + KEYS + ROUNDED]
            self.job.write({"application": "t", "sources": {"in": {"topic": "in"}},
                            "operators": {f"n{i}": {"from": "in", "use": "sql", "on_error": "skip", "params": {"select": text}}
                                          for i, text in enumerate(texts)},
                            "sinks": {f"to_{i}": {"topic": f"n{i}", "from": f"n{i}"} for i in range(len(texts))}})
            done = self.job.call("try", record, "--output", "json")
            rows = {int(re.search(r"\d+", row["node"])[0]): row for row in map(json.loads, done.stdout.splitlines())}
            self.assertEqual([rows[i]["value"] for i in range(len(COMPARED))], [{"r": 2}] * len(COMPARED))
            self.assertEqual([rows[len(COMPARED) + i]["key"] for i in range(len(KEYS))], [ID] * len(KEYS))
            self.assertEqual([texts[i] for i in rows if i >= len(COMPARED + KEYS)], [])
            self.assertIn("would lose digits", done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
