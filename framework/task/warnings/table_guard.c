/* SPDX-License-Identifier: Apache-2.0 */
#include "task/warnings/table_guard.h"

#include "base/try.h"
#include "base/wording.h"
#include "record/utf8.h"
#include "task/warnings/sink_rows.h"
#include "task/work.h"

#include <inttypes.h>

static struct leat_words advise_order(const struct graph_node *source)
{
    return wording_format(
        wording_either("set %s on source \"%s\"", "write %s in the WITH of source \"%s\""),
        wording_setting("order", "time").text, source->name);
}

/* A lookup table passes no sorter, so only versions put its rows in order. */
static struct leat_words advise(const struct instance *instance, const struct graph_edge *edge)
{
    const char *name = instance->graph_node->name;
    if (instance_sorts_input(instance, edge)) {
        return advise_order(edge->guarded_source);
    }
    if (wording_is_view(name)) {
        return wording_format("look the table up FOR SYSTEM_TIME AS OF a time column");
    }
    return instance->time_use.shipped
               ? wording_advise(name, "params.history", "1h")
               : wording_format("write each key to one partition, or else %s",
                                wording_advise(name, "per_partition", "true").text);
}

static char *describe(const struct graph_node *source, leat_bytes key, int32_t first,
                      int32_t partition, struct leat_words advice)
{
    return memory_format(
        "key \"%.64s\" is in partition %" PRId32 " and in partition %" PRId32
        " of source \"%s\", so an older row may replace a newer one. To go on by the "
        "times of the rows, %s. To correct the rows so far, then run topology reset "
        "FILE --to beginning --execute",
        leat_utf8_excerpt(key.data, key.size).text, first, partition, source->name, advice.text);
}

static enum status stop(struct task *task, const struct graph_edge *edge, leat_bytes key,
                        int32_t first, struct leat_words advice)
{
    AUTO_FREE char *text =
        describe(edge->guarded_source, key, first, task->work->source_partition, advice);
    return task_fail(task, edge->node, STATUS_FATAL, ERROR_MISMATCH, "%s", text);
}

enum status table_guard_check(struct instance *instance, const struct graph_edge *edge,
                              const leat_record *row)
{
    const struct work *work = instance->task->work;
    if (instance->keys.of_rows == NULL || work->origin == NULL || work->source_partition < 0) {
        return STATUS_OK;
    }
    int32_t first =
        key_sample_place(instance->keys.of_rows[edge->input], row->key, work->source_partition);
    return first == work->source_partition
               ? STATUS_OK
               : stop(instance->task, edge, row->key, first, advise(instance, edge));
}

enum status table_guard_check_sink(struct task *task, const struct graph_edge *edge,
                                   const leat_record *row)
{
    const struct work *work = task->work;
    if (task->sink_rows == NULL || work->origin == NULL || work->source_partition < 0) {
        return STATUS_OK;
    }
    int32_t first = sink_rows_place(task->sink_rows, edge->node, row->key, work->source_partition,
                                    work->origin);
    return first == work->source_partition
               ? STATUS_OK
               : stop(task, edge, row->key, first, advise_order(edge->guarded_source));
}

enum status table_guard_check_outlet(struct sink_rows *rows, const struct graph *graph,
                                     const struct graph_outlet *outlet, const leat_record *row,
                                     struct error *error)
{
    int32_t first = sink_rows_place(rows, outlet->node, row->key, row->partition, row);
    if (first == row->partition) {
        return STATUS_OK;
    }
    const struct graph_node *source = &graph->nodes[outlet->source];
    AUTO_FREE char *text = describe(source, row->key, first, row->partition, advise_order(source));
    return error_set(error, STATUS_FATAL, ERROR_MISMATCH, "sink \"%s\": %s",
                     graph->nodes[outlet->node].name, text);
}
