/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/json_text.h"

#include "record/json/json.h"

static bool is_same(const leat_json_field *a, const leat_json_field *b);

struct member {
    leat_json_field name, value;
    bool matched;
};

/* Each member of `a` must have a partner of its own, so no name may occur twice. */
static bool have_same_members(leat_bytes a, leat_bytes b)
{
    struct buffer list = {0};
    struct member member = {0};
    for (size_t at = 0; leat_json_next(b, &at, &member.name, &member.value);) {
        buffer_append(&list, &member, sizeof member);
    }
    struct member *others = (void *)list.data;
    size_t count = list.size / sizeof member, matched = 0;
    bool same = true;
    for (size_t at = 0; same && leat_json_next(a, &at, &member.name, &member.value); matched++) {
        size_t i = 0;
        while (i < count && !is_same(&member.name, &others[i].name)) {
            i++;
        }
        same = i < count && !others[i].matched && is_same(&member.value, &others[i].value);
        if (same) {
            others[i].matched = true;
        }
    }
    buffer_finish(&list);
    return same && matched == count;
}

static bool have_same_items(leat_bytes a, leat_bytes b)
{
    leat_json_field name, left, right;
    size_t at_a = 0, at_b = 0;
    while (leat_json_next(a, &at_a, &name, &left)) {
        if (!leat_json_next(b, &at_b, &name, &right) || !is_same(&left, &right)) {
            return false;
        }
    }
    return !leat_json_next(b, &at_b, &name, &right);
}

static bool is_same(const leat_json_field *a, const leat_json_field *b)
{
    int order = 0;
    switch (a->kind == b->kind ? a->kind : LEAT_JSON_ABSENT) {
    case LEAT_JSON_OBJECT:
        return have_same_members(a->text, b->text);
    case LEAT_JSON_ARRAY:
        return have_same_items(a->text, b->text);
    case LEAT_JSON_STRING:
        return leat_json_same(a->text, a->escaped, b->text, b->escaped);
    case LEAT_JSON_NUMBER:
        return leat_json_compare(a->text, b->text, &order) && order == 0;
    default:
        return a->kind == b->kind;
    }
}

static bool open_text(struct bytes text, leat_json_field *value)
{
    size_t at = 0;
    return text.data != NULL &&
           leat_json_check((leat_bytes){text.data, text.size}, value, &at) == NULL;
}

bool json_text_nested(struct bytes text)
{
    leat_json_field value;
    return open_text(text, &value) &&
           (value.kind == LEAT_JSON_OBJECT || value.kind == LEAT_JSON_ARRAY) &&
           is_same(&value, &value);
}

bool json_text_same(struct bytes a, struct bytes b)
{
    leat_json_field left, right;
    return open_text(a, &left) && open_text(b, &right) && is_same(&left, &right);
}
