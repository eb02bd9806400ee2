CREATE TABLE events (
  Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT,
  extra STRING, PRIMARY KEY (bidder, auction) NOT ENFORCED)
  WITH ($table_sink);
CREATE VIEW bids AS SELECT e.Bid.*, ts FROM events e WHERE Bid IS NOT NULL;
INSERT INTO results SELECT auction, bidder, price, channel, url, date_time, extra
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY bidder, auction ORDER BY ts DESC) AS n FROM bids)
WHERE n <= 1;
