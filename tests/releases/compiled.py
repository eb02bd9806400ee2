# SPDX-License-Identifier: Apache-2.0
"""A job in SQL goes on with the state that a release's compiler gave it, also from that release's export."""
import json
import shutil

from recomputed import END, KEYS, SIZE, START, Record, so_far, windows
from stored import canonical, query

JOB = f"""
SET instance = 'a';
CREATE SOURCE sales (id INT, shop TEXT, n INT, at TIMESTAMP, WATERMARK FOR at AS at);
CREATE SOURCE returns (id INT, back TIMESTAMP, WATERMARK FOR back AS back);
CREATE VIEW totals AS SELECT shop, sum(n) AS total FROM sales GROUP BY shop;
CREATE VIEW tumbled AS SELECT shop, sum(n) AS total FROM TUMBLE(sales, at, INTERVAL '{SIZE // 1000}' SECOND)
  GROUP BY window_start, window_end, shop;
CREATE VIEW shops AS SELECT DISTINCT shop FROM sales;
CREATE VIEW steps AS SELECT id, LAG(n) OVER (PARTITION BY shop ORDER BY at) AS previous FROM sales;
CREATE VIEW refunds AS SELECT s.id, s.n FROM sales s
  JOIN returns r ON r.id = s.id AND back BETWEEN at AND at + INTERVAL '1' MINUTE;
CREATE VIEW best AS SELECT shop, total FROM totals ORDER BY total DESC, shop LIMIT 2;
CREATE SINK best_out FROM best WITH (use = 'sqlite', params.file = 'sink.db', params.upsert = 'best');
""" + "".join(f"CREATE SINK {view}_out FROM {view} WITH (topic = '{view}');\n"
              for view in ("totals", "tumbled", "shops", "steps", "refunds"))
SALES = [{"id": second, "shop": KEYS[second * second % 7], "n": second * 37 % 101, "at": START + second * 1000}
         for second in range(90)] + [{"id": 90, "shop": "last", "n": 0, "at": END}]
RETURNS = [{"id": sale["id"], "back": sale["at"] + 30000} for sale in SALES[::3]]
STOP = START + 45000


def feed(job, early):
    for topic, rows, time in (("sales", SALES, "at"), ("returns", RETURNS, "back")):
        job.produce(topic, [{"key": None, "value": row, "partition": 0} for row in rows if (row[time] < STOP) == early])


def record(release):
    with release.job() as job:
        job.file = job.write_file("compiled.sql", JOB)
        query(job, "CREATE TABLE best (shop text PRIMARY KEY, total integer)")
        job.create_topics("sales", "returns", "totals", "tumbled", "shops", "steps", "refunds", "--set", "retention.ms=-1")
        job.create_topics()
        feed(job, early=True)
        job.run()
        assert job.call("state", "scan", "best_out_written/identities").stdout, "the ranking has no identities"
        job.call("export", "exported")
        release.pack(job, "compiled")


def recompute():
    sales = [Record(sale["shop"], sale, sale["at"]) for sale in SALES]

    def total(records):
        return {"shop": records[0].key, "total": sum(record.value["n"] for record in records)}

    return {"totals": [total(records) for records in dict(so_far(sales)).values()],
            "tumbled": [{"shop": row["shop"], "total": row["total"]} for _, row in windows(sales, SIZE, total)]
            + [total(sales[-1:])],
            "shops": [{"shop": shop} for shop in {sale.key for sale in sales}],
            "steps": [{"id": records[-1].value["id"], "previous": records[-2].value["n"] if records[1:] else None}
                      for _, records in so_far(sales)],
            "refunds": [{"id": sale["id"], "n": sale["n"]} for sale in SALES[::3]]}


def check_ranking(job):
    """The sink must delete a row that the release has written, so it needs the stored rows of `best_out_written`."""
    totals = sorted((-row["total"], row["shop"]) for row in recompute()["totals"])
    found = query(job, "SELECT -total, shop FROM best ORDER BY 1, 2")
    assert found == totals[:2], f"best has {found}"


def check(release):
    for imports in (False, True):
        with release.job("compiled") as job:
            job.file = "compiled.sql"
            if imports:
                shutil.rmtree(job.folder / "compiled.state")
                job.call("import", "exported", "--rewind", "--execute")
            feed(job, early=False)
            log = job.run("--close-windows")
            assert all(" level=info " in line for line in log.splitlines()), f"the upgrade warns:\n{log}"
            for view, rows in recompute().items():
                records = job.consume(view)
                if view == "totals":
                    records = {record["key"]: record for record in records}.values()
                found = canonical(json.loads(record["value"]) for record in records)
                assert found == canonical(rows), f"{view} has {found}"
            if "best_out" in (job.folder / job.file).read_text(encoding="utf-8"):
                check_ranking(job)
