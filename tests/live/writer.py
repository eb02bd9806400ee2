# SPDX-License-Identifier: Apache-2.0
"""Changes prices and places orders in PostgreSQL, without a pause.

Each stored order goes straight to Kafka. So the orders keep coming while the connector is down, and must wait for their prices.
"""
import itertools
import random
import subprocess
import threading
import time

from application import expect
from servers import ORDERS_TOPIC

PRODUCTS, PURGED_PRODUCTS = 60, 20
STEPS_PER_SECOND, ORDERS_PER_STEP = 50, 6
# Groups of customers take turns, so that no customer orders twice in a millisecond when the writer catches up.
GROUPS, GROUP_SIZE = 10, 10
LONGEST_GAP_MS = 2000  # After this time, the orders would count as idle.


def set_price(rng, product):
    return (f"INSERT INTO prices VALUES ({product}, {rng.randrange(1, 100000)}, ms(clock_timestamp())) "
            "ON CONFLICT (product) DO UPDATE SET cents = excluded.cents, changed_ms = excluded.changed_ms;")


def change_prices(rng):
    product = rng.randrange(PRODUCTS)
    upsert, delete = set_price(rng, product), f"DELETE FROM prices WHERE product = {product};"
    replace = f"BEGIN; {delete} {upsert} COMMIT;"
    purge = f"DELETE FROM prices WHERE (product + {product}) % {PRODUCTS} < {PURGED_PRODUCTS};"
    return rng.choices([upsert, replace, delete, purge, ""], [30, 10, 5, 0.3, 55])[0]


def place_orders(rng, step):
    rows = (f"({step % GROUPS * GROUP_SIZE + member}, {rng.randrange(PRODUCTS)})"
            for member in rng.sample(range(GROUP_SIZE), ORDERS_PER_STEP))
    return f"INSERT INTO orders (customer, product) VALUES {', '.join(rows)} RETURNING id, to_json(orders);"


class Writer:
    def __init__(self, database, kafka, seed):
        self.database, self.rng = database, random.Random(seed)
        self.producer = subprocess.Popen(["kcat", "-P", "-b", kafka.spec.removeprefix("kafka:"), "-t", ORDERS_TOPIC, "-K", "|",
                                          "-X", "enable.idempotence=true", "-X", "linger.ms=50"], stdin=subprocess.PIPE)
        self.session = subprocess.Popen(database.psql, stdin=subprocess.PIPE, stdout=self.producer.stdin, bufsize=0)
        self.closed = threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)
        database.query("".join(set_price(self.rng, product) for product in range(PRODUCTS)))

    def start(self):
        self.thread.start()

    def write(self):
        start = time.monotonic()
        for step in itertools.count():
            if self.closed.wait(start + step / STEPS_PER_SECOND - time.monotonic()):
                return
            self.session.stdin.write(f"{change_prices(self.rng)} {place_orders(self.rng, step)}\n".encode())

    def check(self):
        """Fails unless the orders have come at their rate and without a pause, up to now."""
        expect(self.session.poll() is None and self.producer.poll() is None, "the writer has ended")
        gap_ms = self.database.number("SELECT max(gap) FROM (SELECT lead(placed_ms, 1, ms(now())) OVER (ORDER BY id) - placed_ms "
                                      "AS gap FROM orders) AS gaps")
        expect(gap_ms < LONGEST_GAP_MS, f"the writer paused for {gap_ms} ms")
        rate = self.database.number("SELECT count(*) * 1000 / (ms(now()) - min(placed_ms)) FROM orders")
        expect(rate >= 0.95 * STEPS_PER_SECOND * ORDERS_PER_STEP, f"the writer placed only {rate} orders a second")
        print(f"the writer placed {rate} orders a second, at most {gap_ms} ms apart")

    def close(self):
        self.closed.set()
        for process in (self.session, self.producer):
            process.kill()
            process.wait()
