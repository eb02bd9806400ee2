/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/declare/keys.h"

#include "base/try.h"
#include "record/json/json.h"
#include "record/json/path.h"

void keys_finish(struct keys *keys)
{
    shape_destroy(keys->shape);
    json_decref(keys->bare_matches);
}

static bool is_same(const leat_json_field *part, const leat_json_field *field)
{
    return part->kind != LEAT_JSON_ABSENT && field->kind != LEAT_JSON_ABSENT &&
           leat_json_same(part->text, part->escaped, field->text, field->escaped);
}

static void add_object(struct keys *keys, const leat_json_field *key, const leat_json_field *row)
{
    bool matches = true;
    leat_json_field name;
    leat_json_field part;
    shape_add(keys->shape, key, false);
    for (size_t at = 0; matches && leat_json_next(key->text, &at, &name, &part);) {
        const leat_json_field field = leat_json_member(*row, name.text, name.escaped);
        matches = is_same(&part, &field);
    }
    keys->matching_objects += matches;
}

/* Only the columns that equal the first key can equal all. */
static void add_bare(struct keys *keys, const leat_json_field *key, const leat_json_field *row)
{
    AUTO(buffer_finish) struct buffer scratch = {0};
    bool is_first = keys->bare_matches == NULL;
    keys->bare_matches = is_first ? json_object() : keys->bare_matches;
    leat_json_field name;
    leat_json_field field;
    for (size_t at = 0; leat_json_next(row->text, &at, &name, &field);) {
        if (field.kind == LEAT_JSON_NULL || field.kind >= LEAT_JSON_OBJECT ||
            !is_same(key, &field)) {
            continue;
        }
        const leat_bytes text = plain_text(&name, &scratch);
        json_t *count = json_object_getn(keys->bare_matches, text.data, text.size);
        if (count != NULL) {
            ensure(json_integer_set(count, json_integer_value(count) + 1) == 0);
        } else if (is_first) {
            ensure(json_object_setn_new_nocheck(keys->bare_matches, text.data, text.size,
                                                json_integer(1)) == 0);
        }
    }
}

void keys_add(struct keys *keys, leat_bytes key, const leat_json_field *row)
{
    keys->rows += 1;
    if (key.data == NULL) {
        return;
    }
    leat_json_field value;
    bool is_json = leat_json_check(key, &value, &(size_t){0}) == NULL;
    if (is_json && value.kind == LEAT_JSON_OBJECT) {
        add_object(keys, &value, row);
    } else if (is_json && value.kind == LEAT_JSON_STRING) {
        add_bare(keys, &value, row);
    } else {
        add_bare(keys, &(leat_json_field){.kind = LEAT_JSON_STRING, .text = key}, row);
    }
}

static void find_parts(const struct keys *keys, const struct shape *row, struct buffer *columns)
{
    for (size_t i = 0; i < keys->shape->field_count; i++) {
        const struct shape *part = keys->shape->fields[i];
        if (part->present == 0 && keys->rows > 0) { /* Only the schema has this field. */
            continue;
        }
        const struct shape *column =
            shape_find(row, &(leat_json_field){.text = {part->name.data, part->name.size}});
        if (column == NULL || part->present < keys->rows) {
            columns->size = 0;
            return;
        }
        buffer_append(columns, (const void *)&column, sizeof(struct shape *));
    }
}

bool keys_find_columns(const struct keys *keys, const struct shape *row, struct buffer *columns)
{
    columns->size = 0;
    if (keys->matching_objects == keys->rows) {
        find_parts(keys, row, columns);
        return true;
    }
    for (size_t i = 0; i < row->field_count; i++) {
        const struct buffer *name = &row->fields[i]->name;
        const json_t *count =
            json_object_getn(keys->bare_matches, (const char *)name->data, name->size);
        if ((uint64_t)json_integer_value(count) == keys->rows) {
            buffer_append(columns, (const void *)&row->fields[i], sizeof(struct shape *));
        }
    }
    return columns->size <= sizeof(struct shape *);
}
