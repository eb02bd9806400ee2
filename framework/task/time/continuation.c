/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Continuation: a timer that was set in the past takes the sort key of its node's last callback
 * (docs/protocol.md, "Order"). A commit can fall between the two, so the key is in the store while
 * such a timer waits. Otherwise a restart or an abort would change the order of the node's results.
 */
#include "base/try.h"
#include "task/task.h"

#include <string.h>

enum { INPUT_SIZE = 2 };

static bool has_timers(const struct instance *instance)
{
    return instance->plugin->descriptor.timer != NULL;
}

void task_note_callback(struct instance *instance)
{
    if (has_timers(instance)) {
        instance->continuation.key = instance->task->sort_key;
    }
}

void task_forget_continuations(struct task *task)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        task->instances[i].continuation = (struct continuation){.key.time_ms = NO_TIME};
    }
}

/* The entry of a node that the topology no longer has stays, as its timers do. */
bool task_load_continuation(struct task *task, struct bytes key, struct bytes value)
{
    const struct bytes node = {(const char *)key.data + 1, key.size - 1};
    const uint8_t *data = value.data;
    struct sort_key stored;
    if (value.size < INPUT_SIZE) {
        return false;
    }
    sort_key_decode(&stored, (struct bytes){data + INPUT_SIZE, value.size - INPUT_SIZE});
    stored.input = get_u16(data);
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        const char *name = instance->graph_node->name;
        if (has_timers(instance) && bytes_equal(node, (struct bytes){name, strlen(name)})) {
            instance->continuation = (struct continuation){stored, true};
        }
    }
    return stored.time_ms >= 0;
}

static enum status save(struct instance *instance, struct error *error)
{
    struct task *task = instance->task;
    struct continuation *continuation = &instance->continuation;
    bool waits = false;
    if (task->sorts && continuation->key.time_ms >= 0) {
        TRY(timer_find_past(instance, &waits, error));
    }
    if (!waits && !continuation->stored) {
        return STATUS_OK;
    }
    AUTO(buffer_finish) struct buffer key = {0};
    AUTO(buffer_finish) struct buffer value = {0};
    buffer_append(&key, "", 1);
    buffer_append(&key, instance->graph_node->name, strlen(instance->graph_node->name));
    if (waits) {
        uint8_t input[INPUT_SIZE];
        const struct bytes encoded = sort_key_encode(&continuation->key, &task->arena);
        put_u16(input, continuation->key.input);
        buffer_append(&value, input, sizeof input);
        buffer_append(&value, encoded.data, encoded.size);
    }
    continuation->stored = waits;
    return task_put(task, ORDER_TABLE, (struct bytes){key.data, key.size},
                    (struct bytes){value.data, value.size}, error);
}

/* The instances are closed in a claim, which changes no key. */
enum status task_save_continuations(struct task *task, struct error *error)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        TRY(has_timers(instance) && instance->phase != INSTANCE_CLOSED ? save(instance, error)
                                                                       : STATUS_OK);
    }
    return STATUS_OK;
}
