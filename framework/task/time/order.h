/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which sort key the results of an operator's callback carry. A *sort key* (sort_key.h) is
 * a place in the job's order, which is the same in every run. A *sorter* downstream (sorting.h)
 * buffers records and releases them in that order.
 *
 *  1. A result has the key of the record or timer that caused it.
 *  2. A node that gets its records in order never goes back. Its callback takes the larger of that
 *     key and the node's *last key*. So the results of a late record, of a timer that was set in
 *     the past, and of anything without a key follow its earlier results in every later sorter.
 *
 * The records of any other node may be far ahead of its timers. There the last key is that of the
 * latest callback, and only a timer that was set in the past takes it.
 *
 * Last keys are stored, so that a restart changes no order. Only nodes upstream of a sorter have
 * one. Nodes are named by their index in the graph.
 */
#ifndef LEAT_TASK_ORDER_H
#define LEAT_TASK_ORDER_H

#include "task/time/sort_queue.h"
#include "topology/graph.h"

struct order;

/** Makes the order of one task. No node has a last key yet. Release it with free. */
struct order *order_create(const struct graph *graph, uint32_t sub_topology, int32_t partition);

/** Returns the key of what is forwarded now. */
const struct sort_key *order_key(const struct order *order);

/** Keeps the encoded key that a repartition has carried with the next record, or null. The view
 *  must last until that record has run. */
void order_take_carried(struct order *order, struct bytes carried);
/** Begins a record of the task's input at this position. `time_ms` is its record time. */
void order_begin_record(struct order *order, uint32_t input, int64_t time_ms, int64_t offset);
/** Begins a record that has waited in a sorter with `key`, and is released at `time_ms`. */
void order_begin_release(struct order *order, const struct sort_key *key, int64_t time_ms);
/** Begins the callback of a timer, whose rank is filled in here. One of wall time has the due time
 *  0, which gives no key. `is_past`: the node had passed the timer's time when it was set. */
void order_begin_timer(struct order *order, uint32_t node, struct sort_timer timer, bool is_past);
/** Makes the key of the running timer the last one of its node, which forwards a result. */
void order_note_timer_result(struct order *order, uint32_t node);

/** Begins the callback of a record. `in_turn` is false for one that has no place in the node's
 *  order, such as a row of a lookup table. Returns what order_leave needs after the callback. */
const struct sort_key *order_enter(struct order *order, uint32_t node, bool in_turn);
/** Gives the key the time that a node assigns, until order_leave. */
const struct sort_key *order_assign(struct order *order, uint32_t node, int64_t time_ms);
/** Restores the key that order_enter or order_assign has returned. */
void order_leave(struct order *order, const struct sort_key *outer);

/** Reads a stored last key, whose entry begins with 00. False: the entry is damaged. */
bool order_load(struct order *order, struct bytes name, struct bytes value);
/** Raises a last key to that of the node's last release, which is all that 0.3.0 has stored. */
void order_load_release(struct order *order, uint32_t node, const struct sort_key *key,
                        int64_t time_ms);
/** Writes the last keys that have changed. */
enum status order_save(struct order *order, struct sort_writer writer, struct arena *arena,
                       struct error *error);

#endif
