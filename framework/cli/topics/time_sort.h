/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Time sort: sorts records by the timestamp that their source will give them, stably and on disk.
 * A record without such a time stays behind all that were added before it. So a tombstone never
 * overtakes the row that it deletes. Nor does a row overtake a deletion of its key.
 */
#ifndef LEAT_CLI_TIME_SORT_H
#define LEAT_CLI_TIME_SORT_H

#include "cli/spool/spooled_record.h"
#include "cli/topics/topic_format.h"

enum time_order {
    TIME_SORTED,
    TIME_SORTED_ROWS, /* The records of each key keep their order, as the changes of a row must. */
    TIME_MERGED, /* The records of each `input` keep their order, as those of a partition do. */
    TIME_UNSORTED
};

struct time_sort;

/** `format` decodes the records, and may be NULL. It and `source` must outlive the sort. */
struct time_sort *time_sort_create(const struct config_source *source, struct topic_format *format,
                                   enum time_order order);
/** Takes NULL. */
void time_sort_destroy(struct time_sort *sort);
/** Takes a record as the topic has it. Inputs are numbered from 0. */
enum status time_sort_add(struct time_sort *sort, const struct spooled_record *record,
                          struct error *error);
/** Follows the last record. Logs how far `name` was out of order, if it was sorted for that.
 *  Above `tolerated_ms`, it adds what a live run would need. */
enum status time_sort_end(struct time_sort *sort, const char *component, const char *name,
                          int64_t tolerated_ms, struct error *error);
uint64_t time_sort_count(const struct time_sort *sort);
/** The record is valid until the next call. STATUS_NOT_FOUND at the end. */
enum status time_sort_next(struct time_sort *sort, struct spooled_record *record,
                           struct error *error);
/** Decodes a record and gives it its timestamp, as its source will. STATUS_BAD_RECORD: it cannot be
 *  decoded. `time_ms` is -1 if it has no time that counts. */
enum status time_sort_view(struct time_sort *sort, const struct record_input *record,
                           leat_record *view, int64_t *time_ms, struct error *error);

#endif
