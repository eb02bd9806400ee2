/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *transfer* turns the entries of one exported task into those of the tasks that go on with its
 * state, its *heirs*. From N to kN partitions, task p has the heirs p, p + N, p + 2N and so on.
 *
 * An entry that belongs to a record key goes to the heir that gets this key. Any other entry is
 * copied to all heirs. Entries that name a topic are rewritten if the topic has another name now.
 */
#ifndef LEAT_TASK_STORES_TRANSFER_H
#define LEAT_TASK_STORES_TRANSFER_H

#include "task/split/options.h"

struct transfer;

/** Returns STATUS_BAD_CONFIG if the declarations of its nodes show that the sub-topology's state
 *  cannot be split. */
enum status transfer_check_split(const struct program *program, uint32_t sub_topology,
                                 struct error *error);

/** Begins a transfer. What `options` points to must outlive it. */
enum status transfer_create(const struct transfer_options *options, struct transfer **transfer,
                            struct error *error);
/** Takes the next entry of the exported store. The entries of a table come together and in byte
 *  order, and so do the tables. Returns STATUS_BAD_CONFIG for an entry that cannot be split. */
enum status transfer_add(struct transfer *transfer, const char *table, struct bytes key,
                         struct bytes value, struct error *error);
/** Hands on what was kept back. Call it after the last entry. */
enum status transfer_flush(struct transfer *transfer, struct error *error);
/** Takes NULL. */
void transfer_destroy(struct transfer *transfer);

#endif
