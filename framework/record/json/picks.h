/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Picks: a tree of the paths that are wanted of a JSON text, with what the last scan has found.
 *
 * Each node of a topology has trees of its own. A task has one more for the value of the record
 * that it has read, to which its source and its nodes add their paths. So one scan of it serves
 * all of them.
 */
#ifndef LEAT_RECORD_PICKS_H
#define LEAT_RECORD_PICKS_H

#include "record/json/json.h"
#include "record/json/path.h"

/** All zero is an empty tree. */
struct leat_picks {
    struct leat_json_pick root;
    struct json_layouts layouts;
    const void *scanned; /* The text of the last scan. Set it to NULL when the text may change. */
    const char *wrong;   /* NULL if that text is JSON. */
    size_t wrong_at;
    uint64_t clear_count; /* It grows whenever all picks are freed. */
};

/** The child of `parent` for this step. It is added if it is missing. NULL if memory is short. */
struct leat_json_pick *leat_picks_step(struct leat_picks *picks, struct leat_json_pick *parent,
                                       const struct leat_path_step *step);
/** Leaves an empty tree. */
void leat_picks_clear(struct leat_picks *picks);

/** Whether the text, which is not null, is JSON. */
static inline bool leat_picks_scan(struct leat_picks *picks, leat_bytes text)
{
    if (picks->scanned != text.data) {
        picks->scanned = text.data;
        picks->wrong = leat_json_pick(text, &picks->root, &picks->layouts, &picks->wrong_at);
    }
    return picks->wrong == NULL;
}

/** For leat_extension. It is no part of the ABI: raise the number when one of the structs changes,
 *  and plugins of other versions scan by themselves. */
#define LEAT_SHARED_PICKS "leat.shared_picks/4"

struct leat_shared_picks {
    leat_bytes value; /* of the record that the task has read; null in a timer */
    struct leat_picks picks;
};

/** One field in a tree that others use too. All zero is a field that is in no tree yet. */
struct leat_picked_field {
    const struct leat_json_pick *picks[2]; /* in the order in which they count; may be NULL */
    uint64_t clear_count;                  /* that the tree had when they were added, plus 1 */
};

/** Finds `field` as leat_json_find does, with the scan of `text` that the tree has or makes. False:
 *  ask leat_json_find, since a path is missing, the text is not JSON, or the name is unusual. */
bool leat_picks_find(struct leat_picks *picks, struct leat_picked_field *picked, leat_bytes text,
                     leat_json_field *field);

/** The same, if `text` is the value of the task's record. `shared` may be NULL. */
static inline bool leat_shared_find(struct leat_shared_picks *shared,
                                    struct leat_picked_field *picked, leat_bytes text,
                                    leat_json_field *field)
{
    return shared != NULL && text.data != NULL && text.data == shared->value.data &&
           text.size == shared->value.size && leat_picks_find(&shared->picks, picked, text, field);
}

/** Adds the paths of `own` to the shared tree, and sets the `twin` of each pick to its counterpart.
 *  False if memory is short. */
bool leat_picks_share(struct leat_picks *own, struct leat_picks *shared);

#endif
