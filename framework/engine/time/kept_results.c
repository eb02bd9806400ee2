/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/time/kept_results.h"

#include "base/log.h"
#include "base/text.h"
#include "base/try.h"
#include "base/wording.h"
#include "engine/time/fetch.h"
#include "task/time/holds.h"
#include "topology/by_advice.h"

#include <inttypes.h>

enum {
    LOOK_MS = 1000,
    HINT_MS = 10000,   /* After so long without input, the log mentions `idle_advance`. */
    OVERDUE_MS = 5000, /* It warns when the clock would have released a result so long ago. */
    STALLED_MS = 60000
};

struct kept_results {
    int64_t looked_ms;
    /* These say since when some node has kept a result for that reason, or are 0. */
    int64_t by_partition_ms, by_hold_ms;
};

struct kept_results *kept_results_create(void)
{
    return memory_allocate(sizeof(struct kept_results));
}

/* Notes the node that keeps a result now, or NULL, and returns whether there has been one for
   STALLED_MS. */
static bool has_stalled(int64_t *since_ms, const struct instance *keeper, int64_t now_ms)
{
    if (keeper == NULL || *since_ms == 0) {
        *since_ms = keeper == NULL ? 0 : now_ms;
        return false;
    }
    return now_ms - *since_ms >= STALLED_MS;
}

/* Names `idle_advance` if the node's next result waits only for a later record. */
static void look_at_idle_input(struct instance *instance, int64_t now_ms)
{
    const struct task *task = instance->task;
    int64_t watermark = node_times_watermark(task->times, instance->node);
    int64_t idle_ms = now_ms - node_times_idle_since(task->times, instance->node);
    int64_t hold_ms = idle_ms < OVERDUE_MS ? INT64_MAX : instance_awaited_hold(instance);
    if (hold_ms == INT64_MAX || watermark == NO_TIME || hold_ms <= watermark ||
        node_times_is_stopped(task->times, instance->node)) {
        return;
    }
    AUTO(buffer_finish) struct buffer text = {0};
    buffer_format(&text, "its input has been idle for %" PRId64 " s, so event time stands at ",
                  idle_ms / 1000);
    text_print_time(&text, watermark);
    buffer_append_text(&text, ", and a window or timer waits for ");
    text_print_time(&text, hold_ms);
    buffer_format(&text, ". Only a later record releases it; to let the clock do that, %s%s",
                  wording_advise_job("idle_advance", "10s").text,
                  wording_either(" in the topology file, for example to \"10s\"", ""));
    const char *name = instance->graph_node->name;
    if (idle_ms - OVERDUE_MS >= hold_ms - watermark) {
        warnings_once(task->program->warnings, name, "idle_input", "%s", buffer_text(&text));
    } else if (idle_ms >= HINT_MS && late_is_first_pause(task->program->late, instance->node)) {
        log_info("progress", "%s: %s", wording_node(name).text, buffer_text(&text));
    }
}

/* Returns whether the node has a result that other tasks are past. A task that reads a source sees
   only its own partitions. While these are idle its windows stay open, which no default can change
   without a loss. If a node downstream waits for them, idle_holds.h says so. */
static bool is_kept_by_partition(struct instance *instance, int64_t now_ms)
{
    const struct task *task = instance->task;
    const struct program *program = task->program;
    if (!graph_releases(instance->graph_node) || instance->config->per_partition ||
        instance->graph_node->holds.is_published ||
        graph_follows_repartition(program->graph, instance->node)) {
        return false;
    }
    int64_t most = late_note_watermark(program->late, instance->node,
                                       node_times_watermark(task->times, instance->node));
    return now_ms - node_times_idle_since(task->times, instance->node) >= IDLE_US / 1000 &&
           instance_hold(instance) <= most;
}

static bool is_kept_by_hold(struct instance *instance)
{
    return node_times_is_held(instance->task->times, instance->node) &&
           instance_awaited_hold(instance) != INT64_MAX;
}

static void warn_of_hold(const struct instance *instance)
{
    AUTO(buffer_finish) struct buffer time = {0};
    text_print_time(&time, node_times_watermark(instance->task->times, instance->node));
    warnings_once(instance->task->program->warnings, instance->graph_node->name, "held",
                  "the clock of %s has waited for a minute, now at %s, because a window or timer "
                  "upstream may still give an earlier result. Its task is not running, has been "
                  "restarted, waits for a busy table, or reads a partition whose time is behind%s",
                  wording_key("idle_advance"), buffer_text(&time),
                  wording_either("; for the last, give that node \"by\"", ""));
}

void kept_results_look(struct kept_results *kept, struct task *task, int64_t now_ms)
{
    if (now_ms - kept->looked_ms < LOOK_MS) {
        return;
    }
    kept->looked_ms = now_ms;
    const struct instance *by_partition = NULL;
    const struct instance *by_hold = NULL;
    for (size_t i = 0; i < task->instance_count; i++) {
        struct instance *instance = &task->instances[i];
        if (task->program->config->idle_advance_ms == 0) {
            look_at_idle_input(instance, now_ms);
        }
        by_partition = is_kept_by_partition(instance, now_ms) ? instance : by_partition;
        by_hold = by_hold == NULL && is_kept_by_hold(instance) ? instance : by_hold;
    }
    if (has_stalled(&kept->by_partition_ms, by_partition, now_ms)) {
        AUTO(buffer_finish) struct buffer fix = {0};
        by_advice_append(task->program->graph, by_partition->node, by_partition->plugin->inputs,
                         by_partition->plugin->input_count, &fix);
        late_warn_quiet(task->program->warnings, by_partition->graph_node, buffer_text(&fix),
                        task->partition);
    }
    if (has_stalled(&kept->by_hold_ms, by_hold, now_ms)) {
        warn_of_hold(by_hold);
    }
}
