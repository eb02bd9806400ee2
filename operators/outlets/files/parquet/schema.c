/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/parquet/schema.h"

#include "record/time/time_text.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { PRECISION_MOST = 18, COLUMNS_MOST = 10000 };

#define TYPE_NAMES "boolean, long, double, decimal(P,S), text, json, date, timestamp"

/* Both lists have the order of their enums. */
static const char *const types[] = {"boolean", "long", "double",    "decimal", "text",
                                    "json",    "date", "timestamp", NULL};
static const char *const units[] = {"", "s", "ms", "us", "ns", "days", NULL};

/* Returns the index of the next word among the names, or -1. */
static int take_name(struct time_text *text, const char *const *names)
{
    leat_bytes word = leat_text_take_letters(text);
    for (int i = 0; word.size > 0 && names[i] != NULL; i++) {
        if (strlen(names[i]) == word.size && strncasecmp(names[i], word.data, word.size) == 0) {
            return i;
        }
    }
    return -1;
}

static bool take_sign(struct time_text *text, char sign)
{
    (void)leat_text_take_blanks(text);
    bool found = text_take(text, sign);
    (void)leat_text_take_blanks(text);
    return found;
}

/* The functions that parse or check return what is wrong, or NULL. */
static const char *parse_type(struct time_text text, struct column *column)
{
    int type = take_name(&text, types);
    if (type == COLUMN_DECIMAL) {
        bool whole = take_sign(&text, '(') && text_take_digits(&text, 1, 2, &column->precision) &&
                     take_sign(&text, ',') && text_take_digits(&text, 1, 2, &column->scale) &&
                     take_sign(&text, ')');
        if (!whole || column->precision < 1 || column->precision > PRECISION_MOST ||
            column->scale > column->precision) {
            return "expected decimal(P,S) with P from 1 to 18 digits, of which S follow the point";
        }
    } else if (type == COLUMN_DOUBLE && take_sign(&text, '(')) {
        column->rounds = take_name(&text, (const char *const[]){"round", NULL}) == 0;
        if (!column->rounds || !take_sign(&text, ')')) {
            return "expected double or double(round)";
        }
    } else if ((type == COLUMN_DATE || type == COLUMN_TIMESTAMP) && take_sign(&text, '(')) {
        int unit = take_name(&text, units);
        if (unit < 0 || !take_sign(&text, ')')) {
            return "expected one of the units s, ms, us, ns, days";
        }
        column->unit = (enum column_unit)unit;
    }
    if (type < 0 || text.at != text.end) {
        return "expected one of " TYPE_NAMES;
    }
    column->type = (enum column_type)type;
    return NULL;
}

static const char *trim_end(const char *begin, const char *end)
{
    while (end > begin && end[-1] == ' ') {
        end--;
    }
    return end;
}

/* The type is the last word with its parentheses, so a name may have spaces, as those of CSV do. */
static const char *parse_column(const char *item, struct column *column)
{
    item += strspn(item, " ");
    const char *end = trim_end(item, item + strlen(item));
    const char *open = end > item && end[-1] == ')' ? strrchr(item, '(') : NULL;
    const char *blank =
        memrchr(item, ' ', (size_t)(trim_end(item, open != NULL ? open : end) - item));
    if (blank == NULL) {
        return "expected a name, a space, and one of " TYPE_NAMES;
    }
    size_t size = (size_t)(trim_end(item, blank) - item);
    bool quoted = size > 2 && item[0] == '"' && item[size - 1] == '"';
    column->name = quoted ? strndup(item + 1, size - 2) : strndup(item, size);
    column->type_text = strndup(blank + 1, (size_t)(end - blank - 1));
    if (column->name == NULL || column->type_text == NULL) {
        return "out of memory";
    }
    if (!quoted && strchr(column->name, ',') != NULL) {
        return "expected one column in each item of the list; a name with a comma needs double "
               "quotes";
    }
    return parse_type((struct time_text){blank + 1, end}, column);
}

/* Whether the parameter `path` has a directory NAME=VALUE, of which readers make a column. */
static bool is_directory(const char *path, leat_bytes name)
{
    for (; *path != 0; path += strcspn(path, "/")) {
        path += strspn(path, "/");
        size_t size = strcspn(path, "=/");
        if (path[size] == '=' && size == name.size && strncasecmp(path, name.data, size) == 0) {
            return true;
        }
    }
    return false;
}

/* Most readers ignore the case of names. */
static const char *check_name(const struct schema *schema, size_t index, const char *path)
{
    const char *name = schema->columns[index].name;
    for (size_t i = 0; i < index; i++) {
        if (strcasecmp(schema->columns[i].name, name) == 0) {
            return "an earlier column has this name, or one that differs only in case; rename one "
                   "with \"select\"";
        }
    }
    if (is_directory(path, (leat_bytes){name, strlen(name)})) {
        return "\"path\" also has this name before \"=\", so readers would get the column twice; "
               "remove it here, or rename it in \"path\"";
    }
    return NULL;
}

leat_status schema_init(struct schema *schema, leat_context *ctx)
{
    size_t count = leat_param_count(ctx, "parquet");
    if (count == 0 || count > COLUMNS_MOST) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"parquet\": expected 1 to 10,000 columns, as in [\"id long\", \"name text\"]");
    }
    schema->columns = calloc(count, sizeof *schema->columns);
    if (schema->columns == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    schema->count = count;
    for (size_t i = 0; i < count; i++) {
        const char *item = leat_param_item(ctx, "parquet", i);
        const char *wrong = parse_column(item, &schema->columns[i]);
        wrong = wrong != NULL ? wrong : check_name(schema, i, leat_param_string(ctx, "path"));
        if (wrong != NULL) {
            return leat_fail(ctx, LEAT_ERR_FATAL, "\"parquet\": \"%s\": %s", item, wrong);
        }
    }
    return LEAT_OK;
}

void schema_finish(struct schema *schema)
{
    for (size_t i = 0; i < schema->count; i++) {
        free(schema->columns[i].name);
        free(schema->columns[i].type_text);
    }
    free(schema->columns);
}
