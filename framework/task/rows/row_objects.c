/* SPDX-License-Identifier: Apache-2.0 */
#include "task/rows/row_objects.h"

#include "record/ascii.h"
#include "record/bytes.h"

/* The name of a column may have dots too. */
struct row_object row_object_of(const struct config_row *row, const char *path)
{
    size_t size = 0;
    for (size_t i = 0; i < row->columns.count; i++) {
        const char *name = row->columns.items[i].name;
        size_t own = strlen(name);
        if (own > size && strncmp(path, name, own) == 0 && (path[own] == 0 || path[own] == '.')) {
            size = own;
        }
    }
    size = size > 0 ? size : strcspn(path, ".");
    return (struct row_object){{.name = {path, size}}, path + size};
}

/* PHP writes an empty object as [], and an empty cell of CSV may come as an empty text. */
static bool fits(const leat_json_field *field)
{
    return field->kind == LEAT_JSON_OBJECT || field->kind == LEAT_JSON_NULL ||
           field->kind == LEAT_JSON_ABSENT || field->text.size == 0 ||
           (field->kind == LEAT_JSON_ARRAY && leat_bytes_are(field->text, "[]"));
}

/* A string may hold a number too. Any other text has no places, and fails where it is converted. */
static int64_t count_places(leat_bytes text)
{
    const char *at = text.data, *end = at + text.size;
    while (at < end && ascii_is_among(*at, " +-")) {
        at++;
    }
    const char *first = at, *point = ascii_skip_digits(at, end);
    at = point < end && *point == '.' ? ascii_skip_digits(point + 1, end) : point;
    const char *last = at;
    while (last > first && (last[-1] == '0' || last[-1] == '.')) {
        last--;
    }
    int64_t exponent = 0;
    bool is_negative = false;
    if (end - at > 1 && ascii_is_among(*at, "eE")) {
        is_negative = at[1] == '-';
        for (at += 1 + ascii_is_among(at[1], "+-"); at < end && ascii_is_digit(*at); at++) {
            exponent = exponent < INT32_MAX ? 10 * exponent + (*at - '0') : exponent;
        }
    }
    if (last == first || (at < end && *at != ' ')) {
        return 0;
    }
    return last - point - (last > point) + (is_negative ? exponent : -exponent);
}

static bool keeps_places(const leat_json_field *field, int32_t places)
{
    return (field->kind != LEAT_JSON_NUMBER && field->kind != LEAT_JSON_STRING) ||
           count_places(field->text) <= places;
}

/* NOLINTNEXTLINE(misc-no-recursion): the scanner has limited the depth of the value. */
static leat_json_field find_other(const leat_json_field *field, const char *steps,
                                  const struct config_column *number)
{
    leat_json_field other = {0}, name, child;
    if (*steps == 0) {
        return (number == NULL ? fits(field) : keeps_places(field, number->places)) ? other
                                                                                    : *field;
    }
    const leat_bytes step = {steps + 1, strcspn(steps + 1, ".")};
    bool takes_all = leat_bytes_are(step, "*");
    if (field->kind != LEAT_JSON_OBJECT && !(takes_all && field->kind == LEAT_JSON_ARRAY)) {
        return other;
    }
    for (size_t at = 0;
         other.kind == LEAT_JSON_ABSENT && leat_json_next(field->text, &at, &name, &child);) {
        if (takes_all || leat_json_same(name.text, name.escaped, step, false)) {
            other = find_other(&child, steps + 1 + step.size, number);
        }
    }
    return other;
}

leat_json_field row_object_find_other(struct row_object *object, struct leat_picks *picks,
                                      leat_bytes value)
{
    return find_other(row_field_find(&object->column, picks, value), object->steps, object->number);
}
