CREATE SOURCE events (Bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel TEXT, url TEXT, extra TEXT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time);
CREATE VIEW result AS
  SELECT Bid.auction, Bid.bidder, Bid.price, Bid.channel, Bid.url, date_time, Bid.extra
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY Bid.bidder, Bid.auction ORDER BY date_time DESC) AS place
        FROM events WHERE Bid.auction IS NOT NULL)
  WHERE place = 1;
CREATE SINK q18 FROM result;
