/* SPDX-License-Identifier: Apache-2.0 */
#include "canonical.h"

#include "casts.h"
#include "results.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { DEPTH_LIMIT = 100 };

static const leat_json_field absent = {.kind = LEAT_JSON_ABSENT};

struct member {
    struct sql_value name;
    leat_json_field value;
};

struct members {
    struct member *items;
    size_t count;
};

static bool add_value(struct sql_call *call, const leat_json_field *value,
                      const leat_json_field *shape, int depth);

/* Reads a type such as "decimal(9,2)". */
static struct sql_cast read_cast(leat_bytes type)
{
    char name[32] = "";
    memcpy(name, type.data, type.size < sizeof name ? type.size : sizeof name - 1);
    struct sql_cast cast = {.precision = -1, .tries = true};
    char *at = strchr(name, '(');
    if (at != NULL) {
        *at = 0;
        cast.precision = (uint8_t)strtol(at + 1, &at, 10);
        cast.scale = *at == ',' ? (uint8_t)strtol(at + 1, NULL, 10) : 0;
    }
    cast.target = sql_cast_target(name);
    return cast;
}

/* A value that does not convert to its type stays, so it equals no value of that type. */
static bool add_scalar(struct sql_call *call, const leat_json_field *field,
                       const leat_json_field *shape)
{
    struct sql_context *context = call->context;
    struct sql_value given, value = {KIND_NULL};
    if (!sql_value_of_json(context, field, false, &given)) {
        return false;
    }
    bool has_type = shape->kind == LEAT_JSON_STRING;
    const struct sql_cast cast =
        has_type ? read_cast(shape->text) : (struct sql_cast){CAST_DECIMAL, -1, .tries = true};
    if (cast.target == CAST_UNKNOWN) {
        return sql_call_fail(call, "the shape has an unknown type; the types are " CAST_TYPES);
    }
    if (cast.target == CAST_TEXT && field->kind == LEAT_JSON_NUMBER) {
        given = sql_text(field->text.data, field->text.size);
    }
    struct sql_call casting = {context, call->site, 1, NULL, &given, &value, field->text};
    if (given.kind != KIND_NULL && (has_type || given.kind == KIND_REAL) &&
        !sql_cast(&casting, &cast)) {
        return false;
    }
    value = value.kind == KIND_NULL ? given : value;
    if (value.kind == KIND_REAL && value.digits == NULL && fabs(value.real) < 0x1p63 &&
        value.real == trunc(value.real)) {
        value = sql_integer((int64_t)value.real);
    }
    if (!sql_keep_all_digits(context, &value)) {
        return false;
    }
    const char *wrong =
        context->builder.size > SQL_SIZE_LIMIT ? NULL : sql_add_json(&context->builder, &value);
    return wrong == NULL || sql_call_fail(call, "JSON cannot hold %s", wrong);
}

static int compare_members(const void *one, const void *other)
{
    leat_bytes a = ((const struct member *)one)->name.text,
               b = ((const struct member *)other)->name.text;
    int order = memcmp(a.data, b.data, a.size < b.size ? a.size : b.size);
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

/* The caller frees the items, also after an error. */
static bool list_members(struct sql_call *call, leat_bytes object, struct members *members)
{
    leat_json_field name, value;
    size_t count = 0;
    for (size_t at = 0; leat_json_next(object, &at, &name, &value);) {
        count++;
    }
    members->items = calloc(count + 1, sizeof *members->items);
    if (members->items == NULL) {
        (void)sql_fail_for_memory(call->context);
        return false;
    }
    for (size_t at = 0; leat_json_next(object, &at, &name, &value); members->count++) {
        members->items[members->count].value = value;
        if (!sql_value_of_json(call->context, &name, false, &members->items[members->count].name)) {
            return false;
        }
    }
    return true;
}

static leat_json_field shape_of_items(const leat_json_field *shape)
{
    leat_json_field name, item, last = absent;
    for (size_t at = 0;
         shape->kind == LEAT_JSON_ARRAY && leat_json_next(shape->text, &at, &name, &item);) {
        last = item;
    }
    return last;
}

/* A ROW has the fields of its shape, in that order. Any other object is sorted by name. */
static bool add_object(struct sql_call *call, leat_bytes object, const leat_json_field *shape,
                       int depth)
{
    bool is_row = shape->kind == LEAT_JSON_OBJECT;
    const leat_json_field items = shape_of_items(shape);
    struct members given = {0}, declared = {0};
    const struct members *written = is_row ? &declared : &given;
    bool good = list_members(call, object, &given) &&
                (!is_row || list_members(call, shape->text, &declared));
    if (good) {
        qsort(given.items, given.count, sizeof *given.items, compare_members);
    }
    sql_build(call, "{", 1);
    for (size_t i = 0; good && i < written->count && call->context->builder.size <= SQL_SIZE_LIMIT;
         i++) {
        const struct member *member = &written->items[i];
        const struct member *found =
            is_row ? bsearch(member, given.items, given.count, sizeof *member, compare_members)
                   : member;
        sql_build(call, ",", i > 0);
        json_text_add_string(&call->context->builder, member->name.text);
        sql_build(call, ":", 1);
        good = add_value(call, found == NULL ? &absent : &found->value,
                         is_row ? &member->value : &items, depth + 1);
    }
    sql_build(call, "}", 1);
    free(given.items);
    free(declared.items);
    return good;
}

static bool add_value(struct sql_call *call, const leat_json_field *value,
                      const leat_json_field *shape, int depth)
{
    if (depth > DEPTH_LIMIT) {
        return sql_call_fail(call, "the JSON is nested more than %d deep", DEPTH_LIMIT);
    }
    if (value->kind != LEAT_JSON_ARRAY) {
        return value->kind == LEAT_JSON_OBJECT ? add_object(call, value->text, shape, depth)
                                               : add_scalar(call, value, shape);
    }
    const leat_json_field items = shape_of_items(shape);
    leat_json_field name, item;
    sql_build(call, "[", 1);
    for (size_t at = 0, count = 0; leat_json_next(value->text, &at, &name, &item); count++) {
        sql_build(call, ",", count > 0);
        if (!add_value(call, &item, &items, depth + 1)) {
            return false;
        }
    }
    sql_build(call, "]", 1);
    return true;
}

bool sql_canonical(struct sql_call *call)
{
    const struct sql_value *x = call->arguments;
    leat_json_field value, shape = absent;
    size_t at = 0;
    if (x->kind != KIND_JSON || leat_json_check(x->text, &value, &at) != NULL ||
        (call->count > 1 && leat_json_check(call->arguments[1].text, &shape, &at) != NULL)) {
        return sql_return(call, *x);
    }
    sql_build_begin(call);
    return add_value(call, &value, &shape, 0) && sql_return_built(call, KIND_JSON);
}
