/* SPDX-License-Identifier: Apache-2.0 */
/* expressions.h and result columns on their own, as other operators use them. */
#include "../test_expect.h"
#include "statement.h"

/* An operator that makes the expression the value. If the key is "skip" it computes nothing. */
static leat_status probe_init(leat_context *ctx, void **self)
{
    const struct expression expression = {"label", leat_param_string(ctx, "text"),
                                          (enum expression_form)leat_param_int(ctx, "form")};
    struct expressions *expressions = NULL;
    leat_status status = expressions_compile(ctx, &expression, 1, &expressions);
    *self = expressions;
    return status;
}

static leat_status probe_process(void *self, leat_context *ctx, const leat_record *record)
{
    leat_record out = {.key = {expressions_read_key_only(self, 0) ? "K" : "V", 1}};
    expressions_bind(self, ctx, record);
    if (record->key.size == 4 && memcmp(record->key.data, "skip", 4) == 0) {
        return LEAT_OK;
    }
    leat_status status = expressions_get(self, 0, &out.value);
    return status == LEAT_OK ? leat_forward(ctx, 0, &out) : status;
}

static void probe_close(void *self)
{
    expressions_free(self);
}

static leat_status columns_init(leat_context *ctx, void **self)
{
    struct database database;
    struct statement statement;
    cr_assert_eq(database_open(&database, ctx, false), LEAT_OK);
    leat_status status = statement_prepare_columns(&statement, &database, ctx, "label",
                                                   leat_param_string(ctx, "text"));
    statement_finish(&statement);
    database_close(&database);
    *self = NULL;
    return status;
}

static const leat_param params[] = {
    {"text", LEAT_PARAM_STRING, NULL, "text"}, {"form", LEAT_PARAM_INT, "0", "form"}, {0}};
static const leat_operator probe = {
    LEAT_OPERATOR_SIZES, .name = "probe",    .version = "1",           .summary = "probe",
    .params = params,    .init = probe_init, .process = probe_process, .close = probe_close};
static const leat_operator columns = {
    LEAT_OPERATOR_SIZES, .name = "columns",    .version = "1",          .summary = "columns",
    .params = params,    .init = columns_init, .process = probe_process};

#define JSON "0"
#define KEY "1"
#define TRUTH "2"

Test(sql_expressions, give_json_a_key_or_truth)
{
    /* The form, the text, whether it reads the Key alone or the Value too, and the result. */
    const char *const cases[][4] = {
        {JSON, "s", "V", "\"a\\/\""},
        {KEY, "s", "V", "a/"},
        {JSON, "n -- comment", "V", "1.50"},
        {JSON, "o", "V", "{\"a\":1}"},
        {JSON, "z", "V", NULL},
        {JSON, "n * 2", "V", "3.0"},
        {JSON, "s || ''", "V", "\"a/\""},
        {KEY, "s || n", "V", "a/1.5"},
        {KEY, "z + 1", "V", NULL},
        {TRUTH, "n > 1", "V", "1"},
        {TRUTH, "z", "V", NULL},
        {TRUTH, "s", "V", NULL},
        {KEY, "key.id", "K", "7"},
        {KEY, "key", "K", "{\"id\":7}"},
        {JSON, "key->>'id' + key.id", "K", "14"},
        {KEY, "key.id + timestamp", "V", "1007"},
        {KEY, "header('h')", "V", NULL},
        {JSON, "(SELECT count(*) FROM json_each(o))", "V", "1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        leat_driver *driver =
            leat_driver_create(&probe, PARAMS("form", cases[i][0], "text", cases[i][1]));
        cr_assert_str_empty(leat_driver_error(driver));
        send_text(driver, "{\"id\":7}", "{\"s\":\"a\\/\",\"n\":1.50,\"o\":{\"a\": 1},\"z\":null}");
        expect_output(driver, cases[i][2], cases[i][3]);
        leat_driver_destroy(driver);
    }
}

Test(sql_expressions, warn_only_of_what_was_computed)
{
    for (int skip = 0; skip < 2; skip++) {
        leat_driver *driver = leat_driver_create(&probe, PARAMS("text", "km/h"));
        send_text(driver, skip ? "skip" : "k", "{\"km/h\":1}");
        leat_driver_end(driver);
        expect_warning(driver, "field:km", skip ? NULL : "no record had");
        leat_driver_destroy(driver);
    }
}

static void expect_mistake(const leat_operator *plugin, const char *form, const char *text,
                           const char *part)
{
    leat_driver *driver = leat_driver_create(plugin, PARAMS("form", form, "text", text));
    const char *error = leat_driver_error(driver);
    cr_assert(part == NULL ? error[0] == 0 : strstr(error, part) != NULL, "%s: %s", text, error);
    leat_driver_destroy(driver);
}

Test(sql_expressions, refuse_aggregate_functions_and_all_but_an_expression)
{
    const char *misuse = "label: misuse of aggregate function sum(), at line 1, column 5";
    expect_mistake(&probe, JSON, "1 + sum(a.b)", misuse);
    expect_mistake(&probe, TRUTH, "1 < sum(a)", misuse);
    expect_mistake(&probe, KEY, "row_number() OVER ()", "misuse of window function");
    expect_mistake(&probe, TRUTH, "a) OR (b", "near \")\": syntax error, at line 1, column 2");
    expect_mistake(&probe, JSON, "a +", "label: incomplete input");
    expect_mistake(&probe, JSON, "", "label: incomplete input");
    expect_mistake(&columns, JSON, "left.id, right.name AS customer, max(a, b) AS c", NULL);
    expect_mistake(&columns, JSON, "*", NULL);
    expect_mistake(&columns, JSON, "value->>'a' AS key, value", NULL);
    expect_mistake(&columns, JSON, "ab, sum(b) AS c", misuse);
    expect_mistake(&columns, JSON, "count(*) AS key", "misuse of aggregate function count()");
    expect_mistake(&columns, JSON, "a FROM record", "expected only result columns");
}

Test(sql_expressions, tell_sql_from_names_and_split_lists)
{
    const char *const sql[] = {"a", "km/h", "order.items[0].sku * 2", "f(a, b)", "NOT a", "2024"};
    const char *const other[] = {"",     "first name", "@timestamp", "a, b", "a) + (b",
                                 "it's", "order",      "50%",        "a;",   "1st"};
    for (size_t i = 0; i < sizeof sql / sizeof *sql; i++) {
        cr_assert(expressions_is_sql(sql[i]), "%s", sql[i]);
    }
    for (size_t i = 0; i < sizeof other / sizeof *other; i++) {
        cr_assert_not(expressions_is_sql(other[i]), "%s", other[i]);
    }
    cr_assert_eq(expressions_item_size("f(a, ',') /* , */, b"), 17);
    cr_assert_eq(expressions_item_size("a"), 1);
}
