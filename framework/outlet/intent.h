/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Intent: what a writer knows of the batch intent of one partition.
 *
 * A destination without transactions cannot store the position. So the writer fixes each batch in
 * the sink's group before it writes: its *end* B, the last offset plus 1, and its *version* V. The
 * intent is *open* until the position has reached B. Whoever finds it open writes the records from
 * the position up to B under the same V, and the plugin sees to it that this changes nothing. The
 * labels W9 to W13 are the steps of docs/internals/protocol.md.
 */
#ifndef LEAT_OUTLET_INTENT_H
#define LEAT_OUTLET_INTENT_H

#include "outlet/positions.h"

/** A batch holds no offset below B less this, so a plugin can number each record from B and V. */
enum { INTENT_SPAN = 1 << 20 };

/** All zero at first. Only intent.c writes it. */
struct intent {
    int64_t version; /* of the partition's last batch; 0: there was none */
    int64_t end;     /* 0: no intent is open */
    int revision;    /* of the last batch; see record/extensions/sink_revision.h */
    bool tried;      /* by any writer, perhaps */
    int64_t progress;
    size_t covered; /* How many records the broker gave for the try that `progress` is from. */
    /* The offsets from `from` on that `on_error` has dealt with. Later tries lack them. */
    int64_t from, *rejected;
    size_t rejected_count, rejected_capacity;
    size_t sorted_count; /* So many at the front are in order. */
};

void intent_finish(struct intent *intent);

static inline bool intent_is_open(const struct intent *intent)
{
    return intent->end > 0;
}

/** W11: takes over what the group holds. What this writer knew of that very intent stays. */
void intent_adopt(struct intent *intent, const struct progress *committed);
/** W9: commits `progress` with an intent that ends at `end`, and opens it if the group
 * acknowledges. STATUS_ABORT: it did not, so nothing may be written. */
enum status intent_open(struct intent *intent, const struct sink *sink, struct positions *positions,
                        struct progress progress, int64_t end, struct error *error);
/** Closes the intent, if one is open. The position is now `position`. */
void intent_close(struct intent *intent, int64_t position);

/** Fills end, version, `repeated` and progress for a try, for which the broker gave `covered`
 * records. */
void intent_begin_try(struct intent *intent, size_t covered, leat_batch *batch);
/** Has the next try begin anew, because the plugin's progress refers to other records. */
void intent_forget_progress(struct intent *intent);
/** Keeps the plugin's progress, and returns whether it has risen. */
bool intent_end_try(struct intent *intent, const leat_batch *batch);

void intent_note_rejected(struct intent *intent, int64_t offset);
/** Whether the offset was noted before the last intent_adopt. */
bool intent_was_rejected(const struct intent *intent, int64_t offset);

#endif
