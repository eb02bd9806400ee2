/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: one partition that is assigned to a writer. It buffers the records that are read, writes
 * them in batches, and knows the position up to which they are written.
 */
#ifndef LEAT_OUTLET_INPUT_H
#define LEAT_OUTLET_INPUT_H

#include "broker/log_check.h"
#include "outlet/positions.h"
#include "outlet/rejects.h"

struct input;

/** All arguments outlive the input. */
struct input *input_create(const struct sink *sink, struct positions *positions,
                           struct rejects *rejects, const char *topic, int32_t partition);
void input_destroy(struct input *input);

/** Finds the position, and sets the offset from which the consumer is to read. `leads` is as in
 * positions_resume. */
enum status input_resume(struct input *input, bool leads, int64_t *offset, struct error *error);
/** Follows input_resume, with what the last owner of the partition has committed to the group.
 * STATUS_ABORT: the position has moved since. */
enum status input_adopt(struct input *input, const struct progress *committed, struct error *error);

/** Fills in the question whether its log is still the same. False: that needs no asking. */
bool input_probe_log(struct input *input, struct log_probe *probe);
/** As positions_pass_change. */
enum status input_pass_change(const struct input *input, const char *proof, struct error *error);

/** Takes a CONSUMER_RECORD, which it releases in time, or a CONSUMER_END. */
enum status input_take(struct input *input, struct consumer_event *event, int64_t now_us,
                       struct error *error);
/** Releases all buffered records. */
void input_clear(struct input *input);
/** The bytes of their keys and values. 0 while an open intent waits for more of its records. */
size_t input_size(const struct input *input);
/** When the next batch is due: INT64_MIN if it is full, and INT64_MAX without records. With
 * `ending`, or with results of an earlier run, a partition that is read to its end counts
 * as full. */
int64_t input_due_us(const struct input *input, bool ending);
/** Whether a batch of `input` is to be written before `other` is tried, due or not. That is so if
 * `other` keeps failing, because each failure drops the records of all inputs. An input goes first
 * once after each failure, and of two that keep failing, the one whose last try is older. */
bool input_goes_before(const struct input *input, const struct input *other);
/** Whether the partition is read to its end, and all of it is written. */
bool input_is_drained(const struct input *input);
/** Whether the partition is paused until the registry delivers the schema of its next record. */
bool input_is_waiting(const struct input *input);
/** Whether one record has been retried for so long that the log and the metrics name it. */
bool input_is_stuck(const struct input *input);
/** Whether a record below `end` is still to be written, or one to be compared with its hash. */
bool input_is_pending(const struct input *input, int64_t end);

/** What input_write has done, beyond its status. */
struct write_result {
    int64_t now_us; /* in and out: the time, which is read again after the plugin's call */
    bool accepted;  /* the destination has taken records */
    bool advanced;  /* the position is ahead of what the group was told */
    bool resumable; /* with STATUS_RETRY: the open batch has got further, and stays buffered */
    bool lost;      /* with STATUS_RETRY: `at_most_once` has given records up */
    int64_t retry_after_ms;
};

/** Writes one batch, or applies `on_error` to one record. STATUS_ABORT: the position has moved, so
 * the records must be read again. STATUS_RETRY: the destination has failed for now. */
enum status input_write(struct input *input, struct write_result *result, struct error *error);
/** Asks for the position if it has not been confirmed for a while (W7), asks the registry if the
 * partition waits for it, and updates the metrics.
 * STATUS_ABORT: somebody else has moved the position. */
enum status input_maintain(struct input *input, int64_t now_us, struct error *error);

/** What the group is to be told. */
struct progress input_progress(const struct input *input);
/** Forgets what `at_most_once` has committed and not tried, so that the next commit returns it. */
void input_give_back(struct input *input);
/** The row of the partition in the metrics. */
struct partition_metrics *input_metrics(const struct input *input);
/** Sets a new mark if the old one is `keep` old, and returns that one: the records below it may be
 * deleted. Returns 0 if there was none, and -1 if it is too young. */
int64_t input_renew_mark(struct input *input, int64_t wall_ms);

#endif
