# SPDX-License-Identifier: Apache-2.0
"""What 0.7.0 stores of a job in SQL over tables: a partitioned join by a foreign key, a subquery, and an empty total."""
import forms
from outputs import compare, final_rows, finish, produce, read
from recomputed import KEYS, START, Record

JOB = """
SET application = 'partitioned';
SET instance = 'a';
SET joins = 'partitioned';
CREATE SOURCE customers (id INT, name TEXT, PRIMARY KEY (id));
CREATE SOURCE orders (id INT, customer INT, total INT, PRIMARY KEY (id));
CREATE VIEW named AS SELECT o.id, name, total FROM orders o JOIN customers c ON c.id = o.customer;
CREATE VIEW idle AS SELECT name FROM customers c WHERE NOT EXISTS (SELECT 1 FROM orders o WHERE o.customer = c.id);
CREATE VIEW huge AS SELECT count(*) AS n FROM orders WHERE total > 1000;
CREATE SINK named_out FROM named WITH (topic = 'named');
CREATE SINK idle_out FROM idle WITH (topic = 'idle');
CREATE SINK huge_out FROM huge WITH (topic = 'huge');
"""


def order(number, customer, total):
    return number, {"id": number, "customer": customer, "total": total}


def customer(number, name):
    return number, {"id": number, "name": name}


# The release reads the first part, and the second is today's.
PARTS = [{"customers": [customer(number, name) for number, name in enumerate(KEYS)],
          "orders": [order(number, number % 5, number * 10) for number in range(12)]
          + [order(12, None, 5), order(13, 8, 6)]},
         {"customers": [customer(1, "bea"), (2, None), customer(8, "hal")],
          "orders": [(0, None), (3, None), (8, None), order(4, 5, 41), order(14, 0, 2000)]}]


def feed(job, turn):
    for topic, changes in PARTS[turn].items():
        produce(job, topic, [Record({"id": number}, row, START + turn) for number, row in changes])


def record(release):
    with release.job() as job:
        job.file = job.write_file("topology.sql", JOB)
        job.create_topics("customers", "orders", "named", "idle", "huge", "--set", "retention.ms=-1")
        feed(job, 0)
        job.run()
        job.call("export", "exported")
        for store in "named_join_c/left", "named_join_c/right", "idle_sub_o/left", "idle_sub_o_distinct_groups/windows":
            assert forms.entries(job, store), f"{store} is empty"
        assert [row for _, row in read(job, "huge")] == [{"n": 0}], "the empty total has no row"
        release.pack(job, "partitioned")


def recompute():
    customers, orders = (final_rows([change for part in PARTS for change in part[topic]]) for topic in ("customers", "orders"))
    buyers = {row["customer"] for row in orders.values()}
    return {"named": [{"id": row["id"], "name": customers[row["customer"]]["name"], "total": row["total"]}
                      for row in orders.values() if row["customer"] in customers],
            "idle": [{"name": row["name"]} for row in customers.values() if row["id"] not in buyers],
            "huge": [{"n": sum(row["total"] > 1000 for row in orders.values())}]}


def check(release):
    for way, job in release.continuations("partitioned"):
        feed(job, 1)
        finish(job, way)
        for view, rows in recompute().items():
            compare(f"{way}: {view}", final_rows(read(job, view)).values(), rows)
