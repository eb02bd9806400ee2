/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Answers queries of a node's state. Only the operator knows the layout of its stores, so its read
 * callback (leat_declare_reader) turns them into rows. The callback runs in a separate task of one
 * node, built as for a dry run (dry_run.h), which is given the store for the time of one query.
 */
#include "task/stores/reader.h"

#include "base/clock.h"
#include "base/try.h"
#include "base/wording.h"
#include "task/failures/crash.h"
#include "task/program/dry_run.h"
#include "task/stores/store_format.h"
#include "task/work.h"

#include <inttypes.h>
#include <stdlib.h>

struct reader {
    struct dry_run dry_run;
    struct declared declared;
    const struct reading *reading;
    struct buffer last; /* The key of the last row. The next one must not be smaller. */
    bool ended;         /* The caller takes no more rows. */
};

/* Passes a row that the operator forwards on to the caller, after checking its order and bounds. */
static leat_status take_row(void *self, uint32_t output, const leat_record *row)
{
    struct reader *reader = self;
    const struct reading *reading = reader->reading;
    const struct bytes key = {row->key.data, row->key.data == NULL ? 0 : row->key.size};
    const struct bytes value = {row->value.data, row->value.data == NULL ? 0 : row->value.size};
    if (reader->ended) {
        return LEAT_ERR_RETRY;
    }
    if (output != 0 ||
        bytes_compare(key, (struct bytes){reader->last.data, reader->last.size}) < 0 ||
        (reading->to.data != NULL && bytes_compare(key, reading->to) >= 0)) {
        (void)task_fail(reader->dry_run.task, 0, STATUS_FATAL, ERROR_OPERATOR,
                        "its reader must forward to output 0, in the order of the keys and within "
                        "the bounds");
        return LEAT_ERR_FATAL;
    }
    reader->last.size = 0;
    buffer_append(&reader->last, key.data, key.size);
    reader->ended = !reading->take(reading->self, key, value);
    return reader->ended ? LEAT_ERR_RETRY : LEAT_OK;
}

struct reader *reader_create(const struct program *program, uint32_t node)
{
    const struct graph_node *planned = &program->graph->nodes[node];
    ensure(planned->readable);
    struct reader *reader = memory_allocate(sizeof *reader);
    dry_run_describe(program, planned->config_index, &reader->declared);
    dry_run_init(&reader->dry_run, program, planned->config_index, &reader->declared);
    struct task *task = reader->dry_run.task;
    task->take_row = take_row;
    task->take_row_self = reader;
    task->instances->extra_grace_ms = planned->waiting.extra_grace_ms;
    return reader;
}

void reader_destroy(struct reader *reader)
{
    if (reader != NULL) {
        dry_run_finish(&reader->dry_run);
        dry_run_forget(&reader->declared);
        buffer_finish(&reader->last);
        free(reader);
    }
}

/* Finds the node's tables in the store. A table that the store lacks reads as empty. */
static enum status find_tables(struct task *task, struct store *store, struct error *error)
{
    for (uint32_t i = 0; i < task->table_count; i++) {
        enum status status =
            store_table_open(store, task->tables[i].name, &task->tables[i].table, error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    }
    return STATUS_OK;
}

/* Fails if the table has data in a format that the operator cannot read. The store may be a standby
   copy or remain from an earlier run, and then no task has checked its formats. */
static enum status check_format(const struct task *task, const struct task_table *table,
                                struct error *error)
{
    uint32_t held = 0;
    TRY(store_format_read(task, table, &held, error));
    uint64_t keys = 0;
    if (!store_format_fits(task, table, held) && table->table != NULL) {
        TRY(store_count(table->table, &keys, error));
    }
    return keys == 0 ? STATUS_OK
                     : error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                                 "store %s holds data of format %" PRIu32
                                 ", but its operator reads format %" PRIu32,
                                 table->name, held, table->format);
}

/* Attaches the store, restores the watermark, and calls the operator's read callback. */
static enum status call_read(struct reader *reader, struct error *error)
{
    const struct reading *reading = reader->reading;
    struct task *task = reader->dry_run.task;
    struct instance *instance = task->instances;
    TRY(find_tables(task, reading->store, error));
    for (uint32_t i = OWN_TABLES; i < task->table_count; i++) {
        TRY(check_format(task, &task->tables[i], error));
    }
    node_times_restore_watermark(task->times, 0, reading->watermark_ms);
    TRY(task_read_grace(instance, error));
    if (instance->read == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_OPERATOR,
                         "%s: init did not call leat_declare_reader this time; let that call "
                         "depend only on the parameters",
                         wording_node(instance->graph_node->name).text);
    }
    task_begin_work(task, clock_wall_ms(clock_system()));
    task_enter(instance, NO_TIME);
    instance->phase = INSTANCE_READING;
    leat_status returned = instance->read(instance->self, &instance->context,
                                          (leat_bytes){reading->from.data, reading->from.size},
                                          (leat_bytes){reading->to.data, reading->to.size});
    instance->phase = INSTANCE_CALLBACK;
    enum status status = task_leave(instance, reader->ended ? LEAT_OK : returned);
    if (status != STATUS_OK) {
        *error = task->work->failure;
        task_close_instances(task); /* The operator's memory may be half updated. */
    }
    task_end_work(task);
    return status;
}

enum status reader_read(struct reader *reader, const struct reading *reading, struct error *error)
{
    struct task *task = reader->dry_run.task;
    enum status status = task->instances->phase != INSTANCE_CLOSED
                             ? STATUS_OK
                             : task_open_instances(task, clock_wall_ms(clock_system()), error);
    reader->reading = reading;
    reader->ended = false;
    reader->last.size = 0;
    buffer_append(&reader->last, reading->from.data, reading->from.size);
    task->partition = reading->partition;
    status = status == STATUS_OK ? call_read(reader, error) : status;
    for (uint32_t i = 0; i < task->table_count; i++) {
        task->tables[i].table = NULL;
    }
    crash_task = NULL;
    return status;
}
