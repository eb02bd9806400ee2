SET broker.directory = 'training.data';
SET emit = 'commit';
CREATE SOURCE scans (parcel ROW<id BIGINT, grams INT>, depot TEXT, driver INT, status TEXT, fee DECIMAL(6,2), note TEXT,
  scanned_ms BIGINT, WATERMARK FOR scanned_ms AS scanned_ms);
CREATE VIEW depots AS
  SELECT depot, count(*) AS scans, sum(fee) AS fees, max(parcel.grams) AS heaviest, count(DISTINCT driver) AS drivers,
    count(DISTINCT driver) FILTER (WHERE status = 'delivered') AS couriers
  FROM scans GROUP BY depot;
CREATE VIEW dearest AS
  SELECT driver, parcel.id, fee, note
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY driver ORDER BY fee DESC) AS place FROM scans) WHERE place <= 3;
CREATE SINK results FROM depots;
CREATE SINK copies FROM dearest;
