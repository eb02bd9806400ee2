/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Batches: shows the nodes with leat_prepare their next records before these are processed
 * (task/host/look_ahead.h), and keeps their slow calls from costing transactions. No offset moves
 * here, so the commit protocol knows nothing of it.
 */
#ifndef LEAT_ENGINE_BATCHES_H
#define LEAT_ENGINE_BATCHES_H

#include "engine/transaction.h"

struct batches;

struct batches *batches_create(struct environment *env, struct transaction *transaction);
void batches_destroy(struct batches *batches);

/** Whether the input's first buffered record calls for a new batch in some node. */
bool batches_need_call(const struct batches *batches, const struct input *input);
/** Comes before that record is processed. It makes those batches, and commits the records in front
 *  of an answer that will abort the transaction. */
enum status batches_before_record(struct batches *batches, const struct input *input,
                                  struct error *error);
/** The same two for a timer, which may be a record that a sorter releases. */
bool batches_need_call_for_release(const struct batches *batches, struct task *task);
enum status batches_before_timer(struct batches *batches, struct task *task, struct error *error);

#endif
