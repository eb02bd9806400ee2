CREATE TABLE events (Auction ROW<id BIGINT, seller BIGINT, category BIGINT>,
  Person ROW<id BIGINT, name STRING, city STRING, state STRING>,
  $time) WITH ($source);
CREATE TABLE results (name STRING, city STRING, state STRING, id BIGINT)
  WITH ($sink);
INSERT INTO results SELECT name, city, state, id
FROM (SELECT Auction.id AS id, Auction.seller AS seller FROM events WHERE Auction.category = 10)
JOIN (SELECT Person.id AS person_id, Person.name AS name, Person.city AS city, Person.state AS state
      FROM events WHERE Person.state IN ('or', 'id', 'ca')) ON seller = person_id;
