CREATE SOURCE input (id INT, score INT, scored TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR scored AS scored);
CREATE VIEW recent AS
  SELECT id, sum(score) OVER w AS total, max(score) OVER w AS most FROM input
  WINDOW w AS (ORDER BY scored RANGE BETWEEN INTERVAL '10' SECOND PRECEDING AND CURRENT ROW);
CREATE SINK results FROM recent;
