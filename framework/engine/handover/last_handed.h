/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The last transaction in which an input of a stateful task got records from the hand-over. They
 * move no offset and are in no topic, so only this tells that an older state lacks them for good.
 *
 * It is committed as the entry METADATA_HANDED. The hash is of the changelog's incarnation, and the
 * number is the sequence of the commit marker.
 */
#ifndef LEAT_ENGINE_HANDOVER_LAST_HANDED_H
#define LEAT_ENGINE_HANDOVER_LAST_HANDED_H

#include "engine/offset_metadata.h"
#include "engine/stores/changelog.h"

struct last_handed {
    uint32_t incarnation;
    int64_t sequence; /* 0: there was no such transaction. */
    bool is_now;      /* The open transaction is one. */
};

struct last_handed last_handed_read(const char *metadata);
/** Adds the entry to the metadata of the transaction with this sequence. `previous` is the task's
 *  last commit marker, or NULL. */
void last_handed_publish(struct last_handed *last, const struct commit_marker *previous,
                         int64_t sequence, char metadata[BROKER_METADATA_SIZE]);
/** Whether a state is from before that transaction, or of another changelog. NULL is the empty
 *  state. */
bool last_handed_is_lacking(const struct last_handed *last, const struct commit_marker *state);

#endif
