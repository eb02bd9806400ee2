/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/unread_records.h"

#include "admin/online_check.h"
#include "base/bounds.h"
#include "base/log.h"
#include "broker/pack.h"
#include "engine/offset_metadata.h"
#include "state/sorted_load.h"

#include <inttypes.h>

enum { PLACE_KEY_SIZE = 16, SORT_SIZE = 8 << 20, REPORT_RECORDS = 4096 };

struct unread_log {
    struct unread_records *all;
    struct exported_input *input;
    struct log_copy copy;
    int64_t last_offset; /* This is that of the last record that was copied, or -1. */
    struct record_place
        read; /* The reader is at this offset, and is done with so many records there. */
};

struct unread_records {
    struct export *export;
    struct sorted_load *load; /* The table of a record is the index of its log. */
    uint64_t record_count;
    struct buffer value;
    size_t count;
    struct unread_log logs[]; /* by input and partition */
};

bool record_place_decode(struct bytes key, struct record_place *place)
{
    const uint8_t *at = key.data;
    if (key.size != PLACE_KEY_SIZE) {
        return false;
    }
    *place =
        (struct record_place){(int32_t)get_u32(at), (int64_t)get_u64(at + 4), get_u32(at + 12)};
    return place->partition >= 0 && place->offset >= 0;
}

void unread_record_encode(const struct broker_record *record, struct buffer *value)
{
    value->size = 0;
    pack_append(value, &(struct broker_output){.key = record->key,
                                               .value = record->value,
                                               .headers = record->headers,
                                               .header_count = record->header_count,
                                               .timestamp_ms = record->timestamp_ms});
}

/* ---- Copying ---- */

static enum status keep_record(struct unread_log *log, const struct broker_record *record,
                               struct error *error)
{
    struct unread_records *all = log->all;
    uint8_t key[PLACE_KEY_SIZE];
    put_u32(key, (uint32_t)log->copy.log.partition);
    put_u64(key + 4, (uint64_t)record->offset);
    put_u32(key + 12, record->number);
    unread_record_encode(record, &all->value);
    log->last_offset = record->offset;
    all->record_count += 1;
    return sorted_load_add(all->load, (uint32_t)(log - all->logs), (struct bytes){key, sizeof key},
                           (struct bytes){all->value.data, all->value.size}, error);
}

static enum status take_record(void *self, const struct broker_record *record, struct error *error)
{
    struct unread_log *log = self;
    if (log->input->sink != NULL || !pack_is_one(record)) {
        return keep_record(log, record, error);
    }
    AUTO_FREE struct pack *pack = NULL;
    if (pack_open(record, &pack, error) != STATUS_OK) {
        return error_prefix(error, "topic %s partition %" PRId32 " offset %" PRId64,
                            log->input->topic, log->copy.log.partition, record->offset);
    }
    for (uint32_t i = 0; i < pack->count; i++) {
        TRY(keep_record(log, &pack->records[i], error));
    }
    return STATUS_OK;
}

struct unread_records *unread_records_create(struct export *export, struct log_copies *copies)
{
    const struct manifest *manifest = &export->manifest;
    size_t most = 0;
    for (size_t i = 0; i < manifest->input_count; i++) {
        most += (size_t)manifest->inputs[i].partition_count;
    }
    struct unread_records *unread = memory_allocate(sizeof *unread + most * sizeof *unread->logs);
    unread->export = export;
    unread->load = sorted_load_create(export->directory, SORT_SIZE);
    sorted_load_avoid_cache(unread->load);
    for (size_t i = 0; i < manifest->input_count; i++) {
        struct exported_input *input = &manifest->inputs[i];
        for (int32_t p = 0; input->is_internal && p < input->partition_count; p++) {
            struct unread_log *log = &unread->logs[unread->count++];
            *log = (struct unread_log){unread, input, {{input->topic, p}, take_record, log}, -1};
            log_copies_add(copies, &log->copy);
        }
    }
    return unread;
}

void unread_records_destroy(struct unread_records *unread)
{
    if (unread != NULL) {
        sorted_load_destroy(unread->load);
        buffer_finish(&unread->value);
        free(unread);
    }
}

void unread_records_skip_read(struct unread_records *unread)
{
    for (struct unread_log *log = unread->logs; log < unread->logs + unread->count; log++) {
        log_copy_skip_to(&log->copy, log->input->offsets[log->copy.log.partition].offset);
    }
}

/* ---- Where the readers are ---- */

/* `logs` are all partitions of the sink's topic. */
static enum status ask_database(const struct program *program, size_t sink, struct unread_log *logs,
                                struct error *error)
{
    const struct outlet_options options = online_check_sink_options(program, sink);
    struct outlet *database = NULL;
    enum status status = outlet_open(&options, &database, error);
    for (int32_t p = 0; p < logs->input->partition_count && status == STATUS_OK; p++) {
        leat_position position = {.topic = logs->input->topic, .partition = p, .offset = -1};
        status = outlet_position(database, &position, error);
        logs[p].read.offset =
            larger(logs[p].read.offset, status == STATUS_OK ? position.offset : -1);
    }
    outlet_close(database);
    return status;
}

/* The group of a sink is up to a second behind its database (W8). A database that is down must not
   prevent a backup. */
static void take_database_positions(const struct program *program, struct unread_log *logs)
{
    const struct config_sink *sinks = program->config->sinks;
    size_t sink = 0;
    struct error error;
    while (strcmp(sinks[sink].name, logs->input->sink) != 0) {
        sink++;
    }
    if (outlet_keeps_positions(program_outlet(program, sink), sinks[sink].delivery) &&
        ask_database(program, sink, logs, &error) != STATUS_OK) {
        log_warn("export",
                 "the database of sink \"%s\" does not tell its position, so the export may hold "
                 "records that the sink wrote in its last second: %s",
                 sinks[sink].name, error.text);
    }
}

/* Sets `read` for all partitions of one topic. */
static enum status find_reader(const struct program *program, struct unread_log *logs,
                               struct error *error)
{
    const struct exported_input *input = logs->input;
    bool has_unread = false;
    for (int32_t p = 0; p < input->partition_count; p++) {
        const struct exported_offset *offset = &input->offsets[p];
        logs[p].read = (struct record_place){
            p, offset->offset, (uint32_t)metadata_find(offset->metadata, METADATA_DONE, 0, 0)};
        has_unread = has_unread || logs[p].last_offset >= larger(offset->offset, 0);
    }
    if (has_unread && input->sink != NULL) {
        take_database_positions(program, logs);
    }
    for (int32_t p = 0; p < input->partition_count; p++) {
        if (logs[p].read.offset >= 0 && logs[p].read.offset < logs[p].copy.first) {
            return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                             "the unread records of topic %s partition %" PRId32
                             " from offset %" PRId64 " on are deleted, or their reader has "
                             "gone back; run the job, which says what to do, and export again",
                             input->topic, p, logs[p].read.offset);
        }
    }
    return STATUS_OK;
}

/* ---- Writing ---- */

static bool is_unread(const struct unread_log *log, struct bytes key)
{
    struct record_place place = {0};
    ensure(record_place_decode(key, &place));
    bool is_done = place.number > 0 && place.number <= log->read.number;
    return place.offset > log->read.offset || (place.offset == log->read.offset && !is_done);
}

/* Ends the file that is open, unless it is that of the input. */
static enum status open_file(struct export *export, struct exported_input *input,
                             struct entry_writer *writer, struct error *error)
{
    if (writer->file == &input->unread) {
        return STATUS_OK;
    }
    TRY(writer->file == NULL ? STATUS_OK : entry_writer_commit(writer, error));
    entry_writer_finish(writer);
    AUTO_FREE char *name = memory_format("%s.records", input->node);
    input->unread.name = manifest_keep(&export->manifest, name);
    return entry_writer_open(writer, export->directory, &input->unread, error);
}

enum status unread_records_write(struct unread_records *unread, struct error *error)
{
    const struct admin *admin = &unread->export->admin;
    for (size_t i = 0; i < unread->count; i += (size_t)unread->logs[i].input->partition_count) {
        TRY(find_reader(admin->program, &unread->logs[i], error));
    }
    AUTO(entry_writer_finish) struct entry_writer writer = {0};
    for (uint64_t done = 1; done <= unread->record_count; done++) {
        uint32_t index = 0;
        struct bytes key;
        struct bytes value;
        TRY(sorted_load_next(unread->load, &index, &key, &value, error));
        if (is_unread(&unread->logs[index], key)) {
            TRY(open_file(unread->export, unread->logs[index].input, &writer, error));
            TRY(entry_writer_add(&writer, (struct bytes){0}, key, value, error));
        }
        if (done % REPORT_RECORDS == 0) {
            TRY(admin_report(admin, "writing", "unread records", done, unread->record_count,
                             error));
        }
    }
    return writer.file == NULL ? STATUS_OK : entry_writer_commit(&writer, error);
}
