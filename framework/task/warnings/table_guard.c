/* SPDX-License-Identifier: Apache-2.0 */
#include "task/warnings/table_guard.h"

#include "base/wording.h"
#include "record/utf8.h"
#include "task/work.h"

#include <inttypes.h>

/* A lookup table passes no sorter, so only versions put its rows in order. */
static struct leat_words advise(const struct instance *instance, const struct graph_edge *edge)
{
    const char *name = instance->graph_node->name;
    if (instance_sorts_input(instance, edge)) {
        return wording_format(
            wording_either("set %s on source \"%s\"", "write %s in the WITH of source \"%s\""),
            wording_setting("order", "time").text, edge->guarded_source->name);
    }
    if (wording_is_view(name)) {
        return wording_format("look the table up FOR SYSTEM_TIME AS OF a time column");
    }
    return instance->time_use.shipped
               ? wording_advise(name, "params.history", "1h")
               : wording_format("write each key to one partition, or else %s",
                                wording_advise(name, "per_partition", "true").text);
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
    if (first == work->source_partition) {
        return STATUS_OK;
    }
    return task_fail(instance->task, instance->node, STATUS_FATAL, ERROR_MISMATCH,
                     "key \"%.64s\" is in partition %" PRId32 " and in partition %" PRId32
                     " of source \"%s\", so an older row may replace a newer one. To go on by the "
                     "times of the rows, %s. To correct the rows so far, then run topology reset "
                     "FILE --to beginning --execute",
                     leat_utf8_excerpt(row->key.data, row->key.size).text, first,
                     work->source_partition, edge->guarded_source->name,
                     advise(instance, edge).text);
}
