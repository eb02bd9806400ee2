/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Field paths. The scanner finds a member, or a path of plain names, in the one pass that checks
 * the text. Only a field that it does not find is looked for here, by a walk over the checked text.
 *
 *   path  = ["$."] name *step | ["$"] index *step
 *   step  = "." name | index
 *   name  = a JSON string | characters other than "." and "[" of which the first is no quote
 *   index = "[" digits "]"
 */
#include "record/json/path.h"

#include "record/json/json.h"

#include <string.h>

static const char *take_index(const char *at, struct leat_path_step *step)
{
    size_t digits = strspn(at + 1, "0123456789");
    int64_t index = 0;
    if (at[1 + digits] != ']' ||
        !leat_json_integer((leat_bytes){at + 1, digits}, 0, &index, NULL)) {
        return NULL;
    }
    *step = (struct leat_path_step){.index = (size_t)index};
    return at + digits + 2;
}

static const char *take_name(const char *at, struct leat_path_step *step)
{
    *step = (struct leat_path_step){.name = {at, strcspn(at, ".[")}};
    if (*at != '"') {
        return step->name.size == 0 ? NULL : at + step->name.size;
    }
    size_t size = leat_json_string_size((leat_bytes){at, strlen(at)}, &step->escaped);
    step->name = (leat_bytes){at + 1, size - 2};
    return size == 0 ? NULL : at + size;
}

const char *leat_path_step(const char *path, const char *at, struct leat_path_step *step)
{
    if (at == path && at[0] == '$' && (at[1] == '.' || at[1] == '[')) {
        at++;
    }
    if (*at == '[') {
        return take_index(at, step);
    }
    if (at == path) {
        return take_name(at, step);
    }
    return *at == '.' ? take_name(at + 1, step) : NULL;
}

bool leat_path_is_valid(const char *path)
{
    struct leat_path_step step;
    const char *at = path;
    do {
        at = leat_path_step(path, at, &step);
    } while (at != NULL && *at != 0);
    return at != NULL;
}

/* Replaces an object or array by the part of it that the step names. */
static bool descend(leat_json_field *value, const struct leat_path_step *step)
{
    bool by_name = step->name.data != NULL;
    if (value->kind != (by_name ? LEAT_JSON_OBJECT : LEAT_JSON_ARRAY)) {
        return false;
    }
    leat_bytes container = value->text;
    leat_json_field name;
    size_t at = 0;
    for (size_t i = 0; leat_json_next(container, &at, &name, value); i++) {
        if (by_name ? leat_json_same(name.text, name.escaped, step->name, step->escaped)
                    : i == step->index) {
            return true;
        }
    }
    return false;
}

static bool follow(leat_json_field *value, const char *path)
{
    const char *at = path;
    do {
        struct leat_path_step step;
        at = leat_path_step(path, at, &step);
        if (at == NULL || !descend(value, &step)) {
            return false;
        }
    } while (*at != 0);
    return true;
}

void leat_path_find_rest(leat_bytes text, leat_json_field *field)
{
    if (strpbrk(field->name, ".[\"") == NULL) {
        return;
    }
    const struct leat_path_step member = {.name = {field->name, strlen(field->name)}};
    leat_json_field value = leat_json_root(text);
    if (!follow(&value, field->name)) {
        value = leat_json_root(text);
        if (!field->path || !descend(&value, &member)) {
            return;
        }
    }
    field->kind = value.kind;
    field->text = value.text;
    field->escaped = value.escaped;
}

const char *leat_json_find(leat_bytes text, leat_json_field *fields, size_t count, size_t *at)
{
    const char *wrong = leat_json_scan(text, fields, count, at);
    for (size_t i = 0; wrong == NULL && i < count; i++) {
        if (fields[i].kind == LEAT_JSON_ABSENT) {
            leat_path_find_rest(text, &fields[i]);
        }
    }
    return wrong;
}

leat_status leat_json_read(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                           size_t count)
{
    leat_status status = leat_json_scan_object(ctx, value, fields, count);
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        if (fields[i].kind == LEAT_JSON_ABSENT) {
            leat_path_find_rest(value, &fields[i]);
        }
    }
    return status;
}

/* Warns if a name that the scan has not found is the path of a nested field. */
static void warn_of_path(leat_context *ctx, leat_bytes value, leat_json_field field)
{
    leat_path_find_rest(value, &field);
    if (field.kind != LEAT_JSON_ABSENT) {
        leat_warn_once(
            ctx, "json_path",
            "leat_json_object looks for a field that is named \"%.100s\", and finds none; "
            "to read the nested field of that path, call leat_json_read",
            field.name);
    }
}

leat_status leat_json_object(leat_context *ctx, leat_bytes value, leat_json_field *fields,
                             size_t count)
{
    leat_status status = leat_json_scan_object(ctx, value, fields, count);
    for (size_t i = 0; status == LEAT_OK && i < count; i++) {
        if (fields[i].kind == LEAT_JSON_ABSENT && !fields[i].path) {
            warn_of_path(ctx, value, fields[i]);
        }
    }
    return status;
}

leat_json_field leat_json_member(leat_json_field object, leat_bytes wanted, bool escaped)
{
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0;
         object.kind == LEAT_JSON_OBJECT && leat_json_next(object.text, &at, &name, &value);) {
        if (wanted.data != NULL && leat_json_same(name.text, name.escaped, wanted, escaped)) {
            return value;
        }
    }
    return (leat_json_field){0};
}
