/* SPDX-License-Identifier: Apache-2.0 */
#include "spread.h"

#include "record/partitioner.h"
#include "values/convert.h"

#include <string.h>

void spread_add(struct json_text *json, leat_bytes object)
{
    if (object.size > strlen("{}")) {
        json_text_add(json, ",", 1);
        json_text_add(json, (const char *)object.data + 1, object.size - strlen("{}"));
    }
}

struct member {
    struct member *next, *next_in_bucket;
    leat_bytes name; /* It is unescaped. */
    leat_bytes text; /* This is `"name":value`. */
};

static struct member **find(struct member **buckets, size_t bucket_count, leat_bytes name)
{
    struct member **link = &buckets[(size_t)leat_murmur2(name.data, name.size) % bucket_count];
    while (*link != NULL && !leat_json_same((*link)->name, false, name, false)) {
        link = &(*link)->next_in_bucket;
    }
    return link;
}

static bool write_members(struct sql_context *context, const struct member *member,
                          leat_bytes *object)
{
    char *text = sql_allocate(context, object->size), *to = text;
    if (text == NULL) {
        return false;
    }
    for (; member != NULL; member = member->next) {
        *to = to == text ? '{' : ',';
        to = mempcpy(to + 1, member->text.data, member->text.size);
    }
    *to = '}';
    *object = (leat_bytes){text, (size_t)(to + 1 - text)};
    return true;
}

bool spread_merge(struct sql_context *context, leat_bytes *object)
{
    size_t bucket_count = object->size / 16 + 1, at = 0;
    struct member **buckets = sql_arena_allocate(&context->arena, bucket_count * sizeof *buckets);
    if (buckets == NULL) {
        return sql_fail_for_memory(context);
    }
    memset(buckets, 0, bucket_count * sizeof *buckets);
    struct member *first = NULL, **last = &first;
    const char *end = object->data;
    bool repeats = false;
    for (leat_json_field name, value; leat_json_next(*object, &at, &name, &value);) {
        struct sql_value plain;
        if (!sql_value_of_json(context, &name, false, &plain)) {
            return false;
        }
        struct member **link = find(buckets, bucket_count, plain.text);
        repeats |= *link != NULL;
        if (*link == NULL) {
            struct member *member = sql_arena_allocate(&context->arena, sizeof *member);
            if (member == NULL) {
                return sql_fail_for_memory(context);
            }
            *member = (struct member){.name = plain.text};
            *link = *last = member;
            last = &member->next;
        }
        const char *start = (const char *)name.text.data - 1;
        end = (const char *)value.text.data + value.text.size + (value.kind == LEAT_JSON_STRING);
        (*link)->text = (leat_bytes){start, (size_t)(end - start)};
    }
    if (first != NULL && end + 1 != (const char *)object->data + object->size) {
        return sql_fail(context, "a field beside a star is nested too deeply");
    }
    return !repeats || write_members(context, first, object);
}
