CREATE SOURCE events (Bid ROW<auction BIGINT, price BIGINT, bidder BIGINT, extra TEXT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time);
CREATE VIEW bid AS SELECT Bid.auction, Bid.price, Bid.bidder, date_time, Bid.extra FROM events WHERE Bid.auction IS NOT NULL;
CREATE VIEW highest AS
  SELECT window_time, max(price) AS price FROM TUMBLE(bid, date_time, INTERVAL '10' SECOND) GROUP BY window_time;
CREATE VIEW result AS
  SELECT b.* FROM highest h JOIN bid b
    ON b.price = h.price AND date_time > window_time - INTERVAL '10' SECOND AND date_time <= window_time;
CREATE SINK q7 FROM result;
