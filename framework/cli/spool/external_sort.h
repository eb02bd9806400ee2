/* SPDX-License-Identifier: Apache-2.0 */
/*
 * External sort: a stable sort of values by the bytes of their keys. It sorts 32 MiB at a time,
 * writes these runs to a spool, and merges them.
 */
#ifndef LEAT_CLI_SPOOL_EXTERNAL_SORT_H
#define LEAT_CLI_SPOOL_EXTERNAL_SORT_H

#include "cli/spool/spool.h"

struct external_sort;

struct external_sort *external_sort_create(void);
/** Takes NULL. */
void external_sort_destroy(struct external_sort *sort);
/** Only before the first external_sort_next. */
enum status external_sort_add(struct external_sort *sort, struct bytes key, struct bytes value,
                              struct error *error);
/** Frees the memory of a large sort that is not read at once. */
enum status external_sort_spill(struct external_sort *sort, struct error *error);
/** The value is valid until the next call. STATUS_NOT_FOUND at the end. */
enum status external_sort_next(struct external_sort *sort, struct bytes *value,
                               struct error *error);

#endif
