# SPDX-License-Identifier: Apache-2.0
"""Compares the sink's table with what PostgreSQL computes from its own history."""
import pathlib

from application import expect

# A run proves nothing unless enough orders have met each of these kinds of price.
KINDS, FEWEST_ORDERS = ["updated", "replaced", "deleted", "purged", "reinserted"], 100


def compare(database, cutoff_ms):
    """Compares all windows that end at or before the cut-off, and returns a summary."""
    database.query(f"\\set cutoff_ms {cutoff_ms}\n" + pathlib.Path(__file__).with_name("expected.sql").read_text())
    rows, orders = (database.number(f"SELECT count(*) FROM {table}") for table in ("expected", "priced"))
    differences = database.query(f"""
        SELECT format('expected %s, found %s', expected, found)
        FROM expected FULL JOIN (SELECT * FROM sales WHERE window_end <= {cutoff_ms}) AS found USING (window_end, product)
        WHERE expected::text IS DISTINCT FROM found::text ORDER BY window_end, product""").splitlines()
    expect(not differences, "\n".join([f"{len(differences)} of {rows} rows of sales differ. The first are:", *differences[:20]]))

    met = {kind: database.number(f"SELECT count(*) FROM priced WHERE kind = '{kind}'") for kind in KINDS}
    counts = ", ".join(f"{count} {kind}" for kind, count in met.items())
    expect(min(met.values()) >= FEWEST_ORDERS, f"too few orders met some kind of price: {counts}")
    return f"{rows} rows of {orders} orders are equal; their prices were: {counts}"
