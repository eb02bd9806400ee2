CREATE TABLE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, channel_id STRING)
  WITH ($sink);
CREATE VIEW bids AS SELECT e.Bid.* FROM events e WHERE Bid IS NOT NULL;
INSERT INTO results SELECT *
FROM (SELECT auction, bidder, price, channel,
        CASE LOWER(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2' WHEN 'baidu' THEN '3'
          ELSE REGEXP_EXTRACT(url, '(&|^)channel_id=([^&]*)', 2) END AS channel_id
      FROM bids)
WHERE channel_id IS NOT NULL;
