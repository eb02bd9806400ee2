CREATE TABLE events (Bid ROW<bidder BIGINT, date_time BIGINT>,
  $time) WITH ($source);
CREATE TABLE results (bidder BIGINT, bid_count BIGINT, starttime BIGINT, endtime BIGINT)
  WITH ($sink);
CREATE VIEW bids AS SELECT Bid.bidder AS bidder, Bid.date_time AS date_time, ts FROM events WHERE Bid IS NOT NULL;
INSERT INTO results SELECT bidder, COUNT(*), MIN(date_time), MAX(date_time) + 10000
FROM bids GROUP BY SESSION(ts, INTERVAL '10' SECOND), bidder;
