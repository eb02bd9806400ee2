CREATE SOURCE events (Auction ROW<id BIGINT, category BIGINT, expires BIGINT>, Bid ROW<auction BIGINT, price BIGINT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time - INTERVAL '5' SECOND);
CREATE VIEW auction AS SELECT Auction.id, Auction.category, Auction.expires, date_time FROM events WHERE Auction.id IS NOT NULL;
CREATE VIEW bid AS SELECT Bid.auction, Bid.price, date_time FROM events WHERE Bid.auction IS NOT NULL;
CREATE VIEW result AS
  SELECT category, sum(final) / count(*) AS average
  FROM (SELECT id, category, max(price) AS final
        FROM auction a JOIN bid b ON id = b.auction AND b.date_time BETWEEN a.date_time AND a.date_time + INTERVAL '1' HOUR
        WHERE b.date_time <= expires GROUP BY id, category) finals
  GROUP BY category;
CREATE SINK q4 FROM result;
