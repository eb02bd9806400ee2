/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/resume_positions.h"

#include "admin/position_topic.h"
#include "base/log.h"
#include "base/text.h"

#include <string.h>

/* The count ends here, so that a long backlog does not hold up the export. */
enum { BACKLOG_LIMIT = 100000 };

static char *topic_of(const struct admin *admin, const char *name)
{
    return memory_format("%s-%s" POSITION_TOPIC_SUFFIX, admin->program->config->application, name);
}

/* ---- Export ---- */

static enum status write_file(struct export *export, const char *name, json_t *positions,
                              struct error *error)
{
    struct manifest *manifest = &export->manifest;
    struct exported_positions *exported = &manifest->positions[manifest->positions_count++];
    AUTO_FREE char *file = memory_format("%s.positions", name);
    AUTO(entry_writer_finish) struct entry_writer writer = {0};
    *exported = (struct exported_positions){name, {manifest_keep(manifest, file)}};
    TRY(entry_writer_open(&writer, export->directory, &exported->file, error));
    for (void *at = json_object_iter(positions); at != NULL;
         at = json_object_iter_next(positions, at)) {
        AUTO_FREE char *value = json_dumps(json_object_iter_value(at), JSON_COMPACT);
        const struct bytes key = {json_object_iter_key(at), json_object_iter_key_len(at)};
        TRY(entry_writer_add(&writer, (struct bytes){0}, key, bytes_of(value), error));
    }
    return entry_writer_commit(&writer, error);
}

/* The key of a position begins with its topic and a space. */
static bool has_position(json_t *positions, const char *topic)
{
    size_t size = strlen(topic);
    for (void *at = json_object_iter(positions); at != NULL;
         at = json_object_iter_next(positions, at)) {
        const char *key = json_object_iter_key(at);
        if (strncmp(key, topic, size) == 0 && key[size] == ' ') {
            return true;
        }
    }
    return false;
}

static enum status count_record(void *self, const struct broker_record *record, struct error *error)
{
    struct exported_input *input = self;
    (void)record;
    (void)error;
    return ++input->backlog < BACKLOG_LIMIT ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status count_backlog(const struct export *export, struct exported_input *input,
                                 struct error *error)
{
    const struct log_visitor visitor = {"counting", count_record, input, .is_passive = true};
    input->backlog = 0;
    for (int32_t p = 0; p < input->partition_count && input->backlog < BACKLOG_LIMIT; p++) {
        const struct broker_position from = {input->topic, p, input->offsets[p].offset};
        TRY(admin_read_log(&export->admin, export->reader, from, visitor, error));
    }
    return STATUS_OK;
}

/* A topic of another use may have such a name too. It is not compacted, or has no owner. */
static enum status export_name(struct export *export, const char *name, struct error *error)
{
    const struct admin *admin = &export->admin;
    AUTO_FREE char *topic = topic_of(admin, name);
    struct broker_topic found = {0};
    TRY_PATIENTLY(admin, broker_topic_get(admin->broker, topic, &found, error));
    for (uint32_t t = 0; t < admin->program->graph->topic_count; t++) {
        found.deleted |= strcmp(admin->program->graph->topics[t].name, topic) == 0;
    }
    if (found.deleted) {
        return STATUS_OK;
    }
    json_auto_t *positions = json_object();
    int64_t patience_ms = admin->program->config->broker.transaction_timeout_ms + ADMIN_PATIENCE_MS;
    if (position_topic_read(admin->broker, topic, patience_ms, positions, error) != STATUS_OK) {
        return error->code == ERROR_CORRUPT ? STATUS_OK : error->status;
    }
    if (json_object_get(positions, POSITION_OWNER_KEY) == NULL) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < export->manifest.input_count; i++) {
        struct exported_input *input = &export->manifest.inputs[i];
        TRY(has_position(positions, input->topic) ? count_backlog(export, input, error)
                                                  : STATUS_OK);
    }
    return write_file(export, name, positions, error);
}

enum status resume_positions_export(struct export *export, struct error *error)
{
    struct manifest *manifest = &export->manifest;
    const char **names = NULL;
    size_t count = 0;
    TRY(admin_list_topics(&export->admin, POSITION_TOPIC_SUFFIX, &manifest->arena, &names, &count,
                          error));
    manifest->positions = manifest_allocate(manifest, count, sizeof *manifest->positions);
    for (size_t i = 0; i < count; i++) {
        enum status status = export_name(export, names[i], error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
    }
    return STATUS_OK;
}

/* ---- Import ---- */

struct sender {
    struct producer *producer;
    uint32_t topic;
};

static enum status send_position(void *self, struct bytes key, struct bytes value,
                                 struct error *error)
{
    const struct sender *sender = self;
    const struct broker_output output = {
        .topic = sender->topic, .key = key, .value = value, .timestamp_ms = BROKER_NO_TIMESTAMP};
    return producer_send(sender->producer, &output, error);
}

static enum status import_name(const struct admin *admin, const struct exported_positions *exported,
                               const char *directory, struct producer *producer,
                               struct error *error)
{
    AUTO_FREE char *topic = topic_of(admin, exported->name);
    json_auto_t *present = json_object();
    struct sender sender = {producer};
    int32_t partition_count = 0;
    TRY_PATIENTLY(admin,
                  position_topic_prepare(admin->program->config, admin->broker, topic, error));
    TRY_PATIENTLY(admin,
                  position_topic_read(admin->broker, topic, ADMIN_PATIENCE_MS, present, error));
    if (json_object_size(present) > 0) {
        return STATUS_OK;
    }
    TRY_PATIENTLY(admin, producer_topic(producer, topic, &sender.topic, &partition_count, error));
    TRY(producer_begin(producer, error));
    TRY(entry_file_read(admin, directory, &exported->file,
                        (struct entry_visitor){"importing", send_position, &sender}, error));
    return admin_commit(admin, producer, error);
}

enum status resume_positions_import(const struct admin *admin, const struct manifest *manifest,
                                    const char *directory, struct producer *producer,
                                    struct error *error)
{
    for (size_t i = 0; i < manifest->positions_count; i++) {
        TRY(import_name(admin, &manifest->positions[i], directory, producer, error));
    }
    return STATUS_OK;
}

enum status resume_positions_check_backlog(const struct admin *admin,
                                           const struct exported_input *exported, const char *topic,
                                           int64_t offset_sum, struct error *error)
{
    int64_t end_sum = 0;
    if (exported == NULL || exported->backlog <= 0) {
        return STATUS_OK;
    }
    TRY(admin_sum_ends(admin, topic, &end_sum, error));
    if (offset_sum >= 0 && end_sum - offset_sum >= exported->backlog) {
        return STATUS_OK;
    }
    AUTO(buffer_finish) struct buffer count = {0};
    buffer_append_text(&count, exported->backlog >= BACKLOG_LIMIT ? "at least " : "");
    text_print_count(&count, exported->backlog);
    log_warn("import",
             "the exported job had not read %s of the records in topic %s, and produce --resume "
             "goes on after them. They are lost unless they are copied to this broker. Export "
             "again after run --until-end, or load all input into a new job without an import",
             buffer_text(&count), exported->topic);
    return STATUS_OK;
}
