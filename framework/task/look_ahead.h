/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the records that a node is about to get, so that its operator can do slow work, such as
 * HTTP requests, for all of them in one call (leat_prepare). The records join the node's batch
 * (answers.h). This happens between two records. Nothing is counted or written, and no time moves.
 *
 *   target     the node whose operator has called leat_prepare
 *   pure node  a node without side effects. Those upstream of the target run once more for this.
 *   turn       one input record, which may become no record for the target, or several
 *   sorter     a buffer that puts a node's records in order of time
 */
#ifndef LEAT_TASK_LOOK_AHEAD_H
#define LEAT_TASK_LOOK_AHEAD_H

#include "task/answers.h"

/** Returns whether records of an input reach the node through pure nodes, and no sorter keeps
 *  them. */
bool look_ahead_leads_to(struct instance *target, uint32_t input);
/** Begins a batch of that input's records. */
void look_ahead_begin(struct instance *target, uint32_t input);
/** Adds the turn of the input's next record, which is decoded and has its timestamp. A record that
 *  fails is left out, as is NULL. False: the batch has `most` records, or can take no more turns.
 */
bool look_ahead_add(struct instance *target, struct turn turn, const leat_record *record,
                    size_t most);
/** Implements leat_forward for a node that is run for a look-ahead. */
leat_status look_ahead_forward(struct instance *instance, uint32_t output,
                               const leat_record *record);

/** Finds the turn of the record that the node's sorter releases next, if that is due. */
bool look_ahead_next_release(struct instance *target, struct turn *turn);
/** Makes a batch of the records that are due in the sorter. A failure aborts the transaction. */
enum status look_ahead_in_sorter(struct instance *target, size_t most, struct error *error);

#endif
