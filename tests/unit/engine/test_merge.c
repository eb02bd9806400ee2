/* SPDX-License-Identifier: Apache-2.0 */
/* Which fetches let a record pass a repartitioned table that keeps getting deletions (D3). */
#include "engine/merge.h"

#include <criterion/criterion.h>

Test(merge, a_record_waits_until_the_table_is_proven_idle_after_it_was_written)
{
    struct graph_node node = {0};
    struct graph_topic topics[] = {{.awaited = false}, {.awaited = true}};
    struct graph graph = {.nodes = &node, .topics = topics};
    struct graph_sub_topology sub = {.awaits = true};
    struct program program = {.graph = &graph};
    struct task task = {.program = &program, .sub = &sub};
    struct assigned_task assigned = {.task = &task, .input_count = 2};
    struct input inputs[] = {{.assigned = &assigned, .read_end = INT64_MAX},
                             {.assigned = &assigned, .read_end = INT64_MAX, .index = 1}};
    struct input *stream = &inputs[0];
    struct input *table = &inputs[1];
    assigned.inputs = inputs;
    merge_open(stream);
    merge_open(table);

    /* The record is written between the fetches at 10 and 20. The writer lags until 40. */
    merge_push(stream, &(struct buffered_record){.time_ms = 500}, 0);
    merge_set_log_end(stream, 1);
    const struct table_time fetches[] = {{.time_ms = 100, .asked_us = 20, .proven_us = 20},
                                         {.time_ms = 100, .asked_us = 30, .proven_us = 30},
                                         {.time_ms = INT64_MAX, .asked_us = 40, .proven_us = 10}};
    for (size_t i = 0; i < sizeof fetches / sizeof *fetches; i++) {
        merge_set_table_time(table, fetches[i]);
        cr_expect_null(merge_next(&assigned, fetches[i].asked_us), "fetch %zu", i);
    }
    merge_set_table_time(
        table, (struct table_time){.time_ms = INT64_MAX, .asked_us = 50, .proven_us = 40});
    cr_expect_eq(merge_next(&assigned, 50), stream);
    merge_close(stream);
    merge_close(table);
}
