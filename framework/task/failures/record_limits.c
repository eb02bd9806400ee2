/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memory of a work item's results is how much the task has grown since a callback gave its
 * second result. So it includes all that the results cause downstream: staged records, changed
 * state and its undo list, scratch memory, and records for a sorter.
 *
 * The largest growth between two results is left out. An operator may do large work of its own,
 * such as clearing a store, and that is no result.
 */
#include "task/failures/record_limits.h"

#include "base/wording.h"
#include "task/work.h"
#include "topology/config/keys.h"

enum {
    UNDO_SIZE = 32,
    CHANGE_SIZE = 200, /* This covers a key's entry in `changes`, in a store and in a changelog. */
    LEAST_RESULT_SIZE = 8 /* A result that is dropped takes no memory, but must not be free. */
};

/* A changed key and its value are also in the store's pages, and later in the producer. */
static size_t task_memory(const struct task *task)
{
    return task->arena.total + task->work->results.copied_size +
           task->work->undo_count * UNDO_SIZE + task->changes.count * CHANGE_SIZE +
           3 * task->changes.arena.total;
}

static int64_t result_memory(const struct result_memory *results)
{
    return results->total - results->largest_growth;
}

/* Returns the running callback that has given the most results. The callback that passes the limit
   may be downstream of it, and give only two for each record. */
static const struct instance *find_multiplier(const struct task *task)
{
    const struct instance *found = NULL;
    for (size_t i = 0; i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        bool runs = instance->phase == INSTANCE_CALLBACK || instance->phase == INSTANCE_LOOKING;
        if (runs && (found == NULL || instance->result_count > found->result_count)) {
            found = instance;
        }
    }
    ensure(found != NULL);
    return found;
}

static int64_t memory_limit(const struct task *task)
{
    const struct config *config = task->program->config;
    return task->work->tick != NULL ? config->limits.tick_memory : config->limits.result_memory;
}

/* A tick often gives a result for each key, so by default it only warns where a record fails. */
__attribute__((cold, noinline)) static enum status report_results(struct task *task)
{
    struct result_memory *results = &task->work->results;
    bool fails = result_memory(results) > memory_limit(task);
    if (!fails && results->has_warned) {
        return STATUS_OK;
    }
    const struct instance *instance = find_multiplier(task);
    char limit[32];
    config_key_format(KEY_SIZE, memory_limit(task), limit, sizeof limit);
    if (fails) {
        return task_fail(task, instance->node, STATUS_BAD_RECORD, ERROR_OPERATOR,
                         "the results of one %s take more than %s of memory; give fewer or smaller "
                         "results, or raise %s",
                         task->work->origin != NULL ? "record" : "timer", limit,
                         wording_either("\"limits.result_memory\"", "SET limits.result_memory"));
    }
    char passed[32];
    config_key_format(KEY_SIZE, task->program->config->limits.result_memory, passed, sizeof passed);
    warnings_once(task->program->warnings, instance->graph_node->name, "tick_memory",
                  "the results of one tick of a schedule take more than %s of memory, and a tick "
                  "fails at %s; give each key a timer of its own, or %s",
                  passed, limit, wording_advise_job("limits.result_memory", "1GiB").text);
    results->has_warned = true;
    return STATUS_OK;
}

const char *record_limits_exceeded(const struct task *task)
{
    const struct work *work = task->work;
    return result_memory(&work->results) > memory_limit(task)     ? "limits.result_memory"
           : work->pattern_steps.used > work->pattern_steps.limit ? "limits.pattern_steps"
                                                                  : NULL;
}

enum status record_limits_check(struct task *task, size_t more)
{
    struct result_memory *results = &task->work->results;
    int64_t now = (int64_t)task_memory(task);
    int64_t growth = results->total == 0 ? 0 : now - results->measured;
    growth = larger(growth + (int64_t)more, LEAST_RESULT_SIZE);
    results->measured = now;
    results->total += growth;
    results->largest_growth = larger(results->largest_growth, growth);
    return result_memory(results) > task->program->config->limits.result_memory
               ? report_results(task)
               : STATUS_OK;
}

/* ---- For the shipped operators ---- */

static struct pattern_steps *find_pattern_steps(leat_context *context)
{
    struct task *task = context->instance->task;
    task->work->pattern_steps.limit = task->program->config->limits.pattern_steps;
    return &task->work->pattern_steps;
}

static bool may_collect(leat_context *context)
{
    struct instance *instance = context->instance;
    ensure(instance->phase == INSTANCE_CALLBACK);
    instance->result_count += 1;
    return !instance->task->work->failed && record_limits_check(instance->task, 0) == STATUS_OK;
}

/* A quarter of each limit leaves room for the result that passes that mark. */
static bool are_near(leat_context *context)
{
    const struct task *task = context->instance->task;
    const struct config *config = task->program->config;
    return task->work->results.total > config->limits.result_memory / 4 ||
           task->work->pattern_steps.used > config->limits.pattern_steps / 4;
}

const struct leat_record_limits record_limits_extension = {find_pattern_steps, may_collect,
                                                           are_near};
