/* SPDX-License-Identifier: Apache-2.0 */
/* Fields by name, and result columns. */
#include "test_select.h"

#include <sqlite3.h>

#define SALE                                                                                       \
    "{\"id\":7,\"price\":2.50,\"qty\":4,\"paid\":true,\"note\":\"a\\u00e9\\n\",\"none\":null,"     \
    "\"shop\":{ \"name\": \"a b\", \"at\":{\"c\":{\"d\":1E2}} },\"order\":{\"amount\":5},"         \
    "\"items\":[{\"sku\":\"s1\"},{\"sku\":\"s2\"}],\"first name\":\"Ann\",\"oid\":11,"             \
    "\"left\":{\"timestamp\":3,\"key\":4},\"type\":\"t\",\"Qty\":9,\"a.b\":6}"
#define SHOP "{\"name\":\"a b\",\"at\":{\"c\":{\"d\":1E2}}}"

static void expect_value(const char *select, const char *value)
{
    expect_row(select, SALE, "k1", value);
}

Test(sql_fields, members_keep_the_text_of_a_field_and_take_its_last_name)
{
    expect_value("SELECT id, price, paid, note, none, absent, shop FROM record",
                 "{\"id\":7,\"price\":2.50,\"paid\":true,\"note\":\"a\\u00e9\\n\",\"none\":null,"
                 "\"absent\":null,\"shop\":" SHOP "}");
    expect_value("SELECT shop.at.c.d, items[1].sku, order.amount, value.\"first name\", a.b, "
                 "left.timestamp, left . key, $.qty, Qty, oid, `id` FROM record",
                 "{\"d\":1E2,\"sku\":\"s2\",\"amount\":5,\"first name\":\"Ann\",\"b\":6,"
                 "\"timestamp\":3,\"key\":4,\"qty\":4,\"Qty\":9,\"oid\":11,\"id\":7}");
    expect_value("SELECT price AS \"value.key\", items[0] AS 'it''s', offset, id AS \"a\"\"b\" "
                 "FROM record",
                 "{\"key\":2.50,\"it's\":{\"sku\":\"s1\"},\"offset\":0,\"a\\\"b\":7}");
    expect_row("SELECT a, value[0] AS b FROM record", NULL, "k1", "{\"a\":null,\"b\":null}");
    expect_row("SELECT a, value[0] AS b FROM record", "[5]", "k1", "{\"a\":null,\"b\":5}");
    expect_row("SELECT größe FROM record", "{\"gr\\u00f6\\u00dfe\":1,\"größe\":2}", "k1",
               "{\"größe\":1}");
}

Test(sql_fields, expressions_become_json)
{
    expect_value(
        "SELECT price * qty AS total, paid + 0 AS paid, note || '\"' AS note, 1e100 AS big, "
        "coalesce(none, shop) AS shop, json_array(items[0]) AS list, shop->'name' AS name, "
        "'{}' AS text, -9223372036854775808 AS least, char(1) AS c FROM record",
        "{\"total\":10.0,\"paid\":1,\"note\":\"aé\\n\\\"\",\"big\":1.0e+100,\"shop\":" SHOP
        ",\"list\":[{\"sku\":\"s1\"}],\"name\":\"a b\",\"text\":\"{}\","
        "\"least\":-9223372036854775808,\"c\":\"\\u0001\"}");
    expect_bad("SELECT x'00' AS b", "", "\"b\" is a BLOB");
    expect_bad("SELECT a * 2 AS b FROM record", "{\"a\":1e999}", "too large for a number");
    expect_bad("SELECT CAST(value AS TEXT) AS b FROM record", "\xff", "not UTF-8");
}

Test(sql_fields, a_field_as_key_value_or_header_is_what_extract_gives)
{
    expect_row("SELECT price AS key, paid AS value FROM record", SALE, "2.50", "true");
    expect_row("SELECT none AS key, note AS value FROM record", SALE, NULL, "aé\n");
    expect_row("SELECT id AS key FROM record", "{\"id\":123456789012345678901}",
               "123456789012345678901", "{\"id\":123456789012345678901}");
    leat_driver *driver = open_select("SELECT qty AS key, paid AS \"header.h\", id AS timestamp "
                                      "FROM record UNION ALL SELECT price, 1, qty FROM record");
    leat_record out;
    send_text(driver, "k", SALE);
    cr_assert(leat_driver_read(driver, NULL, &out));
    expect_bytes(out.headers[0].value, "true");
    cr_assert_eq(out.timestamp_ms, 7);
    expect_output(driver, "2.50", SALE);
    leat_driver_destroy(driver);
}

Test(sql_fields, fields_stand_in_every_clause)
{
    expect_value("SELECT value.id, i.value->>'sku' AS sku FROM record JOIN json_each(items) i "
                 "ON i.key < qty - 3 AND qty > 0 AND price > 0 WHERE order.amount IN (4, 5, 6)",
                 "{\"id\":7,\"sku\":\"s1\"}");
    expect_value("SELECT left.key, i.value AS v FROM record LEFT JOIN json_each(absent) i ON paid",
                 "{\"key\":4,\"v\":null}");
    expect_value("SELECT n FROM (SELECT qty AS n FROM record JOIN (SELECT 1) ON n0 IS NULL) "
                 "JOIN (SELECT 2 AS n0) ON n0 = 2",
                 "{\"n\":4}");
    expect_value("SELECT (SELECT count(*) FROM json_each(items) WHERE type = 'object') AS n, id "
                 "FROM record",
                 "{\"n\":2,\"id\":7}");
    expect_value("WITH s AS (SELECT order.amount, oid, qty AS n FROM record) "
                 "SELECT * FROM s WHERE oid > amount",
                 "{\"amount\":5,\"oid\":11,\"n\":4}");
    expect_value(
        "SELECT qty, price AS price FROM record WHERE qty = 4 AND price IS DISTINCT FROM 1",
        "{\"qty\":4,\"price\":2.50}");
    expect_value("SELECT qty + 1 AS qty FROM record WHERE value.qty = 4", "{\"qty\":5}");
    expect_value("SELECT id, count(*) AS n FROM record, (SELECT 1) WHERE 0",
                 "{\"id\":null,\"n\":0}");
    expect_value(
        "SELECT json_group_array(i.value->'sku') AS skus, json((SELECT json_group_array(key) "
        "FROM json_each(shop))) AS names FROM record, json_each(items) i",
        "{\"skus\":[\"s1\",\"s2\"],\"names\":[\"name\",\"at\"]}");
    expect_row("SELECT oid AS key FROM record", SALE, "11", SALE);
}

Test(sql_fields, a_value_that_is_no_json_is_bad_once_a_field_is_read)
{
    expect_bad("SELECT a FROM record", "{\"a\":1,",
               "select: the value is not JSON: expected a field name in quotes at byte 7");
    expect_bad("SELECT key.id FROM record", "{}", "the key is not JSON");
    expect_row("SELECT iif(json_valid(value), a, 0) AS a FROM record", "text", "k1", "{\"a\":0}");
}

Test(sql_fields, a_statement_without_fields_keeps_its_meaning)
{
    expect_value("SELECT type value FROM record r, json_each(r.value, '$.order')", "integer");
    expect_value("SELECT oid AS value FROM (SELECT 3 AS oid)", "3");
    expect_value("SELECT r.rowid || _rowid_ AS value FROM record r", "11");
    expect_value("SELECT [0] AS value FROM (SELECT key[0] FROM record)", "k1");
    expect_value(
        "SELECT (timestamp IN ('1000', 2, 3)) || (-1 IN (-1, 2, 3)) || "
        "(NULL IN (1, 2, 3) IS NULL) || (4 NOT IN (1, 2, NULL) IS NULL) AS value FROM record",
        "truetruetruetrue");
}

Test(sql_fields, mistakes_are_refused_in_the_users_words)
{
    const char *const cases[][2] = {
        {"SELECT a FROM record WHERE status = \"in progress\"",
         "column 37; a text is written 'in progress', and a field value.\"in progress\""},
        {"SELECT a !~~* 'x' AS b FROM record", "write LIKE for ~~"},
        {"SELECT (a::double[])[1] AS b FROM record", "ARRAY<double>"},
        {"SELECT p[2] AS b FROM (SELECT split(a, ',') AS p FROM record)", "item_at(p, n)"},
        {"SELECT s.p[2] AS b FROM (SELECT split(a, ',') AS p FROM record) s", "item_at(s.p, n)"},
        {"SELECT a::double > 'M' AS b FROM record", "write ::text after the other operand"},
        {"SELECT a FROM record WHERE tags IN ['x']", "a list is written"},
        {"SELECT price * 2 AS price FROM record WHERE price > 5",
         "write value.price for the field"},
        {"SELECT a.b FROM record WHERE (SELECT b)", "write value.b for the field"},
        {"SELECT id FROM record, json_each(items)", "write value.id for the field"},
        {"SELECT a FROM record, json_tree(b) WHERE type = 'x'", "write value.type for the field"},
        {"SELECT i.sku FROM record, json_each(items) i", "write i.value->>'sku'"},
        {"SELECT 1 AS a FROM record JOIN json_each(b) i ON i.sku", "write i.value->>'sku'"},
        {"SELECT i.a[0].b FROM record, json_each(items) i", "write i.value->>'$.a[0].b'"},
        {"SELECT i.value.a FROM record, json_each(b) i", "write i.value->>'$.a'"},
        {"SELECT value, a FROM record", "a field stands beside the column value"},
        {"SELECT a.*, value FROM record", "a field stands beside the column value"},
        {"SELECT a.id, b.id FROM record", "two columns are called \"id\", at line 1, column 14"},
        {"SELECT a * 2 FROM record", "the column a * 2 needs AS"},
        {"SELECT a b FROM record", "the column a b needs AS"},
        {"SELECT a key FROM record", "the column a key needs AS"},
        {"SELECT items[0] FROM record", "the column items[0] needs AS"},
        {"SELECT * FROM (SELECT a + 1 FROM record)", "has no name of its own"},
        {"SELECT a FROM record UNION ALL SELECT b FROM record", "with UNION SQLite loses"},
        {"SELECT a AS x FROM record GROUP BY x", "with GROUP BY SQLite loses"},
        {"SELECT a FROM record ORDER BY a", "with ORDER BY SQLite loses"},
        {"SELECT a.b FROM (SELECT value FROM record)", "no such column: a.b, at line 1, column 8"},
        {"SELECT a FROM record x, record y", "ambiguous column name: a, at line 1, column 8"},
        {"SELECT a.b,\n lenght(c.d) AS n FROM record",
         "no such function: lenght, at line 2, column 2; the most similar name is length"},
        {"SELECT a FROM record WHERE b c.d", "near \"c.d\": syntax error, at line 1, column 30"},
        {"SELECT a, order FROM record", "if order is a field, write value.order"},
        {"SELECT a FROM record WHERE unit price > 1", "write value.\"unit price\""},
        {"SELECT @timestamp FROM record", "value.\"@timestamp\""},
        {"SELECT a FROM record WHERE b IN c.d",
         "no such table: c.d, at line 1, column 33; the record is"},
        {"SELECT a AS header.b FROM record", "header.b is not a name, at line 1, column 13"},
        {"SELECT a.b(1) AS c FROM record", "no such function: a.b"},
        {"SELECT key, a FROM record, json_each(b)", "or value.key for a field"},
        {"SELECT a FROM orders", "orders, at line 1, column 15; the record is the table record"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        expect_wrong(cases[i][0], cases[i][1]);
    }
}

Test(sql_fields, refuses_more_fields_than_it_has_columns_for)
{
    sqlite3_str *text = sqlite3_str_new(NULL);
    sqlite3_str_appendall(text, "SELECT 0 AS n");
    for (int i = 0; i <= 500; i++) {
        sqlite3_str_appendf(text, ", a.f%d", i);
    }
    char *select = sqlite3_str_finish(text);
    expect_wrong(select, "a.f500 is one field too many");
    sqlite3_free(select);
}

Test(sql_fields, warns_of_a_missing_field)
{
    leat_driver *driver = open_select(
        "SELECT shop.nme, key.ID, qty, json_type(value) AS t FROM record "
        "WHERE timestamp > 0 AND record.offset >= 0 AND value->>'qty' > 0 AND topic <> ''");
    send_text(driver, "{\"id\":1}", "{\"qty\":1,\"shop\":{\"name\":1,\"topic\":1}}");
    send_text(driver, "{\"id\":1}", "{\"offset\":1,\"value\":1}");
    leat_driver_end(driver);
    expect_warning(driver, "field:shop.nme", "the most similar name is shop.name");
    expect_warning(driver, "field:key.ID", "the most similar name is key.id");
    expect_warning(driver, "field:qty", NULL);
    leat_driver_destroy(driver);
}

Test(sql_fields, fail_a_record_whose_field_a_column_hides)
{
    static const char *const cases[][3] = {
        {"SELECT 1 AS n FROM record WHERE value > 40", "{\"value\":41}",
         "value.value for the field, or record.value"},
        {"SELECT timestamp FROM record", "{\"timestamp\":1}", "value.timestamp"},
        {"SELECT upper(topic) AS key FROM record", "{\"topic\":\"a\"}", "value.topic"},
        {"SELECT 1 AS n FROM record WHERE value IS NOT NULL", "{\"value\":null}", "value.value"},
        {"SELECT 1 AS n FROM record WHERE value IS NOT NULL", "{\"value\":1}"},
        {"SELECT key, value FROM record", "{\"key\":1,\"value\":1}"},
        {"SELECT key AS k, value.value AS v, record.topic AS t FROM record",
         "{\"key\":1,\"value\":1,\"topic\":1}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver = open_select(cases[i][0]);
        for (int repeat = 0; repeat < 2; repeat++) {
            if (cases[i][2] == NULL) {
                send_text(driver, "k", cases[i][1]);
            } else {
                expect_bad_record(driver, "k", cases[i][1], cases[i][2]);
            }
        }
        leat_driver_destroy(driver);
    }
}

Test(sql_fields, give_a_row_without_the_record_although_a_plain_condition_fails)
{
    expect_row("SELECT count(*) AS n FROM record, (SELECT 1) WHERE a = 2", "{\"a\":1}", "k1",
               "{\"n\":0}");
    expect_row("SELECT 1 AS value FROM record WHERE a = 2 UNION ALL SELECT 2", "{\"a\":1}", "k1",
               "2");
    expect_bad("SELECT a FROM record WHERE a = 2", "{\"a\":1", "not JSON");
}
