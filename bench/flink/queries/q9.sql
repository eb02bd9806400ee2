CREATE TABLE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, date_time BIGINT, extra STRING>,
  Auction ROW<id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT,
              expires BIGINT, seller BIGINT, category BIGINT, extra STRING>,
  $time) WITH ($source);
CREATE TABLE results (id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT,
  date_time BIGINT, expires BIGINT, seller BIGINT, category BIGINT, extra STRING, auction BIGINT, bidder BIGINT,
  price BIGINT, bid_date_time BIGINT, bid_extra STRING, PRIMARY KEY (id) NOT ENFORCED)
  WITH ($table_sink);
CREATE VIEW bids AS SELECT e.Bid.*, ts FROM events e WHERE Bid IS NOT NULL;
CREATE VIEW auctions AS SELECT e.Auction.*, ts FROM events e WHERE Auction IS NOT NULL;
INSERT INTO results SELECT id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra,
  auction, bidder, price, bid_date_time, bid_extra
FROM (SELECT a.*, b.auction, b.bidder, b.price, b.date_time AS bid_date_time, b.extra AS bid_extra,
        ROW_NUMBER() OVER (PARTITION BY a.id ORDER BY b.price DESC, b.date_time) AS n
      FROM auctions a JOIN bids b ON a.id = b.auction AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '1' HOUR
      WHERE b.date_time <= a.expires)
WHERE n <= 1;
