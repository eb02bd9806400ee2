-- SPDX-License-Identifier: Apache-2.0
-- The tables of the writer and of the sink. All times are milliseconds of the database's clock.
CREATE FUNCTION ms(timestamptz) RETURNS bigint RETURN floor(extract(epoch FROM $1) * 1000);

CREATE TABLE prices (product integer PRIMARY KEY, cents integer NOT NULL, changed_ms bigint NOT NULL);
CREATE PUBLICATION shop FOR TABLE prices;

-- No two orders of a customer have the same time, so their order is defined.
CREATE TABLE orders (id serial PRIMARY KEY, customer integer, product integer,
                     placed_ms bigint DEFAULT ms(clock_timestamp()), UNIQUE (placed_ms, customer));

-- A trigger records each change of a price. A deletion has neither cents nor a time.
CREATE TABLE history (position serial, operation text, product integer, cents integer, changed_ms bigint);
CREATE FUNCTION record_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO history VALUES (DEFAULT, TG_OP, coalesce(NEW.product, OLD.product), NEW.cents, NEW.changed_ms);
    RETURN NULL;
END $$;
CREATE TRIGGER record_change AFTER INSERT OR UPDATE OR DELETE ON prices FOR EACH ROW EXECUTE FUNCTION record_change();

CREATE TABLE sales (window_end bigint, product integer, orders bigint, unpriced bigint, revenue bigint,
                    numbers bigint, visit_revenue bigint, PRIMARY KEY (window_end, product));
