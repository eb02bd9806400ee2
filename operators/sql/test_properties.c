/* SPDX-License-Identifier: Apache-2.0 */
/* A random statement with fields by name gives what the same one gives with -> and ->>. */
#include "sql_base/values/convert.h"
#include "test_joined.h"

#include <stdlib.h>

#define ONE_OF(seed, list) (list)[random_number(seed, (int)(sizeof(list) / sizeof *(list)))]

static const char *const paths[] = {"a",       "b",       "B",    "oid",       "order.by",
                                    "c.d.e.f", "list[0]", "list", "c.\"x y\"", "list[1].left",
                                    "c"};

/* The two forms of one statement. */
struct pair {
    sqlite3_str *named, *arrows;
    uint64_t seed;
};

static void add(struct pair *pair, const char *text)
{
    sqlite3_str_appendall(pair->named, text);
    sqlite3_str_appendall(pair->arrows, text);
}

static void add_field(struct pair *pair, const char *arrow)
{
    const char *path = ONE_OF(&pair->seed, paths);
    sqlite3_str_appendf(pair->named, "%s%s", random_number(&pair->seed, 4) == 0 ? "value." : "",
                        path);
    sqlite3_str_appendf(pair->arrows, "(record.value%s'$.%s')", arrow, path);
}

/* In a form, "@" stands for an expression. */
static void add_expression(struct pair *pair, int depth)
{
    static const char *const literals[] = {"7", "'7'", "0.1", "19.99", "NULL", "'2.5'", "1", "-3"};
    static const char *const forms[] = {"(@ + @)",
                                        "(@ * @)",
                                        "(@ / @)",
                                        "(@ % @)",
                                        "length(btrim(@) || btrim(@))",
                                        "(@ = @)",
                                        "(@<@)",
                                        "(@ IS NOT @)",
                                        "(@ AND @)",
                                        "(@ /* a.b */ OR @)",
                                        "(NOT @)",
                                        "(- @)",
                                        "length(typeof(@))",
                                        "length(btrim(@))",
                                        "coalesce(@, @)",
                                        "trim(CAST(@ AS TEXT))",
                                        "CAST(@ AS REAL)",
                                        "(@ LIKE @)",
                                        "(@ BETWEEN @ AND @)",
                                        "(SELECT @ WHERE @)",
                                        "CASE @ WHEN @ THEN @ ELSE @ END",
                                        "(@ IS DISTINCT FROM @)",
                                        "(@ IN (@, @, @))"};
    if (depth == 0 || random_number(&pair->seed, 4) == 0) {
        if (random_number(&pair->seed, 4) == 0) {
            add(pair, ONE_OF(&pair->seed, literals));
        } else {
            add_field(pair, "->>");
        }
    } else if (random_number(&pair->seed, 10) == 0) { /* The second form gets an index. */
        add(pair, "(");
        add_expression(pair, depth - 1);
        sqlite3_str_appendall(pair->named, " IN (7, '7', 'x', 0.1))");
        sqlite3_str_appendall(pair->arrows, " IN ((7), '7', 'x', 0.1))");
    } else {
        for (const char *at = ONE_OF(&pair->seed, forms); *at != 0; at++) {
            if (*at == '@') {
                add_expression(pair, depth - 1);
            } else {
                add(pair, (char[]){*at, 0});
            }
        }
    }
}

/* quote() shows type and value, whether or not SQLite has marked a text as JSON. */
static void add_statement(struct pair *pair)
{
    add(pair, "SELECT ");
    sqlite3_str_appendall(pair->arrows, "json_object('m', ");
    add_field(pair, "->");
    sqlite3_str_appendall(pair->named, " AS m, ");
    sqlite3_str_appendall(pair->arrows, ", 'n', ");
    add(pair, "quote(");
    add_expression(pair, 3);
    sqlite3_str_appendall(pair->named, ") AS n, ");
    sqlite3_str_appendall(pair->arrows, "), 'o', json(nullif(printf('%s', ");
    add(pair, "max(-1e15, min(1e15, 0.908 * ");
    add_expression(pair, 1);
    sqlite3_str_appendall(pair->named, ")) AS o");
    sqlite3_str_appendall(pair->arrows, "))), ''))) AS value");
    add(pair, random_number(&pair->seed, 3) == 0
                  ? " FROM record JOIN json_each('[1,2]') i ON i.key OR "
                  : " FROM record WHERE 1 IS NOT ");
    add_expression(pair, 2);
}

static char *make_value(uint64_t *seed)
{
    static const char *const values[] = {"7",
                                         "\"7\"",
                                         "0.1",
                                         "19.99",
                                         "-0",
                                         "1E2",
                                         "true",
                                         "false",
                                         "null",
                                         "\"x\"",
                                         "\"\"",
                                         "\"\\u00e9\\n\"",
                                         "[ 1, \"a b\" ]",
                                         "{}",
                                         "-3",
                                         "9223372036854775807",
                                         "9223372036854775808",
                                         "-9223372036854775808",
                                         "0.30000000000000004",
                                         "1.7e-7"};
    const char *form = "{\"a\":@, \"\\u0062\":@,\"B\":@,\"oid\":@,\"order\":{\"by\":@},\"a\":@,"
                       "\"c\":{\"d\":{\"e\":{\"f\":@}}, \"x y\":@},\"list\":[@,{\"left\":@}]}";
    sqlite3_str *text = sqlite3_str_new(NULL);
    for (const char *at = random_number(seed, 8) == 0 ? "{\"c\":@,\"list\":@}" : form; *at != 0;
         at++) {
        /* Most values are plain numbers, since a single mismatch fails the record. */
        const char *value =
            random_number(seed, 4) == 0 ? ONE_OF(seed, values) : values[random_number(seed, 4)];
        sqlite3_str_appendall(text, *at == '@' ? value : (char[]){*at, 0});
    }
    return sqlite3_str_finish(text);
}

/* Returns the number of rows. */
static int compare(const char *named, const char *arrows, uint64_t *seed)
{
    leat_driver *drivers[] = {open_driver(PARAMS("select", named)),
                              open_driver(PARAMS("select", arrows))};
    int rows = 0;
    for (int i = 0; i < 12; i++) {
        char *value = make_value(seed);
        leat_record found, expected;
        leat_status status = leat_driver_send_text(drivers[0], NULL, "k", value, 0);
        if (leat_driver_send_text(drivers[1], NULL, "k", value, 0) != status) {
            /* Beside an arrow, SQLite also computes a bound or an item that is not needed. */
            cr_assert(status == LEAT_OK &&
                          (strstr(named, " BETWEEN ") != NULL || strstr(named, " IN ") != NULL ||
                           strstr(named, "CASE") != NULL),
                      "%s\n%s", named, value);
            while (leat_driver_read(drivers[0], NULL, &found)) {
            }
        }
        for (; leat_driver_read(drivers[1], NULL, &expected); rows++) {
            cr_assert(leat_driver_read(drivers[0], NULL, &found), "%s\n%s", named, value);
            cr_assert(found.value.size == expected.value.size &&
                          memcmp(found.value.data, expected.value.data, found.value.size) == 0,
                      "%s\n%s\n%.*s\n%.*s", named, value, (int)found.value.size,
                      (const char *)found.value.data, (int)expected.value.size,
                      (const char *)expected.value.data);
        }
        cr_assert_not(leat_driver_read(drivers[0], NULL, &found), "%s\n%s", named, value);
        sqlite3_free(value);
    }
    leat_driver_destroy(drivers[0]);
    leat_driver_destroy(drivers[1]);
    return rows;
}

/* LEAT_TEST_STATEMENTS makes a campaign of it. */
Test(sql_properties, fields_by_name_equal_arrows)
{
    const char *more = getenv("LEAT_TEST_STATEMENTS");
    int statements = more == NULL ? 60 : (int)strtol(more, NULL, 10), rows = 0;
    for (int i = 0; i < statements; i++) {
        struct pair pair = {sqlite3_str_new(NULL), sqlite3_str_new(NULL), (uint64_t)i};
        add_statement(&pair);
        char *named = sqlite3_str_finish(pair.named), *arrows = sqlite3_str_finish(pair.arrows);
        rows += compare(named, arrows, &pair.seed);
        sqlite3_free(named);
        sqlite3_free(arrows);
    }
    cr_assert_gt(rows, 6 * statements);
}

Test(sql_properties, a_real_is_written_as_sqlite_writes_it)
{
    sqlite3 *connection = NULL;
    sqlite3_stmt *echo = NULL;
    struct json_text text = {0};
    uint64_t seed = 1;
    cr_assert_eq(sqlite3_open(":memory:", &connection), SQLITE_OK);
    cr_assert_eq(sqlite3_prepare_v2(connection, "SELECT ?", -1, &echo, NULL), SQLITE_OK);
    for (int i = 0; i < 100000; i++) {
        double real = random_number(&seed, 1 << (1 + i % 30)) - 2;
        real *= i % 3 == 0 ? 0.908 : i % 3 == 1 ? 1e-6 * (1 + i % 7 * 1e-16) : 99999.999;
        (void)sqlite3_bind_double(echo, 1, real);
        (void)sqlite3_step(echo);
        text.size = 0;
        const char *wrong = sql_add_json(&text, &(struct sql_value){KIND_REAL, .real = real});
        json_text_add(&text, "", 1);
        char expected[32];
        (void)sqlite3_snprintf(sizeof expected, expected, "%!.15g", real);
        if (wrong != NULL || (strcmp(text.data, expected) != 0 &&
                              strcmp(text.data, (const char *)sqlite3_column_text(echo, 0)) != 0)) {
            cr_assert_fail("%s is written as %s", expected, text.data);
        }
        (void)sqlite3_reset(echo);
    }
    free(text.data);
    (void)sqlite3_finalize(echo);
    (void)sqlite3_close(connection);
}
