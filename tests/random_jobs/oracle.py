# SPDX-License-Identifier: Apache-2.0
"""Computes the results of a job as a batch, by the manual. It knows no partition and no watermark.

Each operator is a function of its parameters and of all records of its inputs.
"""
import json
import sqlite3

from expressions import NAME, evaluate, holds, key_text, parse, project, query
from oracle_aggregate import aggregate, windows, with_lateness
from oracle_clock import clock_of, pulled_plugins
from oracle_deletions import arrived_until, as_delivered, need_sorted_places, placed, row_at
from oracle_keyed import keyed
from oracle_timed import Unfinished, timed
from results import FAILED, AtLeast, Record, Table, Undetermined, as_table, by_key, in_order, milliseconds, need_keys
from user_plugins import IN_C, LOOKUPS, TIMED


def sql(params, records):
    results = [row for record in records for row in query(params["select"], record)]
    return Table(results) if params.get("table") else results


def means_null(expression, record):
    """Only a NULL that the expression writes, a field that holds null, or a tombstone removes a state."""
    if record.value is None or "THEN NULL" in expression:
        return True
    *path, name = expression.split(".")
    holder = evaluate(".".join(path), record) if path and NAME.fullmatch(expression) else record.value
    return name in (holder or {})


def sql_keyed(params, records):
    need_keys(records, may_be_empty=True)
    need_sorted_places(records)
    results = []
    for key, group in by_key(records).items():
        state = end_ms = None
        for record in [*map(as_delivered, in_order(group)), None]:
            # The result of an `end` at that very time would come first, and any other record second.
            if params.get("x-behind-end") and record is not None and end_ms == record.timestamp:
                raise Undetermined("a record at the time of an end may be the result of another end")
            if end_ms is not None and (record is None or end_ms <= record.timestamp):
                results += query(params.get("end"), Record(key, None, end_ms), state=state)
                state = None
            if record is None:
                break
            try:
                after = evaluate(params["state"], record, state=state)
            except sqlite3.Error:
                after = FAILED
            if after is FAILED or (after is None and state is not None and not means_null(params["state"], record)):
                results.append(FAILED)
                continue
            before, state = state, after
            results += query(params["select"], record, state=state, before=before)
            end_ms = evaluate(params["until"], record, state=state) if "until" in params else None
    return results


def distinct(params, records):
    need_keys(records, may_be_empty=True)
    ttl_ms = milliseconds(params.get("ttl", "0ms"))
    results = []
    for group in by_key(records).values():
        passed = None
        for record in in_order(group):
            if passed is None or (ttl_ms and record.timestamp >= passed.timestamp + ttl_ms):
                results.append(passed := record)
    return results


def joined(left, right):
    sides = [side for side in (left, right) if side is not None]
    return Record(sides[0].key, {"left": left and left.value, "right": right and right.value},
                  max(side.timestamp or 0 for side in sides))


def join_streams(params, left, right):
    before_ms, after_ms = milliseconds(params["before"]), milliseconds(params["after"])
    pairs = [(i, j) for i, one in enumerate(left) if one.key for j, other in enumerate(right)
             if one.key == other.key and -before_ms <= other.timestamp - one.timestamp <= after_ms]
    results = [joined(left[i], right[j]) for i, j in pairs]
    if params["type"] != "inner":
        results += [joined(left[i], None) for i in sorted(set(range(len(left))) - {i for i, _ in pairs})]
    if params["type"] == "outer":
        results += [joined(None, right[j]) for j in sorted(set(range(len(right))) - {j for _, j in pairs})]
    return results


def partner_key(params, record):
    return key_text(evaluate(params["key"], record)) if "key" in params else record.key


def join_table(params, left, right):
    """Without `history`, the table must be complete before the first run, unless the node has "x-started"."""
    versions = {key: in_order(group) for key, group in by_key(right).items()}
    results = []
    for record in left:
        time_ms = record.timestamp if "history" in params else arrived_until(params, record)
        row = row_at(versions.get(partner_key(params, record), []), time_ms, "history" in params,
                     milliseconds(params.get("wait", "0ms")))
        if row is not None or params["type"] == "left":
            results.append(record._replace(value={"left": record.value, "right": row}))
    return results


def join_tables(params, left, right):
    rows = {row.key: row for row in right}
    pairs = [(row, rows.get(partner_key(params, row))) for row in left]
    if params["type"] == "outer":
        pairs += [(None, rows[key]) for key in sorted(rows.keys() - {row.key for row in left})]
    return Table(joined(*pair) for pair in pairs if params["type"] != "inner" or None not in pair)


def key_item(key):
    try:
        is_embedded = key is not None and isinstance(json.loads(key), (dict, list))
    except ValueError:
        is_embedded = False
    return key if is_embedded else json.dumps(key, ensure_ascii=False)


def join_many(params, left, right):
    """Each input is a list of pairs: a join key and a row."""
    def result(join_key, one, other):
        keys = join_key, one and one.key, other and other.key
        return joined(one, other)._replace(key=f"[{','.join(map(key_item, keys))}]", timestamp=None)

    results, matched = [], {"left": set(), "right": set()}
    for join_key, one in left:
        for other in (row for key, row in right if key == join_key and key is not None):
            pair = result(join_key, one, other)
            try:
                if holds(params.get("on", "1"), pair):
                    results += [pair] * (params["type"] != "exists")
                    matched["left"].add(one.key)
                    matched["right"].add(other.key)
            except sqlite3.Error:
                results.append(FAILED)
    if params["type"] == "exists":
        results += [result(key, row, None)._replace(value={"left": row.value, "right": row.key in matched["left"]})
                    for key, row in left]
    if params["type"] in ("left", "outer"):
        results += [result(key, row, None) for key, row in left if row.key not in matched["left"]]
    if params["type"] == "outer":
        results += [result(key, None, row) for key, row in right if row.key not in matched["right"]]
    return Table(results)


OPERATORS = {function.__name__: function
             for function in (aggregate, distinct, join_many, join_streams, join_table, join_tables, sql, sql_keyed, timed)}
OPERATORS |= {"timed_with_table": timed, "keyed": keyed, "keyed_pair": keyed}


def needs_keys(node):
    """Whether a record fails if `by` gives NULL. A `timed` plugin may run as python_keyed."""
    return node["use"] in ("distinct", "sql_keyed", "keyed", "keyed_pair") or node.get("x-python") == "timed.py"


def regrouped(record, by, on_join, quotes_null=True):
    if by == "key":
        return record
    if isinstance(by, list):
        items = [evaluate(item, record) for item in by]
        items = [int(item) if isinstance(item, float) and item.is_integer() else item for item in items]
        return record._replace(key=None if on_join and None in items else key_text(items))
    key = key_text(evaluate(by, record))
    return record._replace(key=key if on_join else {None: "null", "null": '"null"' if quotes_null else key}.get(key, key))


def after_clauses(node, result):
    """The result after `having` and `select`. None: it is left out."""
    if result == FAILED:
        return FAILED
    try:
        if "having" in node and not holds(node["having"], result):
            return None
    except sqlite3.Error:
        return FAILED
    return project(node.get("select", ["*"]), result)


def feeds_of(node):
    feeds = node.get("from", [])
    inputs = feeds.values() if isinstance(feeds, dict) else [feeds]
    return [feed for given in inputs for feed in ([given] if isinstance(given, str) else given)]


class Oracle:
    def __init__(self, job):
        self.job = job
        self.outputs = {}
        self.dead_letters = 0
        self.unfinished = set()  # The plugins that still have a timer at the end.

    def output(self, name):
        """All that the source, repartition or operator of this name gives. Undetermined: the job has no single result."""
        if name not in self.outputs:
            topology = self.job["topology"]
            if any("sent_ms" in record for record in self.job["records"].get(name, [])):
                self.outputs[name] = placed(name, self.job["records"][name])
            elif name in topology["sources"]:
                self.outputs[name] = [Record(record["key"], parse(record["value"]), record["timestamp_ms"])
                                      for record in self.job["records"][name]]
            elif name in topology["repartitions"]:
                self.outputs[name] = self.merged(topology["repartitions"][name]["from"])
            elif name.endswith(".late"):
                node = topology["operators"][name.removesuffix(".late")]
                self.outputs[name] = self.input(node, None, late=True)
            else:
                self.outputs[name] = self.compute(name)
        return self.outputs[name]

    def merged(self, feeds):
        return self.output(feeds) if isinstance(feeds, str) else [record for feed in feeds for record in self.output(feed)]

    def input(self, node, side, late=False):
        """What the operator gets after `where` and `by`. `side` is None unless it is a join."""
        feeds, where, by = (node.get(clause, {}).get(side) if side else node.get(clause) for clause in ("from", "where", "by"))
        records = self.merged(feeds)
        if node.get("x-late"):
            records = [record for record, is_late in with_lateness(node["params"], records) if is_late == late]
        if node["use"] == "join_many":
            records = records if isinstance(records, Table) else self.without_failures(node, records, where, by)
        if node["params"].get("table") or node["use"] in ("join_tables", "join_many"):
            need_keys(self.updates(feeds))
            need_sorted_places(records)
            records = as_table(records)
        if where:
            records = [record for record in records if holds(where, record)]
        if by and needs_keys(node) and node.get("on_error") == "skip":
            records = [record for record in records if regrouped(record, by, True).key is not None]
        if node["use"] == "join_many":
            return [(regrouped(record, by, True).key, record) for record in records]
        return [regrouped(record, by, side is not None, not needs_keys(node)) for record in records] if by else records

    def without_failures(self, node, records, where, by):
        """A record whose `by` fails leaves the row of its key as it was."""
        kept = []
        for record in records:
            try:
                if record.value is not None and holds(where or "1", record):
                    regrouped(record, by, True)
                kept.append(record)
            except sqlite3.Error:
                self.dead_letters += node["on_error"] == "dead_letter"
        return kept

    def updates(self, feeds):
        """Records with the keys that a table has on the way to its final rows, as far as they are known."""
        node = self.job["topology"]["operators"].get(feeds) if isinstance(feeds, str) else None
        if node is not None and "x-end" in node:
            return self.input(node, None)
        if node is None or node["use"] != "aggregate" or not node["params"].get("table") or "by" not in node:
            return self.merged(feeds)
        return [regrouped(record, node["by"], False) for record in self.merged(node["from"]) if record.value is not None]

    def is_behind_end(self, node):
        nodes = self.job["topology"]["operators"] | self.job["topology"]["repartitions"]
        above = [nodes[feed] for feed in feeds_of(node) if feed in nodes]
        return any(other.get("params", {}).keys() & {"end", "reports", "every"} or self.is_behind_end(other) for other in above)

    def last_window_end(self, node, clock):
        """When the last window upstream ends. None, unless the node reads a window, and closing moves no other node before it."""
        feed = feeds_of(node)[0]
        if clock.closed_upstream != {feed} or isinstance(node["from"], list):
            return None
        window = self.job["topology"]["operators"][feed]
        if window["params"].get("window", "sliding") == "sliding":
            return None
        return max((end for group in by_key(self.input(window, None)).values() for _, end in windows(window["params"], group)),
                   default=0)

    def compute(self, name, is_pulled=False):
        """`is_pulled`: a node downstream may raise the watermark of this one."""
        node = self.job["topology"]["operators"][name]
        for plugin in pulled_plugins(self.job, name):
            self.compute(plugin, is_pulled=True)
        sides = ("left", "right") if isinstance(node["from"], dict) else (None,)
        params = node["params"] | {"x-behind-end": self.is_behind_end(node), "x-started": "x-started" in node,
                                   "x-having": node.get("having", ""), "x-end": node.get("x-end")}
        if node["use"] in IN_C:
            clock = clock_of(self.job, name, is_pulled)
            params |= {"x-lag": node.get("x-lag", 0), "x-clock": clock, "x-window-end": self.last_window_end(node, clock),
                       "x-may-fail": "on_error" in node}
        results = OPERATORS[node["use"]](params, *(self.input(node, side) for side in sides))
        self.unfinished |= {name} if isinstance(results, Unfinished) else set()
        kept = [after_clauses(node, result) for result in results]
        if FAILED in kept and "on_error" not in node:
            raise Undetermined("the run stops at a failed record")
        self.dead_letters += kept.count(FAILED) if node.get("on_error") == "dead_letter" else 0
        kept = [result for result in kept if result not in (None, FAILED)]
        return Table(kept, None if "having" in node else results.updates) if isinstance(results, Table) else kept


def expected(job):
    """The records of each topic that the job writes. Dead letters are only counted."""
    oracle, topology = Oracle(job), job["topology"]
    results = {sink["topic"]: oracle.output(sink["from"]) for sink in topology["sinks"].values()}
    is_exact = all(node["use"] != "join_many" for node in topology["operators"].values())
    dead_letters = (list if is_exact else AtLeast)([FAILED] * oracle.dead_letters)
    return results | ({topology["dead_letter"]: dead_letters} if "dead_letter" in topology else {})


def unfinished_plugins(job):
    oracle = Oracle(job)
    for name, node in job["topology"]["operators"].items():
        if node["use"] in TIMED:
            oracle.output(name)
    return oracle.unfinished


def may_come_late(job):
    """Whether a change of a lookup table arrives after its time and the `wait`. It may get a warning, but changes no result."""
    return any(record["arrival"] > record["timestamp_ms"] + milliseconds(node["params"].get("wait", "0ms"))
               for node in job["topology"]["operators"].values() if node["use"] in LOOKUPS
               for record in job["records"].get(node["from"]["right"], []))


def is_determined(job):
    try:
        expected(job)
    except Undetermined:
        return False
    return True
