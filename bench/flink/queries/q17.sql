CREATE TABLE events (Bid ROW<auction BIGINT, price BIGINT>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, `day` STRING, total_bids BIGINT, rank1_bids BIGINT, rank2_bids BIGINT,
  rank3_bids BIGINT, min_price BIGINT, max_price BIGINT, avg_price DOUBLE, sum_price BIGINT,
  PRIMARY KEY (auction, `day`) NOT ENFORCED)
  WITH ($table_sink);
CREATE VIEW bids AS SELECT Bid.auction AS auction, Bid.price AS price, CAST(CAST(ts AS DATE) AS STRING) AS `day`
FROM events WHERE Bid IS NOT NULL;
INSERT INTO results SELECT auction, `day`, COUNT(*), COUNT(*) FILTER (WHERE price < 10000),
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000), COUNT(*) FILTER (WHERE price >= 1000000),
  MIN(price), MAX(price), CAST(SUM(price) AS DOUBLE) / COUNT(*), SUM(price)
FROM bids GROUP BY auction, `day`;
