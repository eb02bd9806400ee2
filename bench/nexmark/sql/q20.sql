CREATE SOURCE events (
  Auction ROW<id BIGINT, item_name TEXT, description TEXT, initial_bid BIGINT, reserve BIGINT, expires BIGINT, seller BIGINT,
    category BIGINT, extra TEXT>,
  Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel TEXT, url TEXT, extra TEXT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time - INTERVAL '5' SECOND);
CREATE VIEW result AS
  SELECT Bid.auction, Bid.bidder, Bid.price, Bid.channel, Bid.url, b.date_time, Bid.extra,
    Auction.item_name, Auction.description, Auction.initial_bid, Auction.reserve, a.date_time AS auction_date_time,
    Auction.expires, Auction.seller, Auction.category, Auction.extra AS auction_extra
  FROM (SELECT Auction, date_time FROM events WHERE Auction.category = 10) a
  JOIN (SELECT Bid, date_time FROM events WHERE Bid.auction IS NOT NULL) b
    ON Auction.id = Bid.auction AND b.date_time BETWEEN a.date_time - INTERVAL '1' MINUTE AND a.date_time + INTERVAL '1' HOUR;
CREATE SINK q20 FROM result;
