/* SPDX-License-Identifier: Apache-2.0 */
/*
 * First: an input that an operator wants to have read before a task's very first record (`first` of
 * leat_port): a table. So a new application joins with a full one.
 *
 * Invariant: where such an input ended is noted in the transaction that claims the new task, in the
 * table of formats: "=first/TOPIC" -> 8 bytes. So a crash on the way there does not cut it short.
 *
 * A repartition is still empty then. It ends where it does when the tasks above have passed on what
 * their inputs held (look.c). That is not noted, but found anew until the task has taken a record
 * of another input.
 */
#include "engine/parts.h"

#include <stdlib.h>

/* Whether nothing of the task was ever committed, or not since a reset. */
static bool is_new(const struct grant *grant)
{
    bool new = grant->sequence == 0;
    for (size_t i = 0; i < grant->input_count; i++) {
        new = new && grant->inputs[i].committed == BROKER_NO_OFFSET;
    }
    return new || grant_was_reset(grant);
}

/* Whether the task has inputs that are not read first, and has taken no record of them. */
static bool is_before_first(const struct worker *worker, const struct grant *grant)
{
    bool others = false;
    bool taken = false;
    for (size_t i = 0; i < grant->input_count; i++) {
        if (!worker->graph->topics[grant->inputs[i].index].first) {
            others = true;
            taken = taken || grant->inputs[i].record_time != OWNER_NO_TIME;
        }
    }
    return others && !taken;
}

static enum status read_end(struct worker *worker, const struct input *input, int64_t *end,
                            struct error *error)
{
    int64_t start = 0;
    return broker_log_range(worker->options.broker, input->topic, input->partition, &start, end,
                            error);
}

static enum status note_end(struct worker *worker, struct grant *grant, struct input *input,
                            struct bytes key, struct error *error)
{
    uint8_t value[8];
    enum status status = read_end(worker, input, &input->first_end, error);
    if (status != STATUS_OK) {
        return status;
    }
    put_u64(value, (uint64_t)input->first_end);
    status = task_write(grant->task, FORMAT_TABLE, key, (struct bytes){value, sizeof value});
    if (status != STATUS_OK) {
        *error = grant->task->failure;
    }
    return status;
}

/* The topic may have been made anew since: then nothing may ever lie where the old one ended. */
static enum status take_end(struct worker *worker, struct input *input, int64_t noted,
                            struct error *error)
{
    int64_t end = noted;
    enum status status = input->next < noted ? read_end(worker, input, &end, error) : STATUS_OK;
    input->first_end = end < noted ? end : noted;
    return status;
}

enum status first_claim(struct worker *worker, struct grant *grant, struct error *error)
{
    ensure(grant->state == GRANT_READY && grant->touched);
    enum status status = STATUS_OK;
    task_begin_unit(grant->task, now_wall_ms(&worker->now));
    for (size_t i = 0; i < grant->input_count && status == STATUS_OK; i++) {
        struct input *input = &grant->inputs[i];
        if (!grant->task->stateful || !worker->graph->topics[input->index].first) {
            continue;
        }
        if (input->timed) {
            input->first_end = is_before_first(worker, grant) ? FIRST_END_UNKNOWN : 0;
            continue;
        }
        char *name = memory_format("=first/%s", input->topic);
        struct bytes value;
        if (is_new(grant)) {
            status = note_end(worker, grant, input, bytes_of(name), error);
        } else {
            status =
                store_get(grant->task->tables[FORMAT_TABLE].table, bytes_of(name), &value, error);
            status = status == STATUS_OK && value.size == 8
                         ? take_end(worker, input, (int64_t)get_u64(value.data), error)
                     : status == STATUS_NOT_FOUND ? STATUS_OK
                                                  : status;
        }
        free(name);
    }
    task_end_unit(grant->task);
    return status;
}

bool first_waits(const struct grant *grant)
{
    size_t i = 0;
    while (i < grant->input_count && grant->inputs[i].next >= grant->inputs[i].first_end) {
        i++;
    }
    return i < grant->input_count;
}
