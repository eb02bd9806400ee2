/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Split: what shipped operators need in the callback of leat_declare_split beyond leat/operator.h.
 * It is an extension, and no part of the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_SPLIT_H
#define LEAT_RECORD_SPLIT_H

#include "leat/operator.h"

#define LEAT_SPLIT "leat.split/1"

/** A suspended record (continuations.h) comes as an entry of this store. Its key is that of the
 *  record, its value is the position, and `input` is preset to the record's. */
#define SPLIT_SUSPENDED ".suspended"

struct leat_split {
    /* This is for an entry that has many records, and is copied to all tasks. `byte` points into
       its value. The copies have `mark` there, except in the task of the record key `key`. */
    void (*mark_elsewhere)(leat_context *, leat_bytes key, const void *byte, uint8_t mark);
};

#endif
