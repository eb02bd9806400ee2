# SPDX-License-Identifier: Apache-2.0
"""What `bench/run tenfold` measures. A further case is one row of CASES."""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tenfold.inputs import STEP_MS, Size

Files = dict[str, str]  # The first file is the job. BUILD stands for the build directory.
STATE, WIDE = "records keys partitions", "records fields"
RUN = "run JOB --until-end --close-windows"


@dataclass(frozen=True)
class Case:
    dimensions: str
    files: Callable[[Size], Files]
    # The last command is measured. The topics are filled first, and so are s.jsonl and s.csv if a command names them.
    commands: tuple[str, ...] = (RUN,)


def fill(text: str, size: Size) -> str:
    """Replaces STEPS, and EACH(pattern)END by the pattern for each further column, which stands for its @."""
    text = re.sub(r"EACH\((.*?)\)END", lambda each: "".join(each[1].replace("@", name) for name in size.columns), text)
    return text.replace("STEPS", str(size.steps))


def sql(query: str, more: str = "") -> Callable[[Size], Files]:
    columns = "id BIGINT, g INT, x INT, t BIGINT, items ARRAY<ROW<sku TEXT, qty INT>>, body TEXT EACH(, @ INT)END"
    sources = {"s": f"k INT, {columns}, WATERMARK FOR t AS t - INTERVAL '1' SECOND",
               "a": f"k INT PRIMARY KEY, {columns}", "b": f"k INT PRIMARY KEY, {columns}"}
    declared = "".join(f"CREATE SOURCE {name} ({text});\n" for name, text in sources.items() if re.search(rf"\b{name}\b", query))
    return lambda size: {"job.sql": fill(f"{more}{declared}CREATE VIEW v AS {query};\nCREATE SINK out FROM v;", size)}


def job(size: Size, node: dict[str, Any] | None = None, source: Any = None, sink: Any = None) -> Files:
    inputs = node.get("from", "s") if node else "s"
    names = inputs.values() if isinstance(inputs, dict) else [inputs]
    out = sink if sink and "use" in sink else {"topic": "out", **(sink or {})}
    return {"job.json": fill(json.dumps({
        "application": "job", "sources": {name: {"topic": name, "timestamp": "t", **(source or {})} for name in names},
        "operators": {"v": {"from": "s", **node}} if node else {},
        "sinks": {"out": {"from": "v" if node else "s", **out}}}), size)}


def operator(use: str, keys: dict[str, Any] | None = None, script: str = "", **params: Any) -> Callable[[Size], Files]:
    return lambda size: job(size, {"use": use, "params": params, **(keys or {})}) | {"script.py": script}


def names(size: Size) -> list[str]:
    return ["id", "k", "g", "x", "t", *size.columns]


def formatted(options: Callable[[Size], dict[str, Any]], schema: Callable[[Size], str] = lambda _: "") -> Callable[[Size], Files]:
    """The job decodes each record and encodes it again."""
    return lambda size: job(size, None, {"format": options(size)}, {"format": options(size)}) | {"schema": schema(size)}


def avro(size: Size) -> str:
    return json.dumps({"type": "record", "name": "Row", "fields": [{"name": name, "type": "long"} for name in names(size)]})


def protobuf(size: Size) -> str:
    return 'syntax = "proto3"; message Row {' + "".join(f"int64 {name} = {i};" for i, name in enumerate(names(size), 1)) + "}"


def connect(size: Size) -> str:
    return json.dumps({"type": "struct", "fields": [{"field": name, "type": "int64"} for name in names(size)]})


def sink(use: str, params: Callable[[Size], dict[str, Any]]) -> Callable[[Size], Files]:
    table = "CREATE TABLE rows (id INTEGER PRIMARY KEY, k, g, x, t EACH(, @)END)"
    return lambda size: job(size, sink={"use": use, "params": params(size)}) | {"out.db.sql": fill(table, size)}


def windows(function: str, aggregate: str) -> Callable[[Size], Files]:
    """A window of 1,000 seconds has `steps` steps. There are only two groups, so that the results count little."""
    def files(size: Size) -> Files:
        lengths = f"INTERVAL '{1000 // size.steps}' SECOND, INTERVAL '1000' SECOND"
        return sql(f"SELECT g % 2 AS g, {aggregate} AS n FROM {function}(s, t, {lengths}) GROUP BY 1, window_end")(size)
    return files


HOUR = "TUMBLE(s, t, INTERVAL '1' HOUR)"
TOTALS = sql("SELECT k, count(*) AS n EACH(, max(@) AS @)END FROM s GROUP BY k")
COUNTS, COPY = sql("SELECT id, count(*) AS n FROM s GROUP BY id"), sql("SELECT * FROM s")
PAIRS = {"from": {"left": "s", "right": "b"}}
BARE = {"framing": "none", "schema": "schema"}
INSERT = "INSERT INTO rows VALUES (:value.id, 1, 2, 3, 4 EACH(, :value.@)END)"
PYTHON = "def process(record, ctx):\n    ctx.emit(record.value)\n"
PYTHON_KEYED = "def process(record, ctx):\n    ctx.state = (ctx.state or 0) + 1\n    ctx.emit(ctx.state)\n"

CASES: dict[str, Case] = {
    "filter": Case(WIDE, operator("filter", field="x")),
    "extract": Case(WIDE, operator("extract", key="g", value="x")),
    "split": Case("items", operator("split", by="words")),
    "sql": Case("records fields partitions", sql("SELECT id EACH(, @ + 1 AS @)END FROM s")),
    "sql-sparse": Case("fields", operator("sql", select="SELECT id EACH(, no_@)END FROM record")),
    "sql-star": Case("fields", operator("sql", select="SELECT *, x + 1 AS y FROM record")),
    "sql-arrays": Case("items", sql("SELECT array_distinct(string_to_array(body, ' ')) AS w, cardinality(items) AS n FROM s")),
    "unnest": Case("items", sql("SELECT id, sku, qty FROM s CROSS JOIN UNNEST(items) AS i (sku, qty)")),
    "word-count": Case("items", sql("SELECT w, count(*) AS n FROM s, UNNEST(string_to_array(body, ' ')) AS i (w) GROUP BY w")),
    "sql_keyed": Case(STATE, operator("sql_keyed", state="coalesce(state, 0) + x", select="SELECT state AS n FROM record")),
    "python": Case(WIDE, operator("python", script=PYTHON, file="script.py")),
    "python_keyed": Case("records keys", operator("python_keyed", script=PYTHON_KEYED, file="script.py")),
    "distinct": Case(STATE, operator("distinct", field="id", ttl="1m")),
    "select-distinct": Case("fields", sql("SELECT DISTINCT id EACH(, @)END FROM s")),
    "totals": Case(STATE, TOTALS),
    "totals-of-table": Case("records keys", sql("SELECT g % 2 AS g, sum(x) AS n, max(x) AS m FROM a GROUP BY 1")),
    "count-distinct": Case("records", sql("SELECT g % 2 AS g, count(DISTINCT id) AS n FROM s GROUP BY 1")),
    "aggregate-in-c": Case("records keys", sql("SELECT k, sum_in_c(x) AS n FROM s GROUP BY k",
                                               "SET functions = ARRAY['BUILD/bench/sum_in_c.so'];")),
    "tumble": Case(STATE, sql(f"SELECT k, sum(x) AS n FROM {HOUR} GROUP BY k, window_end")),
    "list": Case("records", sql(f"SELECT g % 20 AS g, array_agg(x) AS n FROM {HOUR} GROUP BY 1, window_end",
                                "SET operators.v_groups.params.list_limit = 1000000;")),
    "hop": Case("records steps", windows("HOP", "sum(x)")),
    "hop-median": Case("steps", windows("HOP", "median(x)")),
    "cumulate": Case("records steps", windows("CUMULATE", "sum(x)")),
    "cumulate-ranks": Case("steps", lambda size: sql(
        f"SELECT id FROM CUMULATE(s, t, INTERVAL '{1000 // size.steps}' SECOND, INTERVAL '1000' SECOND) "
        "QUALIFY ROW_NUMBER() OVER (PARTITION BY window_end ORDER BY x) <= 3")(size)),
    "cumulate-distinct": Case("steps", windows("CUMULATE", "count(DISTINCT x)")),
    "session": Case("records keys", sql("SELECT k, sum(x) AS n FROM s GROUP BY k, SESSION(t, INTERVAL '1' HOUR)")),
    "sliding": Case("records steps", operator("aggregate", window="sliding", size="STEPSs", columns=["sum(x) AS n"])),
    "rows": Case("keys steps", sql("SELECT max(x) OVER (PARTITION BY g % 2 ORDER BY t ROWS STEPS PRECEDING) AS n FROM s")),
    "range": Case("records steps", sql("SELECT sum(x) OVER (PARTITION BY g % 2 ORDER BY t "
                                       "RANGE INTERVAL 'STEPS' SECOND PRECEDING) AS n FROM s")),
    "top_n": Case("records keys fields", sql("SELECT * FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY g % 10 ORDER BY x) <= 3")),
    "newest": Case("steps", lambda size: sql(f"SELECT id, x FROM s ORDER BY t DESC LIMIT {size.steps // 10}")(size)),
    "join_streams": Case("records keys fields", sql("SELECT s.*, r.x AS y FROM s JOIN s r ON s.id = r.id AND r.t BETWEEN s.t "
                                                    "AND s.t + INTERVAL '1' MINUTE")),
    "join_table": Case("records keys fields", operator("join_table", PAIRS, history="1m")),
    "join_tables": Case(STATE + " fields", sql("SELECT a.*, b.x AS y FROM a JOIN b USING (k)")),
    "foreign-key": Case(STATE, sql("SELECT a.k, b.x FROM a JOIN b ON a.g = b.k")),
    "join_many": Case(STATE + " fields", sql("SELECT a.*, b.k AS y FROM a JOIN b ON a.g = b.g")),
    "exists": Case("records keys", sql("SELECT k, x FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.g % 2 = a.g % 2)")),
    "not-in": Case("records keys", sql("SELECT k, x FROM a WHERE x NOT IN (SELECT g FROM b)")),
    "scalar": Case("records keys", sql("SELECT k, (SELECT max(x) FROM b WHERE b.g = a.g) AS n FROM a")),
    "expiry": Case("records keys", operator("BUILD/bench/expiring.so")),
    "broadcast": Case("records", operator("BUILD/bench/rules.so", {"from": {"in": "s", "rules": "rules"}})),
    "csv": Case(WIDE, formatted(lambda size: {"type": "csv", "columns": names(size)})),
    "avro": Case(WIDE, formatted(lambda _: {"type": "avro", **BARE}, avro)),
    "protobuf": Case(WIDE, formatted(lambda _: {"type": "protobuf", **BARE}, protobuf)),
    "connect_json": Case(WIDE, lambda size: job(size, sink={"format": {"type": "connect_json", "schema": "schema"}})
                         | {"schema": connect(size)}),
    "format-in-c": Case(WIDE, formatted(lambda _: {"use": "BUILD/bench/messagepack.so"})),
    "files": Case("records fields partitions", sink("files", lambda _: {"folder": "out"})),
    "parquet": Case(WIDE, sink("files", lambda size: {"folder": "out", "parquet": [f"{name} long" for name in names(size)]})),
    "upsert": Case(WIDE, sink("sqlite", lambda _: {"file": "out.db", "upsert": "rows"})),
    "insert": Case(WIDE, sink("sqlite", lambda _: {"file": "out.db", "write": INSERT})),
    "produce": Case(WIDE + " partitions", COPY, ("produce JOB s s.jsonl",)),
    "produce-csv": Case(WIDE, COPY, ("produce JOB s s.csv",)),
    "consume": Case(WIDE + " partitions", COPY, ("consume JOB s --until-end --format json",)),
    "consume-csv": Case(WIDE, COPY, ("consume JOB s --until-end --format csv",)),
    "try": Case(WIDE, COPY, ("try JOB s.csv --output csv",)),
    "try-table": Case(WIDE, COPY, ("try JOB s.jsonl --output table",)),
    "declare": Case(WIDE + " items", COPY, ("declare s.jsonl --last 1000000",)),
    "declare-csv": Case(WIDE, COPY, ("declare s.csv --last 1000000",)),
    "state-scan": Case("records", COUNTS, (RUN, "state JOB scan v_groups")),
    "state-scan-windows": Case("steps", lambda size: job(size, {"use": "aggregate", "by": "id", "params": {
        "window": "tumbling", "size": f"{size.records * STEP_MS // (2 * size.steps) + 1}ms", "grace": "1d"}}),
        ("run JOB --until-end", "state JOB scan v")),
    "verify": Case("records partitions", COUNTS, (RUN, "verify JOB")),
    "export": Case("records partitions", COUNTS, (RUN, "export JOB backup")),
    "import": Case("records partitions", COUNTS, (RUN, "export JOB backup", "import JOB backup --execute")),
}
