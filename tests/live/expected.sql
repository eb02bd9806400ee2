-- SPDX-License-Identifier: Apache-2.0
-- What the job must compute from the orders before :cutoff_ms. Each statement after the first stands for one node.

-- A deletion has the time of its commit. `kind` says how a version came about.
CREATE TABLE versions AS
SELECT position, product, cents, coalesce(changed_ms, ms(pg_xact_commit_timestamp(xmin))) AS from_ms,
       CASE WHEN operation = 'UPDATE' THEN 'updated'
            WHEN operation = 'DELETE' AND count(*) OVER (PARTITION BY xmin::text, operation) > 1 THEN 'purged'
            WHEN operation = 'DELETE' THEN 'deleted'
            WHEN lag(xmin) OVER same_product IS NULL THEN 'first'
            WHEN lag(xmin) OVER same_product = xmin THEN 'replaced'
            ELSE 'reinserted' END AS kind
FROM history WINDOW same_product AS (PARTITION BY product ORDER BY position);
CREATE INDEX ON versions (product, position);
ANALYZE versions;

CREATE TABLE priced AS
SELECT orders.*, coalesce(cents, 0) AS cents, kind
FROM orders LEFT JOIN LATERAL (SELECT cents, kind FROM versions WHERE product = orders.product AND from_ms <= placed_ms
                               ORDER BY position DESC LIMIT 1) AS version ON true
WHERE placed_ms < :cutoff_ms;

CREATE VIEW visits AS
WITH gaps AS (SELECT *, placed_ms - lag(placed_ms) OVER (PARTITION BY customer ORDER BY placed_ms) AS gap_ms FROM priced),
     numbered AS (SELECT *, count(*) OVER so_far AS number, count(*) FILTER (WHERE gap_ms >= 600) OVER so_far AS visit
                  FROM gaps WINDOW so_far AS (PARTITION BY customer ORDER BY placed_ms))
SELECT *, sum(cents) OVER (PARTITION BY customer, visit ORDER BY placed_ms) AS visit_cents FROM numbered;

CREATE TABLE expected AS
SELECT (placed_ms / 1000 + 1) * 1000 AS window_end, product, count(*) AS orders, count(*) FILTER (WHERE cents = 0) AS unpriced,
       sum(cents) AS revenue, sum(number) AS numbers, sum(visit_cents) AS visit_revenue
FROM visits GROUP BY 1, 2;
