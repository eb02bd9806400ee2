# SPDX-License-Identifier: Apache-2.0
"""What 0.6.0 began to store: `top_n`, RANGE frames, cumulating windows, shared entries, short sliding windows,
merged partials, and a keyed plugin's members, expiry and broadcast table."""
import collections

from recomputed import END, GAP, GRACE, KEYS, SIZE, START, newest, sessions, so_far, windows

DISTINCT = ["count(DISTINCT digit) AS digits", "count(DISTINCT digit) FILTER (WHERE n > 50) AS high", "max(n) AS most"]
STEP, LONG, FRAME = SIZE // 4, 5 * SIZE, 12000
KEY_TTL, ENTRY_TTL = 9500, 15500  # These are those of probe_members.c.
FINAL_ROWS = ("shared_table", "top_stream", "top_expiring", "top_table", "merged", "merged_top")
WAITING = ("merged",)


def add_nodes(topology):
    def node(use, keys=None, **params):
        return {"use": use, "from": "scores", **(keys or {}), "params": params}

    def top(keys, **params):
        return node("top_n", {"by": "team", **keys}, order_by=["n DESC"], limit=2, **params)

    frame = f"OVER (RANGE BETWEEN INTERVAL '{FRAME // 1000}' SECOND PRECEDING AND CURRENT ROW)"
    table = {"from": "players", "table": True}
    nodes = {"shared_running": node("aggregate", columns=DISTINCT),
             "shared_hopping": node("aggregate", columns=DISTINCT, window="hopping", size=SIZE, advance=STEP, grace=GRACE),
             "shared_table": node("aggregate", {"by": "team", **table}, columns=DISTINCT),
             "cumulating": node("aggregate", columns=DISTINCT, window="cumulating", size=SIZE, advance=STEP, grace=GRACE),
             "short_sliding": node("aggregate", columns=DISTINCT, window="sliding", size=GAP),
             "long_sliding": node("aggregate", {"by": "team"}, columns=DISTINCT, window="sliding", size=LONG),
             "top_stream": top({}), "top_table": top(table), "merged_top": top({}, emit="commit"),
             "top_expiring": top({}, ttl="2h"),
             "top_window": top({}, window_end=f"(timestamp / {SIZE} + 1) * {SIZE}", grace=GRACE),
             "ranged": node("over", columns=[f"sum(n) {frame} AS total", f"max(n) {frame} AS most"]),
             "merged": node("aggregate", {"from": "sales", "by": "shop"}, emit="commit",
                            columns=["sum(n) AS sum", "count(DISTINCT user) AS users"]),
             "logged_in": node("probe_members", {"from": {"logins": "logins", "rules": "rules"}})}
    topology["sources"] |= {name: {"topic": name} for name in ("scores", "players", "logins")}
    topology["sources"]["rules"] = {"topic": "rules", "timestamp": "since"}
    topology["operators"] |= nodes
    topology["sinks"] |= {f"{name}_out": {"topic": name, "from": name} for name in nodes}


def add_input(add):
    """No two scores have the same `n`, so no rank is tied."""
    for second in range(135):
        part, ms, key = second // 45, START + second * 1000, KEYS[(second * second // 5 + second) % 7]
        score = {"team": f"t{second % 2}", "n": second * 37 % 139, "digit": second * second % 11}
        add(part, "scores", key, ms, score)
        add(part, "logins", key, ms, {})
        add(part, "players", f"p{second * second % 59}", ms, None if second % 5 == 0 else score)
        if second % 6 == 0:
            add(part, "rules", KEYS[second % 5], ms + 300, None if second % 24 == 12 else {"since": ms + 300})
    for place, key in enumerate(KEYS):
        add(3, "scores", key, END, {"team": f"end-{key}", "n": -place, "digit": 0})
        add(3, "logins", key, END, {})
        add(3, "rules", key, END + 300, {"since": END + 300})


def summary(records):
    rows = [record.value for record in records]
    return {"digits": len({row["digit"] for row in rows}), "high": len({row["digit"] for row in rows if row["n"] > 50}),
            "most": max(row["n"] for row in rows)}


def keyed_by(field, records):
    return [record._replace(key=record.value[field]) for record in records]


def recent(records, size):
    return [(key, [record for record in seen if record.time > seen[-1].time - size]) for key, seen in so_far(records)]


def best(records):
    rows = sorted((record.value for record in records), key=lambda row: -row["n"])
    return [row | {"rank": rank} for rank, row in enumerate(rows[:2], 1)]


def ranks(records):
    return [(f'{{"team":"{team}","rank":{row["rank"]}}}', row)
            for team, seen in dict(so_far(records)).items() for row in best(seen)]


def cumulated(records):
    found = collections.defaultdict(list)
    for record in records:
        start = record.time // SIZE * SIZE
        for end in range(start + SIZE, record.time, -STEP):
            found[record.key, start, end].append(record)
    return [(key, {"window_start": start, "window_end": end} | summary(inside))
            for (key, start, end), inside in found.items() if end + GRACE <= END]


def probe_reports(logins, rules):
    for run in [run for _, run in sessions(logins, KEY_TTL)] + [[login] for login in logins if login.time == END]:
        for count, (key, alive) in enumerate(recent(run, ENTRY_TTL), 1):
            yield key, [count, run[0].time, len(alive), newest(rules, key, alive[-1].time)]


def recompute(topics):
    scores, teams = topics["scores"], keyed_by("team", topics["scores"])
    players = keyed_by("team", [row for row in {record.key: record for record in topics["players"]}.values() if row.value])
    return {"shared_running": [(key, summary(seen)) for key, seen in so_far(scores)],
            "shared_hopping": windows(scores, STEP, summary), "cumulating": cumulated(scores),
            "shared_table": [(team, summary(rows)) for team, rows in dict(so_far(players)).items()],
            "short_sliding": [(key, summary(inside)) for key, inside in recent(scores, GAP)],
            "long_sliding": [(team, summary(inside)) for team, inside in recent(teams, LONG)],
            "top_stream": ranks(teams), "top_expiring": ranks(teams), "merged_top": ranks(teams), "top_table": ranks(players),
            "top_window": [(team, row) for team, window in windows(teams, SIZE, lambda inside: {"rows": best(inside)})
                           for row in window["rows"]],
            "ranged": [(key, inside[-1].value | {"total": sum(one.value["n"] for one in inside), "most": summary(inside)["most"]})
                       for key, inside in recent(scores, FRAME + 1) if inside[-1].time < END],
            "merged": [(shop, {"sum": sum(one.value["n"] for one in seen), "users": len({one.value["user"] for one in seen})})
                       for shop, seen in dict(so_far(keyed_by("shop", topics["sales"]))).items()],
            "logged_in": list(probe_reports(topics["logins"], topics["rules"]))}
