/* SPDX-License-Identifier: Apache-2.0 */
#include "task/warnings/input_end.h"

#include "base/text.h"
#include "base/try.h"
#include "base/wording.h"

#include <inttypes.h>
#include <stdatomic.h>

/* Each is the largest that a task has reported for the node. */
struct input_end {
    atomic_llong input_ms, empty_start_ms;
};

struct input_end *input_end_create(const struct graph *graph)
{
    return memory_allocate(graph->node_count * sizeof(struct input_end));
}

static void raise_to(atomic_llong *largest, int64_t value)
{
    long long seen = atomic_load(largest);
    while (seen < value && !atomic_compare_exchange_weak(largest, &seen, value)) {
    }
}

void input_end_report_empty_window(leat_context *context, int64_t start_ms)
{
    const struct instance *instance = context->instance;
    struct input_end *ends = instance->task->program->input_ends;
    if (ends != NULL && instance->task->closing) {
        raise_to(&ends[instance->node].empty_start_ms, start_ms);
    }
}

/* Closing moves the watermark of a node, but not the clocks that the node follows. */
void input_end_note(const struct task *task)
{
    struct input_end *ends = task->program->input_ends;
    for (size_t i = 0; ends != NULL && i < task->instance_count; i++) {
        const struct instance *instance = &task->instances[i];
        for (uint32_t f = 0; f < instance->graph_node->follow_count; f++) {
            const struct graph_follow *follow = &instance->graph_node->follows[f];
            if (!follow->holds && !follow->table) {
                raise_to(&ends[instance->node].input_ms,
                         node_times_clock(task->times, follow->clock));
            }
        }
    }
}

void input_end_warn(const struct program *program)
{
    for (uint32_t i = 0; program->input_ends != NULL && i < program->graph->node_count; i++) {
        int64_t input_ms = atomic_load(&program->input_ends[i].input_ms);
        int64_t start_ms = atomic_load(&program->input_ends[i].empty_start_ms);
        if (start_ms <= input_ms) {
            continue;
        }
        AUTO(buffer_finish) struct buffer end = {0};
        AUTO(buffer_finish) struct buffer last = {0};
        text_print_time(&end, input_ms);
        text_print_time(&last, start_ms);
        warnings_once(program->warnings, program->graph->nodes[i].name, "fill past the input",
                      "%s has written empty windows after the end of the input: that ends at %s, "
                      "and the last of them begins at %s; to leave them out for this input, give "
                      "the node %s with the condition window_start <= %" PRId64,
                      wording_key("fill"), buffer_text(&end), buffer_text(&last),
                      wording_key("having"), input_ms);
    }
}
