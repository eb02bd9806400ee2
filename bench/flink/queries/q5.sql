CREATE TABLE events (Bid ROW<auction BIGINT>,
  $time) WITH ($source);
CREATE TABLE results (window_end BIGINT, auction BIGINT, num BIGINT)
  WITH ($sink);
CREATE VIEW bids AS SELECT Bid.auction AS auction, ts FROM events WHERE Bid IS NOT NULL;
CREATE VIEW counts AS SELECT window_start, window_end, auction, COUNT(*) AS num
FROM HOP(TABLE bids, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '10' SECOND)
GROUP BY window_start, window_end, auction;
INSERT INTO results SELECT 1000 * UNIX_TIMESTAMP(CAST(counts.window_end AS STRING)), auction, num
FROM counts JOIN (SELECT window_start, window_end, MAX(num) AS highest FROM counts GROUP BY window_start, window_end) best
ON counts.window_start = best.window_start AND counts.window_end = best.window_end AND num >= highest;
