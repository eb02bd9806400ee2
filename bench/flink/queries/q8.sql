CREATE TABLE events (Auction ROW<seller BIGINT>, Person ROW<id BIGINT, name STRING>,
  $time) WITH ($source);
CREATE TABLE results (id BIGINT, name STRING, starttime BIGINT)
  WITH ($sink);
CREATE VIEW persons AS SELECT Person.id AS id, Person.name AS name, ts FROM events WHERE Person IS NOT NULL;
CREATE VIEW sellers AS SELECT Auction.seller AS seller, ts FROM events WHERE Auction IS NOT NULL;
INSERT INTO results SELECT id, name, 1000 * UNIX_TIMESTAMP(CAST(came.window_start AS STRING))
FROM (SELECT window_start, window_end, id, name FROM TUMBLE(TABLE persons, DESCRIPTOR(ts), INTERVAL '10' SECOND)
      GROUP BY window_start, window_end, id, name) came
JOIN (SELECT window_start, window_end, seller FROM TUMBLE(TABLE sellers, DESCRIPTOR(ts), INTERVAL '10' SECOND)
      GROUP BY window_start, window_end, seller) sold
ON id = seller AND came.window_start = sold.window_start AND came.window_end = sold.window_end;
