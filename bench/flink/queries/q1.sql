CREATE TABLE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price DECIMAL(23, 3), date_time BIGINT, extra STRING)
  WITH ($sink);
INSERT INTO results
SELECT Bid.auction, Bid.bidder, 0.908 * Bid.price, Bid.date_time, Bid.extra FROM events WHERE Bid IS NOT NULL;
