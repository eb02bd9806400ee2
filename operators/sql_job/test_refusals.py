#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the compiler refuses, with which words and at which place. A § in a text stands before that place."""
import random
import re
import unittest

import harness
from test_queries import BY_SHOP, JOB, SOURCES

RANKED = "SELECT * FROM (SELECT item, §ROW_NUMBER() OVER ({}) AS r FROM {}){}"
QUERIES = [
    ("SELECT item FROM sales §LIMIT 3", "LIMIT is not supported"),
    ("SELECT item FROM sales ORDER BY item §UNION SELECT item FROM returns", "UNION after ORDER BY is not supported"),
    ("SELECT item FROM sales §EXCEPT SELECT item FROM returns", "EXCEPT is not supported"),
    ("SELECT item FROM sales §INTERSECT SELECT item FROM returns", "INTERSECT is not supported"),
    ("SELECT qty FROM sales §RIGHT JOIN returns ON sold = back", "RIGHT JOIN of a stream is not supported"),
    ("SELECT qty FROM sales §ANTI JOIN returns USING (item)", "ANTI JOIN is not supported"),
    ("SELECT qty FROM sales s LEFT §SEMI JOIN returns USING (item)", "SEMI JOIN is not supported"),
    ("SELECT qty FROM sales §ASOF LEFT JOIN returns USING (item)", "ASOF JOIN is not supported"),
    ("SELECT qty FROM sales §OUTER JOIN returns USING (item)", "OUTER JOIN without a side is not supported"),
    ("SELECT §item SIMILAR TO '(a' AS x FROM sales", "pattern"),
    ("§SELECT 1 AS n", "SELECT without FROM is not supported"),
    ("SELECT §DISTINCT ON (item) qty FROM sales", "DISTINCT ON is not supported"),
    ("SELECT item FROM sales GROUP BY item, §GROUPING SETS ((qty), ())", "GROUPING SETS is not supported"),
    ("SELECT item FROM sales GROUP BY item, §ROLLUP (qty)", "ROLLUP and CUBE are not supported"),
    ("SELECT transform(item, x §=> x + 1) AS y FROM sales", "a lambda"),
    ("SELECT list_filter(item, §x -> x > 1) AS y FROM sales", "a lambda is not supported"),
    ("SELECT list_filter(item§, lambda x: x > 1) AS y FROM sales", "a lambda is not supported"),
    ("SELECT §* EXCLUDE (qty) FROM sales", "EXCLUDE"),
    ("SELECT item FROM sales §TABLESAMPLE BERNOULLI (10)", "TABLESAMPLE is not supported"),
    ("SELECT qty FROM sales, §LATERAL (SELECT 1 AS n FROM returns)", "LATERAL is not supported"),
    ("SELECT qty FROM TABLE(CUMULATE(TABLE sales, DESCRIPTOR(sold), INTERVAL '1' HOUR§))", "CUMULATE lacks an argument"),
    ("SELECT * FROM sales §MATCH_RECOGNIZE (PARTITION BY shop)", "MATCH_RECOGNIZE is not supported"),
    ("SELECT shop FROM sales §WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY shop", "WINDOW is not supported"),
    ("SELECT qty FROM sales s JOIN returns r §WITHIN 1 HOUR ON s.item = r.item", "WITHIN is not supported"),
    ("SELECT item FROM sales §EMIT CHANGES", "EMIT is not supported"),
    ("SELECT §TUMBLE_START(sold, INTERVAL '2' HOUR) AS t FROM sales GROUP BY TUMBLE(sold, INTERVAL '1' HOUR)", "does not match"),
    ("SELECT §HOP_END(sold, INTERVAL '1' HOUR, INTERVAL '2' HOUR) AS t FROM sales", "needs its window in GROUP BY"),
    ("SELECT 1 AS n FROM sales GROUP BY TUMBLE(sold, INTERVAL '1' HOUR), §TUMBLE(sold, INTERVAL '1' DAY)", "takes one window"),
    ("SELECT * FROM TUMBLE(sales, sold, INTERVAL '1' HOUR, time_zone => §'Europe/Atlantis')", "no zone of that name"),
    ("SELECT * FROM TUMBLE(sales, sold, INTERVAL '1' DAY, time_zone => §'Europe/Ulm')", "time_zone is 'Europe/Ulm'"),
    ("SELECT * FROM TUMBLE(sales, sold, INTERVAL '1' DAY, §'Europe/Berlin')", "a zone as time_zone =>"),
    ("SELECT * FROM TUMBLE(sales, sold, INTERVAL '1' MONTH, §INTERVAL '-1' HOUR)", "cannot be negative"),
    ("SELECT * FROM SESSION(sales, sold, INTERVAL '1' DAY, §INTERVAL '1' HOUR)", "SESSION does not take this argument"),
    ("SELECT * FROM §HOP(sales, sold, INTERVAL '1' MINUTE, INTERVAL '1' DAY)", "at most 1000 steps"),
    ("SELECT * FROM §CUMULATE(sales, sold, INTERVAL '1' SECOND, INTERVAL '1' DAY)", "at most 10080 steps"),
    ("SELECT 1 AS n FROM sales GROUP BY §CUMULATE(sold, INTERVAL '1' HOUR, INTERVAL '1' DAY)", "CUMULATE is not supported"),
    ("SELECT item FROM sales WHERE §item IN (SELECT item FROM returns)", "subquery in an expression is not supported"),
    ("SELECT §(SELECT max(back) FROM returns) AS t FROM sales", "subquery in an expression is not supported"),
    ("SELECT qty * 2 AS qty FROM sales QUALIFY ROW_NUMBER() OVER (PARTITION BY item ORDER BY sold) = 1 AND §qty > 5",
     "is both a result and a column of the input"),
    ("SELECT qty FROM sales §FULL JOIN shops ON name = shop", "FULL JOIN of a stream and a table is not supported"),
    (f"SELECT n FROM shops §JOIN {BY_SHOP} t ON name < shop", "a join needs an equality"),
    (f"SELECT n FROM shops a§, shops b FULL JOIN {BY_SHOP} t ON b.name = shop WHERE a.city = b.city", "a comma before a RIGHT"),
    ("SELECT name FROM shops WHERE §name IN (SELECT shop FROM sales)", "is not supported on a stream"),
    ("SELECT a.name FROM shops a JOIN shops b ON a.name = b.name AND §EXISTS (SELECT 1 FROM shops)", "not supported here"),
    ("SELECT name FROM shops WHERE §(name, city) IN (SELECT name, city FROM shops b)", "(a, b) IN is not supported"),
    ("SELECT name FROM shops WHERE name IN (SELECT name, §city FROM shops b)", "must give one column"),
    ("SELECT name FROM shops WHERE name = §ANY (SELECT name FROM shops b)", "write IN or NOT IN"),
    ("SELECT §(SELECT name FROM shops b WHERE b.city = a.city) AS n FROM shops a", "may give several rows"),
    ("SELECT name FROM shops a WHERE EXISTS (SELECT 1 FROM shops b WHERE §b.city > a.city)", "needs an equality with it"),
    ("SELECT (SELECT count(*) FROM shops b WHERE b.city = a.city AND §b.name > a.name) AS n FROM shops a", "only in equalities"),
    ("SELECT (SELECT max(b.name || §a.name) FROM shops b) AS n FROM shops a", 'cannot read "a.name" of an enclosing query'),
    ("SELECT city FROM shops a GROUP BY city HAVING EXISTS (SELECT 1 FROM shops b WHERE b.name = §a.city)", "before its groups"),
    ("SELECT name FROM shops a WHERE EXISTS (SELECT 1 FROM shops b WHERE b.city = §a.city2)", "no column"),
    ("SELECT (SELECT min(name) FROM shops) AS a, §(SELECT max(name) FROM shops) AS b FROM shops", "another alias"),
    (RANKED.format("ORDER BY n", f"(SELECT shop AS item, n FROM {BY_SHOP})", " WHERE r <= 1001"),
     "a limit of at most 1000 over a table"),
    ("SELECT city FROM §TUMBLE(shops, name, INTERVAL '1' HOUR) GROUP BY window_end, city",
     "window over a table is not supported"),
    ("SELECT item FROM sales UNION ALL §SELECT name FROM shops", "a UNION of a stream and a table is not supported"),
    ("SELECT §mode(item) AS x FROM sales", "aggregate function mode is not supported"),
    ("SELECT string_agg(item, §shop) AS x FROM sales", "separator must be constant"),
    ("SELECT array_agg(DISTINCT item ORDER BY §qty) AS x FROM sales", "only be ordered by themselves"),
    ("SELECT §last(item ORDER BY qty) AS x FROM sales", "max_by(y, x)"),
    ("SELECT §max_by(item) AS x FROM sales", "write max_by(y, x)"),
    ("SELECT count_if(§qty) AS x FROM sales", "write a condition"),
    ("SELECT top(qty, §0) AS x FROM sales", "1 or more"),
    ("SELECT §median(qty) AS n FROM sales", "not supported without a window"),
    ("SELECT §latest(city) AS c FROM shops", "not supported over a table"),
    ("SELECT shop FROM sales GROUP BY §ALL", "list the groups"),
    ("SELECT count(*) AS n FROM sales GROUP BY §item COLLATE NOCASE", "COLLATE is not supported"),
    ("SELECT qty FROM sales s §JOIN returns r ON s.item COLLATE NOCASE = r.item", "join needs an equality"),
    ("SELECT item FROM sales WHERE qty > 0 AND §sold AT TIME ZONE 'Mars/X' > sold", "tzdata has no zone"),
    ("SELECT count(§date_trunc('age', sold)) AS n FROM sales", '"age" is not a unit'),
    ("SELECT LAG(qty, §100001) OVER (ORDER BY sold) AS n FROM sales", "at most 100000 rows"),
    ("SELECT sum(qty) OVER (ORDER BY sold ROWS §100001 PRECEDING) AS n FROM sales", "at most 100000 rows"),
    ('SELECT qty FROM sales JOIN §returns "a b" USING (item)', '"a b" cannot be the name of a node'),
    ('SELECT * FROM (§SELECT DISTINCT item FROM sales) "a b"', '"v_a b_distinct" cannot be the name of a node'),
    ("SELECT §-item AS n FROM sales", "add a CAST"),
    ("SELECT percentile(qty, §95) AS n FROM TUMBLE(sales, sold, INTERVAL '1' HOUR) GROUP BY window_end", "from 0 to 1"),
    ("SELECT sum(qty) OVER (ORDER BY sold, §item RANGE INTERVAL '1' HOUR PRECEDING) AS n FROM sales", "only the time column"),
    ("SELECT LAG(qty) OVER (ORDER BY sold, item) AS a, LAG(qty) OVER (ORDER BY sold, §qty) AS b FROM sales", "times differently"),
    ("SELECT sum(qty) OVER (ORDER BY sold, item) AS a, sum(qty) OVER (ORDER BY §sold) AS b FROM sales", "times differently"),
    ("SELECT LAG(qty) OVER (ORDER BY sold, qty, price, item, shop, §-qty) AS n FROM sales", "one term too many"),
    ("SELECT §LEAD(qty) OVER (ORDER BY sold) AS n FROM sales", "OVER is supported only for"),
    ("SELECT §sum(qty) OVER (ORDER BY sold RANGE 3 PRECEDING) AS n FROM sales", "OVER is supported only for"),
    ("SELECT LAG(qty) OVER (ORDER BY sold) AS a, §LAG(qty) OVER (PARTITION BY shop ORDER BY sold) AS b FROM sales",
     "OVER is supported only for"),
    (RANKED.format("ORDER BY qty", "sales", " WHERE r > 1"), "ROW_NUMBER needs a limit"),
    ("SELECT * FROM §SESSION(sales, sold, INTERVAL '1' HOUR)", "window needs GROUP BY"),
    (RANKED.format("PARTITION BY qty", "sales", " WHERE r = 1"), "ROW_NUMBER needs an order"),
    (RANKED.format("ORDER BY item", "sales", ""), "a limit of at most 1000;"),
    ("SELECT §count(DISTINCT qty) OVER (ORDER BY sold) AS n FROM sales", "without DISTINCT"),
    ("SELECT §sum(qty) FILTER (WHERE qty > 1) OVER (ORDER BY sold) AS n FROM sales", "without FILTER"),
    ("SELECT qty FROM sales §JOIN (SELECT name FROM shops ORDER BY city LIMIT 2) FOR SYSTEM_TIME AS OF sold b ON name = shop",
     "its partition and rank"),
    ("SELECT §RANK() OVER (ORDER BY qty) AS r FROM sales", "RANK is not supported"),
    ("SELECT item FROM sales ORDER BY qty, price, item, shop, §sold LIMIT 1", "one term too many"),
    ("SELECT item FROM sales ORDER BY §tags LIMIT 1", "numbers, times and texts"),
    ("SELECT item FROM sales ORDER BY qty, §2 LIMIT 1", "no column has this position"),
    ("SELECT DISTINCT item FROM sales ORDER BY §qty LIMIT 1", "no column"),
    ("SELECT item FROM sales ORDER BY qty LIMIT §1001", "from 1 to 1000"),
    ("SELECT item FROM sales ORDER BY qty LIMIT 3 §OFFSET 1", "OFFSET is not supported"),
    ("SELECT item FROM sales ORDER BY qty FETCH FIRST 3 ROWS §WITH TIES", "WITH TIES is not supported"),
    ("SELECT sum(qty) OVER §w AS n FROM sales", 'no window "w"'),
    ("SELECT sum(qty) OVER (w ORDER §BY qty) AS n FROM sales WINDOW w AS (ORDER BY sold)", "has decided this already"),
    ("SELECT §sum(qty) OVER (ORDER BY sold RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) AS n FROM sales",
     "OVER is supported only for"),
    ("SELECT window_end FROM TUMBLE((SELECT sold + INTERVAL '1' HOUR AS t FROM sales), §t, INTERVAL '1' HOUR) GROUP BY 1",
     "is not a time column"),
    ("SELECT window_end FROM §HOP(sales, sold, INTERVAL '7' MINUTE, INTERVAL '1' HOUR) GROUP BY 1", "multiple of its step"),
    ("SELECT window_end FROM HOP(sales, sold, INTERVAL '1' DAY, §INTERVAL '1' MONTH) GROUP BY 1", "fixed length"),
    ("SELECT window_end FROM §SESSION(sales PARTITION BY shop, sold, INTERVAL '1' HOUR) GROUP BY 1", "PARTITION BY of SESSION"),
    ("SELECT qty FROM sales§, returns", "join needs an equality"),
    ("SELECT qty FROM sales s §LEFT JOIN returns r ON s.item = r.item AND back > sold",
     "outer join of two streams needs a bound"),
    ("SELECT qty FROM sales §JOIN shops ON shop = name", "write FOR SYSTEM_TIME AS OF"),
    ("SELECT qty FROM sales §JOIN shops FOR SYSTEM_TIME AS OF sold ON shop = city", "must name the whole key"),
    ("SELECT qty FROM sales §JOIN (SELECT name FROM shops WHERE name IN (SELECT city FROM shops)) FOR SYSTEM_TIME AS OF sold s "
     "ON shop = name", "no columns name the rows of this one; GROUP BY"),
    ("SELECT §header('h') AS h FROM shops WHERE name IN (SELECT city FROM shops)", "METADATA FROM 'header.NAME'"),
    ("SELECT name FROM shops a WHERE EXISTS (SELECT 1 FROM shops WHERE name = a.city AND §header('h') > a.name)", "METADATA"),
    ("SELECT qty FROM sales LEFT JOIN shops FOR SYSTEM_TIME AS OF sold ON shop = name AND §qty > 1", "ON of an outer join"),
    ("SELECT qty FROM §sale", 'no source or view "sale"'),
    ("SELECT §s.qyt FROM sales s", 'no column "qyt"'),
    ("SELECT buyer.§town FROM sales", 'no column "town"'),
    ("SELECT §item FROM sales s JOIN returns r ON s.item = r.item", '"item" is ambiguous'),
    ("SELECT §qty + 1 FROM sales", "needs a name"),
    ("SELECT §* FROM sales s JOIN returns r ON s.item = r.item", "two columns have the name"),
    ("SELECT §item, count(*) AS n FROM sales GROUP BY shop", "neither in GROUP BY nor"),
    ("SELECT a FROM (SELECT count(*) AS a FROM sales) JOIN (§SELECT count(*) AS b FROM sales) ON a = b",
     "give the subquery an alias"),
    ("SELECT qty FROM sales s JOIN returns r ON qty = §r.item", "r.item::int"),
    ("SELECT qty + §item AS n FROM sales", "add a CAST"),
    ("SELECT max(§tags->>0) AS n FROM sales", "add a CAST"),
    ("SELECT §uper(item) AS n FROM sales", "the most similar name is upper"),
    ("SELECT §upper(item, 1) AS n FROM sales", "wrong number of arguments"),
    ("SELECT item FROM sales WHERE §count(*) > 1", "cannot stand here"),
    ("SELECT item, §FROM sales", "syntax error"),
    ("SELECT to_char(sold, 'YYYY') AS y FROM sales WHERE sold > §DATE '2024-13-01'", "2024-13-01"),
]
STATEMENTS = [
    ("§DROP VIEW v", "expected SET, or CREATE"),
    ("§INSERT INTO t SELECT * FROM sales", "write CREATE VIEW v AS its query"),
    ("SET §'table.local-time-zone' = 'CET'", "SET time_zone"),
    ("SET §'parallelism.default' = '2'", "leave out a setting of Flink"),
    ("§CREATE TABLE t (a INT) WITH ('connector' = 'jdbc'); INSERT INTO t SELECT 1", "params.upsert"),
    ("§CREATE TABLE t (a INT)", "write CREATE SOURCE t (a INT);"),
    ("§CREATE TABLE t WITH (a = 1) AS SELECT 1", "write CREATE VIEW t AS"),
    ("§SELECT * FROM sales", "only topology try takes a bare SELECT"),
    ("CREATE SOURCE s (a INT) WITH (§'topic' = 'x;y')", "WITH (topics = ARRAY['x', 'y'])"),
    ("CREATE SOURCE s (a AS §a + 1)", 'no column "a"'),
    ("CREATE SOURCE s (a §BYTES)", "cannot be a BLOB"),
    ("CREATE SOURCE s (a INT, b AS a + 1, PRIMARY KEY (§b))", "key does not hold"),
    ("CREATE SOURCE s (a INT, t AS FROM_UNIXTIME(a), WATERMARK FOR §t AS t)", "put TO_TIMESTAMP around"),
    ("CREATE SOURCE s (a DATE, t AS coalesce(a, §now()), WATERMARK FOR t AS t)", "from the present time"),
    ("CREATE SOURCE s (a TEXT, t AS a::date, WATERMARK FOR t AS t) WITH (§timestamp_zone = 'CET')", "does not apply"),
    ("CREATE SINK s FROM shops PARTITION BY §city", "PARTITION BY of a table is not supported"),
    ('CREATE SOURCE §"a.b" (a INT)', "cannot be the name of a node"),
    ("CREATE SOURCE §Sales (a INT)", "is taken"),
    ("CREATE SOURCE s (a INT §METADATA FROM 'leader-epoch')", "METADATA is not supported"),
    ("CREATE SOURCE s (§a INT METADATA FROM 'timestamp', t DATE, WATERMARK FOR t AS t)", "replaces the record's timestamp"),
    ("CREATE SOURCE s (a §INTEGRAL)", "unknown type"),
    ("CREATE SOURCE s (a INT, PRIMARY KEY (§b))", 'no column "b"'),
    ("CREATE SOURCE s (a INT) WITH (topic = 'a', §strat = 'latest')", "start"),
    ("CREATE SINK s FROM sales WITH (topic = §orders)", "single quotes"),
    ("CREATE OPERATOR o (a INT) WITH (use = 'sql', §from = 'nothing')", 'no source or view "nothing"'),
    ("SET §workers = 0", "1 to 64"),
    (f"CREATE VIEW v AS {BY_SHOP}; SET §operators.v_groups.by = 'item'", "SET accepts only"),
    ("SET functions = ARRAY[§'./none.so']", "none.so"),
]


class Refusals(harness.TestCase):
    def setUp(self):
        self.job = self.enterContext(harness.Job(file="job.sql"))

    def check(self, text, code=2):
        self.job.write_file("job.sql", text)
        return self.job.check(code=code)

    def test_each_refusal_has_its_words_and_its_place(self):
        line = SOURCES.count("\n") + 1
        for text, words in [(f"CREATE VIEW v AS {query}", words) for query, words in QUERIES] + STATEMENTS:
            with self.subTest(text):
                said = self.check(f"{SOURCES}{text.replace('§', '')};\nCREATE SINK out FROM sales;")
                self.assertRegex(said, rf"job.sql:{line}:{text.index('§') + 1}: .*{re.escape(words)}")

    def test_each_statement_has_one_error_unless_it_follows_from_another(self):
        said = self.check("\ufeffCREATE SOURCE s (é INT);\nCREATE VIEW a AS SELECT é, x, y FROM s;\n"
                          "CREATE VIEW b AS SELECT * FROM a;\nCREATE VIEW c AS SELECT ';' FROM;\nCREATE SINK out FROM d")
        self.assertEqual(re.findall(r"job.sql:(\d+:\d+):", said), ["2:28", "4:33", "5:22"])
        self.assertIn("^ marks the place: CREATE VIEW a AS SELECT é, ^x, y FROM s;\n", said)

    def test_a_text_that_is_too_long_too_deep_or_no_text_is_refused(self):
        view = SOURCES + "CREATE VIEW v AS "
        withs = ", ".join(f"w{i + 1} AS (SELECT * FROM w{i})" for i in range(3000))
        for text, words in [(view + "-- " + "x" * 300_000, "more than 256 KiB"),
                            (view + "SELECT " + "(" * 100_000, "nested too deeply"),
                            (view + "SELECT * FROM (" * 10_000, "nested too deeply"),
                            (view + "SELECT " + "qty / " * 900 + "1 AS n FROM sales", "nested too deeply"),
                            (view + f"WITH w0 AS (SELECT * FROM sales), {withs} SELECT * FROM w3000", "nested too deeply"),
                            ("CREATE SOURCE s (a " + "ARRAY<" * 10_000, "nested too deeply"),
                            ("SET a = 1;" * 5000, "more than 2000 statements"),
                            (b"SET workers = 1;\n-- \xff\n", "job.sql:2:1: this line is not UTF-8"),
                            (b"\nSET\0", "job.sql:2:1: this line is not UTF-8"),
                            ("", "no statement")]:
            with self.subTest(words):
                self.assertIn(words, self.check(text))

    def test_a_job_with_random_changes_compiles_or_is_refused_with_places(self):
        dice, tokens = random.Random(1), re.findall(r"\w+|'[^']*'|\S", JOB)
        for _ in range(40):
            changed = list(tokens)
            for _ in range(25):
                place = dice.randrange(len(re.findall(r"\w+|'[^']*'|\S", SOURCES)), len(changed))
                changed[place:place + dice.randrange(3)] = dice.sample(tokens, dice.randrange(3))
            self.job.write_file("job.sql", " ".join(changed))
            done = self.job.call("compile", code=None)
            self.assertTrue(done.returncode == 0
                            or (done.returncode == 2 and re.match(r"topology: job.sql:1:\d+: ", done.stderr)),
                            done.stderr)


if __name__ == "__main__":
    unittest.main()
