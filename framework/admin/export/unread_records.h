/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exports the *unread records*: those of a repartition or of a sink's own topic that are committed,
 * and that their reader has not passed. Each topic that has any gets an entry file. The key of an
 * entry is the record's place, and its value is a pack (broker/pack.h) of that one record.
 */
#ifndef LEAT_ADMIN_EXPORT_UNREAD_RECORDS_H
#define LEAT_ADMIN_EXPORT_UNREAD_RECORDS_H

#include "admin/export/log_copy.h"

struct record_place {
    int32_t partition;
    int64_t offset;
    uint32_t number; /* It is 0 unless the record was in a pack. */
};

/** Returns false if the key is not a place. */
bool record_place_decode(struct bytes key, struct record_place *place);
/** Replaces the content of `value` by the value that the entry of a record has. */
void unread_record_encode(const struct broker_record *record, struct buffer *value);

/** Adds a copy to `copies` for each internal partition among the inputs of the manifest. */
struct unread_records *unread_records_create(struct export *export, struct log_copies *copies);
/** Takes NULL. */
void unread_records_destroy(struct unread_records *unread);
/** Lets the copies skip to the offsets that the manifest has now. */
void unread_records_skip_read(struct unread_records *unread);
/** Writes the copied records from the manifest's offsets on, and lists their files there. */
enum status unread_records_write(struct unread_records *unread, struct error *error);

#endif
