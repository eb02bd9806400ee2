CREATE TABLE events (
  Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING>,
  Auction ROW<id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT,
              expires BIGINT, seller BIGINT, category BIGINT, extra STRING>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT,
  extra STRING, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, auction_date_time BIGINT,
  expires BIGINT, seller BIGINT, category BIGINT, auction_extra STRING)
  WITH ($sink);
INSERT INTO results SELECT b.auction, b.bidder, b.price, b.channel, b.url, b.date_time, b.extra,
  a.item_name, a.description, a.initial_bid, a.reserve, a.date_time, a.expires, a.seller, a.category, a.extra
FROM (SELECT e.Bid.*, ts FROM events e WHERE Bid IS NOT NULL) b
JOIN (SELECT e.Auction.*, ts FROM events e WHERE Auction.category = 10) a
ON b.auction = a.id AND b.ts BETWEEN a.ts - INTERVAL '1' MINUTE AND a.ts + INTERVAL '1' HOUR;
