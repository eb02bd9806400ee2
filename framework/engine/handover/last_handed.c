/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/handover/last_handed.h"

#include "base/hash.h"

static uint32_t hash_incarnation(const struct commit_marker *marker)
{
    return hash_crc32c(0, marker->incarnation, sizeof marker->incarnation);
}

struct last_handed last_handed_read(const char *metadata)
{
    struct last_handed last = {0};
    return metadata_next(&metadata, METADATA_HANDED, &last.incarnation, &last.sequence)
               ? last
               : (struct last_handed){0};
}

void last_handed_publish(struct last_handed *last, const struct commit_marker *previous,
                         int64_t sequence, char metadata[BROKER_METADATA_SIZE])
{
    if (last->is_now) {
        ensure(previous != NULL); /* The claim has written one. */
        *last = (struct last_handed){hash_incarnation(previous), sequence, false};
    } else if (last->sequence > 0 && previous != NULL && !marker_is_partial(previous) &&
               last_handed_is_lacking(last, previous)) {
        /* The state was replaced, or the user has accepted the loss. */
        *last =
            (struct last_handed){hash_incarnation(previous), (int64_t)previous->sequence, false};
    }
    if (last->sequence > 0) {
        ensure(metadata_add(metadata, METADATA_HANDED, last->incarnation, last->sequence));
    }
}

bool last_handed_is_lacking(const struct last_handed *last, const struct commit_marker *state)
{
    return last->sequence > 0 && (state == NULL || hash_incarnation(state) != last->incarnation ||
                                  state->sequence < (uint64_t)last->sequence);
}
