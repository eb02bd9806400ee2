/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The group of an `aggregate`, as its `select` and `having` see it. A name is first a column or a
 * window's bound, and then an item of `by`. Items are read from the result's key, so that they are
 * there for empty windows and for any stored state.
 */
#ifndef LEAT_SQL_GROUP_H
#define LEAT_SQL_GROUP_H

#include "leat/operator.h"

#include <string.h>

struct group_column {
    const char *name;
    const char *sql; /* This is the column without AS, such as `count(*)`, or an empty text. */
};

/** The texts need to live only while statements are prepared. */
struct group {
    struct group_column *columns;
    const char **items;
    char *texts; /* Its creator may keep the texts of the columns here. */
    size_t column_count, item_count;
    char key_suffix; /* From the last such byte on, the key names a window or a rank. 0 = none. */
};

/** Makes a group with the items of the parameter `by`, and with room for columns and their texts.
 *  Returns NULL if memory is short. Free the group. */
struct group *group_create(leat_context *ctx, const char *by, size_t column_limit,
                           size_t text_size);
bool group_has_column(const struct group *group, const char *name);
/** Returns whether the text is null, within any number of pairs of double quotes. */
static inline bool group_key_is_null(leat_bytes text)
{
    const char *at = text.data;
    for (; text.size > 4 && at[0] == '"' && at[text.size - 1] == '"'; text.size -= 2) {
        at++;
    }
    return text.size == 4 && memcmp(at, "null", 4) == 0;
}
/** Returns whether the key of a single item is read as a text. */
bool group_key_is_text(leat_bytes key);
/** Returns the items in a key as a JSON array, in scratch memory. A single item has lost its kind:
 *  it is read as a number, null, true or false if JSON would write it so, and else as a text. */
leat_bytes group_read_key(const struct group *group, leat_context *ctx, leat_bytes key);

#endif
