/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supports operators that keep state writes in their own memory, so that many writes become one.
 * Leat cannot undo or commit those writes itself, so it calls the operator: `settle` after each
 * record or timer, to keep or drop its writes, and `flush` before a commit.
 */
#include "task/stores/write_buffer.h"
#include "base/wording.h"
#include "task/work.h"

/* Registers the operator's two callbacks. Operators call it in init. */
static void declare_buffer(leat_context *context, const struct leat_write_buffer *buffer)
{
    struct instance *instance = context->instance;
    ensure(instance->phase == INSTANCE_INIT && (instance->flags & LEAT_NODE_NO_CACHE) != 0);
    instance->buffer = buffer;
    instance->task->has_buffers = true;
}

/* Returns the counter of the records that the task's operators hold in in-memory indexes. The
   operators update the counter themselves, to stay under a shared limit. */
static size_t *find_indexed(leat_context *context)
{
    return &context->instance->task->indexed;
}

const struct leat_write_buffers write_buffer_extension = {declare_buffer, find_indexed};

static bool is_buffering(const struct instance *instance)
{
    return instance->buffer != NULL && instance->phase == INSTANCE_IDLE;
}

void write_buffers_settle(struct task *task, bool succeeded)
{
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        if (is_buffering(instance)) {
            instance->buffer->settle(instance->self, succeeded);
        }
    }
}

void *write_buffer_mark(const struct instance *instance)
{
    if (!is_buffering(instance)) {
        return NULL;
    }
    void *mark = arena_take(&instance->task->arena, instance->buffer->mark_size + 1);
    if (instance->buffer->mark != NULL) {
        instance->buffer->mark(instance->self, mark);
    }
    return mark;
}

bool write_buffer_rewind(const struct instance *instance, const void *mark)
{
    if (instance->buffer->rewind != NULL) {
        return instance->buffer->rewind(instance->self, mark);
    }
    instance->buffer->settle(instance->self, false);
    return true;
}

/* Calls one operator's `flush`. The result is checked here, because task_leave could report an old
   failure of the task's last record. The writes are taken off the undo list, so that undoing that
   record cannot revert them. */
static void flush_instance(struct instance *instance)
{
    struct task *task = instance->task;
    size_t undo_count = task->work->undo_count;
    instance->phase = INSTANCE_CALLBACK;
    instance->fail_text[0] = 0;
    leat_status returned = instance->buffer->flush(instance->self, &instance->context);
    instance->phase = INSTANCE_IDLE;
    task_end_callback(instance);
    task->work->undo_count = undo_count;
    if (returned != LEAT_OK && task->abort_reason == STATUS_OK) {
        task->work->failed = true;
        task->abort_reason =
            error_set(&task->work->failure, STATUS_FATAL, ERROR_OPERATOR,
                      "%s cannot write its state before the commit: %s",
                      wording_node(instance->graph_node->name).text, instance->fail_text);
    }
    instance->buffer->settle(instance->self, task->abort_reason == STATUS_OK);
}

enum status write_buffers_flush(struct task *task, struct error *error)
{
    for (size_t i = 0; task->has_buffers && i < task->instance_count; i++) {
        if (!is_buffering(&task->instances[i])) {
            continue;
        }
        flush_instance(&task->instances[i]);
        if (task->abort_reason != STATUS_OK) {
            *error = task->work->failure;
            return task->abort_reason;
        }
    }
    return STATUS_OK;
}
