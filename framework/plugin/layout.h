/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *layout* describes the struct of one build of a keyed operator: its `state_format`, its size,
 * and its members if the build lists them. layout_change.h compares two of them.
 *
 * The text of a layout is stored, in the task's state and in offset metadata. It has no blank:
 *
 *   1/48,total:i8@0,shop:t16@8,means:f8x3@24
 *
 * That is the format and the size, and then each member's name, kind, size and offset. An array of
 * numbers has the size of an item, "x" and their count.
 */
#ifndef LEAT_PLUGIN_LAYOUT_H
#define LEAT_PLUGIN_LAYOUT_H

#include "base/bytes.h"
#include "base/status.h"
#include "leat/keyed.h"

enum { LAYOUT_NAME_LIMIT = 100 };

struct layout_member {
    char name[LAYOUT_NAME_LIMIT + 1];
    uint32_t kind; /* This is one of LEAT_MEMBER_. */
    uint32_t offset;
    uint32_t item_size, count; /* The count is 1 unless it is an array of numbers. */
    bool is_array;
};

struct layout {
    uint32_t format, size;
    struct layout_member *members; /* They are in the order of their offsets. */
    uint32_t member_count;         /* This is 0 if the build lists none. */
};

/** Checks the `members` of a descriptor, and makes its layout. Finish it also after an error. */
enum status layout_init(struct layout *layout, const leat_keyed_operator *keyed,
                        struct error *error);
void layout_finish(struct layout *layout);
struct layout layout_copy(const struct layout *layout);

void layout_print(const struct layout *layout, struct buffer *text);
/** Reads a layout, and moves `*text` past it. Returns false if it is damaged. Finish it either
 *  way. */
bool layout_parse(struct layout *layout, const char **text);

/** Returns the member with this name, or NULL. */
const struct layout_member *layout_find(const struct layout *layout, const char *name);
static inline uint32_t layout_member_size(const struct layout_member *member)
{
    return member->item_size * member->count;
}
/** Reads an item of a member of an integer kind or `bool`. A signed one is extended. */
uint64_t layout_read_integer(const struct layout_member *member, const uint8_t *item);
/** Reads an item of a member of any kind of number. */
double layout_read_number(const struct layout_member *member, const uint8_t *item);

#endif
