/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Partials: what the repartition of an `aggregate` with `by` carries in place of whole records. The
 * value is PARTIALS_MAGIC, a byte for its kind, four bytes of a hash of the node's parameters, and
 * one item for each record. operators/aggregate/arrivals.h writes and reads the items.
 */
#ifndef LEAT_RECORD_PARTIALS_H
#define LEAT_RECORD_PARTIALS_H

#include "leat/operator.h"

#include <string.h>

#define PARTIALS_MAGIC "\xffleat.1"

enum { PARTIALS_MAGIC_SIZE = 7, PARTIALS_HEAD_SIZE = 12 };

enum partials_kind {
    PARTIALS_NONE,            /* The value is that of a whole record. */
    PARTIALS_SINGLE = 's',    /* It keeps its place among the records of other keys. */
    PARTIALS_MERGED = 'm',    /* Its one item has the totals of many records. */
    PARTIALS_COMBINABLE = 'c' /* The task may append the items of later records with its key. */
};

static inline enum partials_kind partials_kind_of(leat_bytes value)
{
    const unsigned char *head = value.data;
    if (head == NULL || value.size < PARTIALS_HEAD_SIZE ||
        memcmp(head, PARTIALS_MAGIC, PARTIALS_MAGIC_SIZE) != 0) {
        return PARTIALS_NONE;
    }
    enum partials_kind kind = head[PARTIALS_MAGIC_SIZE];
    return kind == PARTIALS_COMBINABLE || kind == PARTIALS_MERGED ? kind : PARTIALS_SINGLE;
}

#endif
