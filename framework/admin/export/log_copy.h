/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A *log copy* gives the committed records of one partition to a visitor, in several rounds while
 * the log grows. Unlike admin_read_log, it reads many partitions at once, and fences nobody.
 */
#ifndef LEAT_ADMIN_EXPORT_LOG_COPY_H
#define LEAT_ADMIN_EXPORT_LOG_COPY_H

#include "admin/export/context.h"

/** Its owner sets the first three fields, and zeroes the others. */
struct log_copy {
    struct broker_partition log;
    enum status (*visit)(void *self, const struct broker_record *record, struct error *error);
    void *self;
    int64_t first, next; /* The visitor has had all records from `first` up to `next`. */
};

/** A list of copies that others own. It begins as {0}. */
struct log_copies {
    struct log_copy **items;
    size_t count;
};

void log_copies_add(struct log_copies *copies, struct log_copy *copy);
void log_copies_finish(struct log_copies *copies);

/** Leaves out the records below `offset` that are not read yet. */
void log_copy_skip_to(struct log_copy *copy, int64_t offset);
/** Reads each log at least to its present end, and so waits for the transactions that are open.
 *  STATUS_RETRY: the monotonic time `until_ms` has come, or records were deleted meanwhile. */
enum status log_copies_advance(const struct export *export, struct log_copies copies,
                               int64_t until_ms, struct error *error);
/** Returns STATUS_RETRY unless each copy is at the end of its log, open transactions included. */
enum status log_copies_check_ends(const struct export *export, struct log_copies copies,
                                  struct error *error);

#endif
