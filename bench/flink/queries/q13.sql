-- The join holds a bid until the watermark has reached it. With the usual delay, the last bids would never be joined.
CREATE TABLE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT>,
  ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' VIRTUAL, WATERMARK FOR ts AS ts) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, `value` BIGINT)
  WITH ($sink);
CREATE TABLE side_input (id STRING, square STRING, PRIMARY KEY (id) NOT ENFORCED,
  $time) WITH ($side_input);
CREATE VIEW bids AS SELECT e.Bid.*, CAST(Bid.auction % 10000 AS STRING) AS side_id, ts FROM events e WHERE Bid IS NOT NULL;
INSERT INTO results SELECT auction, bidder, price, date_time, CAST(square AS BIGINT)
FROM bids JOIN side_input FOR SYSTEM_TIME AS OF bids.ts ON side_id = id;
