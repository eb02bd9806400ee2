/* SPDX-License-Identifier: Apache-2.0 */
#include "group.h"

#include "record/bytes.h"
#include "record/json/json_escape.h"
#include "values/convert.h"

#include <stdlib.h>
#include <string.h>

struct group *group_create(leat_context *ctx, const char *by, size_t column_limit, size_t text_size)
{
    size_t count = leat_param_count(ctx, by);
    struct group *group = calloc(1, sizeof *group + column_limit * sizeof *group->columns +
                                        count * sizeof *group->items + text_size);
    if (group == NULL) {
        return NULL;
    }
    group->columns = (struct group_column *)(group + 1);
    group->items = (const char **)(group->columns + column_limit);
    group->texts = (char *)(group->items + count);
    for (; group->item_count < count; group->item_count++) {
        group->items[group->item_count] = leat_param_item(ctx, by, group->item_count);
    }
    return group;
}

bool group_has_column(const struct group *group, const char *name)
{
    for (size_t i = 0; i < group->column_count; i++) {
        if (strcmp(group->columns[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether the key is a number as SQL would write it, so that reading it loses nothing. The ids 1.10
   and 12e45 are texts, since a written fraction has no padding and an exponent has a sign. */
static bool is_number(leat_bytes key)
{
    enum { EXACT_DIGITS = 15 };
    if (key.size == 0 || !leat_json_is_number(key) || leat_bytes_are(key, "-0")) {
        return false;
    }
    const char *at = key.data, *end = at + key.size, *point = memchr(at, '.', key.size);
    size_t digits = 0;
    for (; at < end && *at != 'e' && *at != 'E'; at++) {
        digits += (*at >= '1' && *at <= '9') || (*at == '0' && digits > 0);
    }
    int64_t integer;
    if (point == NULL && at == end) {
        return sql_read_integer(key, &integer);
    }
    bool padded = point != NULL && at[-1] == '0' && at - point > 2;
    return !padded && digits <= EXACT_DIGITS && (at == end || at[1] == '+' || at[1] == '-');
}

bool group_key_is_text(leat_bytes key)
{
    return !is_number(key) && !leat_bytes_are(key, "null") && !leat_bytes_are(key, "true") &&
           !leat_bytes_are(key, "false");
}

leat_bytes group_read_key(const struct group *group, leat_context *ctx, leat_bytes key)
{
    if (key.data == NULL) {
        return key;
    }
    const char *suffix =
        group->key_suffix == 0 ? NULL : memrchr(key.data, group->key_suffix, key.size);
    key.size = suffix == NULL ? key.size : (size_t)(suffix - (const char *)key.data);
    if (group->item_count > 1) {
        return key;
    }
    char *array = leat_scratch(ctx, leat_json_escape_room(key) + sizeof "[\"\"]"), *to = array;
    if (!group_key_is_text(key)) {
        *to++ = '[';
        to = stpcpy(mempcpy(to, key.data, key.size), "]");
    } else {
        key = group_key_is_null(key) ? (leat_bytes){(const char *)key.data + 1, key.size - 2} : key;
        to = stpcpy(to, "[\"");
        to = stpcpy(to + leat_json_escape(key, to), "\"]");
    }
    return (leat_bytes){array, (size_t)(to - array)};
}
