CREATE TABLE events (
  Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT,
  extra STRING, rank_number BIGINT, PRIMARY KEY (auction, rank_number) NOT ENFORCED)
  WITH ($table_sink);
CREATE VIEW bids AS SELECT e.Bid.* FROM events e WHERE Bid IS NOT NULL;
INSERT INTO results SELECT *
FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY auction ORDER BY price DESC, date_time) AS rank_number FROM bids)
WHERE rank_number <= 10;
