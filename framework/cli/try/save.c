/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/try/save.h"

#include "base/text.h"
#include "cli/json_text.h"
#include "cli/test/case_run.h"

/* A case takes a JSON value in its compact form, so any other stays a string. */
static void append_value(struct buffer *line, struct bytes value)
{
    AUTO(buffer_finish) struct buffer compact = {0};
    if (json_text_nested(value)) {
        text_compact_json(&compact, value);
    }
    if (compact.size > 0 && compact.size == value.size) {
        buffer_append_text(line, "\"value\":");
        buffer_append(line, value.data, value.size);
    } else {
        text_print_field(line, "value", value);
    }
}

static void append_step(struct buffer *line, const leat_record *record)
{
    buffer_append_text(line, "{\"to\":");
    text_print_json(line, bytes_of(record->topic));
    buffer_append_text(line, ",");
    text_print_field(line, "key", (struct bytes){record->key.data, record->key.size});
    buffer_append_text(line, ",");
    append_value(line, (struct bytes){record->value.data, record->value.size});
    buffer_append_text(line, ",");
    record_print_time(record->timestamp_ms, line);
    if (record->header_count > 0) {
        buffer_append_text(line, ",");
        record_print_headers(record->headers, record->header_count, line);
    }
    buffer_append_text(line, "}\n");
}

static enum status add_line(struct saved_topic *saved, int64_t time_ms, struct bytes line,
                            struct error *error)
{
    uint8_t key[2 + sizeof(uint64_t)] = {!saved->topic->first};
    saved->latest_ms = larger(saved->latest_ms, time_ms);
    put_u64(key + 1, (uint64_t)saved->latest_ms);
    key[sizeof key - 1] = !saved->topic->wins_ties;
    return external_sort_add(saved->steps, (struct bytes){key, sizeof key}, line, error);
}

/* Adds the lines that wait. A deletion is due no later than the next row, as in engine/merge.h. */
static enum status add_waiting(struct saved_topic *saved, int64_t row_ms, struct error *error)
{
    struct bytes_reader waiting = {saved->waiting.data, saved->waiting.size};
    saved->waiting.size = 0;
    while (waiting.left > 0) {
        int64_t time_ms = (int64_t)bytes_read_u64(&waiting);
        size_t size = bytes_read_u32(&waiting);
        TRY(add_line(saved, smaller(time_ms, row_ms),
                     (struct bytes){bytes_read(&waiting, size), size}, error));
    }
    return STATUS_OK;
}

enum status save_add_step(struct saved_topic *saved, int64_t time_ms, leat_record *record,
                          struct error *error)
{
    AUTO(buffer_finish) struct buffer line = {0};
    bool is_deletion = source_is_deletion(saved->source, record);
    if (is_deletion) {
        source_time_of_deletion(saved->source, &saved->last_deletion, record);
    }
    append_step(&line, record);
    if (time_ms >= 0) {
        TRY(add_waiting(saved, time_ms, error));
        return add_line(saved, time_ms, (struct bytes){line.data, line.size}, error);
    }
    uint8_t head[sizeof(uint64_t) + sizeof(uint32_t)];
    put_u64(head, (uint64_t)(is_deletion ? record->timestamp_ms : time_ms));
    put_u32(head + sizeof(uint64_t), (uint32_t)line.size);
    buffer_append(&saved->waiting, head, sizeof head);
    buffer_append(&saved->waiting, line.data, line.size);
    return STATUS_OK;
}

enum status save_end_topic(struct saved_topic *saved, struct error *error)
{
    return add_waiting(saved, INT64_MAX, error);
}

void saved_topic_finish(struct saved_topic *saved)
{
    buffer_finish(&saved->waiting);
}

static enum status write_steps(struct external_sort *steps, const char *path, struct error *error)
{
    AUTO(buffer_finish) struct buffer text = {0};
    struct bytes line;
    enum status status = STATUS_OK;
    while ((status = external_sort_next(steps, &line, error)) == STATUS_OK) {
        buffer_append(&text, line.data, line.size);
    }
    buffer_append_text(&text, "{\"close\":true}\n");
    return status == STATUS_NOT_FOUND ? case_write(path, &text, error) : status;
}

static enum status bless(struct case_run *run, const char *path, struct error *error)
{
    if (!run->driver->open) {
        *error = run->driver->error;
        return error->status;
    }
    TRY(case_check(run, error));
    case_run(run);
    return run->stopped ? error_set(error, STATUS_FATAL, ERROR_OPERATOR, "%s",
                                    leat_driver_error(run->driver))
                        : case_write(path, &run->blessed, error);
}

enum status save_case(struct external_sort *steps, const struct program *program,
                      const char *directory, const char *path, struct error *error)
{
    AUTO_FREE char *draft = memory_format("%s/case.jsonl", directory);
    AUTO(case_steps_finish) struct case_steps lines = {0};
    struct config *config = NULL;
    TRY(write_steps(steps, draft, error));
    TRY(case_steps_read(draft, &lines, error));
    TRY(config_parse_again(program->config, TRY_MODE_CASE, &config, error));
    ensure(setenv("TMPDIR", directory, 1) == 0); /* The driver puts its stores there. */
    struct case_run run = {.driver = driver_adopt(config, program->warnings),
                           .steps = &lines,
                           .bless = true,
                           .silent = true};
    enum status status = bless(&run, path, error);
    buffer_finish(&run.blessed);
    leat_driver_destroy(run.driver);
    return status;
}
