/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Transfers the table ".order" of a task (task/stores/transfer.h), which has the records that wait
 * in sorters and continuations. Each record gets the present name of its topic, and goes to the
 * heir of its key. The table's other entries, such as ticks, are copied to all heirs.
 */
#ifndef LEAT_TASK_SPLIT_WAITING_H
#define LEAT_TASK_SPLIT_WAITING_H

#include "task/split/heirs.h"

#define WAITING_TABLE ".order"

struct waiting;

struct waiting *waiting_create(struct heirs *heirs);
void waiting_destroy(struct waiting *waiting);

/** Takes the next entry of the table, in byte order of the keys. */
enum status waiting_add(struct waiting *waiting, struct bytes key, struct bytes value,
                        struct error *error);
/** Hands on the counters of the last sorter, if there is one. */
enum status waiting_flush(struct waiting *waiting, struct error *error);

#endif
