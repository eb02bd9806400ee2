CREATE TABLE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, price BIGINT, bidder BIGINT, date_time BIGINT, extra STRING)
  WITH ($sink);
CREATE VIEW bids AS SELECT Bid.auction AS auction, Bid.price AS price, Bid.bidder AS bidder,
  Bid.date_time AS date_time, Bid.extra AS extra, ts FROM events WHERE Bid IS NOT NULL;
INSERT INTO results SELECT auction, price, bidder, date_time, extra
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price DESC) AS n
      FROM TUMBLE(TABLE bids, DESCRIPTOR(ts), INTERVAL '10' SECOND))
WHERE n <= 1;
