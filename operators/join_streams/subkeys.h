/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Subkeys: a *subkey* is the value of an expression over the records of one side of a join.
 * Partners have equal subkeys, besides equal keys. A waiting record is stored under its key and the
 * *tag* of its subkey, so a search reads only the records that may match.
 *
 * A tag is 0 if the join has no subkeys. Otherwise its first half is the *layout*, a hash of the
 * expression with the highest bit set, and its second half is a hash of the subkey. So a tag tells
 * whether its record was stored under today's expression, and no time looks like a tag.
 */
#ifndef LEAT_JOIN_STREAMS_SUBKEYS_H
#define LEAT_JOIN_STREAMS_SUBKEYS_H

#include "base/stored.h"
#include "sql_base/key_form.h"

enum { SUBKEYS_TAG_SIZE = 8, FORMAT_WITH_TAGS = 2 };

/** It is all zero for a side without subkeys. */
struct subkeys {
    struct expressions *expression;
    uint32_t layout;
    char form[KEY_FORM_ITEM_SIZE];
};

struct subkey {
    uint64_t tag;
    leat_bytes value; /* Null data match nothing. It lasts until the callback returns. */
};

/** In init: compiles the parameter of that name, unless it is empty. */
leat_status subkeys_open(struct subkeys *subkeys, leat_context *ctx, const char *parameter);
void subkeys_close(struct subkeys *subkeys);
/** Only for a side with subkeys. After a failure, `subkey` is that of a null value. */
leat_status subkeys_compute(const struct subkeys *subkeys, leat_context *ctx,
                            const leat_record *record, struct subkey *subkey);

static inline uint64_t subkeys_tag(const struct subkeys *subkeys, uint32_t hash)
{
    return (uint64_t)subkeys->layout << 32 | hash;
}

static inline bool subkeys_have_layout(const struct subkeys *subkeys, uint64_t tag)
{
    return tag >> 32 == subkeys->layout;
}

static inline size_t subkeys_tag_size(uint64_t tag)
{
    return tag == 0 ? 0 : SUBKEYS_TAG_SIZE;
}

/** Reads the tag that may stand before a time, and moves on. Returns 0 if there is none. */
static inline uint64_t subkeys_take_tag(leat_bytes *stored)
{
    uint64_t tag = 0;
    if (stored->size > 0 && *(const signed char *)stored->data < 0) {
        (void)stored_take(stored, &tag, SUBKEYS_TAG_SIZE);
    }
    return tag;
}

#endif
