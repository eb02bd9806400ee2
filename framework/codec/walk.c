/* SPDX-License-Identifier: Apache-2.0 */
#include "codec/walk.h"

#include "base/text.h"
#include "record/utf8.h"

#include <stdio.h>
#include <stdlib.h>

void walk_begin(struct walk *walk, size_t input_size)
{
    walk->out.size = walk->stack.size = walk->dropped.size = 0;
    walk->depth = walk->muted = 0;
    /* Each level scans its text again, so a value without unions needs at most 100 times its size,
       and something for the fields that it leaves out. */
    walk->budget = 256 * (int64_t)input_size + 4 * VALUE_SIZE_LIMIT;
    walk->strict = walk->utc = walk->keeps_kinds = walk->exceeded = false;
    walk->cells = CELLS_NONE;
}

void walk_finish(struct walk *walk)
{
    buffer_finish(&walk->out);
    buffer_finish(&walk->stack);
    buffer_finish(&walk->text);
    buffer_finish(&walk->binary);
    buffer_finish(&walk->dropped);
}

enum status walk_error(const struct walk *walk, struct error *error)
{
    if (*walk->path == 0) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER, "%s", walk->reason);
    }
    return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER, "field %s: %s",
                     walk->path + (*walk->path == '.'), walk->reason);
}

bool walk_fail(struct walk *walk, const char *format, ...)
{
    if (walk->muted == 0) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(walk->reason, sizeof walk->reason, format, arguments);
        va_end(arguments);
        *walk->path = 0;
    }
    return false;
}

bool walk_expected(struct walk *walk, const char *expected, const leat_json_field *found)
{
    if (walk->muted > 0) {
        return false;
    }
    const char *quote = found->kind == LEAT_JSON_STRING ? "\"" : "";
    return walk_fail(walk, "expected %s, found %s%s%s", expected, quote,
                     leat_utf8_excerpt(found->text.data, found->text.size).text, quote);
}

bool walk_exceed(struct walk *walk, const char *reason)
{
    walk->exceeded = true;
    *walk->path = 0;
    (void)snprintf(walk->reason, sizeof walk->reason, "%s", reason);
    return false;
}

bool walk_too_large(struct walk *walk)
{
    return walk_exceed(walk, "it is larger than the limit of 16 MiB");
}

/* Of a long path the end is kept, with dots before it. */
static bool prepend(struct walk *walk, const char *step)
{
    size_t size = strlen(walk->path);
    if (strncmp(walk->path, "...", 3) == 0) {
        return false;
    }
    if (size + strlen(step) + sizeof "..." > sizeof walk->path) {
        step = "...";
    }
    memmove(walk->path + strlen(step), walk->path, size + 1);
    for (size_t i = 0; step[i] != 0; i++) {
        walk->path[i] = step[i];
    }
    return false;
}

bool walk_in_field(struct walk *walk, leat_bytes name)
{
    if (walk->muted > 0) {
        return false;
    }
    char step[sizeof(struct leat_excerpt) + 1];
    (void)snprintf(step, sizeof step, ".%s", leat_utf8_excerpt(name.data, name.size).text);
    return prepend(walk, step);
}

bool walk_in_item(struct walk *walk, size_t index)
{
    if (walk->muted > 0) {
        return false;
    }
    char step[32];
    (void)snprintf(step, sizeof step, "[%zu]", index);
    return prepend(walk, step);
}

bool walk_spend(struct walk *walk, size_t work)
{
    if (walk->exceeded) {
        return false;
    }
    walk->budget -= (int64_t)work;
    return walk->budget >= 0 ||
           walk_exceed(walk, "it takes too long to fit it to the schema; name the record of each "
                             "union with \"@type\"");
}

bool walk_enter_json(struct walk *walk, const leat_json_field *value, leat_json_kind kind)
{
    if (value->kind != kind) {
        return walk_expected(walk, kind == LEAT_JSON_OBJECT ? "an object" : "a list", value);
    }
    return walk_spend(walk, value->text.size + 16) && walk_enter(walk);
}

/* Nothing is lost with a field that is null. */
static void drop(struct walk *walk, const leat_json_field *name, const leat_json_field *value)
{
    if (value->kind != LEAT_JSON_NULL) {
        buffer_append(&walk->dropped, name, sizeof *name);
    }
}

/* This is a second pass, so that a field's own name counts before its name in Protobuf's JSON. */
static void take_json_names(struct walk *walk, const struct type *type, leat_bytes object,
                            leat_json_field *members)
{
    leat_json_field name;
    leat_json_field value;
    for (size_t at = 0; leat_json_next(object, &at, &name, &value);) {
        leat_bytes text;
        (void)parse_string(walk, &name, &text);
        const struct type_field *field = type_find_json_name(type, text);
        if (field == NULL || type_find_name(type, text) != NULL) {
            continue;
        }
        if (members[field - type->fields].kind == LEAT_JSON_ABSENT) {
            members[field - type->fields] = value;
        } else {
            drop(walk, &name, &value);
        }
    }
}

bool walk_enter_record(struct walk *walk, const struct type *type, const leat_json_field *object,
                       size_t *frame)
{
    if (!walk_enter_json(walk, object, LEAT_JSON_OBJECT) || !walk_spend(walk, type->count)) {
        return false;
    }
    *frame = walk->stack.size;
    leat_json_field *members = (void *)extend(&walk->stack, (type->count + 1) * sizeof *members);
    for (size_t i = 0; i < type->count; i++) {
        members[i].kind = LEAT_JSON_ABSENT;
    }
    leat_json_field name;
    leat_json_field value;
    bool has_json_name = false;
    size_t next = 0; /* Members usually come in the schema's order. */
    for (size_t at = 0; leat_json_next(object->text, &at, &name, &value);) {
        leat_bytes text;
        (void)parse_string(walk, &name, &text);
        bool expected = next < type->count && type->fields[next].name.size == text.size &&
                        memcmp(type->fields[next].name.data, text.data, text.size) == 0;
        const struct type_field *field =
            expected ? &type->fields[next] : type_find_name(type, text);
        if (field != NULL) {
            next = (size_t)(field - type->fields) + 1;
            /* Of a name that occurs twice the first counts, as in the operators. */
            if (members[next - 1].kind == LEAT_JSON_ABSENT) {
                members[next - 1] = value;
            }
        } else if (leat_bytes_are(text, "@type")) {
            continue;
        } else if (walk->strict) {
            return false;
        } else if (type->json_name_count > 0 && type_find_json_name(type, text) != NULL) {
            has_json_name = true;
        } else {
            drop(walk, &name, &value);
        }
    }
    if (has_json_name) {
        take_json_names(walk, type, object->text, members);
    }
    return true;
}

/* ---- Maps ---- */

static int compare_keys(const struct map_member *left, const struct map_member *right)
{
    return left->key_size != right->key_size ? (left->key_size < right->key_size ? -1 : 1)
                                             : memcmp(left->text, right->text, left->key_size);
}

static int compare_starts(const void *a, const void *b)
{
    const struct map_member *left = a;
    const struct map_member *right = b;
    return (left->start > right->start) - (left->start < right->start);
}

static int compare_members(const void *a, const void *b)
{
    int order = compare_keys(a, b);
    return order != 0 ? order : compare_starts(a, b);
}

/* Returns whether any is marked. Then the members are in their order. */
static bool mark_replaced(const uint8_t *out, struct map_member *members, size_t count)
{
    enum { FEW = 8 }; /* Comparing all pairs of so many is cheaper than sorting them. */
    bool any = false;
    for (size_t i = 0; i < count; i++) {
        members[i].text = out + members[i].start;
    }
    if (count > FEW) {
        qsort(members, count, sizeof *members, compare_members);
    }
    for (size_t i = 1; i < count; i++) {
        for (size_t j = count > FEW ? i - 1 : 0; j < i; j++) {
            if (compare_keys(&members[j], &members[i]) == 0) {
                members[j].replaced = any = true;
            }
        }
    }
    if (any && count > FEW) {
        qsort(members, count, sizeof *members, compare_starts);
    }
    return any;
}

bool walk_end_members(struct walk *walk, size_t frame)
{
    size_t count = (walk->stack.size - frame) / sizeof(struct map_member);
    walk->stack.size = frame;
    if (count < 2) {
        return true;
    }
    struct map_member *members = (void *)(walk->stack.data + frame);
    if (!mark_replaced(walk->out.data, members, count)) {
        return true;
    }
    /* The limit of the output does not bound what is written and dropped again. */
    size_t end = members[0].start;
    walk->budget -= (int64_t)(walk->out.size - end);
    for (size_t i = 0; i < count; i++) {
        if (!members[i].replaced) {
            size_t size = members[i].size + (i + 1 < count ? 1 : 0); /* with its comma */
            memmove(walk->out.data + end, members[i].text, size);
            end += size;
        }
    }
    walk->out.size = end;
    return walk->budget >= 0 || walk_exceed(walk, "its maps have too many repeated keys");
}

bool put_record_start(struct walk *walk, const struct type *type, bool named)
{
    put_byte(walk, '{');
    if (!named || type->name == NULL) {
        return true;
    }
    put_text(walk, "\"@type\":");
    text_print_json(&walk->out, bytes_of(type->name));
    return false;
}
