#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Jobs in the short form under SIGKILL: each column of `aggregate` in each kind of window, a table with retraction,
one whose results are refused at times, `history` of `join_table`, and a regrouped `join_streams`. The streams have no
keys and lie shuffled in four partitions.
What comes out must equal what SQLite computes from all input at once.

    tests/crash/jobs.py [--seed N] [--records N] [--kills N] [--broker kafka | kafka:HOST:PORT]
"""
import argparse
import collections
import json
import math
import random
import sqlite3
import statistics
import sys

sys.dont_write_bytecode = True  # the clone stays as it is
from application import Application, Kafka, expect

PARTITIONS, START = 4, 1781200000000
STEP, GRACE, SIZE, ADVANCE, GAP, NEAR = 100, 20000, 30000, 10000, 1500, 300  # ms

# Each column as Leat takes it and as SQLite does. `nth` ranks the records of a window for top.
TOP = "json_array(" + ", ".join(f"max({{0}}) FILTER (WHERE nth = {n} AND price NOTNULL)" for n in (1, 2, 3)) + ")"
RETRACTABLE = {
    "n": ("count(*)", "count(*)"),
    "total": ("sum(price * qty)", "sum(price * qty)"),
    "large": ("count(price) FILTER (WHERE qty > 2)", "count(price) FILTER (WHERE qty > 2)"),
    "mean": ("avg(price)", "avg(price)"),
    "spread": ("stddev(price)", "stddev(price)"),
    "shop": ("shop.id", "shop")}
MERGEABLE = {
    **RETRACTABLE,
    "tags": ("set(tag)", "json_group_array(DISTINCT tag) FILTER (WHERE tag NOTNULL)"),
    "least": ("min_text(tag)", "min(tag)"),
    "most": ("max_text(tag)", "max(tag)"),
    "prices": ("top(price, 3)", TOP.format("price")),
    "dearest": ("top(price, 3, id)", TOP.format("id"))}
DISTINCT = {"users": ("count(DISTINCT user)", "count(DISTINCT user)"),
            "others": ("count(DISTINCT id % 50) FILTER (WHERE qty = 1)", "count(DISTINCT id % 50) FILTER (WHERE qty = 1)")}
# Only the records of one source partition arrive in a known order, which is that of their ids.
BY_ARRIVAL = {"earliest": ("earliest(id) FILTER (WHERE part = 0)", "min(id) FILTER (WHERE part = 0)"),
              "latest": ("latest(id) FILTER (WHERE part = 0)", "max(id) FILTER (WHERE part = 0)")}

# The parameters of each kind of window, and a query that puts the sales into such windows.
WINDOWS = {
    "none": ({}, "SELECT *, NULL AS window_start, NULL AS window_end FROM sales"),
    "tumbling": ({"size": f"{SIZE}ms"},
                 f"SELECT *, time - time % {SIZE} AS window_start, time - time % {SIZE} + {SIZE} AS window_end FROM sales"),
    "hopping": ({"size": f"{SIZE}ms", "advance": f"{ADVANCE}ms"},
                f"""SELECT sales.*, time - time % {ADVANCE} - back.value AS window_start,
                           time - time % {ADVANCE} - back.value + {SIZE} AS window_end
                    FROM sales, json_each('{list(range(0, SIZE, ADVANCE))}') AS back"""),
    "session": ({"gap": f"{GAP}ms"},
                f"""SELECT *, min(time) OVER one AS window_start, max(time) OVER one + 1 AS window_end FROM (
                        SELECT *, total(begins) OVER (PARTITION BY shop ORDER BY time) AS session FROM (
                            SELECT *, time - lag(time) OVER (PARTITION BY shop ORDER BY time) > {GAP} AS begins FROM sales))
                    WINDOW one AS (PARTITION BY shop, session)""")}
HAVING = "n % 4 < 2"  # It passes twice and fails twice in turn.
# Three things refuse results of the node `guarded`: `select` those of three rows, the sum of HUGE those of five or more,
# and the broker the first of the shop FULL, for its size. That shop gets four rows and the next one six, so each happens.
HUGE, FULL, REFUSED = 2 * 10**28, 100, "n = 3 OR n >= 5"
GUARDED = {name: RETRACTABLE[name] for name in ("n", "total", "shop")}
GUARD = ["iif(n = 3, x'00', n) AS n", "total", "shop", f'zeroblob(iif(n = 1 AND shop = {FULL}, 2000000, 0)) AS "header.pad"']
# `combined` is `close` without count(DISTINCT x), so that the repartition takes partials.
AGGREGATES = [("none", "update")] + [(kind, emit) for kind in list(WINDOWS)[1:] for emit in ("close", "combined", "update")]

JOINS = {
    "priced": ({"use": "join_table", "from": {"left": "orders", "right": "versions"}, "by": {"left": "article", "right": "key"},
                "select": "left.id AS one, right.id AS other", "params": {"type": "left", "history": f"{2 * GRACE}ms"}},
               """SELECT id, (SELECT iif(deleted, NULL, id) FROM versions WHERE article = orders.article AND time <= orders.time
                              ORDER BY time DESC, id DESC LIMIT 1) FROM orders"""),
    "paired": ({"use": "join_streams", "from": {"left": "sales", "right": "visits"},
                "by": {"left": ["shop.id", "qty"], "right": ["shop", "qty"]}, "select": "left.id AS one, right.id AS other",
                "params": {"type": "left", "before": f"{NEAR}ms", "after": f"{NEAR}ms", "grace": f"{GRACE}ms"}},
               f"""SELECT sales.id, visits.id FROM sales LEFT JOIN visits ON visits.shop = sales.shop AND visits.qty = sales.qty
                   AND visits.time BETWEEN sales.time - {NEAR} AND sales.time + {NEAR}""")}
SCHEMA = """
    CREATE TABLE sales(id, part, time, shop, price, qty, user, tag);
    CREATE TABLE stock(id, part, time, shop, price, qty, item, deleted);
    CREATE TABLE visits(id, part, time, shop, qty);
    CREATE TABLE orders(id, part, time, article);
    CREATE TABLE versions(id, part, time, article, deleted);
    CREATE INDEX visit_times ON visits(shop, qty, time);
    CREATE INDEX version_times ON versions(article, time);
    CREATE VIEW changes AS SELECT *, iif(deleted OR qty = 4, NULL, coalesce(shop, 'null')) AS zone FROM stock;"""
PRESENT = "SELECT *, NULL AS window_start FROM changes WHERE zone NOTNULL AND id IN (SELECT max(id) FROM stock GROUP BY item)"
KEYS = {"stock": "item", "versions": "article"}  # The other sources have none.


def columns_of(kind, emit):
    return {**MERGEABLE, **({} if emit == "combined" or (kind, emit) == ("hopping", "update") else DISTINCT),
            **(BY_ARRIVAL if kind in ("none", "tumbling") else {})}


def operators():
    def aggregate(source, columns, params, **keys):
        return {"use": "aggregate", "from": source, "by": "shop.id", **keys,
                "params": {"columns": [f"{text} AS {name}" for name, (text, _) in columns.items()], **params}}
    nodes = {name: node for name, (node, _) in JOINS.items()}
    nodes["stocked"] = aggregate("stock", RETRACTABLE, {}, table=True, where="qty != 4")
    nodes["guarded"] = aggregate("stock", {**GUARDED, "huge": (f"sum(('{HUGE}'))", None)}, {}, table=True, where="qty != 4",
                                 select=GUARD)
    for kind, emit in AGGREGATES:
        window = {"window": kind, "emit": emit.replace("combined", "close"), "grace": f"{GRACE}ms", "window_key": True,
                  **WINDOWS[kind][0]}
        nodes[f"{kind}_{emit}"] = aggregate("sales", columns_of(kind, emit), {} if kind == "none" else window,
                                            **({"having": HAVING} if emit == "update" else {}))
    return nodes


# ---- The input ----

def make(dice, count):
    """The rows of each source, in the order of writing. No two sales have the same time, and none is late."""
    def shuffled():
        times = sorted((START + n * STEP for n in range(count)), key=lambda time: time + dice.randrange(GRACE))
        return [{"id": n, "part": dice.randrange(PARTITIONS), "time": time} for n, time in enumerate(times)]

    def sometimes(value):
        return None if dice.random() < 0.1 else value

    def goods(shops):
        return {"shop": sometimes(dice.randrange(shops)), "price": sometimes(dice.randrange(-20, 60) / 4),
                "qty": dice.randrange(1, 5)}

    def version(n):
        article = dice.randrange(20)
        return {"id": n, "part": article % PARTITIONS, "time": START + n // 2 * 8 * STEP, "article": f"a{article}",
                "deleted": dice.random() < 0.1}
    return {
        "sales": [{**row, **goods(8), "user": sometimes(dice.choice((int, float, str))(dice.randrange(12))),
                   "tag": sometimes(dice.choice(("", "a", "a b", "Z", "ä", 'q"', "10", "9")))} for row in shuffled()],
        "stock": [{**row, **goods(40), "item": f"i{dice.randrange(100)}", "deleted": dice.random() < 0.2} for row in shuffled()]
        + [{"id": count + n, "part": 0, "time": START, "shop": FULL + (n >= 4), "price": n, "qty": 1, "item": f"f{n}",
            "deleted": False} for n in range(10)],
        "visits": [{**row, "shop": sometimes(dice.randrange(8)), "qty": dice.randrange(1, 5)} for row in shuffled()],
        "orders": [{**row, "article": sometimes(f"a{dice.randrange(22)}")} for row in shuffled()],
        "versions": [version(n) for n in range(count // 4)]}


def line_of(dice, source, row):
    value = {**row, "shop": {"id": row["shop"]}} if source in ("sales", "stock") else row
    return json.dumps({"timestamp_ms": row["time"], "key": row.get(KEYS.get(source)),
                       "value": None if row.get("deleted") else json.dumps(value, ensure_ascii=dice.random() < 0.5),
                       **({} if source == "stock" else {"partition": row["part"]})})


# ---- The batch computation ----

class Deviation(list):
    def step(self, number):
        self.extend([] if number is None else [number])

    def finalize(self):
        return statistics.stdev(self) if len(self) > 1 else None


def load(sources):
    database = sqlite3.connect(":memory:")
    database.row_factory = sqlite3.Row
    database.create_aggregate("stddev", 1, Deviation)
    database.executescript(SCHEMA)
    for name, rows in sources.items():
        database.executemany(f"INSERT INTO {name}({', '.join(rows[0])}) VALUES (:{', :'.join(rows[0])})", rows)
    return database


def batch(database, columns, rows, windowed=False, having="1"):
    """The result of each key."""
    select = ", ".join(f"{sql} AS {name}" for name, (_, sql) in columns.items())
    results = {}
    for row in map(dict, database.execute(f"""
            SELECT * FROM (SELECT {"window_start, window_end," * windowed} {select} FROM (
                SELECT *, row_number() OVER (PARTITION BY shop, window_start ORDER BY price DESC, time) AS nth FROM ({rows}))
            GROUP BY shop, window_start) WHERE {having}""")):
        for name in row.keys() & {"tags", "prices", "dearest"}:
            row[name] = [item for item in json.loads(row[name]) if item is not None] or None
        results[json.dumps(row["shop"]) + (f"@{row['window_start']}" if windowed else "")] = row
    return results


def same(name, found, right):
    if name in ("mean", "spread") and None not in (found, right):
        return math.isclose(found, right, rel_tol=0, abs_tol=0.51e-9)  # Leat rounds to nine places.
    return sorted(found or []) == sorted(right or []) if name == "tags" else found == right


def compare(node, records, right, strict=True):
    """The table that the records leave. With `strict`, a tombstone must have a row to delete."""
    table = {}
    for *_, key, value in records:
        expect(value is not None or key in table or not strict, f"{node}: a tombstone for {key}, which has no row")
        table.pop(key, None)
        table.update({} if value is None else {key: json.loads(value)})
    expect(right and table.keys() == right.keys(), f"{node}: the keys differ in {sorted(table.keys() ^ right.keys())[:5]}")
    for key, row in right.items():
        expect(list(table[key]) == list(row) and all(same(name, table[key][name], row[name]) for name in row),
               f"{node}: {key} is {table[key]}, not {row}")


def check_guarded(application, database, records, touched):
    """Each change gives a result or a dead letter, and counts in its group either way."""
    letters = application.run_command("consume", application.topic("letters"), "--until-end", "--format", "json").splitlines()
    expect(len(records) + len(letters) == touched,
           f"guarded: {len(records)} results and {len(letters)} letters for {touched} changes")
    for reason in ("BLOB", "digits", "bytes"):
        expect(any(reason in letter for letter in letters), f"guarded: no dead letter says {reason}")
    stale = batch(database, GUARDED, PRESENT, having=REFUSED)
    compare("guarded", [record for record in records if record[2] not in stale],
            batch(database, GUARDED, PRESENT, having=f"NOT ({REFUSED})"), strict=False)


def check(application, database):
    found = {name: application.consume(application.topic(name)) for name in operators()}
    for kind, emit in AGGREGATES:
        node = f"{kind}_{emit}"
        right = batch(database, columns_of(kind, emit), WINDOWS[kind][1], kind != "none", HAVING if emit == "update" else "1")
        compare(node, found[node], right, strict=kind != "session")
        expect(emit == "update" or len(found[node]) == len(right), f"{node}: a window came twice")
    compare("stocked", found["stocked"], batch(database, RETRACTABLE, PRESENT))
    [touched] = database.execute("""SELECT count(zone) + count(nullif(old, zone)) FROM (
        SELECT zone, lag(zone) OVER (PARTITION BY item ORDER BY id) AS old FROM changes)""").fetchone()
    expect(len(found["stocked"]) == touched, f"stocked: {len(found['stocked'])} results for {touched} touched groups")
    check_guarded(application, database, found["guarded"], touched)
    for node, (_, sql) in JOINS.items():
        right = collections.Counter(map(tuple, database.execute(sql)))
        pairs = collections.Counter(tuple(json.loads(value).values()) for *_, value in found[node])
        expect(pairs == right, f"{node}: missing {list(right - pairs)[:5]}, too many {list(pairs - right)[:5]}")
    return {name: len(records) for name, records in found.items()}


def run(options, broker):
    dice = random.Random(options.seed)
    sources = make(dice, options.records)
    application, exact = Application({"operators": operators(), "commit": {"records": 200}}, broker, "jobs"), False
    try:
        application.config["sources"] = {name: {"topic": application.topic(name)} for name in sources}
        application.config["sinks"] = {f"{name}_out": {"topic": application.topic(name), "from": name} for name in operators()}
        application.config.update(on_error="dead_letter", dead_letter=application.topic("letters"))
        application.write()
        application.run_command("topics", "create", *map(application.topic, [*sources, *operators(), "letters"]),
                                "--partitions", str(PARTITIONS), "--set", "retention.ms=-1")
        for name, rows in sources.items():
            application.produce(application.topic(name), (line_of(dice, name, row) for row in rows), "json")
        kills = application.drain_killed(dice, options.kills, "--close-windows",
                                         "--set", f"broker.session_timeout={options.session}s", names=options.instances)
        application.check_sanitizers()
        print(f"seed {options.seed}, {kills} kills, all equal: {check(application, load(sources))}")
        exact = True
        return kills
    finally:
        application.close(keep=not exact)
        if not exact:
            print(f"see {application.directory}", file=sys.stderr)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--records", type=int, default=20000, help="of each stream")
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--instances", default="abc", help="their names, a letter each")
    parser.add_argument("--session", type=int, default=10, help="broker.session_timeout in seconds")
    parser.add_argument("--broker", default="local", help="`kafka` starts a Kafka of its own")
    options = parser.parse_args()
    kafka = Kafka() if options.broker == "kafka" else None
    try:
        # A short run can end before the first kill. Each run is compared all the same.
        runs = (run(options, kafka.spec if kafka else options.broker) for _ in range(3))
        expect(any(kills > 0 or options.kills == 0 for kills in runs), "it ended before the first kill; raise --records")
    finally:
        if kafka:
            kafka.close()


if __name__ == "__main__":
    main()
