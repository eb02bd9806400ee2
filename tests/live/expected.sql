-- SPDX-License-Identifier: Apache-2.0
-- What the job must compute from the orders before :cutoff_ms. Each table or view after the first stands for one node.

-- `kind` says how a version came about.
CREATE TABLE versions AS
SELECT place, product, cents, from_ms,
       CASE WHEN operation = 'UPDATE' THEN 'updated'
            WHEN operation = 'DELETE' AND count(*) OVER (PARTITION BY step, operation) > 1 THEN 'purged'
            WHEN operation = 'DELETE' THEN 'deleted'
            WHEN lag(place) OVER same_product IS NULL THEN 'first'
            WHEN lag(step) OVER same_product = step THEN 'replaced'
            ELSE 'reinserted' END AS kind
FROM changes WINDOW same_product AS (PARTITION BY product ORDER BY place);
CREATE INDEX by_product ON versions (product, from_ms, place);

CREATE TABLE found AS
SELECT orders.*, (SELECT max(place) FROM versions WHERE product = orders.product AND from_ms <= placed_ms) AS place
FROM orders WHERE placed_ms < :cutoff_ms;
-- If this index came earlier, PostgreSQL would scan it backwards for each order.
CREATE INDEX by_place ON versions (place);
CREATE TABLE priced AS
SELECT customer, found.product, placed_ms, coalesce(cents, 0) AS cents, kind FROM found LEFT JOIN versions USING (place);

CREATE VIEW visits AS
WITH gaps AS (SELECT *, placed_ms - lag(placed_ms) OVER (PARTITION BY customer ORDER BY placed_ms) AS gap_ms FROM priced),
     numbered AS (SELECT *, count(*) OVER so_far AS number, count(CASE WHEN gap_ms >= 600 THEN 1 END) OVER so_far AS visit
                  FROM gaps WINDOW so_far AS (PARTITION BY customer ORDER BY placed_ms))
SELECT *, sum(cents) OVER (PARTITION BY customer, visit ORDER BY placed_ms) AS visit_cents FROM numbered;

CREATE TABLE expected AS
SELECT placed_ms - placed_ms % 1000 + 1000 AS window_end, product, count(*) AS orders,
       count(CASE WHEN cents = 0 THEN 1 END) AS unpriced, sum(cents) AS revenue, sum(number) AS numbers,
       sum(visit_cents) AS visit_revenue
FROM visits GROUP BY 1, 2;
