#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a case for every row of the table of equivalents in docs/guides/from-kafka-streams.md.

A case names its row by a term of the left cell and quotes the right cell. The expected records follow from what the
operation means; none was copied from a run. A row without a case fails, and so does a quote that the row has lost.
"""
import concurrent.futures
import contextlib
import dataclasses
import re
import sqlite3
import sys

from harness import BUILD, ROOT, Job, out, text_of, to

PAGE = (ROOT / "docs" / "guides" / "from-kafka-streams.md").read_text(encoding="utf-8")


@dataclasses.dataclass
class Case:
    term: str
    quote: str
    operators: dict
    steps: list  # Topics that are sent to become sources, and an expected topic is a sink of the node of that name.
    more: dict = dataclasses.field(default_factory=dict)  # Further keys of the topology file.
    partitions: int = 0  # If set, the case runs on the embedded broker, and of a table the last value of each key is compared.
    commands: tuple = ()  # Pairs of a command that follows the run and a pattern for what it prints.
    balances: tuple = ()  # The rows that the database must hold after the run.


def node(use, source, **params):
    return {"use": use, "from": source, "params": params}


def sql(source, columns, rest=""):
    return node("sql", source, select=f"SELECT {columns} FROM record {rest}")


def keyed(operator, **keys):
    return {"out": {**operator, **keys}}


def regroup(source, name="grouped", **keys):
    return {"repartitions": {name: {"from": source, **keys}}}


def window(start, end, count):
    return {"window_start": start, "window_end": end, "count": count}


def pair(left, right):
    return {"left": left, "right": right}


def clicks(*times):
    return [to("a", "k", {}, ms) for ms in times]


N1, N2, N5 = {"n": 1}, {"n": 2}, {"n": 5}
BOTH = {"left": "a", "right": "b"}
COUNT = {"out": node("aggregate", "a")}
TWICE = [to("a", "k", "x"), out("k", "1"), to("a", "k", "y"), out("k", "2")]
SALES = [to("a", f"sale{n}", {"shop": "odd" if n % 2 else "even", "n": n}) for n in range(1, 7)]
SHOP_ROWS = [to("b", "odd", N1), to("b", "even", N2)]
SALES_WITH_SHOP = [out(sale["key"], pair(sale["value"], N1 if sale["value"]["n"] % 2 else N2)) for sale in SALES]
ANN, BOB = {"user": "ann"}, {"user": "bob"}
OPEN, CLOSED = {"status": "open"}, {"status": "closed"}

CASES = [
    Case("the record cache", '"emit": "commit"', {"out": node("aggregate", "in", columns="max(n) AS most", emit="commit")},
         [to("in", "a", {"n": 2}), out("a", {"most": 2}), to("in", "a", {"n": 1})]),
    Case("`flatMap`", "[`sql`]",
         {"out": node("sql", "a", select="SELECT r.value->>'id' AS key, CASE WHEN i.value > 5 THEN 'big' ELSE i.value * 2 END "
                      "AS value FROM record r, json_each(r.value, '$.items') i WHERE i.value > 0")},
         [to("a", "k", {"id": "x", "items": [2, -1, 9]}), out("x", "4"), out("x", "big"),
          to("a", "k", {"id": "y", "items": []})]),
    Case("`selectKey`", "`where`, `by` and `select` on any operator",
         keyed(node("aggregate", "a"), where="n > 1", by="shop", select="CAST(value AS INTEGER) AS sales"),
         [*SALES, out("odd", {"sales": 2}), out("even", {"sales": 3})], partitions=3),
    Case("`split().branch()`", "each takes the output `rest` of the one before",
         {"big": sql("a", "*", "WHERE value->>'n' > 4"), "mid": sql("big.rest", "*", "WHERE value->>'n' > 1"),
          "small": sql("mid.rest", "*")},
         [to("a", "k", N5), out("k", N5, "big"), to("a", "k", N2), out("k", N2, "mid"), to("a", "k", N1), out("k", N1, "small")]),
    Case("`INSERT INTO`", "several nodes that read one source",
         {"big": sql("a", "*", "WHERE value->>'n' > 4"), "mid": sql("a", "*", "WHERE value->>'n' > 1")},
         [to("a", "k", N5), out("k", N5, "big"), out("k", N5, "mid"), to("a", "k", N2), out("k", N2, "mid")]),
    Case("`merge`", '"from": ["a", "b"]', {"out": sql(["a", "b"], "*")},
         [to("a", "k", N1), out("k", N1), to("b", "k", N2), out("k", N2)]),
    Case("`repartition`", "a repartition, a sink", {}, [to("a", "k", N1), out("k", N1)], regroup("a", "out")),
    Case("`to(TopicNameExtractor)`", "`topic_by` on a sink", {},
         [SALES[0], out("sale1", SALES[0]["value"], "odd"), SALES[1], out("sale2", SALES[1]["value"], "even")],
         {"sinks": {"shops": {"from": "a", "pattern": "odd|even", "topic_by": "shop"}}}),
    Case("`TimestampExtractor`", "[`timestamp`]", {"out": sql("a", "*")},
         [to("a", "k", {"at": "2001-09-09T01:46:40Z"}), out("k", {"at": "2001-09-09T01:46:40Z"}, timestamp_ms=10**12)],
         {"sources": {"a": {"topic": "a", "timestamp": "at"}}}),
    Case("`COLLECT_LIST`", "README.md) with `by`",
         keyed(node("aggregate", "a", columns=[
             "count(*) AS n", "sum(n) AS sum", "min(n) AS min", "max(n) AS max", "avg(n) AS avg"]), by="shop"),
         [*SALES, out("odd", {"n": 3, "sum": 9, "min": 1, "max": 5, "avg": 3}),
          out("even", {"n": 3, "sum": 12, "min": 2, "max": 6, "avg": 4})], partitions=3),
    Case("`COLLECT_LIST`", "[`aggregate`]", {"out": node("aggregate", "a", columns=["list(n) AS all"])},
         [to("a", "k", N2), out("k", {"all": [2]}), to("a", "k", N1), out("k", {"all": [2, 1]})]),
    Case("`LATEST_BY_OFFSET`", "`earliest(x)` and `latest(x)`",
         {"out": node("aggregate", "a", columns=["earliest(user) AS e", "latest(user) AS l"])},
         [to("a", "k", ANN, 20), out("k", {"e": "ann", "l": "ann"}), to("a", "k", BOB, 10), out("k", {"e": "ann", "l": "bob"}),
          to("a", "k", {"user": None}, 30), out("k", {"e": "ann", "l": "bob"})]),
    Case("`LATEST_BY_OFFSET`", "`first` and `last` of `aggregate` go by timestamp",
         {"out": node("aggregate", "a", columns=["first(n) AS first", "last(n) AS last"])},
         [to("a", "k", N1, 20), out("k", {"first": 1, "last": 1}), to("a", "k", N2, 10), out("k", {"first": 2, "last": 1})]),
    Case("`cogroup`", "`sql` on each stream, to align the field names; then `aggregate` with `by`",
         {"refunded": sql("b", "store AS shop, -refund AS n"),
          **keyed(node("aggregate", ["a", "refunded"], columns=["sum(n) AS net"]), by="shop")},
         [*SALES, to("b", "r1", {"store": "odd", "refund": 4}), out("odd", {"net": 5}), out("even", {"net": 12})], partitions=3),
    Case("`TOPK`", "`top(x, n)` and `stddev(x)`",
         keyed(node("aggregate", "a", columns=["top(n, 2) AS top", "stddev(n) AS s"]), by="shop"),
         [*SALES, out("odd", {"top": [5, 3], "s": 2}), out("even", {"top": [6, 4], "s": 2})], partitions=3),
    Case("`PERCENTILE`", "`rank(x, n, y)` and `percentile(x, 0.95)`",
         {"out": node("aggregate", "a", columns=["rank(n, 1, n) AS n", "percentile(n, 0.95) AS p"],
                      window="tumbling", size="1s")},
         [to("a", "k", N2), to("a", "k", N5), to("a", "k", N1, 1000),
          out("k", {"window_start": 0, "window_end": 1000, "n": 5, "p": 4.85, "rank": 1})]),
    Case("`reduce`", "[`sql_keyed`]",
         {"out": node("sql_keyed", "a", state="coalesce(state, 1) * (value->>'n')", select="SELECT state AS value FROM record")},
         [to("a", "k", N2), out("k", "2"), to("a", "j", N5), out("j", "5"), to("a", "k", N5), out("k", "10")]),
    Case("`COUNT_DISTINCT`", "`count(DISTINCT x)`", {"out": node("aggregate", "a", columns=["count(DISTINCT user) AS n"])},
         [to("a", "p1", ANN), out("p1", N1), to("a", "p2", ANN), out("p2", N1), to("a", "p2", BOB), out("p2", N2),
          to("a", "p2", ANN), out("p2", N2), to("a", "p2", {"user": None}), out("p2", N2)]),
    Case("`COLLECT_SET`", "`set(x)`", {"out": node("aggregate", "a", columns=["set(user) AS s"])},
         [to("a", "p1", ANN), out("p1", {"s": ["ann"]}), to("a", "p1", ANN), out("p1", {"s": ["ann"]}),
          to("a", "p1", BOB), out("p1", {"s": ["ann", "bob"]})]),
    Case("`TimeWindows`", "`window` of `aggregate`", {"out": node("aggregate", "a", window="tumbling", size="10ms")},
         [*clicks(1, 9, 10), out("k", window(0, 10, 2))]),
    Case("`advanceBy`", "`window` of `aggregate`", {"out": node("aggregate", "a", window="hopping", size="10ms", advance="5ms")},
         [*clicks(11, 16), out("k", window(5, 15, 1)), *clicks(99), out("k", window(10, 20, 2)), out("k", window(15, 25, 1))]),
    Case("`SessionWindows`", "`window` of `aggregate`", {"out": node("aggregate", "a", window="session", gap="10ms")},
         [*clicks(1, 11, 50), out("k", window(1, 12, 2))]),
    Case("`SlidingWindows`", '`"window": "sliding"`', {"out": node("aggregate", "a", window="sliding", size="3ms")},
         [*clicks(10), out("k", {"count": 1}), *clicks(12), out("k", {"count": 2}), *clicks(15), out("k", {"count": 1})]),
    Case("`SlidingWindows`", "`hopping` with `fill`",
         {"out": node("aggregate", "a", window="hopping", size="2ms", advance="1ms", fill="1ms")},
         [*clicks(10, 99), out("k", window(9, 11, 1)), out("k", window(10, 12, 1)), out("k", window(11, 13, 0))]),
    Case("`EMIT FINAL`", '"emit": "close"',
         {"out": node("aggregate", "a", window="tumbling", size="10ms", grace="5ms", emit="close")},
         [*clicks(1, 14, 2, 15), out("k", window(0, 10, 2))]),
    Case("`EMIT CHANGES`", '"emit": "update"', {"out": node("aggregate", "a", window="tumbling", size="10ms", emit="update")},
         [*clicks(1), out("k", window(0, 10, 1)), *clicks(2), out("k", window(0, 10, 2)),
          *clicks(10), out("k", window(10, 20, 1))]),
    Case("`EMIT CHANGES`", '"window_key": true',
         {"out": node("aggregate", "a", window="session", gap="10ms", grace="1s", emit="update", window_key=True)},
         [*clicks(10), out("k@10", window(10, 11, 1)), *clicks(25), out("k@25", window(25, 26, 1)),
          *clicks(17), out("k@25", None), out("k@10", window(10, 26, 3))]),
    Case("`suppress(untilTimeLimit)`", "`sql_keyed` with `until`",
         {"out": node("sql_keyed", "a", state="json_object('first', coalesce(state->>'first', timestamp), 'value', json(value))",
                      select="", until="state->>'first' + 10", end="SELECT key, state->'value' AS value FROM record")},
         [to("a", "k", N1, 1), to("a", "k", N2, 10), to("a", "k", N5, 11), out("k", N2), to("a", "j", N1, 21), out("k", N5)]),
    Case("`HAVING`", "`having`", keyed(node("aggregate", "a", window="tumbling", size="10ms"), having="count > 1"),
         [*clicks(1, 11, 12, 20), out("k", window(10, 20, 2))]),
    Case("`HAVING`", "[is deleted]",
         {"busy": {**node("aggregate", "visits", columns=["avg(seconds) AS seconds"]), "having": "seconds > 10"}},
         [to("visits", "k", {"seconds": 2}), to("visits", "k", {"seconds": 22}), out("k", {"seconds": 12}, "busy"),
          to("visits", "k", {"seconds": 0}), out("k", None, "busy"), to("visits", "k", {"seconds": 0})]),
    Case("`WITHIN`", "[`join_streams`]", {"out": node("join_streams", BOTH, before="10ms", after="10ms")},
         [to("a", "k", N1, 1), to("b", "j", N2, 2), to("b", "k", N2, 11), out("k", pair(N1, N2)), to("b", "k", N5, 12)]),
    Case("`KStream` with a `KTable`", "[`join_table`]", {"out": node("join_table", BOTH)},
         [to("b", "k", N1), to("b", "k", N2), to("a", "k", N5), out("k", pair(N5, N2)), to("b", "k", None), to("a", "k", N5)]),
    Case("its grace period", "its `wait`", {"out": node("join_table", BOTH, wait="10ms")},
         [to("a", "k", N5, 5), to("b", "k", N1, 4), to("a", "j", N5, 99), out("k", pair(N5, N1))]),
    Case("`GlobalKTable`", '`join_table` with `key`; the table through a repartition with `"partition": "all", "idle": "2s"`',
         {"out": node("join_table", {"left": "a", "right": "grouped"}, key="shop")},
         [*SHOP_ROWS, *SALES, *SALES_WITH_SHOP], regroup("b", partition="all", idle="2s"), partitions=3),
    Case("two `KTable`s", "[`join_tables`]", {"out": node("join_tables", BOTH)},
         [to("a", "k", N1), to("b", "k", N2), out("k", pair(N1, N2)), to("a", "k", N5), out("k", pair(N5, N2)),
          to("b", "k", None), out("k", None)]),
    Case("by a foreign key", '"partition": "all"', {"out": node("join_tables", {"left": "a", "right": "grouped"}, key="shop")},
         [*SALES, to("b", "odd", N5), *SHOP_ROWS, *SALES_WITH_SHOP], regroup("b", partition="all"), partitions=3),
    Case("`filter` of a `KTable`", "deletes a row that no longer passes",
         {"open": {**sql("orders", "*", "WHERE status = 'open'"), "table": True}},
         [to("orders", "k", OPEN), out("k", OPEN, "open"), to("orders", "k", CLOSED), out("k", None, "open"),
          to("orders", "k", OPEN), out("k", OPEN, "open"), to("orders", "k", None), out("k", None, "open")]),
    Case("`mapValues` of a `KTable`", '`sql` with `"table": true`', keyed(sql("a", "n + 1 AS n"), table=True),
         [to("a", "k", N1), out("k", N2), to("a", "k", None), out("k", None)]),
    Case("`groupBy` of a `KTable`", '`aggregate` with `"table": true` and `by`',
         {"regions": {**node("aggregate", "orders", columns=["count(*) AS orders"]), "table": True, "by": "region"}},
         [to("orders", "k", {"region": "north"}), out("north", {"orders": 1}, "regions"),
          to("orders", "k", {"region": "north", "n": 1}), out("north", {"orders": 1}, "regions"),
          to("orders", "k", {"region": "south"}), out("north", None, "regions"), out("south", {"orders": 1}, "regions"),
          to("orders", "k", None), out("south", None, "regions")]),
    Case("a UDF", "[a function in C]", {"out": sql("a", "half(value.n) AS n")},
         [to("a", "k", N2), out("k", N1)], {"functions": [str(BUILD / "tests/engine_operators/user_functions.so")]}),
    Case("a UDAF", "[an aggregate function in C]", {"out": node("aggregate", "a", columns=["c_sum(n) AS n"])},
         [to("a", "k", {"n": 2}), out("k", {"n": 2}), to("a", "k", {"n": 6}), out("k", {"n": 8})],
         {"functions": [str(BUILD / "tests/engine_operators/user_aggregates.so")]}),
    Case("`LAG`", "[`over`]", {"out": node("over", "a", columns=["lag(n) AS before"])},
         [to("a", "k", N1, 1000), out("k", {"n": 1, "before": None}), to("a", "j", N5, 2000), out("j", {"n": 5, "before": None}),
          to("a", "k", N2, 3000), out("k", {"n": 2, "before": 1})]),
    Case("temporal joins", "`history` of `join_table`", {"out": node("join_table", BOTH, history="1s")},
         [to("b", "k", N1, 10), to("b", "k", N2, 20), to("a", "k", N5, 15), out("k", pair(N5, N1)),
          to("a", "k", N5, 20), out("k", pair(N5, N2))]),
    Case("`punctuate`", "`sql_keyed` with `until`",
         {"out": node("sql_keyed", "a", state="timestamp", select="", until="state + 10",
                      end="SELECT key, 'silent' AS value FROM record")},
         [*clicks(1, 5), to("a", "j", {}, 14), to("a", "j", {}, 15), out("k", "silent", timestamp_ms=15)]),
    Case("pull queries", "`topology state FILE get NODE KEY`", COUNT, TWICE, partitions=3,
         commands=(("state get out k", r"\Ak\t2\n\Z"),)),
    Case("dead letter queue", "[`on_error`]", {"out": sql("a", "value->>'n' AS value")},
         [to("a", "k", "{torn"), out("k", "{torn", "bad"), to("a", "k", N1), out("k", "1")],
         {"on_error": "dead_letter", "dead_letter": "bad"}),
    Case("`TopologyTestDriver`", "[`topology test`]", COUNT, TWICE),
    Case("`PRINT`", "`topology consume`; `topology describe`", COUNT, TWICE, partitions=1,
         commands=(("consume a --until-end", r"\Ax\ny\n\Z"), ("describe", r"operator +out: aggregate .* from a\b"))),
    Case("`application.id`", "`application`", COUNT, TWICE, {"application": "shop"}, partitions=1,
         commands=(("topics list", r"\bshop-a-changelog\b"),)),
    Case("`num.stream.threads`", "`workers`; `instance`", COUNT, TWICE, {"workers": 2, "instance": "left"}, partitions=2,
         commands=(("describe", r"(?s)instance = left\n.*workers = 2\n"),)),
    # A reset would wait for the session of a static member to time out.
    Case("reset tool", "[`topology reset`]", COUNT, TWICE, {"broker": {"membership": "dynamic"}}, partitions=1,
         commands=(("reset --to beginning --execute", ""), ("run --until-end", ""),
                   ("consume out --until-end", r"\A1\n2\n1\n2\n\Z"))),
    Case("Kafka Connect", "[database sink]", {}, [to("a", "ann", N2), to("a", "ann", N5)],
         {"sinks": {"db": node("sqlite", "a", file="shop.db", write="UPDATE account SET n = n + :value.n WHERE id = :key")}},
         partitions=1, balances=(("ann", 7),)),
]


def run_on_broker(case, job, sources):
    job.create_topics(partitions=case.partitions)
    for topic in sources:
        job.produce(topic, [{"key": step["key"], "value": step["value"]} for step in case.steps if step.get("to") == topic])
    with contextlib.closing(sqlite3.connect(job.folder / "shop.db")) as database:
        if case.balances:
            database.executescript("CREATE TABLE account (id text, n integer); INSERT INTO account VALUES ('ann', 0)")
        job.run("--close-windows")
        if case.balances:
            found = tuple(database.execute("SELECT * FROM account"))
            assert found == case.balances, f"expected {case.balances}, found {found}"
            return
    gather = dict if case.operators["out"]["use"] in ("aggregate", "join_tables") else sorted
    found = gather((record["key"], record["value"]) for record in job.consume("out"))
    expected = gather((step["key"], text_of(step["value"])) for step in case.steps if "from" in step)
    assert found == expected, f"expected {expected}, found {found}"
    for command, pattern in case.commands:
        printed = job.call(*command.split()).stdout
        assert re.search(pattern, printed), f"topology {command} does not print {pattern}:\n{printed}"


def run(case, job):
    sources = {step["to"]: {"topic": step["to"]} for step in case.steps if "to" in step}
    topics = {step["from"] for step in case.steps if "from" in step} - {case.more.get("dead_letter")}
    sinks = {f"to_{topic}": {"topic": topic, "from": topic} for topic in sorted(topics)}
    job.write({"application": "recipe", "sources": sources, "operators": case.operators, "sinks": sinks, **case.more})
    if case.partitions:
        run_on_broker(case, job, sources)
    else:
        job.test(case.steps)


def failure(case):
    with Job() as job:
        try:
            run(case, job)
        except AssertionError as error:
            return f"{case.term}: {error}"
    return None


def main():
    # The first match is the heading of the table; the line of dashes below it has no blanks and does not match.
    # A table with three columns compares interfaces, and has no recipes.
    rows = re.findall(r"^(?!(?:\|[^|\n]*){3}\|$)\| (.*) \| (.*) \|$", PAGE, re.M)[1:]
    recipes = [(left, right) for left, right in rows if right != "not supported"]
    failures = [f"no case for the row: {left}" for left, right in recipes
                if not any(case.term in left and case.quote in right for case in CASES)]
    for case in CASES:
        if not any(case.term in left and case.quote in right for left, right in recipes):
            failures.append(f"{case.term}: its row does not say {case.quote}")
    # The cases on the broker mostly wait, so several run side by side.
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        failures += filter(None, pool.map(failure, CASES))
    if failures:
        sys.exit("\n".join(failures))
    print(f"{len(CASES)} cases cover {len(recipes)} recipes")


if __name__ == "__main__":
    main()
