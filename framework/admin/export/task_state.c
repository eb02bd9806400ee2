/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/task_state.h"

#include "base/text_list.h"
#include "engine/stores/audit.h"
#include "engine/stores/checkpoint.h"
#include "state/directory.h"
#include "state/sorted_load.h"

#include <stdlib.h>
#include <string.h>

enum { SORT_SIZE = 16 << 20, REPORT_ENTRIES = 16384 };

struct task_export {
    struct export *export;
    const struct graph_sub_topology *sub;
    struct exported_state *state;
    int32_t partition;
    struct task *task;    /* It gives the names of the task and its tables, and is never opened. */
    struct input *inputs; /* They have the exported offsets. */
    struct entry_writer writer;
    struct buffer marker; /* This is the value of the last commit marker. */
    struct buffer table;  /* This is the table of the last entry that was written, with its NUL. */

    struct log_copy copy;
    struct audit audit;
    struct sorted_load *load;
    const char **tables; /* These are the task's tables in byte order. */
    uint64_t change_count, unmarked_count;

    struct store *store;
    bool store_is_current;
};

struct task_export *task_export_create(struct export *export, uint32_t sub_topology,
                                       struct exported_state *state, int32_t partition)
{
    const struct program *program = export->admin.program;
    const struct task_export own = {export, &program->graph->sub_topologies[sub_topology], state,
                                    partition,
                                    task_create(program, sub_topology, partition, NULL, NULL)};
    return memory_copy(&own, sizeof own);
}

void task_export_destroy(struct task_export *own)
{
    if (own == NULL) {
        return;
    }
    store_close(own->store);
    sorted_load_destroy(own->load);
    entry_writer_finish(&own->writer);
    buffer_finish(&own->marker);
    buffer_finish(&own->table);
    free((void *)own->tables);
    free(own->inputs);
    task_destroy(own->task);
    free(own);
}

static struct bytes view(const struct buffer *buffer)
{
    return (struct bytes){buffer->data, buffer->size};
}

/* ---- Writing entries ---- */

/* Lists the node of a table "NODE/STORE" as one that has state. */
static void note_node(struct task_export *own, const char *table)
{
    struct exported_state *state = own->state;
    struct manifest *manifest = &own->export->manifest;
    AUTO_FREE char *node = memory_format("%.*s", (int)strcspn(table, "/"), table);
    if (*table != '.' && !texts_have(state->nodes, state->node_count, node)) {
        const char **nodes =
            (const char **)manifest_allocate(manifest, state->node_count + 1, sizeof *nodes);
        for (size_t i = 0; i < state->node_count; i++) {
            nodes[i] = state->nodes[i];
        }
        nodes[state->node_count++] = manifest_keep(manifest, node);
        state->nodes = nodes;
    }
}

static enum status write_entry(struct task_export *own, const char *table, struct bytes key,
                               struct bytes value, uint64_t total, struct error *error)
{
    if (own->table.size == 0 || strcmp((const char *)own->table.data, table) != 0) {
        own->table.size = 0;
        buffer_append(&own->table, table, strlen(table) + 1);
        note_node(own, table);
    }
    TRY(entry_writer_add(&own->writer, view(&own->table), key, value, error));
    uint64_t done = (uint64_t)own->writer.file->entry_count;
    return done % REPORT_ENTRIES != 0 ? STATUS_OK
                                      : admin_report(&own->export->admin, "writing",
                                                     own->writer.file->name, done, total, error);
}

/* ---- From the changelog ---- */

/* The table at index i of `tables` is sorted under the number 2i + 1. The table of a removed node
   gets the even number between its neighbours, and keeps its name in its keys. */
static enum status sort_change(struct task_export *own, const struct broker_record *record,
                               struct error *error)
{
    const char *table = NULL;
    struct bytes key;
    TRY(audit_change(&own->audit, record, &table, &key, error));
    own->change_count += 1;
    own->unmarked_count += 1;
    uint32_t index = 0;
    int order = 1;
    while (index < own->task->table_count && (order = strcmp(table, own->tables[index])) > 0) {
        index++;
    }
    return order == 0 && key.size > 0
               ? sorted_load_add(own->load, (2 * index) + 1, key, record->value, error)
               : sorted_load_add(own->load, 2 * index, record->key, record->value, error);
}

static enum status take_record(void *self, const struct broker_record *record, struct error *error)
{
    struct task_export *own = self;
    struct commit_marker marker;
    if (!marker_is_key(record->key)) {
        return sort_change(own, record, error);
    }
    if (marker_decode(record->value, &own->task->arena, &marker, error) == STATUS_OK) {
        audit_marker(&own->audit, record->offset, &marker);
    } else {
        audit_unreadable(&own->audit, record->offset, error->text);
    }
    arena_reset(&own->task->arena);
    own->unmarked_count = own->marker.size = 0;
    buffer_append(&own->marker, record->value.data, record->value.size);
    return STATUS_OK;
}

static enum status refuse_mismatch(const struct task_export *own, const char *why,
                                   struct error *error)
{
    return error_set(
        error, STATUS_FATAL, ERROR_MISMATCH,
        "task %s: %s; run with --until-end first, which repairs that or says what to do",
        own->task->name, why);
}

static void begin_changelog(struct task_export *own)
{
    const struct task *task = own->task;
    own->tables = (const char **)memory_allocate(task->table_count * sizeof *own->tables);
    for (uint32_t t = 0; t < task->table_count; t++) {
        own->tables[t] = task->tables[t].name;
    }
    qsort((void *)own->tables, task->table_count, sizeof *own->tables, texts_compare);
    own->load = sorted_load_create(own->export->directory, SORT_SIZE);
    sorted_load_avoid_cache(own->load);
    own->marker.size = 0;
    audit_init(&own->audit, own->sub->changelog, own->partition);
}

enum status task_export_copy(struct task_export *own, size_t memory, struct log_copies *copies,
                             struct error *error)
{
    struct log_copy *copy = &own->copy;
    begin_changelog(own);
    *copy = (struct log_copy){{own->sub->changelog, own->partition}, take_record, own};
    log_copies_add(copies, copy);
    TRY_PATIENTLY(&own->export->admin,
                  log_copies_advance(own->export, (struct log_copies){&copy, 1}, INT64_MAX, error));
    return sorted_load_shrink(own->load, memory, error);
}

static enum status read_changelog(struct task_export *own, struct error *error)
{
    int32_t partition_count = 0;
    begin_changelog(own);
    TRY(admin_count_partitions(&own->export->admin, own->sub->changelog, &partition_count, error));
    if (own->partition < partition_count) {
        TRY(admin_read_log(&own->export->admin, own->export->reader,
                           (struct broker_position){own->sub->changelog, own->partition, 0},
                           (struct log_visitor){"reading", take_record, own}, error));
    }
    return STATUS_OK;
}

static enum status check_changelog(struct task_export *own, struct error *error)
{
    audit_end(&own->audit);
    return own->audit.torn ? refuse_mismatch(own, own->audit.why, error)
           : own->unmarked_count > 0
               ? refuse_mismatch(own, "its changelog has records after its last commit marker",
                                 error)
               : STATUS_OK;
}

static enum status write_sorted(struct task_export *own, struct error *error)
{
    uint32_t number = 0;
    struct bytes key;
    struct bytes value;
    enum status status;
    while ((status = sorted_load_next(own->load, &number, &key, &value, error)) == STATUS_OK) {
        const char *table = number % 2 == 1 ? own->tables[number / 2] : NULL;
        ensure(table != NULL || changelog_split(key, &table, &key));
        TRY(write_entry(own, table, key, value, own->change_count, error));
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- From a local store ---- */

/* The store is current if its commit marker is the last record of the changelog. */
static enum status compare_with_store(void *self, const struct broker_record *record,
                                      struct error *error)
{
    (void)error;
    struct task_export *own = self;
    own->store_is_current =
        !own->store_is_current && bytes_equal(record->value, view(&own->marker));
    return own->store_is_current ? STATUS_OK : STATUS_NOT_FOUND;
}

/* Looks at the store of the instance that committed last. Any doubt leaves `store_is_current`
   false, since the changelog has the state too. */
static void find_current_store(struct task_export *own)
{
    const struct export *export = own->export;
    const struct config *config = export->admin.program->config;
    if (!own->inputs[0].metadata.known) {
        return;
    }
    char instance[BROKER_METADATA_SIZE];
    metadata_instance(&own->inputs[0].metadata, instance);
    AUTO_FREE char *path = memory_format("%s/%s/%s/%s", config->state.directory,
                                         config->application, instance, own->task->name);
    struct store_position position;
    struct commit_marker marker;
    struct bytes unused;
    struct error ignored;
    if (export->store_open == NULL || directory_boot_changed(path) ||
        export->store_open(path, &(struct store_options){.read_only = true}, &own->store,
                           &ignored) != STATUS_OK) {
        own->store = NULL;
        return;
    }
    if (checkpoint_read(own->store, &own->task->arena, &position, &marker, &ignored) != STATUS_OK ||
        position.marker.data == NULL ||
        checkpoint_check_complete(own->store, &marker, &ignored) != STATUS_OK ||
        store_meta_get(own->store, STORE_INCOMPLETE, &unused, &ignored) != STATUS_NOT_FOUND) {
        return;
    }
    buffer_append(&own->marker, position.marker.data, position.marker.size);
    const struct broker_position from = {own->sub->changelog, own->partition, position.next - 1};
    if (admin_read_log(&export->admin, export->reader, from,
                       (struct log_visitor){"reading", compare_with_store, own},
                       &ignored) != STATUS_OK) {
        own->store_is_current = false;
    }
}

static enum status write_table(struct task_export *own, const char *name, struct error *error)
{
    struct store_table *table = NULL;
    struct store_cursor *cursor = NULL;
    uint64_t total = 0;
    TRY(store_table_open(own->store, name, &table, error));
    TRY(store_count(table, &total, error));
    total += (uint64_t)own->writer.file->entry_count;
    TRY(store_scan(table, (struct bytes){0}, (struct bytes){0}, 0, &cursor, error));
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        struct bytes key;
        struct bytes value;
        status = store_next(cursor, &key, &value, error);
        status = status == STATUS_OK ? write_entry(own, name, key, value, total, error) : status;
    }
    store_cursor_close(cursor);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status write_store(struct task_export *own, struct error *error)
{
    AUTO_FREE char **names = NULL;
    size_t count = 0;
    enum status status = store_table_list(own->store, &names, &count, error);
    for (size_t i = 0; i < count; i++) {
        if (status == STATUS_OK && names[i][0] != '=') {
            status = write_table(own, names[i], error);
        }
        free(names[i]);
    }
    return status;
}

/* ---- The self-check ---- */

static void find_inputs(struct task_export *own)
{
    const struct admin *admin = &own->export->admin;
    const struct manifest *manifest = &own->export->manifest;
    own->inputs = memory_allocate(own->sub->input_count * sizeof *own->inputs);
    for (uint32_t i = 0; i < own->sub->input_count; i++) {
        const struct exported_input *exported =
            manifest_find_input(manifest, admin->program->graph->topics[own->sub->inputs[i]].name);
        const struct exported_offset *offset = &exported->offsets[own->partition];
        own->inputs[i] = (struct input){
            .topic = exported->topic, .partition = own->partition, .committed = offset->offset};
        metadata_read(&own->inputs[i].metadata, offset->metadata, manifest->application);
    }
}

/* Compares the last commit marker with the offsets (R8), and exports its watermarks. */
static enum status take_marker(struct task_export *own, struct exported_task *task,
                               struct error *error)
{
    struct manifest *manifest = &own->export->manifest;
    struct commit_marker marker = {.stream_time = INT64_MIN};
    char why[320];
    if (own->marker.size > 0) {
        TRY(marker_decode(view(&own->marker), &own->task->arena, &marker, error));
    }
    const struct audit_state state = {manifest->application, own->sub->changelog,
                                      own->marker.size > 0 ? &marker : NULL, own->inputs,
                                      own->sub->input_count};
    if (audit_differs(&state, why, sizeof why)) {
        return refuse_mismatch(own, why, error);
    }
    task->watermark = marker.stream_time;
    task->watermark_count = marker.watermark_count;
    task->watermarks =
        manifest_allocate(manifest, marker.watermark_count, sizeof *task->watermarks);
    for (uint32_t i = 0; i < marker.watermark_count; i++) {
        task->watermarks[i] = marker.watermarks[i];
    }
    return STATUS_OK;
}

enum status task_export_write(struct task_export *own, struct error *error)
{
    struct exported_task *task = &own->state->tasks[own->partition];
    find_inputs(own);
    if (own->load == NULL) {
        find_current_store(own);
        TRY(own->store_is_current ? STATUS_OK : read_changelog(own, error));
    }
    TRY(own->store_is_current ? STATUS_OK : check_changelog(own, error));
    TRY(take_marker(own, task, error));
    AUTO_FREE char *name = memory_format("%s.state", own->task->name);
    task->file.name = manifest_keep(&own->export->manifest, name);
    TRY(entry_writer_open(&own->writer, own->export->directory, &task->file, error));
    TRY(own->store_is_current ? write_store(own, error) : write_sorted(own, error));
    return entry_writer_commit(&own->writer, error);
}
