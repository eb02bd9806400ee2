/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Look-ahead: finds the records that a node with leat_prepare will get, before their turn, and adds
 * them to its batch (answers.h). It runs the pure nodes in front of that node once more for this.
 * It happens between two work items, and nothing is counted or written, and no time moves.
 */
#ifndef LEAT_TASK_LOOK_AHEAD_H
#define LEAT_TASK_LOOK_AHEAD_H

#include "task/answers.h"

/** Whether records of an input reach the node through pure nodes, and no sorter keeps them. */
bool look_ahead_leads_to(struct instance *target, uint32_t input);
/** Begins a batch of that input's records. */
void look_ahead_begin(struct instance *target, uint32_t input);
/** Adds the turn of the input's next record, which is decoded and has its timestamp. A record that
 *  fails is left out, as is NULL. False: the batch has `most` records, or can take no more turns.
 */
bool look_ahead_add(struct instance *target, struct turn turn, const leat_record *record,
                    size_t most);
/** The host's side of leat_forward, for a node that is run for a look-ahead. */
leat_status look_ahead_forward(struct instance *instance, uint32_t output,
                               const leat_record *record);

/** The turn of the record that the node's sorter releases next, if that is due. */
bool look_ahead_next_release(struct instance *target, struct turn *turn);
/** Makes a batch of the records that are due in the sorter. A failure aborts the transaction. */
enum status look_ahead_in_sorter(struct instance *target, size_t most, struct error *error);

#endif
