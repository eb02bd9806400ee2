/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes the exported state to the changelogs (X4). The entry file of one exported task is read
 * once, and a transfer (task/stores/transfer.h) hands each entry to the changelog partitions of its
 * heirs.
 *
 * The transactions have a limited size. As in engine/recovery/replacement.c, only the last commit
 * marker of a task names offsets, so no run takes a part of the state for the whole.
 *
 * A kept changelog (topics.c) first gets a tombstone for each key, and its sequence goes on.
 *
 * Invariants
 *  - An entry goes only to an heir of the task that is being read.
 *  - No transaction deletes the old keys of two partitions, or has both old keys and imported
 *    entries.
 *  - A task's last transaction is committed before the next task is read.
 */
#include "admin/import/parts.h"

#include "admin/import/old_changelog.h"
#include "base/random.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH_RECORDS = 100000, BATCH_SIZE = 16 << 20 };

/* A changelog partition that is being written. */
struct heir {
    struct commit_marker marker; /* This is the next one. */
    int64_t sent_count;          /* This counts the records of all transactions. */
};

struct changelog_writer {
    struct import *import;
    struct producer *producer;
    uint32_t sub_topology;
    const struct exported_state *state; /* It is NULL if the export has none. */
    const char *changelog;
    uint32_t topic; /* This is the producer's number of the changelog. */
    int32_t task_count, parent_count;
    bool is_kept;
    int32_t parent;             /* This is the exported task that is being read. */
    struct heir *heirs;         /* by partition */
    const struct heir *emptied; /* If it is set, only this one gets commit markers. */
    struct transfer *transfer;
    bool in_transaction;
    size_t batch_records, batch_size;
    int64_t wall_ms;
    struct buffer key;
};

static void changelog_writer_finish(struct changelog_writer *writer)
{
    transfer_destroy(writer->transfer);
    buffer_finish(&writer->key);
    free(writer->heirs);
}

/* ---- Transactions ---- */

static enum status send_record(struct changelog_writer *writer, int32_t partition,
                               struct bytes value, bool is_marker, struct error *error)
{
    ensure(partition >= 0 && partition < writer->task_count);
    ensure(partition % writer->parent_count == writer->parent);
    ensure(writer->emptied == NULL || writer->emptied == &writer->heirs[partition]);
    struct heir *heir = &writer->heirs[partition];
    const struct header headers[] = {{CHANGELOG_HEADER, bytes_of(heir->marker.transactional_id)},
                                     {CHANGELOG_BEGINS, bytes_of("1")}};
    bool is_first = heir->marker.record_count == 0;
    const struct broker_output output = {.topic = writer->topic,
                                         .partition = partition,
                                         .key = {writer->key.data, writer->key.size},
                                         .value = value,
                                         .headers = is_first ? headers : headers + 1,
                                         .header_count =
                                             (is_first ? 1U : 0U) + (is_marker ? 1U : 0U),
                                         .timestamp_ms = writer->wall_ms};
    if (!writer->in_transaction) {
        TRY(producer_begin(writer->producer, error));
        writer->in_transaction = true;
    }
    heir->sent_count += 1;
    return producer_send(writer->producer, &output, error);
}

static enum status send_marker(struct changelog_writer *writer, int32_t partition, bool is_last,
                               struct error *error)
{
    const struct import *import = writer->import;
    const struct graph *graph = import->admin.program->graph;
    const struct graph_sub_topology *sub = &graph->sub_topologies[writer->sub_topology];
    struct commit_marker *marker = &writer->heirs[partition].marker;
    AUTO_FREE struct marker_offset *offsets = memory_allocate(sub->input_count * sizeof *offsets);
    AUTO(buffer_finish) struct buffer value = {0};
    for (uint32_t i = 0; i < sub->input_count; i++) {
        offsets[i] = (struct marker_offset){graph->topics[sub->inputs[i]].name, partition,
                                            import_offset(import, sub->inputs[i], partition)};
    }
    marker->sequence += 1;
    struct commit_marker sent = *marker;
    sent.offsets = offsets;
    sent.offset_count = is_last ? sub->input_count : 0;
    marker_encode(&value, &sent);
    writer->key.size = 0;
    marker_key(&writer->key, sent.sequence);
    return send_record(writer, partition, (struct bytes){value.data, value.size}, true, error);
}

/* The deletion of a topic cannot be fenced. If another import has created the changelog anew, it
 * has fewer offsets than this one has sent records. */
static enum status check_continuity(const struct changelog_writer *writer, int32_t partition,
                                    struct error *error)
{
    const struct admin *admin = &writer->import->admin;
    int64_t start = 0;
    int64_t end = producer_last_offset(writer->producer, writer->topic, partition) + 1;
    if (end == 0) { /* Kafka may not tell the offset of a record that was sent twice. */
        TRY_PATIENTLY(admin, broker_log_range(admin->broker, writer->changelog, partition, &start,
                                              &end, error));
    }
    return end >= writer->heirs[partition].sent_count
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_MISMATCH,
                           "changelog %s was recreated meanwhile, perhaps by another import",
                           writer->changelog);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared here */
#define FOR_EACH_HEIR(partition, writer)                                                           \
    for (int32_t partition = (writer)->parent; partition < (writer)->task_count;                   \
         partition += (writer)->parent_count)
/* NOLINTEND(bugprone-macro-parentheses) */

static enum status commit_batch(struct changelog_writer *writer, bool is_last, struct error *error)
{
    ensure(!is_last || writer->emptied == NULL);
    const struct admin *admin = &writer->import->admin;
    FOR_EACH_HEIR(partition, writer)
    {
        if (writer->emptied == NULL || writer->emptied == &writer->heirs[partition]) {
            TRY(send_marker(writer, partition, is_last, error));
        }
    }
    TRY(admin_report(admin, "committing", writer->changelog, (uint64_t)writer->parent,
                     (uint64_t)writer->parent_count, error));
    TRY(admin_commit(admin, writer->producer, error));
    writer->in_transaction = false;
    writer->batch_records = writer->batch_size = 0;
    FOR_EACH_HEIR(partition, writer)
    {
        TRY(check_continuity(writer, partition, error));
        writer->heirs[partition].marker.record_count = writer->heirs[partition].marker.checksum = 0;
    }
    /* A request without an answer may still arrive, and would end the next transaction (step 8). */
    return producer_suspect(writer->producer) ? error_set(error, STATUS_REOPEN, ERROR_TIMED_OUT,
                                                          "the broker has not answered a request")
                                              : STATUS_OK;
}

static enum status commit_if_full(struct changelog_writer *writer, struct error *error)
{
    size_t limit = writer->import->options.batch_records;
    bool is_full = writer->batch_records >= (limit > 0 ? limit : BATCH_RECORDS) ||
                   writer->batch_size >= BATCH_SIZE;
    return is_full ? commit_batch(writer, false, error) : STATUS_OK;
}

/* Sends a change of `writer->key`. */
static enum status send_change(struct changelog_writer *writer, int32_t partition,
                               struct bytes value, struct error *error)
{
    struct commit_marker *marker = &writer->heirs[partition].marker;
    TRY(send_record(writer, partition, value, false, error));
    marker->checksum = changelog_checksum(
        marker->checksum, (struct bytes){writer->key.data, writer->key.size}, value);
    marker->record_count += 1;
    writer->batch_records += 1;
    writer->batch_size += writer->key.size + value.size;
    return STATUS_OK;
}

static enum status send_entry(void *self, int32_t partition, const char *table, struct bytes key,
                              struct bytes value, struct error *error)
{
    struct changelog_writer *writer = self;
    if (writer->producer == NULL) {
        return STATUS_OK;
    }
    TRY(commit_if_full(writer, error));
    writer->key.size = 0;
    changelog_key(&writer->key, table, key);
    return send_change(writer, partition, value, error);
}

/* ---- Kept changelogs ---- */

/* Deletes the keys of one partition, in transactions that touch no other. */
static enum status delete_old_keys(struct changelog_writer *writer, int32_t partition,
                                   struct error *error)
{
    ensure(writer->is_kept && !writer->in_transaction);
    AUTO(old_changelog_finish) struct old_changelog old = {0};
    struct commit_marker *marker = &writer->heirs[partition].marker;
    TRY(old_changelog_read(&old, writer->import,
                           (struct broker_partition){writer->changelog, partition}, false, error));
    marker->sequence = old.audit.sequence > 0 ? old.audit.sequence : marker->sequence;
    uint32_t table = 0;
    struct bytes key;
    struct bytes value;
    enum status status;
    writer->emptied = &writer->heirs[partition];
    while ((status = sorted_load_next(old.keys, &table, &key, &value, error)) == STATUS_OK) {
        TRY(commit_if_full(writer, error));
        writer->key.size = 0;
        buffer_append(&writer->key, key.data, key.size);
        TRY(send_change(writer, partition, (struct bytes){0}, error));
    }
    TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    TRY(writer->in_transaction ? commit_batch(writer, false, error) : STATUS_OK);
    writer->emptied = NULL;
    return STATUS_OK;
}

/* ---- Reading ---- */

/* A store has the offset up to which it reads a table first. Returns that offset for a mirror. */
static int64_t shift_first_end(const struct changelog_writer *writer, struct bytes key, int64_t end)
{
    const struct import *import = writer->import;
    int32_t p = writer->parent;
    for (uint32_t t = 0; t < import->admin.program->graph->topic_count; t++) {
        const struct import_input *input = &import->inputs[t];
        AUTO_FREE char *name = input->exported == NULL || input->continues == NULL
                                   ? NULL
                                   : memory_format("=first/%s", input->exported->topic);
        if (name != NULL && bytes_equal(key, bytes_of(name)) &&
            p < smaller(import_count(import, t), input->exported->partition_count) &&
            input->continues[p]) {
            return larger(end + input->offsets[p] - input->exported->offsets[p].offset, 0);
        }
    }
    return end;
}

static enum status take_entry(void *self, struct bytes record_key, struct bytes value,
                              struct error *error)
{
    struct changelog_writer *writer = self;
    const char *table = NULL;
    struct bytes key;
    if (!changelog_split(record_key, &table, &key)) {
        return export_refuse_file(writer->state->tasks[writer->parent].file.name,
                                  "has an entry without a table", error);
    }
    uint8_t end[sizeof(int64_t)];
    if (strcmp(table, ".formats") == 0 && value.size == sizeof end) {
        put_u64(end, (uint64_t)shift_first_end(writer, key, (int64_t)get_u64(value.data)));
        value.data = end;
    }
    return transfer_add(writer->transfer, table, key, value, error);
}

/* Hands the entries of the exported task `writer->parent` to its heirs. */
static enum status transfer_task(struct changelog_writer *writer, const char *verb,
                                 struct error *error)
{
    ensure(writer->transfer == NULL && !writer->in_transaction);
    const struct import *import = writer->import;
    const struct transfer_options options = {.program = import->admin.program,
                                             .sub_topology = writer->sub_topology,
                                             .partition = writer->parent,
                                             .exported_count = writer->state->task_count,
                                             .imported_count = writer->task_count,
                                             .renames = import->renames,
                                             .rename_count = import->rename_count,
                                             .put = send_entry,
                                             .self = writer};
    TRY(transfer_create(&options, &writer->transfer, error));
    enum status status = entry_file_read(&import->admin, import->options.directory,
                                         &writer->state->tasks[writer->parent].file,
                                         (struct entry_visitor){verb, take_entry, writer}, error);
    if (status == STATUS_OK) {
        status = transfer_flush(writer->transfer, error);
    }
    transfer_destroy(writer->transfer);
    writer->transfer = NULL;
    return status;
}

static struct changelog_writer writer_of(struct import *import, uint32_t index,
                                         struct producer *producer)
{
    const struct graph_sub_topology *sub = &import->admin.program->graph->sub_topologies[index];
    const struct exported_state *state = import_state_of(import, sub);
    int32_t count = sub->stateful ? import_count(import, sub->changelog_topic) : 0;
    return (struct changelog_writer){
        import,
        producer,
        index,
        state,
        sub->changelog,
        .task_count = count,
        .parent_count = state == NULL ? count : state->task_count,
        .is_kept = producer != NULL && sub->stateful &&
                   import->internal_topics[sub->changelog_topic].why_kept != NULL};
}

enum status changelogs_try_split(struct import *import, struct error *error)
{
    ensure(import->step == IMPORT_PLANNING);
    for (uint32_t s = 0; s < import->admin.program->graph->sub_topology_count; s++) {
        AUTO(changelog_writer_finish) struct changelog_writer writer = writer_of(import, s, NULL);
        bool splits = writer.state != NULL && writer.task_count > writer.state->task_count;
        for (; splits && writer.parent < writer.state->task_count; writer.parent++) {
            TRY(transfer_task(&writer, "splitting", error));
        }
    }
    return STATUS_OK;
}

/* ---- Writing ---- */

/* Each import numbers its markers from another sequence, so that R8 notices the offsets of one
   import beside the state of another. */
static struct commit_marker first_marker(const struct changelog_writer *writer, const char *id,
                                         struct random *random)
{
    static const struct exported_task empty = {.watermark = INT64_MIN};
    const struct exported_task *task =
        writer->state == NULL ? &empty : &writer->state->tasks[writer->parent];
    struct commit_marker marker = {.application =
                                       writer->import->admin.program->config->application,
                                   .transactional_id = id,
                                   .sequence = random_below(random, UINT32_MAX),
                                   .stream_time = task->watermark,
                                   .watermarks = task->watermarks,
                                   .watermark_count = task->watermark_count};
    random_uuid(random, marker.incarnation);
    uint8_t *version = &marker.incarnation[INCARNATION_VERSION_BYTE];
    *version = (uint8_t)((*version & 0x0f) | INCARNATION_IMPORTED);
    return marker;
}

/* A broker may tell the partition count of the deleted topic for a moment. */
static enum status find_topic(struct changelog_writer *writer, struct error *error)
{
    int32_t count = 0;
    TRY(producer_topic(writer->producer, writer->changelog, &writer->topic, &count, error));
    return count == writer->task_count
               ? STATUS_OK
               : error_set(error, STATUS_REOPEN, ERROR_MISMATCH,
                           "changelog %s has %" PRId32 " partitions instead of %" PRId32,
                           writer->changelog, count, writer->task_count);
}

static enum status write_state(struct changelog_writer *writer, struct random *random,
                               struct error *error)
{
    ensure(writer->producer != NULL);
    struct import *import = writer->import;
    AUTO_FREE char *id =
        memory_format("%s" IMPORT_ID_SUFFIX, import->admin.program->config->application);
    int64_t *sequences =
        manifest_allocate(&import->manifest, (size_t)writer->task_count, sizeof *sequences);
    import->sequences[writer->sub_topology] = sequences;
    writer->heirs = memory_allocate((size_t)writer->task_count * sizeof *writer->heirs);
    TRY_PATIENTLY(&import->admin, find_topic(writer, error));
    for (; writer->parent < writer->parent_count; writer->parent++) {
        writer->wall_ms = clock_wall_ms(import->admin.clock);
        FOR_EACH_HEIR(partition, writer)
        {
            writer->heirs[partition].marker = first_marker(writer, id, random);
            TRY(writer->is_kept ? delete_old_keys(writer, partition, error) : STATUS_OK);
        }
        TRY(writer->state == NULL ? STATUS_OK : transfer_task(writer, "importing", error));
        TRY(commit_batch(writer, true, error));
        FOR_EACH_HEIR(partition, writer)
        {
            sequences[partition] = (int64_t)writer->heirs[partition].marker.sequence;
        }
    }
    return STATUS_OK;
}

enum status changelogs_write(struct import *import, struct producer *producer, struct error *error)
{
    ensure(import->step == IMPORT_RENEWED);
    uint32_t count = import->admin.program->graph->sub_topology_count;
    struct random random;
    random_init(&random, import->options.seed);
    import->sequences =
        (int64_t **)manifest_allocate(&import->manifest, count, sizeof *import->sequences);
    for (uint32_t s = 0; s < count; s++) {
        AUTO(changelog_writer_finish)
        struct changelog_writer writer = writer_of(import, s, producer);
        TRY(writer.state == NULL && !writer.is_kept ? STATUS_OK
                                                    : write_state(&writer, &random, error));
    }
    return STATUS_OK;
}
