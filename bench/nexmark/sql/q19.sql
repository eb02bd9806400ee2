CREATE SOURCE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel TEXT, url TEXT, extra TEXT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time);
CREATE VIEW result AS
  SELECT Bid.auction, Bid.bidder, Bid.price, Bid.channel, Bid.url, date_time, Bid.extra, rank_number
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY Bid.auction ORDER BY Bid.price DESC, date_time) AS rank_number
        FROM events WHERE Bid.auction IS NOT NULL)
  WHERE rank_number <= 10;
CREATE SINK q19 FROM result;
