/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Start: where a worker or a sink writer reads a partition if it has no usable offset. Kafka's
 * `auto.offset.reset` covers two cases with one setting. Leat has a key for each, because only the
 * second one loses records: `start` for a new reader, and `on_offset_lost` for OFFSET_OUT_OF_RANGE.
 */
#ifndef LEAT_POLICY_START_H
#define LEAT_POLICY_START_H

#include "broker/broker.h"
#include "topology/config.h"

struct partition_reader {
    const char *topic;
    int32_t partition;
    const struct config_source *source; /* NULL: the defaults, as for an internal topic */
    const char *sink;                   /* NULL for a worker */
};

/** Applies `start`. */
enum status start_offset(const struct partition_reader *reader, struct broker *broker,
                         int64_t *offset, struct error *error);

/** The same for a log that is known to reach from `first` to `end`. */
enum status start_in_range(const struct partition_reader *reader, int64_t first, int64_t end,
                           int64_t *offset, struct error *error);

/** Applies `on_offset_lost` to an `offset` outside the log from `start` to `end`: moves it, or
 * returns STATUS_FATAL. Without a source, the message ends with the sentence `remedy`. */
enum status start_after_loss(const struct partition_reader *reader, int64_t start, int64_t end,
                             const char *remedy, int64_t *offset, struct error *error);

/** Applies it to a source's offset that the group has lost during the run. */
enum status start_after_deletion(const struct partition_reader *reader, int64_t start, int64_t end,
                                 int64_t *offset, struct error *error);

/** Applies it to a log that has changed (broker/log_check.h), as `proof` says. */
enum status start_after_change(const struct partition_reader *reader, int64_t start, int64_t end,
                               const char *proof, int64_t *offset, struct error *error);

#endif
