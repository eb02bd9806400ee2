CREATE SOURCE events (Bid ROW<auction BIGINT, price BIGINT, bidder BIGINT, extra TEXT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time);
CREATE VIEW bid AS SELECT Bid.auction, Bid.price, Bid.bidder, date_time, Bid.extra FROM events WHERE Bid.auction IS NOT NULL;
CREATE VIEW result AS
  SELECT auction, price, bidder, date_time, extra
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price DESC) AS place
        FROM TUMBLE(bid, date_time, INTERVAL '10' SECOND))
  WHERE place = 1;
CREATE SINK q7 FROM result;
