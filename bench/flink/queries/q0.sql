CREATE TABLE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING)
  WITH ($sink);
INSERT INTO results SELECT e.Bid.* FROM events e WHERE Bid IS NOT NULL;
