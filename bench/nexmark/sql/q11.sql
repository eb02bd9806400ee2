CREATE SOURCE events (Bid ROW<bidder BIGINT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time);
CREATE VIEW result AS
  SELECT Bid.bidder, count(*) AS bid_count, epoch_ms(window_start) AS starttime, epoch_ms(window_end) AS endtime
  FROM SESSION(events PARTITION BY Bid.bidder, date_time, INTERVAL '10' SECOND)
  WHERE Bid.bidder IS NOT NULL GROUP BY Bid.bidder, window_start, window_end;
CREATE SINK q11 FROM result;
