/* SPDX-License-Identifier: Apache-2.0 */
/* Keys: which columns the keys of the records hold. */
#ifndef LEAT_CLI_DECLARE_KEYS_H
#define LEAT_CLI_DECLARE_KEYS_H

#include "cli/declare/shape.h"

/** The caller creates `shape`, and the other members begin as zero. */
struct keys {
    struct shape *shape; /* of the keys that are objects, and of their schemas */
    uint64_t rows;
    uint64_t matching_objects; /* Each field of such a key equals that of its row. */
    json_t *bare_matches;      /* It counts for each column the keys that are its value. */
};

void keys_add(struct keys *keys, leat_bytes key, const leat_json_field *row);
/** Sets `columns` to the fields of `row`, as pointers, that all keys hold. Returns false if these
 *  are alternatives: several columns that each equal the bare key. */
bool keys_find_columns(const struct keys *keys, const struct shape *row, struct buffer *columns);
void keys_finish(struct keys *keys);

#endif
