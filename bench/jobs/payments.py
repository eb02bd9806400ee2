# SPDX-License-Identifier: Apache-2.0
"""The input of the jobs in bench/jobs/, and the rows that each job must write, computed without Leat."""

import collections
import datetime
import random
from collections.abc import Iterator
from typing import NamedTuple

CUSTOMERS = 10000
START_MS = 1714554000000
STEP_MS = 11  # With this step, a session has about three payments.
RESENT_EVERY = 100
HOUR_MS, GAP_MS, SLIDING_MS = 3600000, 120000, 600000

Row = dict[str, object]  # The fields of a result, with its key as the field "key".


class Payment(NamedTuple):
    id: int
    time_ms: int
    customer: str
    cents: int

    def fields(self) -> Row:
        time = datetime.datetime.fromtimestamp(self.time_ms / 1000, datetime.timezone.utc).replace(tzinfo=None)  # noqa: UP017
        return {"id": self.id, "time": time.isoformat(timespec="milliseconds") + "Z", "customer": self.customer,
                "amount": self.cents / 100}


def generate(number: int) -> list[Payment]:
    """Returns payments in order of time, with the ids below `number` in random order. Some repeat the previous payment."""
    dice = random.Random(1)
    payments: list[Payment] = []
    for place, identifier in enumerate(dice.sample(range(number), number)):
        new = Payment(identifier, START_MS + place * STEP_MS, f"customer-{dice.randrange(CUSTOMERS)}", dice.randrange(1, 50000))
        payments.append(payments[-1] if (place + 1) % RESENT_EVERY == 0 else new)
    return payments


def basket(payment: Payment) -> list[Row]:
    """Returns 20 KB of nested fields that no job reads."""
    return [{"sku": f"{(payment.id + line) * 2654435761 % 16**8:08x}", "quantity": 1 + line % 5, "price": 0.25 * line,
             "title": f"Article {payment.id % 997} in size {line}", "tags": ["new", "sale"]} for line in range(200)]


def invoice(identifier: int) -> Row:
    return {"shop": f"shop-{identifier % 977}", "address": f"{identifier % 311} Station Road", "reference": f"{identifier:024}"}


def by_customer(payments: list[Payment]) -> dict[str, list[Payment]]:
    groups = collections.defaultdict(list)
    for payment in payments:
        groups[payment.customer].append(payment)
    return groups


def total(payments: list[Payment]) -> float:
    return sum(payment.cents for payment in payments) / 100


def hourly(payments: list[Payment]) -> Iterator[Row]:
    hours = collections.defaultdict(list)
    for payment in set(payments):
        hours[payment.customer, payment.time_ms // HOUR_MS * HOUR_MS].append(payment)
    for (customer, start), group in hours.items():
        yield {"key": customer, "window_start": start, "window_end": start + HOUR_MS, "total": total(group)}


def sessions(payments: list[Payment]) -> Iterator[Row]:
    for customer, group in by_customer(payments).items():
        found: list[list[Payment]] = []
        for payment in group:
            if not found or payment.time_ms - found[-1][-1].time_ms > GAP_MS:
                found.append([])
            found[-1].append(payment)
        for session in found:
            yield {"key": customer, "window_start": session[0].time_ms, "window_end": session[-1].time_ms + 1,
                   "payments": len(session), "total": total(session)}


def sliding(payments: list[Payment]) -> Iterator[Row]:
    for customer, group in by_customer(payments).items():
        window: list[Payment] = []
        for payment in group:
            window = [earlier for earlier in window if earlier.time_ms > payment.time_ms - SLIDING_MS] + [payment]
            yield {"key": customer, "total": total(window), "most": max(each.cents for each in window) / 100}


def table(payments: list[Payment]) -> Iterator[Row]:
    for payment in payments:
        yield {"key": str(payment.id), "amount": payment.cents / 100, "shop": invoice(payment.id)["shop"]}


def thirds(payments: list[Payment]) -> Iterator[Row]:
    for customer, group in by_customer(payments).items():
        yield from ({"key": customer, **payment.fields()} for payment in group[2::3])
