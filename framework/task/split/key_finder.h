/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks an operator for the record key of a store entry or timer, through its callback of
 * leat_declare_split. The callback runs in a separate task of one node, built as for a dry run
 * (task/program/dry_run.h), which has no store.
 */
#ifndef LEAT_TASK_SPLIT_KEY_FINDER_H
#define LEAT_TASK_SPLIT_KEY_FINDER_H

#include "record/extensions/split.h"
#include "task/program.h"

struct key_finder;

/** The copies of an entry have `mark` at `offset` of the value, except in the task of `key`. */
struct key_mark {
    leat_bytes key;
    size_t offset;
    uint8_t mark;
};

/** The answer beyond `record_key` and `input`. All of it lasts until the next question. */
struct found_key {
    bool has_key;
    const struct key_mark *marks;
    size_t mark_count;
};

extern const struct leat_split key_finder_extension;

/** Calls the init of a node that tells its keys. Returns STATUS_BAD_CONFIG if that fails. */
enum status key_finder_create(const struct program *program, uint32_t node,
                              struct key_finder **finder, struct error *error);
/** Takes NULL. */
void key_finder_destroy(struct key_finder *finder);

/** Sets stored->record_key, and perhaps stored->input. Returns STATUS_BAD_CONFIG if the operator
 *  refuses. */
enum status key_finder_find(struct key_finder *finder, leat_stored *stored, struct found_key *found,
                            struct error *error);

#endif
