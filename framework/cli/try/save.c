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

enum status save_add_step(struct external_sort *steps, const struct graph_topic *topic,
                          int64_t time_ms, const leat_record *record, struct error *error)
{
    uint8_t key[2 + sizeof(uint64_t)] = {!topic->first};
    put_u64(key + 1, (uint64_t)time_ms);
    key[sizeof key - 1] = !topic->wins_ties;
    AUTO(buffer_finish) struct buffer line = {0};
    buffer_append_text(&line, "{\"to\":");
    text_print_json(&line, bytes_of(record->topic));
    buffer_append_text(&line, ",");
    text_print_field(&line, "key", (struct bytes){record->key.data, record->key.size});
    buffer_append_text(&line, ",");
    append_value(&line, (struct bytes){record->value.data, record->value.size});
    buffer_append_text(&line, ",");
    record_print_time(record->timestamp_ms, &line);
    if (record->header_count > 0) {
        buffer_append_text(&line, ",");
        record_print_headers(record->headers, record->header_count, &line);
    }
    buffer_append_text(&line, "}\n");
    return external_sort_add(steps, (struct bytes){key, sizeof key},
                             (struct bytes){line.data, line.size}, error);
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
    TRY(config_parse_again_for_try(program->config, TRY_MODE_CASE, &config, error));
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
