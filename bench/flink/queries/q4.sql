CREATE TABLE events (Bid ROW<auction BIGINT, price BIGINT, date_time BIGINT>,
  Auction ROW<id BIGINT, date_time BIGINT, expires BIGINT, category BIGINT>,
  $time) WITH ($source);
CREATE TABLE results (category BIGINT, average BIGINT, PRIMARY KEY (category) NOT ENFORCED)
  WITH ($table_sink);
CREATE VIEW bids AS SELECT e.Bid.*, ts FROM events e WHERE Bid IS NOT NULL;
CREATE VIEW auctions AS SELECT e.Auction.*, ts FROM events e WHERE Auction IS NOT NULL;
INSERT INTO results SELECT category, AVG(final_price)
FROM (SELECT a.category, MAX(b.price) AS final_price
      FROM auctions a JOIN bids b ON a.id = b.auction AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '1' HOUR
      WHERE b.date_time <= a.expires GROUP BY a.id, a.category)
GROUP BY category;
