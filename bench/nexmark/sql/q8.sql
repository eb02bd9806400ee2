CREATE SOURCE events (Person ROW<id BIGINT, name TEXT>, Auction ROW<seller BIGINT>,
  date_time BIGINT METADATA FROM 'timestamp', WATERMARK FOR date_time AS date_time - INTERVAL '5' SECOND);
CREATE VIEW person AS SELECT Person.id, Person.name, date_time FROM events WHERE Person.id IS NOT NULL;
CREATE VIEW auction AS SELECT Auction.seller, date_time FROM events WHERE Auction.seller IS NOT NULL;
CREATE VIEW result AS
  SELECT DISTINCT id, name, p.date_time / 10000 * 10000 AS starttime
  FROM person p JOIN auction a
    ON id = seller AND a.date_time BETWEEN p.date_time - INTERVAL '10' SECOND AND p.date_time + INTERVAL '10' SECOND
  WHERE p.date_time / 10000 = a.date_time / 10000;
SET operators.result_distinct.params.ttl = '1m';
CREATE SINK q8 FROM result;
