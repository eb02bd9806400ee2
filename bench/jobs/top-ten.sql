CREATE SOURCE input (id INT, score INT, PRIMARY KEY (id));
CREATE VIEW best AS SELECT id, score FROM input ORDER BY score DESC, id LIMIT 10;
CREATE SINK results FROM best;
