/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Joined offsets: a remote offset as the home broker stores it.
 *
 * A broker deletes the offsets of a topic with the topic, but the home broker knows nothing of a
 * remote one. So the metadata of a remote offset end with a *note* that identifies its log:
 *
 *   " @" <hash of the cluster's id> [<hash of a record> <offset of that record>]
 *
 * All are hexadecimal without separators, and a hash has 8 digits. Callers never see the note.
 */
#ifndef LEAT_BROKER_JOINED_OFFSETS_H
#define LEAT_BROKER_JOINED_OFFSETS_H

#include "broker/joined/clusters.h"

/** The last record that was read from a partition. It may lie after the committed offset. */
struct fingerprint {
    bool known;
    uint32_t hash;
    int64_t offset;
};

struct offset_note {
    bool known; /* An offset that another tool has set has no note. */
    uint32_t identity;
    struct fingerprint last;
};

struct fingerprint fingerprint_of(const struct broker_record *record);

/** A copy in which remote topics have the names of their stand-ins; free it. */
struct broker_offset *offsets_to_stand_ins(const struct joined *joined,
                                           const struct broker_offset *offsets, size_t count);
void offset_note_append(char metadata[BROKER_METADATA_SIZE], uint32_t identity,
                        struct fingerprint last);
/** Removes the note from the metadata of a remote offset, and returns it. */
struct offset_note offset_note_take(char *metadata);
/** Copies the home broker's answer into `offset`, which keeps its topic, and returns the note. */
struct offset_note offset_from_stand_in(struct broker_offset *offset,
                                        const struct broker_offset *stored);

#endif
