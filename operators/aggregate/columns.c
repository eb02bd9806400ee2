/* SPDX-License-Identifier: Apache-2.0 */
#include "columns.h"

#include "record/json.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const char *const functions[] = {"count", "sum",   "min",  "max",
                                        "avg",   "first", "last", "list"};
enum { FUNCTION_COUNT = sizeof functions / sizeof *functions };

const char *column_function_name(enum column_function function)
{
    return functions[function];
}

/* The text without blanks around it, in place. */
static char *trim(char *text)
{
    char *end = text + strlen(text);
    while (end > text && isspace((unsigned char)end[-1])) {
        *--end = 0;
    }
    while (isspace((unsigned char)*text)) {
        text++;
    }
    return text;
}

/* The size of the name in double quotes that begins at `at`, or 1 for any other character. */
static size_t unit_size(const char *at)
{
    bool escaped = false;
    size_t size = *at == '"' ? leat_json_string_size((leat_bytes){at, strlen(at)}, &escaped) : 0;
    return size == 0 ? 1 : size;
}

static const char *skip_blanks(const char *at)
{
    while (isspace((unsigned char)*at)) {
        at++;
    }
    return at;
}

/* The bracket that ends the argument is the first one outside quotes that AS follows. */
static char *find_close(char *argument)
{
    for (char *at = argument; *at != 0; at += unit_size(at)) {
        const char *as = skip_blanks(at + 1);
        if (*at == ')' && strncasecmp(as, "as", 2) == 0 && isspace((unsigned char)as[2])) {
            return at;
        }
    }
    return NULL;
}

/* What an argument has of SQL's expressions, or NULL. As the name of a field it would give null. */
static const char *sql_in(const char *argument)
{
    size_t word = strlen("distinct");
    if (strncasecmp(argument, "distinct", word) == 0 &&
        (isspace((unsigned char)argument[word]) || argument[word] == '(' ||
         argument[word] == '"')) {
        return "DISTINCT";
    }
    for (const char *at = argument; *at != 0; at += unit_size(at)) {
        if (*at == '*' || strncmp(at, "->", 2) == 0) {
            return *at == '*' ? "*" : "->";
        }
    }
    return NULL;
}

static bool counts_records(enum column_function function, const char *argument)
{
    bool one = strcmp(argument, "1") == 0;
    return function == COLUMN_COUNT ? one || argument[0] == 0 || strcmp(argument, "*") == 0
                                    : one && function == COLUMN_SUM;
}

/* Cuts the column's text into its parts. False: it is not FUNCTION(FIELD) AS NAME. */
static bool parse(struct column *column)
{
    char *open = strchr(column->text, '(');
    char *close = open == NULL ? NULL : find_close(open + 1);
    if (close == NULL) {
        return false;
    }
    *open = *close = 0;
    column->field = trim(open + 1);
    column->name = trim(trim(close + 1) + strlen("as"));
    const char *function = trim(column->text);
    for (int i = 0; i < FUNCTION_COUNT; i++) {
        if (strcasecmp(function, functions[i]) == 0) {
            column->function = (enum column_function)i;
            column->by_record = counts_records(column->function, column->field);
            return column->name[0] != 0 && (column->field[0] != 0 || column->by_record);
        }
    }
    return false;
}

static leat_status check_name(leat_context *ctx, const struct columns *columns, const char *name)
{
    if (strcmp(name, "window_start") == 0 || strcmp(name, "window_end") == 0) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "columns: \"%s\" is the name of a window's bound; choose another name",
                         name);
    }
    for (const char *at = name; *at != 0; at++) {
        if (*at == '"' || *at == '\\' || (unsigned char)*at < ' ') {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "columns: the name \"%s\" has a quote, a backslash or a control "
                             "character in it; choose another name",
                             name);
        }
    }
    for (size_t i = 0; i < columns->count; i++) {
        if (strcmp(name, columns->column[i].name) == 0) {
            return leat_fail(ctx, LEAT_ERR_FATAL,
                             "columns: two are called \"%s\"; give one of them another name", name);
        }
    }
    return LEAT_OK;
}

static leat_status read_column(leat_context *ctx, const struct columns *columns, const char *text,
                               struct column *column)
{
    if (!parse(column)) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "columns: \"%s\" is no column; write it like \"sum(amount) AS total\", "
                         "with count, sum, min, max, avg, first, last or list",
                         text);
    }
    const char *sql = column->by_record ? NULL : sql_in(column->field);
    if (sql != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "columns: \"%s\" has %s, but a column takes a field such as order.amount, "
                         "no expression; prepare the records with the operator %s, or put a "
                         "field of that name in double quotes",
                         text, sql, sql[0] == 'D' ? "distinct" : "sql");
    }
    int64_t limit = leat_param_int(ctx, "list_limit");
    if (limit < 1) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "`list_limit` is %" PRId64 "; expected 1 or more",
                         limit);
    }
    column->list_limit = (size_t)limit;
    leat_status status = check_name(ctx, columns, column->name);
    if (status != LEAT_OK) {
        return status;
    }
    return numbers_open(&column->numbers, ctx, functions[column->function], column->field);
}

static leat_status add_column(leat_context *ctx, struct columns *columns, const char *text)
{
    struct column column = {.text = strdup(text)};
    if (column.text == NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = read_column(ctx, columns, text, &column);
    if (status != LEAT_OK) {
        free(column.text);
        return status;
    }
    columns->by_record = columns->by_record || column.by_record;
    columns->by_field = columns->by_field || !column.by_record;
    columns->by_time =
        columns->by_time || column.function == COLUMN_FIRST || column.function == COLUMN_LAST;
    columns->fields[columns->count] = (leat_json_field){.name = column.field};
    columns->column[columns->count++] = column;
    return LEAT_OK;
}

leat_status columns_open(leat_context *ctx, const char *instead, struct columns *columns)
{
    size_t count = leat_param_count(ctx, "columns");
    *columns = (struct columns){.column = calloc(count + 1, sizeof *columns->column),
                                .fields = calloc(count + 1, sizeof *columns->fields)};
    if (columns->column == NULL || columns->fields == NULL) {
        columns_close(columns);
        return leat_fail(ctx, LEAT_ERR_FATAL, "out of memory");
    }
    leat_status status = count == 0 ? add_column(ctx, columns, instead) : LEAT_OK;
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        status = add_column(ctx, columns, leat_param_item(ctx, "columns", i));
    }
    if (status != LEAT_OK) {
        columns_close(columns);
    }
    return status;
}

void columns_close(struct columns *columns)
{
    for (size_t i = 0; i < columns->count; i++) {
        free(columns->column[i].text);
    }
    free(columns->column);
    free(columns->fields);
}
