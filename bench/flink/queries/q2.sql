CREATE TABLE events (Bid ROW<auction BIGINT, price BIGINT>,
  $time) WITH ($source);
CREATE TABLE results (auction BIGINT, price BIGINT)
  WITH ($sink);
INSERT INTO results SELECT Bid.auction, Bid.price FROM events WHERE Bid.auction % 123 = 0;
