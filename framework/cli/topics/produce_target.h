/* SPDX-License-Identifier: Apache-2.0 */
/* The topic that `produce` writes: its format, its limits, and the partition of each record. */
#ifndef LEAT_CLI_PRODUCE_TARGET_H
#define LEAT_CLI_PRODUCE_TARGET_H

#include "base/clock.h"
#include "cli/topics/topic_format.h"
#include "record/partitioner.h"

/** The caller sets and owns the first group of members. */
struct produce_target {
    const struct config *config;
    struct broker *broker;
    const char *name;
    struct topic_format *format; /* NULL with --raw */
    enum leat_partitioner partitioner;
    int64_t patience_ms; /* for an answer of the broker */

    struct broker_topic facts;
    struct producer *producer;
    uint32_t topic;
    int32_t partitions, next_partition;
};

/** Repeats a call of the broker while it says "again". A call that may wait for another writer gets
 * all the patience at once: it tells after a second whom it waits for. */
#define PATIENTLY(target, status, call)                                                            \
    do {                                                                                           \
        int64_t until = clock_system_ms() + (target)->patience_ms;                                 \
        do {                                                                                       \
            (status) = (call);                                                                     \
        } while ((status) == STATUS_RETRY && clock_system_ms() < until);                           \
    } while (0)

/** Asks the broker about the topic. It comes before all other calls. */
enum status produce_target_find(struct produce_target *target, struct error *error);
/** Opens the producer, and fences the transactional id unless that is NULL. */
enum status produce_target_open(struct produce_target *target, const char *id, struct error *error);
/** Closes the producer if there is one. */
void produce_target_close(struct produce_target *target);
/** Whether the record is the header of a CSV file that is piped in, or is not named .csv. If so, it
 *  warns with the name of the input, unless that is NULL. */
bool produce_target_skips_header(const struct produce_target *target,
                                 const struct record_input *record, uint64_t line,
                                 const char *input);
/** Applies the topic's format. The new views are valid until the next call. */
enum status produce_target_encode(const struct produce_target *target, struct record_input *record,
                                  struct error *error);
/** Refuses what the broker would refuse only after the records before it had been written. */
enum status produce_target_check(const struct produce_target *target,
                                 const struct record_input *record, struct error *error);
enum status produce_target_send(struct produce_target *target, const struct record_input *record,
                                uint64_t origin, struct error *error);

#endif
