CREATE TABLE orders (id int PRIMARY KEY, customer text NOT NULL, amount int NOT NULL);
CREATE TABLE outbox (key text, value json);
CREATE PUBLICATION outbox FOR TABLE outbox WITH (publish = 'insert');
-- From here on, the slot keeps each new row until the reader acknowledges it.
SELECT slot_name FROM pg_create_logical_replication_slot('outbox', 'pgoutput');
