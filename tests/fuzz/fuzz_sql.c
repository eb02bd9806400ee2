/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The parser of SQL, the passes, the evaluator and leat_names(). The first line of an input is
 * a statement, result columns or an expression. The rest is the value of a record.
 */
#include "record/extensions/record_limits.h"
#include "record/utf8.h"
#include "sql_base/expressions.h"
#include "sql_base/statement.h"

#include "fuzz_input.h"

#include <stdlib.h>
#include <string.h>

static char failure[1024];
static void *scratches[1024];
static size_t scratch_count;
static bool forwards_members;

static leat_status host_fail(leat_context *ctx, leat_status status, const char *text)
{
    (void)ctx;
    (void)snprintf(failure, sizeof failure, "%s", text);
    return status;
}

static void *host_scratch(leat_context *ctx, size_t size)
{
    (void)ctx;
    ensure(scratch_count < sizeof scratches / sizeof *scratches);
    return scratches[scratch_count++] = memory_resize(NULL, size == 0 ? 1 : size);
}

static leat_status host_forward(leat_context *ctx, uint32_t output, const leat_record *record)
{
    size_t at = 0;
    (void)ctx;
    (void)output;
    if (forwards_members && memmem(record->value.data, record->value.size, "\\u", 2) == NULL) {
        const char *wrong = leat_json_scan(record->value, NULL, 0, &at);
        ensure(wrong == NULL || strcmp(wrong, "nested too deeply") == 0);
    }
    return LEAT_OK;
}

static void host_warn(leat_context *ctx, const char *id, const char *text)
{
    (void)ctx;
    ensure(id[0] != 0 && text[0] != 0);
}

static bool host_expect(leat_context *ctx, const char *id, bool met)
{
    (void)ctx;
    (void)id;
    return !met;
}

/* Each input opens a database, which gets all the steps anew. */
static struct pattern_steps *find_steps(leat_context *ctx)
{
    static struct pattern_steps steps;
    (void)ctx;
    steps = (struct pattern_steps){0, PATTERN_STEPS_DEFAULT};
    return &steps;
}

static const void *host_extension(leat_context *ctx, const char *id)
{
    static const struct leat_record_limits limits = {.pattern_steps = find_steps};
    if (strcmp(id, LEAT_RECORD_LIMITS) == 0) {
        return &limits;
    }
    (void)ctx;
    return NULL;
}

static void host_split(leat_context *ctx, leat_find_key_fn *find_key)
{
    (void)ctx;
    (void)find_key;
}

static void host_reader(leat_context *ctx,
                        leat_status (*read)(void *, leat_context *, leat_bytes, leat_bytes))
{
    (void)ctx;
    (void)read;
}
static void host_note(leat_context *ctx, const char *text)
{
    (void)ctx;
    ensure(text[0] != 0);
}

static void host_count(leat_context *ctx, const char *name, int64_t delta)
{
    (void)ctx;
    ensure(name[0] != 0 && delta == 1);
}

static void host_flags(leat_context *ctx, uint32_t flags)
{
    (void)ctx;
    ensure(flags != 0);
}

static const leat_host host = {.declare_flags = host_flags,
                               .count = host_count,
                               .fail = host_fail,
                               .extension = host_extension,
                               .scratch = host_scratch,
                               .forward = host_forward,
                               .warn_once = host_warn,
                               .expect = host_expect,
                               .expect_text = host_warn,
                               .declare_reader = host_reader,
                               .declare_split = host_split,
                               .declare_note = host_note};
static leat_host_object object = {&host};
static leat_context *const context = (leat_context *)(void *)&object;

/* The tokens follow each other within the text, and the steps of a path fill it. */
static void check_tokens(const char *sql)
{
    struct token token = token_read(sql, true);
    for (; token.kind != TOKEN_END; token = token_read(token.at + token.size, true)) {
        ensure(token.size > 0);
        const char *at = NULL, *last = NULL;
        struct step step;
        while (token.kind == TOKEN_PATH && token_step(token, &at, &step)) {
            last = at;
        }
        ensure(token.kind != TOKEN_PATH || last == token.at + token.size);
    }
    ensure(token.at == sql + strlen(sql));
    ensure(expressions_item_size(sql) <= strlen(sql));
    (void)expressions_is_sql(sql);
}

/* JSON stays JSON, and never grows. */
static void check_names(struct database *database, leat_bytes value)
{
    sqlite3_stmt *names = NULL;
    size_t at = 0;
    database->mentions = NULL;
    ensure(sqlite3_prepare_v2(database->context.connection, "SELECT leat_names(value) FROM record",
                              -1, &names, NULL) == SQLITE_OK);
    if (sqlite3_step(names) == SQLITE_ROW && sqlite3_column_type(names, 0) == SQLITE_TEXT) {
        leat_bytes made = {sqlite3_column_text(names, 0), (size_t)sqlite3_column_bytes(names, 0)};
        ensure(made.size <= value.size);
        ensure(leat_json_scan(value, NULL, 0, &at) != NULL ||
               leat_json_scan(made, NULL, 0, &at) == NULL);
    }
    (void)sqlite3_finalize(names);
}

static int end_statement(void *unused)
{
    (void)unused;
    return 1;
}

static void check_statement(struct database *database, const char *text, int form,
                            const leat_record *record)
{
    struct statement statement;
    leat_status status =
        form == 0   ? statement_prepare_text(&statement, database, context, "label", text)
        : form == 1 ? statement_prepare_columns(&statement, database, context, "label", text)
                    : statement_prepare_scalar(&statement, database, context, "label", text, false);
    if (status != LEAT_OK) { /* A refusal is one line, in the user's own words. */
        ensure(strncmp(failure, "label: ", strlen("label: ")) == 0 &&
               strchr(failure, '\n') == NULL);
        ensure(strcasestr(text, "leat") != NULL || strstr(failure, "leat") == NULL);
    } else {
        uint64_t count = 0;
        /* SQLite marks some texts as JSON without looking, such as those of json_group_object. */
        forwards_members = statement.member_count > 0 && strcasestr(text, "json") == NULL &&
                           strstr(text, "->") == NULL && leat_utf8_is_text(text, strlen(text));
        database_bind(database, context, record);
        status = statement_forward(&statement, context, record, &count);
        ensure(status == LEAT_OK || status == LEAT_ERR_RECORD);
    }
    statement_finish(&statement);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct database database;
    if (database.context.connection == NULL) {
        ensure(database_open(&database, context, true) == LEAT_OK);
        (void)sqlite3_limit(database.context.connection, SQLITE_LIMIT_LENGTH, 100000);
        sqlite3_progress_handler(database.context.connection, 10000, end_statement, NULL);
    }
    struct fuzz_input input = {data, size > 1000 ? 1000 : size};
    char *text = fuzz_line(&input);
    void *value = fuzz_exact((struct bytes){input.at, input.left});
    const leat_record record = {.key = {"[1]", 3}, .value = {value, input.left}, .topic = "t"};
    check_tokens(text);
    for (int form = 0; form < 3; form++) {
        record_fields_destroy(database.fields);
        database.fields = record_fields_create(NULL);
        database.expression_count = 0;
        check_statement(&database, text, form, &record);
    }
    database_bind(&database, context, &record);
    check_names(&database, record.value);
    while (scratch_count > 0) {
        free(scratches[--scratch_count]);
    }
    free(value);
    free(text);
    return 0;
}
