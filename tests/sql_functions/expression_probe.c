/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates many expressions of SQL in one process, for probe.py.
 *
 * Each line of input has a record's value and an expression. Each line of output has the outcome,
 * the result as JSON, and the message. Tabs separate these parts. With --table, the lines are the
 * rows of the table of functions. With --upgrade, a meaning that has changed counts as a warning.
 */
#include "record/extensions/record_limits.h"
#include "record/extensions/upgrade.h"
#include "sql_base/expressions.h"
#include "sql_base/functions/table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct sql_arena scratch;
static char message[1024];
static bool upgrades;

static void *allocate(leat_context *ctx, size_t size)
{
    (void)ctx;
    return sql_arena_allocate(&scratch, size + 1);
}

static void note(leat_context *ctx, const char *text)
{
    (void)ctx;
    (void)snprintf(message, sizeof message, "%s", text);
    for (char *at = message; (at = strchr(at, '\n')) != NULL;) {
        *at = ' ';
    }
}

static leat_status fail(leat_context *ctx, leat_status status, const char *text)
{
    note(ctx, text);
    return status;
}

static void warn(leat_context *ctx, const char *id, const char *text)
{
    (void)id;
    note(ctx, text);
}

static void count(leat_context *ctx, const char *name, int64_t delta)
{
    (void)ctx, (void)name, (void)delta;
}

/* One record is too few to warn of an absent field. */
static void ignore(leat_context *ctx, const char *id, const char *text)
{
    (void)ctx, (void)id, (void)text;
}

static bool expect(leat_context *ctx, const char *id, bool met)
{
    (void)ctx, (void)id, (void)met;
    return false;
}

/* Each input opens a database, which gets all the steps anew. */
static struct pattern_steps *find_steps(leat_context *ctx)
{
    static struct pattern_steps steps;
    (void)ctx;
    steps = (struct pattern_steps){0, PATTERN_STEPS_DEFAULT};
    return &steps;
}

static const void *extension(leat_context *ctx, const char *id)
{
    static const struct leat_record_limits limits = {.pattern_steps = find_steps};
    if (strcmp(id, LEAT_RECORD_LIMITS) == 0) {
        return &limits;
    }
    static const struct leat_upgrade upgrade = {.declare_changed_meaning = note};
    (void)ctx;
    return upgrades && strcmp(id, LEAT_UPGRADE) == 0 ? &upgrade : NULL;
}

static void evaluate(const char *value, const char *sql)
{
    static const leat_host host = {.struct_size = sizeof host,
                                   .scratch = allocate,
                                   .fail = fail,
                                   .warn_once = warn,
                                   .declare_note = note,
                                   .count = count,
                                   .expect = expect,
                                   .expect_text = ignore,
                                   .extension = extension};
    const leat_host *handle = &host;
    leat_context *ctx = (leat_context *)&handle;
    const leat_record record = {
        .key = {"k", 1}, .value = {value, strlen(value)}, .timestamp_ms = 1714550400250};
    struct expressions *compiled = NULL;
    const char *outcome = "refused";
    leat_bytes result = {0};
    message[0] = 0;
    if (expressions_compile(ctx, &(struct expression){"probe", sql, EXPRESSION_JSON}, 1,
                            &compiled) == LEAT_OK) {
        expressions_bind(compiled, ctx, &record);
        leat_status status = expressions_get(compiled, 0, &result);
        outcome = message[0] == 0 ? "silent" : "warned";
        if (status != LEAT_OK) {
            outcome = status == LEAT_ERR_RECORD ? "failed" : "stopped";
            result.data = NULL;
        }
    }
    result = result.data == NULL ? (leat_bytes){"null", 4} : result;
    printf("%s\t%.*s\t%s\n", outcome, (int)result.size, (const char *)result.data, message);
    expressions_free(compiled);
    sql_arena_reset(&scratch);
}

static void print_table(void)
{
    for (const struct sql_function_group *group = sql_function_groups; group->rows != NULL;
         group++) {
        for (const struct sql_function *row = group->rows; row->names != NULL; row++) {
            printf("%s\t%s\t%s", group->title, row->names, row->arguments);
            if (row->usage != NULL) {
                printf("\t%s\t%s\t%s\t%s", row->usage, row->summary, row->example, row->gives);
            }
            putchar('\n');
        }
    }
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--table") == 0) {
        print_table();
        return 0;
    }
    upgrades = argc > 1 && strcmp(argv[1], "--upgrade") == 0;
    char *line = NULL;
    (void)setvbuf(stdout, NULL, _IOLBF, 0); /* After a crash, the count of lines names its cause. */
    for (size_t room = 0; getline(&line, &room, stdin) > 0;) {
        char *rest = line;
        const char *value = strsep(&rest, "\t");
        evaluate(value, strsep(&rest, "\n"));
    }
    free(line);
    sql_arena_finish(&scratch);
    return 0;
}
