# SPDX-License-Identifier: Apache-2.0
"""Compares the sink's table with what the database computes from its own history."""
import pathlib

from application import expect

# A run proves nothing unless enough orders have met each of these kinds of price.
KINDS, FEWEST_ORDERS = ["updated", "replaced", "deleted", "purged", "reinserted"], 100


def differences(database, expected, found):
    """Returns a line for each row that only one of the two queries gives."""
    right, got = (set(database.query(query).splitlines()) for query in (expected, found))
    return [f"{'expected' if row in right else 'found'} {row}" for row in sorted(right ^ got)]


def compare(database, cutoff_ms):
    """Compares all windows that end at or before the cut-off, and returns a summary."""
    database.query(pathlib.Path(__file__).with_name("expected.sql").read_text().replace(":cutoff_ms", str(cutoff_ms)))
    rows, orders = (database.number(f"SELECT count(*) FROM {table}") for table in ("expected", "priced"))
    wrong = differences(database, "SELECT * FROM expected", f"SELECT * FROM sales WHERE window_end <= {cutoff_ms}")
    expect(not wrong, "\n".join([f"the {rows} rows of sales have {len(wrong)} differences. The first are:", *wrong[:20]]))

    met = {kind: database.number(f"SELECT count(*) FROM priced WHERE kind = '{kind}'") for kind in KINDS}
    counts = ", ".join(f"{count} {kind}" for kind, count in met.items())
    expect(min(met.values()) >= FEWEST_ORDERS, f"too few orders met some kind of price: {counts}")
    return f"{rows} rows of {orders} orders are equal; their prices were: {counts}"
