/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pack: one record of a repartition that holds many. A passage through a topic costs the same for
 * each record, whatever its size. engine/packs/packer.h says when packs are written, and
 * docs/internals/stored-formats.md has their layout.
 *
 * The records of a pack have its offset, and a *number* from 1. A record outside of one has the
 * number 0.
 */
#ifndef LEAT_BROKER_PACK_H
#define LEAT_BROKER_PACK_H

#include "broker/broker.h"

enum {
    PACK_SIZE = 60 << 10,  /* Leat writes no larger pack of several records. */
    PACK_NUMBER_BITS = 12, /* A record takes at least 20 bytes, so its number fits. */
    PACK_HEAD_SIZE = 15
};

/** Whether a record of a repartition is a pack. */
bool pack_is_one(const struct broker_record *record);

/* ---- Writing ---- */

/** How many bytes a record takes in a pack. */
size_t pack_size_of(const struct broker_output *record);
/** Appends a record to the value of a pack, which begins as an empty buffer. */
void pack_append(struct buffer *value, const struct broker_output *record);

/* ---- Reading ---- */

struct pack {
    struct broker_record whole;
    uint32_t count;
    struct broker_record records[]; /* They are views of `whole`, and their handle is the pack. */
};

/** Lists the records of a pack. Release the list with free. STATUS_FATAL/ERROR_MISMATCH: the pack
 *  is malformed, or a later release has written it. */
enum status pack_open(const struct broker_record *whole, struct pack **pack, struct error *error);

/** Whether this is the last record at its offset. */
static inline bool pack_ends_with(const struct broker_record *record)
{
    return record->number == 0 || record->number == ((const struct pack *)record->handle)->count;
}

#endif
