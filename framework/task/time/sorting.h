/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sorting: gives a node its records as if one task had read all partitions in order of time
 * (docs/internals/protocol.md, "Order").
 *
 *   sorter   a buffer in front of a node that needs its records in order. It keeps each record
 *            until no earlier one can come. Its records are in a queue (sort_queue.h).
 *   D        the disorder within a partition that the sorter also repairs; usually 0
 *   release  a record leaves the sorter. That is a work item of its own, which scheduler.c runs
 *            like a timer that is due at the record's sort time + D + 1.
 *
 * Invariants
 *  - A sorter's records change only when a work item succeeds, so a failed work item has nothing
 *    to undo.
 *  - Its changes reach the store before each commit. After an abort it is loaded again.
 *  - Its results get their sort time + D, and keep their place (sort_places.h).
 *  - It drops nothing. A record that comes too late for its place is processed at once.
 *
 * A *work item* is the processing of one record or timer, which succeeds or is undone as a whole.
 */
#ifndef LEAT_TASK_SORTING_H
#define LEAT_TASK_SORTING_H

#include "task/task.h"

/** Loads the sorters' records and the suspended work items (continuation.h). task_open_instances
 *  does so too, but a task's first commit needs them earlier: the watermarks that it publishes must
 *  not pass the records that wait. */
enum status task_open_sorters(struct task *task, struct error *error);

enum { SORT_ITEM_OVERHEAD = 81 }; /* what a sorter stores beside key, value and headers */
/** What waits in the sorter of an instance. */
struct sorter_view {
    int64_t count;
    int64_t first_ms;  /* the smallest sort time; INT64_MAX: nothing waits */
    int64_t newest_ms; /* the largest sort time so far, or NO_TIME */
};
struct sorter_view task_view_sorter(const struct instance *instance);
/** Returns whether the records in the sorter wait for a lookup table even if all inputs are
 *  idle. */
bool task_waits_for_table(const struct instance *instance);
/** Returns whether the first record in the sorter is due or about to be. If so, `*arrival` gets the
 *  record's sequence number in the queue. */
bool task_first_due_release(const struct instance *instance, uint64_t *arrival);
/** Makes all records due that wait in the sorter, whatever the watermark is. */
void task_drain_sorter(struct instance *instance);
/** Returns the record that task_run_timer has just released or resumed. Returns NULL if there is
 *  none, or if the record did not come from a topic. */
const leat_record *task_released_record(const struct task *task);
/** Returns that record's number among those that were packed into one Kafka record, or 0. */
uint32_t task_released_number(const struct task *task);
/** Returns whether the record that has failed was released or resumed by the node that has failed.
 *  A timer may have made that record. */
bool task_failed_after_waiting(const struct task *task);

/* ---- For task/ only ---- */

void task_close_sorters(struct task *task);
enum status task_save_sorters(struct task *task, struct error *error);
/** Notes a timer that an operator with a sorter sets. A plugin that declares no use of time has its
 *  sorter turned off by a timer of the wall clock, until it sets one of event time. */
void task_sorter_note_timer(struct instance *instance, leat_time_kind kind);
/** Notes a timer of event time that has fired at a node with `logs_timers` (timer_log.h). */
void task_sorter_log_timer(struct instance *instance, const leat_timer *timer);
/** Returns whether the records of this edge usually wait in a sorter. */
bool task_sorter_takes(const struct instance *instance, const struct graph_edge *edge);
struct sort_peek;
/** Copies records that are due or about to be into the running work item's arena, without releasing
 *  them. It fails only if the store does. */
enum status task_peek_releases(struct instance *instance, struct sort_peek *peek,
                               struct error *error);
enum sort_outcome {
    SORT_WAITS,      /* The sorter has taken the record. */
    SORT_IN_TURN,    /* Records come in order anyway, so it is to be processed now. */
    SORT_OUT_OF_TURN /* It is to be processed now, since it cannot wait or has missed its turn. */
};
/** Offers the sorter a record of an input that is sorted. */
enum sort_outcome task_sort_record(struct instance *instance, const leat_record *record);
/** Ends the running work item for the sorters. */
void task_finish_sorting(struct task *task, bool succeeded);
/** Returns the due time of the first record in the sorter of an instance; INT64_MAX: there is
 *  none. */
int64_t task_next_release(const struct instance *instance);
/** Returns whether the sorter's first record is due, and may raise the node's watermark. With
 *  `upstream_may_send`, upstream windows may still close, so idle inputs release nothing. */
bool task_release_is_due(struct instance *instance, bool upstream_may_send);
/** Loads the sorter's first record into the running work item. It fails only if the store does. */
enum status task_begin_release(struct instance *instance, struct error *error);
/** Processes the record of task_begin_release, with `flags` added (record/extensions/flags.h). */
enum status task_release(struct task *task, uint32_t flags);

/** Returns whether a stored queue of this name belongs to the node's sorter. */
bool sorter_has_queue(const struct config_operator *node, const char *name);

struct admitted;
/** Returns the last record that the running work item has given to a sorter, or NULL. */
struct admitted *task_last_admitted(const struct task *task);
/** Takes back the records that it has given after that one. */
void task_forget_admitted(struct task *task, struct admitted *last);

#endif
