-- SPDX-License-Identifier: Apache-2.0
CREATE TABLE customers (
    id bigint PRIMARY KEY, name text NOT NULL, "e-mail" text, vip boolean, born date, bio text, tags text[],
    prefs jsonb, created timestamptz);
CREATE TABLE orders (
    id bigint PRIMARY KEY, customer_id bigint NOT NULL, total numeric(12, 2), rate numeric, placed timestamp,
    token uuid, receipt bytea);
