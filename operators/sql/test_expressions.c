/* SPDX-License-Identifier: Apache-2.0 */
/* expressions.h and result columns on their own, as other operators use them. */
#include "sql_base/expressions.h"
#include "sql_base/statement.h"
#include "test_expect.h"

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
        {KEY, "s || n", "V", "a/1.50"},
        {KEY, "z + 1", "V", NULL},
        {TRUTH, "n > 1", "V", "1"},
        {TRUTH, "z", "V", NULL},
        {TRUTH, "n - 1.5", "V", NULL},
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

static unsigned roll(uint64_t *dice, unsigned sides)
{
    *dice = *dice * UINT64_C(6364136223846793005) + 1;
    return (unsigned)(*dice >> 33) % sides;
}

#define PICK(dice, list) (list)[roll(dice, sizeof(list) / sizeof *(list))]

/* Operators mostly stand without brackets, so that their precedence counts. */
static void write_expression(uint64_t *dice, sqlite3_str *text, unsigned depth)
{
    static const char *const operands[] = {"a", "b",    "a",   "b",   "0",     "1",    "-3",
                                           "7", "NULL", "'5'", "key", "0.908", "-2.5", "1e3"};
    static const char *const infixes[] = {" OR ", " AND ", " AND NOT ", " IS ", " IS NOT ", "=",
                                          "==",   "!=",    "<>",        "<",    "<=",       ">",
                                          ">=",   "+",     " - ",       "*",    "/",        "%"};
    static const char *const lists[] = {" IN (1, 7)", " NOT IN (b, NULL)", " IN ('x', 'xy')"};
    /* In a form, "@" stands for an expression. */
    static const char *const forms[] = {"CAST(@ AS INTEGER)", "CASE WHEN @ THEN @ END",
                                        "CASE WHEN @ THEN abs(@) WHEN @ THEN @ ELSE @ END",
                                        "CASE WHEN @ THEN @ || @ ELSE @ END",
                                        "date(@, 'unixepoch')"};
    unsigned form = depth == 0 ? 0 : roll(dice, 11);
    if (form >= 8) {
        for (const char *at = PICK(dice, forms); *at != 0; at++) {
            if (*at == '@') {
                write_expression(dice, text, depth - 1);
            } else {
                sqlite3_str_appendchar(text, 1, *at);
            }
        }
        return;
    }
    if (form == 0) {
        sqlite3_str_appendall(text, PICK(dice, operands));
        return;
    }
    sqlite3_str_appendall(text, form == 1 ? "(NOT " : form == 2 ? "(" : "");
    write_expression(dice, text, depth - 1);
    sqlite3_str_appendall(text, form == 3 ? PICK(dice, lists) : PICK(dice, infixes));
    if (form != 3) {
        write_expression(dice, text, depth - 1);
    }
    sqlite3_str_appendall(text, form <= 2 ? ")" : "");
}

enum { VALUE_SIZE = 80 };

/* Returns the key. */
static const char *write_record(uint64_t *dice, char value[VALUE_SIZE])
{
    static const char *const values[] = {"0",
                                         "1",
                                         "7",
                                         "-7",
                                         "2",
                                         "null",
                                         "true",
                                         "false",
                                         "1.0",
                                         "0.1",
                                         "-19.99",
                                         "1e308",
                                         "-0.0",
                                         "[1, 2]",
                                         "\"\"",
                                         "\"x\"",
                                         "\"7\"",
                                         "\"xy\"",
                                         "\"\\u0078\"",
                                         "951868799",
                                         "253402300799",
                                         "253402300800",
                                         "9007199254740993",
                                         "4611686018427387904",
                                         "{"};
    static const char *const keys[] = {"x", "7", "-07", "7x", "-", "", "\"\n", "\xff", NULL};
    const char *a = PICK(dice, values);
    (void)snprintf(value, VALUE_SIZE, "{\"a\":%s,\"b\":%s}", a, PICK(dice, values));
    return PICK(dice, keys);
}

/* An operator that computes its text as it is, and inside a subquery, which SQLite runs. */
static leat_status both_init(leat_context *ctx, void **self)
{
    const char *text = leat_param_string(ctx, "text");
    char *wrapped = sqlite3_mprintf("(SELECT %s FROM record, (SELECT 1))", text);
    const struct expression list[] = {
        {"label", text, EXPRESSION_KEY},   {"label", wrapped, EXPRESSION_KEY},
        {"label", text, EXPRESSION_TRUTH}, {"label", wrapped, EXPRESSION_TRUTH},
        {"label", text, EXPRESSION_JSON},  {"label", wrapped, EXPRESSION_JSON}};
    struct expressions *expressions = NULL;
    leat_status status = expressions_compile(ctx, list, 6, &expressions);
    sqlite3_free(wrapped);
    *self = expressions;
    return status;
}

static bool are_same(leat_bytes a, leat_bytes b)
{
    return (a.data == NULL) == (b.data == NULL) && a.size == b.size &&
           (a.data == NULL || memcmp(a.data, b.data, a.size) == 0);
}

static leat_status both_process(void *self, leat_context *ctx, const leat_record *record)
{
    leat_status status = LEAT_OK;
    expressions_bind(self, ctx, record);
    for (size_t i = 0; status == LEAT_OK && i < 6; i += 2) {
        leat_bytes plain = {0}, wrapped = {0};
        status = expressions_get(self, i, &plain);
        status = status == LEAT_OK ? expressions_get(self, i + 1, &wrapped) : status;
        cr_assert(status != LEAT_OK || are_same(plain, wrapped), "%s of %.*s",
                  leat_param_string(ctx, "text"), (int)record->value.size,
                  (const char *)record->value.data);
    }
    return LEAT_OK;
}

Test(sql_expressions, give_the_same_inside_a_subquery)
{
    static const leat_operator both = {
        LEAT_OPERATOR_SIZES, .name = "both",    .version = "1",          .summary = "both",
        .params = params,    .init = both_init, .process = both_process, .close = probe_close};
    uint64_t dice = 1;
    int refused = 0;
    for (int i = 0; i < 200; i++) {
        sqlite3_str *text = sqlite3_str_new(NULL);
        sqlite3_str_appendall(text, "("); /* A field alone would keep its text. */
        write_expression(&dice, text, 1 + roll(&dice, 3));
        sqlite3_str_appendall(text, ")");
        leat_driver *driver = leat_driver_create(&both, PARAMS("text", sqlite3_str_value(text)));
        bool is_refused = leat_driver_error(driver)[0] != 0; /* A constant has a mismatch. */
        refused += is_refused;
        for (int j = 0; !is_refused && j < 30; j++) {
            char value[VALUE_SIZE];
            send_text(driver, write_record(&dice, value), value);
        }
        leat_driver_destroy(driver);
        sqlite3_free(sqlite3_str_finish(text));
    }
    cr_assert_lt(refused, 20);
}

/* The second of the two statements has a LIMIT, so SQLite makes its rows. */
static void expect_same_rows(uint64_t *dice, const char *select)
{
    char *limited = sqlite3_mprintf("%s LIMIT 1", select);
    leat_driver *drivers[] = {open_driver(PARAMS("select", select)),
                              open_driver(PARAMS("select", limited))};
    for (int i = 0; i < 40; i++) {
        char value[VALUE_SIZE];
        const char *key = write_record(dice, value);
        const leat_record record = {.key = {key, key == NULL ? 0 : strlen(key)},
                                    .value = {value, strlen(value)}};
        leat_status status = leat_driver_send(drivers[0], NULL, &record);
        leat_status other = leat_driver_send(drivers[1], NULL, &record);
        /* Only the first driver notes the form of a key whose record then fails in a column. */
        if (status != LEAT_OK && strstr(leat_driver_error(drivers[0]), "an earlier key") != NULL) {
            break;
        }
        cr_assert_eq(other, status, "%s of %s", select, value);
        /* SQLite computes all columns before Leat checks the key, so another error may be first. */
        if (strstr(leat_driver_error(drivers[0]), "key is the REAL") == NULL) {
            cr_assert_str_eq(leat_driver_error(drivers[0]), leat_driver_error(drivers[1]));
        }
        leat_record rows[2] = {0};
        bool found = leat_driver_read(drivers[0], NULL, &rows[0]);
        cr_assert(leat_driver_read(drivers[1], NULL, &rows[1]) == found &&
                      are_same(rows[0].key, rows[1].key) && are_same(rows[0].value, rows[1].value),
                  "%s of %s", select, value);
    }
    leat_driver_destroy(drivers[0]);
    leat_driver_destroy(drivers[1]);
    sqlite3_free(limited);
}

Test(sql_expressions, give_as_a_plain_row_what_sqlite_gives)
{
    static const char *const keys[] = {"", "", "key, ", "a AS key, ", "b + 1 AS key, "};
    static const char *const conditions[] = {"", " WHERE b IS NOT NULL", " WHERE key IS NOT 'x'"};
    uint64_t dice = 2;
    for (int i = 0; i < 150; i++) {
        sqlite3_str *text = sqlite3_str_new(NULL);
        sqlite3_str_appendf(text, "SELECT %sa, absent, ", PICK(&dice, keys));
        write_expression(&dice, text, roll(&dice, 3));
        sqlite3_str_appendf(text, " AS c, b AS d FROM record%s", PICK(&dice, conditions));
        expect_same_rows(&dice, sqlite3_str_value(text));
        sqlite3_free(sqlite3_str_finish(text));
    }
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
