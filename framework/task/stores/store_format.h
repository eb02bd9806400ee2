/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records which layout the data of each store have, so that an upgraded operator does not misread
 * them. The operator numbers its layouts, and that number is the *format*. The task's FORMAT_TABLE
 * maps "NODE/STORE" to it in 4 bytes, and no entry means format 0.
 */
#ifndef LEAT_TASK_STORES_STORE_FORMAT_H
#define LEAT_TASK_STORES_STORE_FORMAT_H

#include "record/extensions/store_format.h"
#include "task/task.h"

extern const struct leat_store_format store_format_extension;

/** Reads the format of a table's data. Only a store error makes this fail. */
enum status store_format_read(const struct task *task, const struct task_table *table,
                              uint32_t *format, struct error *error);
/** Returns whether the operator of a table reads data of this format. */
bool store_format_fits(const struct task *task, const struct task_table *table, uint32_t format);
/** Writes table->format, which the operator declares, to FORMAT_TABLE as the format of the data. */
enum status store_format_write(struct task *task, const struct task_table *table,
                               struct error *error);

#endif
