#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An aggregate with `by` sends partials through its repartition. Its results, late records, dead letters and warnings
must equal those of the long form, in which whole records pass a repartition of the file.

LEAT_SEEDS (1) and LEAT_RECORDS (200, of each source) make it larger. Some cases run only with several seeds.
"""
import base64
import collections
import json
import os
import random
import re
import unittest

from application_case import Application, ApplicationCase

SEEDS, RECORDS = int(os.environ.get("LEAT_SEEDS", "1")), int(os.environ.get("LEAT_RECORDS", "200"))
HOUR = 3600000
START, SPAN, DISORDER = 1711670400000, 120 * HOUR, 3 * HOUR  # Summer time begins in Berlin on the third day.
STEP = SPAN // RECORDS
MAGIC, LARGEST = b"\xffleat.1", "9" * 29

ANY_ORDER = ["count(*) AS n", "count(price) FILTER (WHERE qty > 2) AS large", "sum(price * qty) AS total", "avg(price) AS mean",
             "min(price) AS low", "max(price) AS high", "stddev(qty) AS spread", "min_text(tag) AS a", "max_text(tag) AS z",
             "first(note) AS opening", "last(record.timestamp) AS closing", "top(price, 3, id) AS dearest"]
MERGEABLE = [*ANY_ORDER, "list(id) AS ids", "set(tag) AS tags", "top(qty, 2) AS most", "first(tag) AS tag"]
ALL = [*MERGEABLE, "earliest(id) AS oldest", "latest(upper(tag)) AS newest"]
FEW = ["count(*) AS n", "sum(price) AS total", "latest(id) AS newest"]  # smaller than most records
# Where disorder exceeds the grace of overlapping windows, their results depend on when the watermark comes.
HOPPING = {"window": "hopping", "size": "12h", "advance": "4h", "grace": "3h", "list_limit": 1000}
SESSION = {"window": "session", "gap": f"{5 * STEP}ms", "grace": "3h", "list_limit": 1000}
TUMBLING = {"window": "tumbling", "size": "6h", "grace": "30m", "list_limit": 1000}

# The records of `one` have one order. `many` has partitions that are a day apart, and `mixed` is a repartition of it.
JOBS = {
    "tumbling": ("one", {**TUMBLING, "columns": ALL, "list_limit": 5}),
    "days": ("one", {"window": "tumbling", "size": "1d", "time_zone": "Europe/Berlin", "columns": ALL, "places": 2}),
    "hopping": ("one", {**HOPPING, "offset": "1h", "columns": MERGEABLE}),
    "cumulating": ("one", {**HOPPING, "window": "cumulating", "offset": "5h", "columns": MERGEABLE}),
    "session": ("one", {**SESSION, "columns": MERGEABLE, "window_key": True}),
    "sums": ("one", {**TUMBLING, "columns": FEW}),
    "ranks": ("one", {**TUMBLING, "columns": ["rank(qty, 2, id) AS most", "count(*) AS n"], "list_limit": 3}),
    "rows_many": ("many", {**HOPPING, "columns": ["row_number(price, 2, id) AS dearest", "top(0 - qty, 1) AS least"]}),
    "tight": ("one", {**HOPPING, "grace": "0ms", "columns": FEW[:1]}),  # Only its late counts are compared.
    "tumbling_many": ("many", {**TUMBLING, "columns": ANY_ORDER}),
    "session_mixed": ("mixed", {**SESSION, "columns": FEW[:2]}),
    "tumbling_mixed": ("mixed", {**TUMBLING, "columns": FEW[:2]}),
    "distinct": ("one", {**TUMBLING, "columns": ["count(DISTINCT tag) AS tags"]})}
UPDATES = {
    "tumbling_update": ("one", {**TUMBLING, "emit": "update", "columns": FEW}),
    "hopping_update": ("one", {**HOPPING, "emit": "update", "columns": FEW[:2]}),
    "session_update": ("one", {**SESSION, "emit": "update", "window_key": True, "columns": FEW[:2]}),
    "ever": ("one", {"columns": [*FEW, "count(note) AS notes"]}),
    "running": ("one", {})}


def make_value(dice, number):
    value = {"id": number, "price": dice.choice((None, "2.5", dice.randrange(-900, 900) / 8, dice.randrange(50))),
             "qty": dice.randrange(1, 5), "tag": dice.choice((None, "", "a,b", "Z", "ä", 'q"')),
             "note": "n" * dice.randrange(700)}
    odd = (None, "{torn", "[1]", "{}", json.dumps({**value, "price": "dear"}), json.dumps({**value, "tag": 7}),
           json.dumps({**value, "price": 1e30}), json.dumps({**value, "note": "n" * 5000}))
    return dice.choice(odd) if dice.random() < 0.1 else json.dumps(value)


def make_records(dice, start, count, partitions=1):
    """No two have the same timestamp. One key has half of them."""
    for number, slot in enumerate(sorted(range(count), key=lambda slot: slot * STEP + dice.randrange(DISORDER))):
        partition = dice.randrange(partitions)
        time = start + slot * STEP + partition % 2 * 24 * HOUR + partition
        too_late = number > 30 and dice.random() < 0.03
        yield {"key": dice.choices(("hot", "a", "b", "c\0", "", None), (50, 25, 15, 6, 2, 2))[0], "partition": partition,
               "timestamp_ms": time - 9 * SPAN * too_late, "value": make_value(dice, number),
               "headers": [{"name": "number", "value": str(number)}]}


def overflowing(time):
    for number, price in enumerate((1, LARGEST[:-1] + "7", 1, 1, -2, LARGEST, 1)):
        yield {"key": "huge", "timestamp_ms": time + number, "value": f'{{"price":{price},"qty":1,"id":"{"i" * 80}"}}'}


def read(app, topic):
    lines = app.run_command("consume", topic, "--until-end", "--format", "json").splitlines()
    return [json.loads(line) for line in lines]


def bytes_of(record):
    return base64.b64decode(record["value_base64"]) if "value_base64" in record else (record["value"] or "").encode()


def topology(jobs, short):
    """All jobs write to one topic, so each result has the name of its job."""
    operators, repartitions = {}, {"mixed": {"from": "many", "partitions": 1}}
    for name, (source, params) in jobs.items():
        named = {**params, "columns": [f"count(*) FILTER (WHERE 0) AS job_{name}", *params["columns"]]} if params else {}
        operators[name] = {"use": "aggregate", "params": named,
                           **({"from": source, "by": "key", "partitions": 1} if short else {"from": f"{name}_by"})}
        if not short:
            repartitions[f"{name}_by"] = {"from": source, "partitions": 1}
    used = {source for source, _ in jobs.values()}
    if "mixed" not in used:
        del repartitions["mixed"]
    return {"application": "t", "state": {"directory": "state", "durability": "fast"},
            "sources": {name: {"topic": name} for name in ("one", "many") if name in used}, "operators": operators,
            "repartitions": repartitions, "sinks": {"out": {"topic": "out", "from": list(jobs)}}}


def results_of(app):
    """The results of each job and key, in order."""
    results = collections.defaultdict(list)
    for record in read(app, "out"):
        named = re.search(r'"job_(\w+)"', record["value"] or "")
        job = named[1] if named else "running" if record["value"] else "tombstones"
        results[job, record["key"]].append((record["value"], record["timestamp_ms"], record["headers"]))
    return {place: rows for place, rows in results.items() if place[0] != "tight"}


def letters_of(app):
    moved = ("leat.error.offset", "leat.error.partition", "leat.error.record", "leat.error.bypass")
    return collections.Counter(json.dumps([record["key"], record["value"], record["timestamp_ms"],
                                           [header for header in record["headers"] if header["name"] not in moved]])
                               for record in read(app, "bad"))


def warnings_of(log):
    """What the nodes warn of, but for what depends on timing. A number that is rounded warns even if it is then late."""
    lines = re.findall(r'(?m)level=warn component=\w+ (node "\w+": .*?)(?:; the latest came.*)?$', log)
    # An expression warns once, of the first doubtful value. With several partitions, timing decides which that is.
    lines = [re.sub(r'^(node "\w+_(?:many|mixed)": columns: ".*?": in .*?), the (?:number|text) .*', r"\1", line)
             for line in lines]
    return {line for line in lines if " so far" not in line and "which counts as" not in line}


class Equal(unittest.TestCase):
    maxDiff = 2000

    def run_form(self, jobs, short, batches, settings):
        app = Application({**topology(jobs, short), **settings}, name="partials")
        self.addCleanup(app.close, keep=False)
        app.run_command("topics", "create", "one", "out", "bad", "--partitions", "1")
        if "many" in batches[0]:
            app.create_topic("many", 3)
        warnings = []
        for batch in batches:
            for topic, records in batch.items():
                app.produce(topic, map(json.dumps, records), "json")
            warnings.append(warnings_of(app.run_to_failure(0, "--until-end", "--close-windows")))
        return app, warnings

    def compare(self, seed, jobs, runs, **settings):
        dice = random.Random(seed)
        first = {"one": [*make_records(dice, START, RECORDS), *overflowing(START + SPAN)]}
        if any(source != "one" for source, _ in jobs.values()):
            first["many"] = list(make_records(dice, START, RECORDS, 3))
        batches = [first, {"one": list(make_records(dice, START + SPAN - DISORDER, RECORDS // 4))}][:runs]
        (short, short_warnings), (long, long_warnings) = (self.run_form(jobs, form, batches, settings) for form in (True, False))
        found, right = results_of(short), results_of(long)
        self.assertEqual({job for job, _ in right} - {"tombstones"}, jobs.keys() - {"tight"})
        for place in sorted(found.keys() | right.keys()):
            self.assertEqual(found.get(place), right.get(place), f"seed {seed}: {place}")
        for short_run, long_run in zip(short_warnings, long_warnings, strict=True):
            self.assertEqual(short_run, long_run, f"seed {seed}")
        self.assertTrue(all(any("late record" in line for line in run) for run in long_warnings), long_warnings)
        if "dead_letter" in settings:
            letters = letters_of(long)
            self.assertEqual(letters_of(short), letters)
            self.assertTrue(any("the sum of" in letter for letter in letters))

    def test_windows_that_close(self):
        for seed in range(SEEDS):
            self.compare(seed, JOBS, 2, on_error="dead_letter", dead_letter="bad", commit={"interval": "4s"})

    def test_updates_in_small_transactions(self):
        for seed in range(SEEDS):
            self.compare(seed, {**UPDATES, "session": JOBS["session"]}, 1, on_error="skip", commit={"records": 20})

    if SEEDS > 1:
        def test_all_jobs_under_each_policy(self):
            for seed in range(SEEDS):
                policy = {"on_error": "skip"} if seed % 2 else {"on_error": "dead_letter", "dead_letter": "bad"}
                self.compare(100 + seed, {**JOBS, **UPDATES}, 2, **policy, workers=1 + seed % 3,
                             commit={"records": (7, 100, 100000)[seed // 2 % 3]})


class Beaten(ApplicationCase):
    """A record that does not count must beat no other, and a beaten one must still count as late."""

    def create_ranking(self, partitions=1, **operators):
        best = {"use": "aggregate", "from": "in", "by": "key", "params": {**TUMBLING, "columns": ["rank(price, 1) AS best"]}}
        self.create(partitions=partitions, application="t", on_error="skip", operators={"best": best, **operators},
                    sinks={"out": {"topic": "out", "from": "best"},
                           **{f"{name}_out": {"topic": "other", "from": name} for name in operators}})
        self.app.create_topic("other", 1)

    def bid(self, *prices, time=START, partition=0):
        self.send(*({"key": "k", "value": json.dumps({"price": price}), "timestamp_ms": time, "partition": partition}
                    for price in prices))

    def best(self):
        return [json.loads(result["value"])["best"] for result in self.results()]

    def test_a_record_that_fails_in_another_node(self):
        picky = {"use": "sql", "from": "in", "params": {"select": "SELECT iif(price = 9, json('{'), 0) AS x FROM record"}}
        self.create_ranking(picky=picky)
        self.bid(1, 9, 5, 3)
        self.assertIn("skipped=1", self.drain("--close-windows"))
        self.assertEqual(self.best(), [5])

    def test_records_that_are_late_after_the_repartition(self):
        self.create_ranking(partitions=2)
        self.bid(4)
        self.bid(2, time=START + 24 * HOUR)
        self.drain()
        self.bid(9, 8, 7, partition=1)
        self.assertRegex(self.drain(), "node=best in=3 out=0 late=3 ")
        self.assertEqual(self.best(), [4])


class Backlog(ApplicationCase):
    """A bad record stops the run, and what came after it stays in the repartition."""
    BAD = {"key": "k", "value": '{"price":"dear","note":"kept"}', "timestamp_ms": START,
           "headers": [{"name": "trace", "value": "t1"}]}

    def stop_with_backlog(self, count, *more, **params):
        self.params = {**TUMBLING, "columns": ["sum(price) AS total"], **params}
        # A list would get a sorter, in front of which all records go whole.
        node = {"use": "aggregate", "from": "in", "by": "key", "order": "arrival", "params": self.params}
        self.create(application="t", operators={"n": node},
                    sinks={"out": {"topic": "out", "from": "n"}}, commit={"interval": "4s"})
        self.send(self.BAD, *({"key": "k", "value": json.dumps({"price": 1, "note": "n" * 50}), "timestamp_ms": START + 1 + n}
                              for n in range(count)), *more)
        self.assertIn("sum needs a number", self.drain(code=1))
        return [bytes_of(record) for record in read(self.app, "t-n_by-repartition")]

    def go_on(self, code=0, **settings):
        self.app.config.update(settings)
        self.app.write()
        return self.drain("--close-windows", code=code)

    def test_it_is_small_and_its_dead_letters_are_whole(self):
        values = self.stop_with_backlog(2000)
        self.assertEqual([value[:8] for value in values], [self.BAD["value"].encode()[:8], MAGIC + b"c", MAGIC + b"c"])
        self.assertEqual([len(value) for value in values[1:]], [12 + 25 * 1311, 12 + 25 * 689])  # The first has 32 KiB.
        copied = {"key": "k", "value_base64": base64.b64encode(values[2]).decode(), "timestamp_ms": START}
        self.send(copied)
        self.app.create_topic("bad", 1)
        self.go_on(on_error="dead_letter", dead_letter="bad")
        self.assertEqual([json.loads(result["value"])["total"] for result in self.results()], [2000])
        letters = {bytes_of(letter): letter["headers"] for letter in read(self.app, "bad")}
        self.assertEqual(letters.keys(), {self.BAD["value"].encode(), values[2]})
        self.assertIn(self.BAD["headers"][0], letters[self.BAD["value"].encode()])
        self.assertIn("internal format", str(letters[values[2]]))

    def test_beaten_items_go_without_their_values(self):
        prices = (5, 9, 4, 5, 7, 5, 7, 6)
        bids = [{"key": "k", "value": json.dumps({"price": price, "id": f"bid {n}"}), "timestamp_ms": START + 1}
                for n, price in enumerate(prices)]
        others = [{"key": "k", "value": '{"price":1,"id":"bid 8"}', "timestamp_ms": START + 6 * HOUR},
                  {"key": "j", "value": '{"price":1,"id":"bid 9"}', "timestamp_ms": START + 6 * HOUR}]
        values = self.stop_with_backlog(0, *bids, *others, columns=["sum(price) AS total", "rank(price, 2, id) AS best"])
        self.assertEqual(b"".join(re.findall(rb'"bid (\d)"', b"".join(values))), b"0134689")
        self.go_on(on_error="skip")
        rows = [json.loads(result["value"]) for result in self.results()]
        self.assertEqual([(row["best"], row["rank"], row["total"]) for row in rows],
                         [("bid 1", 1, 48), ("bid 4", 2, 48), ("bid 6", 2, 48), ("bid 9", 1, 1), ("bid 8", 1, 1)])

    def test_other_columns_stop_the_run_and_other_emit_does_not(self):
        self.stop_with_backlog(2)
        self.params["columns"] = ["max(price) AS total"]
        self.assertRegex(self.go_on(code=2, on_error="skip"), "its parameters changed.*Nothing was processed")
        self.params.update(columns=["sum(price) AS total"], emit="update")
        self.go_on()
        self.assertEqual([(json.loads(result["value"])["total"], result["timestamp_ms"]) for result in self.results()],
                         [(1, START + 1), (2, START + 2)])

    if SEEDS > 1:
        def test_updates_are_reduced_one_by_one(self):
            self.assertEqual([(value[:8], len(value)) for value in self.stop_with_backlog(2, emit="update")[1:]],
                             [(MAGIC + b"s", 12 + 25)] * 2)

        def test_records_go_whole_if_a_list_may_outgrow_the_store(self):
            columns = ["sum(price) AS total", "list(note) AS notes"]
            values = self.stop_with_backlog(2, columns=columns, list_limit=1000000)
            self.assertEqual([value[:1] for value in values], [b"{"] * 3)
            large, small = ({"key": "k", "value": json.dumps({"note": "n" * size}), "timestamp_ms": START} for size in (20000, 1))
            self.assertEqual([value[:1] for value in self.stop_with_backlog(1, large, small, columns=columns)],
                             [b"{", MAGIC[:1], b"{", b"{"])


if __name__ == "__main__":
    unittest.main()
