/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rows/row_key.h"

#include "base/text.h"
#include "base/try.h"
#include "record/bytes.h"
#include "record/sql_lexer.h"
#include "record/utf8.h"
#include "topology/wire_forms.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

struct row_key {
    const struct config_columns *columns;
    struct warnings *warnings;
    const char *node;
    const struct config_source *source; /* It is NULL for an operator. */
    enum graph_rows_use use;
    bool has_warned;
    char *problem;
    struct buffer prefix; /* That of the first key which had one. */
    leat_zone *utc;
    struct leat_picks picks; /* They scan the keys. */
    struct {
        struct row_field in_key, in_value;
    } parts[];
};

struct row_key *row_key_create(const struct config_columns *columns, struct warnings *warnings,
                               const char *node, const struct config_source *source,
                               enum graph_rows_use use)
{
    struct row_key *check = memory_allocate(sizeof *check + columns->count * sizeof *check->parts);
    check->columns = columns;
    check->warnings = warnings;
    check->node = node;
    check->source = source;
    check->use = use;
    ensure(leat_zone_open("UTC", &check->utc) == NULL);
    for (size_t i = 0; i < columns->count; i++) {
        const char *name = columns->items[i].name;
        check->parts[i].in_key.name = check->parts[i].in_value.name =
            (leat_bytes){name, strlen(name)};
    }
    return check;
}

void row_key_destroy(struct row_key *check)
{
    if (check != NULL) {
        leat_zone_close(check->utc);
        leat_picks_clear(&check->picks);
        free(check->problem);
        buffer_finish(&check->prefix);
        free(check);
    }
}

/* ---- Values ---- */

static bool is_missing(const leat_json_field *field)
{
    return field->kind == LEAT_JSON_ABSENT || field->kind == LEAT_JSON_NULL;
}

/* Reads a time or a boolean as a number, and returns whether it is one. */
static bool read_scalar(const struct row_key *check, enum column_kind kind,
                        const leat_json_field *field, int64_t *number)
{
    if (kind != COLUMN_BOOLEAN) {
        return leat_json_time(field, &(leat_time_options){.zone = check->utc}, number) > 0;
    }
    *number = leat_sql_is_one_of(field->text.data, field->text.size, "true t 1");
    return *number == 1 || leat_sql_is_one_of(field->text.data, field->text.size, "false f 0");
}

/* Returns whether both fields hold the same value of that kind, in any spelling. */
static bool are_equal(const struct row_key *check, enum column_kind kind,
                      const leat_json_field *one, const leat_json_field *other)
{
    if (kind == COLUMN_TEXT) {
        return leat_json_same(one->text, one->escaped, other->text, other->escaped);
    }
    if (kind == COLUMN_NUMBER) {
        int order = 0;
        return leat_json_compare(one->text, other->text, &order) && order == 0;
    }
    if (kind == COLUMN_OTHER) { /* A UUID has no case. */
        return one->text.size == other->text.size &&
               strncasecmp(one->text.data, other->text.data, one->text.size) == 0;
    }
    int64_t first = 0, second = 0;
    return read_scalar(check, kind, one, &first) && read_scalar(check, kind, other, &second) &&
           first == second;
}

static bool is_same_part(const struct row_key *check, enum column_kind kind,
                         const leat_json_field *part, const leat_json_field *field)
{
    return !is_missing(part) && ((!field->escaped && leat_bytes_equal(part->text, field->text)) ||
                                 are_equal(check, kind, part, field));
}

/* Gives the value a part of the key, unless its cast would fail the record. */
static bool copy_part(const struct row_key *check, const struct config_column *column,
                      const leat_json_field *part, const leat_json_field *field,
                      struct row_edits *edits)
{
    const leat_bytes text = part->text;
    if (is_missing(part) || !leat_utf8_is_text(text.data, text.size) ||
        !are_equal(check, column->kind, part, part)) {
        return part->kind == LEAT_JSON_NULL;
    }
    struct buffer *json = field->kind == LEAT_JSON_NULL ? row_edits_replace(edits, field)
                                                        : row_edits_add(edits, column->name);
    if (part->escaped) {
        buffer_format(json, "\"%.*s\"", (int)text.size, (const char *)text.data);
    } else if (part->kind != LEAT_JSON_STRING ||
               (column->kind != COLUMN_TEXT && leat_json_is_number(text))) {
        buffer_append(json, text.data, text.size);
    } else {
        text_print_json(json, (struct bytes){text.data, text.size});
    }
    return true;
}

/* ---- Keys ---- */

__attribute__((cold)) static char *describe(const struct row_key *check, leat_bytes key,
                                            const char *column, const leat_json_field *field)
{
    AUTO(buffer_finish) struct buffer names = {0};
    for (size_t i = 0; i < check->columns->count; i++) {
        buffer_format(&names, "%s%s", i == 0 ? "" : ", ", check->columns->items[i].name);
    }
    AUTO_FREE char *found =
        key.data == NULL
            ? memory_text("no key")
            : memory_format("the key \"%s\"", leat_utf8_excerpt(key.data, key.size).text);
    if (leat_bytes_contain(key, "\"schema\":") && leat_bytes_contain(key, "\"payload\":")) {
        return memory_format(
            "a key has a schema of Kafka Connect around its PRIMARY KEY (%s), so joins "
            "do not find its row; add key_format = 'connect_json' to the source's WITH",
            buffer_text(&names));
    }
    const struct leat_words advice = wire_forms_advise_on_key(check->source, key);
    if (advice.text[0] != 0) {
        return memory_format("%s is not the text of its PRIMARY KEY (%s); %s", found,
                             buffer_text(&names), advice.text);
    }
    if (is_missing(field)) {
        return memory_format(
            "a record with %s has the column %s of its PRIMARY KEY neither in its key nor in its "
            "value; declare the column with the name and type that the records have",
            found, column);
    }
    return memory_format("a row with %s = %s has %s, which is not its PRIMARY KEY (%s), so other "
                         "rows replace it. Write the records with that "
                         "key, or leave PRIMARY KEY out and, if rows change, keep the last one by "
                         "ROW_NUMBER() OVER (PARTITION BY %s ORDER BY the time column DESC)",
                         column, leat_utf8_excerpt(field->text.data, field->text.size).text, found,
                         buffer_text(&names), buffer_text(&names));
}

/* Whether the key ends with the only column, after a sign such as that of order-7. With two
   prefixes, one row could have two keys. */
static bool has_prefix(struct row_key *check, leat_bytes key, const leat_json_field *field)
{
    size_t size = field->text.size;
    if (check->columns->count > 1 || is_missing(field) || size == 0 || key.data == NULL ||
        key.size <= size) {
        return false;
    }
    const char *end = (const char *)key.data + key.size - size;
    if (!ispunct((unsigned char)end[-1]) || memcmp(end, field->text.data, size) != 0) {
        return false;
    }
    const leat_bytes prefix = {key.data, key.size - size};
    if (check->prefix.size == 0) {
        buffer_append(&check->prefix, prefix.data, prefix.size);
    }
    return leat_bytes_equal(prefix, (leat_bytes){check->prefix.data, check->prefix.size});
}

static leat_json_field read_bare(leat_bytes key)
{
    leat_json_field string;
    bool is_string = key.size > 0 && *(const char *)key.data == '"' &&
                     leat_json_check(key, &string, &(size_t){0}) == NULL;
    return is_string ? string : (leat_json_field){.kind = LEAT_JSON_STRING, .text = key};
}

const char *row_key_check(struct row_key *check, leat_bytes key, struct leat_picks *picks,
                          leat_bytes value, struct row_edits *edits)
{
    size_t count = check->columns->count;
    const leat_json_field bare =
        key.data != NULL && count == 1 ? read_bare(key) : (leat_json_field){0};
    check->picks.scanned = NULL;
    bool is_object = key.data != NULL && key.size > 0 &&
                     (*(const char *)key.data == '{' || count > 1) &&
                     leat_picks_scan(&check->picks, key);
    for (size_t i = 0; i < count; i++) {
        const struct config_column *column = &check->columns->items[i];
        const leat_json_field *field = row_field_find(&check->parts[i].in_value, picks, value);
        const leat_json_field *part =
            is_object ? row_field_find(&check->parts[i].in_key, &check->picks, key) : &bare;
        if (is_missing(field) ? copy_part(check, column, part, field, edits)
                              : is_same_part(check, column->kind, part, field)) {
            continue;
        }
        bool fails = check->use == GRAPH_ROWS_JOINED ||
                     (check->use == GRAPH_ROWS_STORED && !has_prefix(check, key, field));
        if (fails || !check->has_warned) {
            free(check->problem);
            check->problem = describe(check, key, column->name, field);
            if (fails) {
                return check->problem;
            }
            check->has_warned = true;
            warnings_once(check->warnings, check->node, "primary_key", "%s", check->problem);
        }
    }
    return NULL;
}
