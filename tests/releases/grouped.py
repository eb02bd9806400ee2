# SPDX-License-Identifier: Apache-2.0
"""The part of the stored topology that came with 0.2.0: `by`, tables, and windows behind delayed results.

Behind `by` the order of a key's records is open. So only what does not depend on it is compared: lists are sorted,
and of a table the final rows count. In the fixture `killed`, partials wait in the repartitions of these nodes.
"""
import collections
import statistics

from recomputed import ADVANCE, END, GAP, GRACE, KEYS, SIZE, START, columns, newest, sessions, so_far, windows

COLUMNS = ["count() AS count", "sum(n) AS sum", "min(n) AS min", "max(n) AS max", "avg(n) AS avg", "first(n) AS first",
           "last(n) AS last", "top(n, 2) AS top", "stddev(n) AS stddev", "min_text(user) AS min_text",
           "max_text(user) AS max_text", "sum(n * 2) FILTER (WHERE n > 0) AS filtered"]
DEADLINE, AFTER = START + 1_000_000, 10000
# One of these windows ends 3 s before the release stops. It has closed, though the node above still holds results for it.
LONG, OFFSET = 60000, 26000
FINAL_ROWS = ("shop_running", "zones")
WAITING = ("shop_tumbling", "shop_hopping", "user_session", "shop_lists", "shop_running", "shop_numbered")
BEHIND = ("behind_join", "behind_sessions")


def add_nodes(topology):
    def node(use, source, keys, **params):
        return {"use": use, "from": source, **keys, "params": params}

    def window(kind, listed, keys=None, **params):
        return node("aggregate", "sales", {"by": "shop", **(keys or {})}, columns=listed, window=kind, grace=GRACE, **params)

    nodes = {
        "shop_tumbling": window("tumbling", COLUMNS, size=SIZE),
        "shop_hopping": window("hopping", COLUMNS, {"by": ["shop", "n > 0"]}, size=SIZE, advance=ADVANCE),
        "user_session": window("session", COLUMNS, {"by": "user"}, gap=GAP),
        "shop_lists": window("tumbling", ["list(n) AS list", "set(user) AS set"], size=SIZE),
        "shop_users": window("tumbling", ["count(DISTINCT user) AS users"],
                             {"where": "n > 0", "having": "users > 2", "select": "window_start, users"}, size=SIZE),
        "shop_running": node("aggregate", "sales", {"by": "shop"}, columns=COLUMNS),
        "shop_numbered": node("sql_keyed", "sales", {"by": "shop"}, state="coalesce(state, 0) + 1",
                              select="SELECT key, state AS value FROM record"),
        "shop_deadline": node("sql_keyed", "sales", {"by": "shop", "where": f"timestamp < {DEADLINE}"}, select="",
                              state="coalesce(state, 0) + n", until=str(DEADLINE), end="SELECT key, state AS value FROM record"),
        "user_once": node("distinct", "sales", {"by": "user", "select": "user"}, field="user"),
        "priced": node("join_table", {"left": "orders", "right": "prices"}, {"by": {"left": "shop"}}, history="2h"),
        "zones": node("aggregate", "members", {"by": "zone", "table": True}, columns=["count() AS count", "sum(n) AS sum"])}
    above = {"answered": node("join_streams", {"left": "questions", "right": "answers"}, {}, type="left", after=AFTER),
             "visits": node("aggregate", "clicks", {}, window="session", gap=GAP, grace=AFTER)}
    for name, source in zip(BEHIND, above, strict=True):
        nodes[name] = node("aggregate", source, {}, window="tumbling", size=LONG, offset=OFFSET)
        topology["sinks"][f"{name}_late"] = {"topic": name, "from": f"{name}.late"}
    topology["sources"] |= {name: {"topic": name}
                            for name in ("sales", "orders", "prices", "members", "questions", "answers", "clicks")}
    topology["operators"] |= above | nodes
    topology["sinks"] |= {f"{name}_out": {"topic": name, "from": name} for name in nodes}


def add_input(add):
    """`add` takes the part, the topic, the key, the time and the value of a record."""
    for second in range(135):
        part, time, user = second // 45, START + second * 1000, KEYS[(second * second // 5 + second) % 7]
        sale = {"shop": f"s{second * second % 5}", "user": user, "n": second * 37 % 101 - 20}
        if second % 20 == 0:
            for shop in range(5):
                add(part, "prices", f"s{shop}", time - 500, {"price": second + shop})
        add(part, "sales", f"sale{second}", time, sale)
        add(part, "orders", f"sale{second}", time, sale)
        add(part, "members", user, time, None if second % 9 == 0 else {"zone": f"z{second % 4}", "n": second})
        add(part, "questions", user, time, {"n": second})
        add(part, "clicks", user, time, {"n": second})
        if second % 3 == 0:
            add(part, "answers", KEYS[second % 7], time + 100, {"n": second})
    for index, key in enumerate(KEYS):
        for topic in ("sales", "questions", "clicks"):
            add(3, topic, key, END + index, {"shop": "last", "user": "last", "n": 0})


def summary(records):
    numbers, users = [record.value["n"] for record in records], [record.value["user"] for record in records]
    return columns(records, 7) | {
        "top": sorted(numbers, reverse=True)[:2], "stddev": round(statistics.stdev(numbers), 9) if numbers[1:] else None,
        "min_text": min(users), "max_text": max(users), "filtered": sum(2 * n for n in numbers if n > 0) or None}


def long_start(time):
    return (time - OFFSET) // LONG * LONG + OFFSET


def counts_in_long_windows(results):
    counts = collections.Counter((key, long_start(time)) for key, time in results if time < END)
    return [(key, {"window_start": start, "count": count}) for (key, start), count in counts.items()]


def recompute(topics):
    def keyed(records, key):
        return [record._replace(key=key(record.value)) for record in records]

    def users(records):
        return sorted({record.value["user"] for record in records})

    sales = keyed(topics["sales"], lambda value: value["shop"])
    signed = keyed(sales, lambda value: f'["{value["shop"]}",{int(value["n"] > 0)}]')
    counted = windows([sale for sale in sales if sale.value["n"] > 0], SIZE, lambda inside: {"users": len(users(inside))})
    zones = collections.defaultdict(list)
    for row in filter(None, {record.key: record.value for record in topics["members"]}.values()):
        zones[row["zone"]].append(row["n"])
    joined = [(left.key, time) for left in topics["questions"] for time in
              [right.time for right in topics["answers"] if right.key == left.key and 0 <= right.time - left.time <= AFTER]
              or [left.time]]
    return {
        "shop_tumbling": windows(sales, SIZE, summary), "shop_hopping": windows(signed, ADVANCE, summary),
        "user_session": [(key, {"window_start": run[0].time, "window_end": run[-1].time + 1} | summary(run))
                         for key, run in sessions(keyed(sales, lambda value: value["user"]), GAP)],
        "shop_lists": windows(sales, SIZE, lambda inside: {"list": sorted(columns(inside)["list"]), "set": users(inside)}),
        "shop_users": [(key, {"window_start": value["window_start"], "users": value["users"]})
                       for key, value in counted if value["users"] > 2],
        "shop_running": [(key, summary(records)) for key, records in dict(so_far(sales)).items()],
        "shop_numbered": [(key, len(records)) for key, records in so_far(sales)],
        "shop_deadline": [(key, columns(records)["sum"])
                          for key, records in dict(so_far([sale for sale in sales if sale.time < DEADLINE])).items()],
        "user_once": [(user, {"user": user}) for user in users(sales)],
        "priced": [(order.key, {"left": order.value, "right": newest(topics["prices"], order.key, order.time)})
                   for order in keyed(topics["orders"], lambda value: value["shop"])],
        "zones": [(zone, {"count": len(numbers), "sum": sum(numbers)}) for zone, numbers in zones.items()],
        "behind_join": counts_in_long_windows(joined),
        "behind_sessions": counts_in_long_windows((key, run[-1].time) for key, run in sessions(topics["clicks"], GAP))}


def with_late_results(records):
    """Each result from above must be counted once or be late, and which of the two depends on the release.

    So late ones are added to their window's count. A window that is reported twice stays two entries.
    """
    def is_window(record):
        return record.value.get("window_end", 0) - record.value.get("window_start", 0) == LONG

    late = collections.Counter((record.key, long_start(record.time)) for record in records if not is_window(record))
    counts = [(record.key, record.value["window_start"], record.value["count"]) for record in records if is_window(record)]
    counts = [(key, start, count + late.pop((key, start), 0)) for key, start, count in counts]
    counts += [(key, start, count) for (key, start), count in late.items()]
    return [(key, {"window_start": start, "count": count}) for key, start, count in counts]


def comparable(name, records):
    """The (key, value) pairs of an output, without what the order of arrival decides."""
    if name in BEHIND:
        return with_late_results(records)
    results = [(record.key, record.value) for record in records]
    if name in FINAL_ROWS:
        return [(key, row) for key, row in dict(results).items() if row is not None]
    if name == "shop_lists":
        return [(key, value | {"list": sorted(value["list"]), "set": sorted(value["set"])}) for key, value in results]
    return results
