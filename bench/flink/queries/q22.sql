CREATE TABLE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, dir1 STRING, dir2 STRING, dir3 STRING)
  WITH ($sink);
CREATE VIEW bids AS SELECT e.Bid.* FROM events e WHERE Bid IS NOT NULL;
INSERT INTO results SELECT auction, bidder, price, channel,
  SPLIT_INDEX(url, '/', 3), SPLIT_INDEX(url, '/', 4), SPLIT_INDEX(url, '/', 5)
FROM bids;
