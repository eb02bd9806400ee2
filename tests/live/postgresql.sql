-- SPDX-License-Identifier: Apache-2.0
-- The tables that need PostgreSQL's own SQL. schema.sql has the others. All times are milliseconds of the database's clock.
CREATE FUNCTION ms(timestamptz) RETURNS bigint RETURN floor(extract(epoch FROM $1) * 1000);
CREATE FUNCTION now_ms() RETURNS bigint RETURN ms(clock_timestamp());

-- No two orders of a customer have the same time, so their order is defined.
CREATE TABLE orders (id serial PRIMARY KEY, customer integer, product integer,
                     placed_ms bigint DEFAULT now_ms(), UNIQUE (placed_ms, customer));

-- A trigger records each change of a price. A deletion has neither cents nor a time.
CREATE TABLE history (place serial, operation text, product integer, cents integer, changed_ms bigint);
CREATE FUNCTION record_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO history VALUES (DEFAULT, TG_OP, coalesce(NEW.product, OLD.product), NEW.cents, NEW.changed_ms);
    RETURN NULL;
END $$;
CREATE TRIGGER record_change AFTER INSERT OR UPDATE OR DELETE ON prices FOR EACH ROW EXECUTE FUNCTION record_change();

-- A deletion has the time of its commit. The changes of one step of the writer share a transaction.
CREATE VIEW changes AS
SELECT place, operation, product, cents, coalesce(changed_ms, ms(pg_xact_commit_timestamp(xmin))) AS from_ms, xmin::text AS step
FROM history;
