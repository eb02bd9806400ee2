-- SPDX-License-Identifier: Apache-2.0
-- The tables that need MariaDB's own SQL. schema.sql has the others. All times are milliseconds of the database's clock.
CREATE FUNCTION now_ms() RETURNS bigint RETURN unix_timestamp(sysdate(3)) * 1000;

-- No two orders of a customer have the same time, so their order is defined.
CREATE TABLE orders (id serial PRIMARY KEY, customer integer, product integer, placed_ms bigint, UNIQUE (placed_ms, customer));

-- Triggers record each change of a price, with the step of the writer. An order of a deletion's own millisecond came before it.
CREATE TABLE changes (place serial, operation text, product integer, cents integer, from_ms bigint, step integer,
                      INDEX (product, from_ms));
CREATE TRIGGER record_insert AFTER INSERT ON prices FOR EACH ROW
    INSERT INTO changes VALUES (DEFAULT, 'INSERT', NEW.product, NEW.cents, NEW.changed_ms, @step);
CREATE TRIGGER record_update AFTER UPDATE ON prices FOR EACH ROW
    INSERT INTO changes VALUES (DEFAULT, 'UPDATE', NEW.product, NEW.cents, NEW.changed_ms, @step);
CREATE TRIGGER record_delete AFTER DELETE ON prices FOR EACH ROW
    INSERT INTO changes VALUES (DEFAULT, 'DELETE', OLD.product, NULL, now_ms() + 1, @step);

-- The binlog has only the second of a deletion, so no reader can know which orders of that second came after it.
-- Those go to a product without any price. The orders before a deletion stay, and must find the price.
CREATE TRIGGER place_order BEFORE INSERT ON orders FOR EACH ROW SET NEW.placed_ms = now_ms(), NEW.product = IF(
    (SELECT operation = 'DELETE' FROM changes WHERE product = NEW.product AND from_ms > NEW.placed_ms - 1010
     ORDER BY place DESC LIMIT 1), -1, NEW.product);
