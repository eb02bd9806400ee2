CREATE SOURCE events (Bid ROW<auction BIGINT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time);
CREATE VIEW counts AS
  SELECT window_end, Bid.auction, count(*) AS num
  FROM HOP(events, date_time, INTERVAL '2' SECOND, INTERVAL '10' SECOND)
  WHERE Bid.auction IS NOT NULL GROUP BY window_end, Bid.auction;
CREATE VIEW result AS
  SELECT epoch_ms(c.window_end) AS window_end, auction, num
  FROM counts c JOIN (SELECT window_end, max(num) AS most FROM counts GROUP BY window_end) m
    ON c.window_end = m.window_end AND num = most;
CREATE SINK q5 FROM result;
