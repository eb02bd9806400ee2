# SPDX-License-Identifier: Apache-2.0
"""What 0.5.0 began to store: more columns of `aggregate`, marks of `sql_keyed`, the empty key, and a keyed plugin's state."""
import statistics

from recomputed import END, GAP, GRACE, KEYS, SIZE, START, sessions, so_far, windows

COLUMNS = ["min(word) AS least", "max(word) AS most", "bool_and(n > 0) AS every", "bool_or(n > 70) AS any",
           "count_if(n > 0) AS some", "sum(DISTINCT digit) AS digits", "array_agg(n ORDER BY n DESC) AS falling",
           "max_by(word, n) AS best", "var_pop(n) AS variance", "sum(n) - count() AS rest"]
KINDS = ['"1.10"', "1.10", "true", "123456789012345678901234567890"]
SILENCE, PERIOD, LAST_TIMER, PERIODIC_TIMER = 9500, 4000, 10, 11  # These are those of probe_keyed.c.


def add_nodes(topology):
    def node(use, **params):
        return {"use": use, "from": "words", "params": params}

    nodes = {"typed_running": node("aggregate", columns=COLUMNS),
             "typed_tumbling": node("aggregate", columns=COLUMNS, window="tumbling", size=SIZE, grace=GRACE),
             "typed_sliding": node("aggregate", columns=COLUMNS, window="sliding", size=GAP),
             "marked": node("sql_keyed", state="coalesce(state, kind)",
                            select="SELECT json_build_object('kind', state)::text || ';' AS value FROM record"),
             "word_count": node("aggregate"), "word_once": node("distinct"), "keyed": node("probe_keyed")}
    topology["sources"]["words"] = {"topic": "words"}
    topology["operators"] |= nodes
    topology["sinks"] |= {f"{name}_out": {"topic": name, "from": name} for name in nodes}


def add_input(add):
    keys = ["", *KEYS]
    for second in range(135):
        place = (second * second // 5 + second) % 8
        add(second // 45, "words", keys[place], START + second * 1000,
            f'{{"n":{second * 37 % 139 - 20},"digit":{second % 5},"word":"{KEYS[second % 7]}","kind":{KINDS[place % 4]}}}')
    for place, key in enumerate(keys):
        add(3, "words", key, END, f'{{"n":500,"digit":0,"word":"end","kind":{KINDS[place % 4]}}}')


def summary(records):
    rows = [record.value for record in records]
    numbers, words = [row["n"] for row in rows], [row["word"] for row in rows]
    return {"least": min(words), "most": max(words), "every": min(numbers) > 0, "any": max(numbers) > 70,
            "some": sum(n > 0 for n in numbers), "digits": sum({row["digit"] for row in rows}),
            "falling": sorted(numbers, reverse=True), "best": max(rows, key=lambda row: row["n"])["word"],
            "variance": round(statistics.pvariance(numbers), 9), "rest": sum(numbers) - len(numbers)}


def probe_reports(records):
    """What probe_keyed.c emits. Its last timer clears the key, so each session begins anew."""
    def report(cause, seen):
        return seen[0].key, [cause, len(seen), seen[-3:][0].time, sum(range(len(seen) + 1)[-4:])]

    for _, run in sessions(records, SILENCE):
        yield from (report(0, seen) for _, seen in so_far(run))
        yield from (report(timer, run) for timer in range(1, LAST_TIMER + 1))
        for time in range(run[0].time // PERIOD * PERIOD + PERIOD, run[-1].time + SILENCE, PERIOD):
            yield report(PERIODIC_TIMER, [record for record in run if record.time < time])
    yield from (report(0, [record]) for record in records if record.time == END)


def recompute(topics):
    words, keys = topics["words"], ["", *KEYS]
    return {"typed_running": [(key, summary(records)) for key, records in so_far(words)],
            "typed_tumbling": windows(words, SIZE, summary),
            "typed_sliding": [(key, summary([record for record in records if record.time > records[-1].time - GAP]))
                              for key, records in so_far(words)],
            "marked": [(record.key, f'{{"kind":{KINDS[keys.index(record.key) % 4]}}};') for record in words],
            "keyed": list(probe_reports(words)),
            "word_count": [(key, len(records)) for key, records in so_far(words)],
            "word_once": [(key, records[0].value) for key, records in dict(so_far(words)).items()]}
