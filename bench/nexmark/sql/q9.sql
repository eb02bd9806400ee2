CREATE SOURCE events (
  Auction ROW<id BIGINT, item_name TEXT, description TEXT, initial_bid BIGINT, reserve BIGINT, expires BIGINT, seller BIGINT,
    category BIGINT, extra TEXT>,
  Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, extra TEXT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time - INTERVAL '5' SECOND);
CREATE VIEW auction AS
  SELECT Auction.id, Auction.item_name, Auction.description, Auction.initial_bid, Auction.reserve, date_time,
    Auction.expires, Auction.seller, Auction.category, Auction.extra
  FROM events WHERE Auction.id IS NOT NULL;
CREATE VIEW bid AS SELECT Bid.auction, Bid.bidder, Bid.price, date_time, Bid.extra FROM events WHERE Bid.auction IS NOT NULL;
CREATE VIEW offers AS
  SELECT a.*, b.auction, bidder, price, b.date_time AS bid_date_time, b.extra AS bid_extra
  FROM auction a JOIN bid b ON id = b.auction AND b.date_time BETWEEN a.date_time AND a.date_time + INTERVAL '1' HOUR
  WHERE b.date_time <= expires;
CREATE VIEW result AS
  SELECT id, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra,
    auction, bidder, price, bid_date_time, bid_extra
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY price DESC, bid_date_time) AS place FROM offers)
  WHERE place = 1;
CREATE SINK q9 FROM result;
