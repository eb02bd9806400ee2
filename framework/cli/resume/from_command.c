/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/resume/from_command.h"

#include "cli/resume/child.h"
#include "cli/stop.h"

#include <inttypes.h>

enum { PAUSE_MS = 5, IDLE_MS = 100, POSITION_MOST = 4096, KIB = 1 << 10, MIB = 1 << 20 };

#define OUTPUT_NAME "the command's output"

struct command_input {
    struct loader *loader;
    struct child *child;
    struct reader *reader;
    const char *key;
    uint64_t uncovered_count, uncovered_size; /* of the lines since the last position */
    bool stopped;
};

static char *position_key(const struct loader *loader)
{
    return memory_format("%s command", loader_target(loader)->name);
}

const char *from_command_position(const struct loader *loader)
{
    char *key = position_key(loader);
    const json_t *stored = json_object_get(loader_positions(loader), key);
    free(key);
    const char *text = json_string_value(json_object_get(stored, "position"));
    return text == NULL ? "" : text;
}

static enum status commit(struct command_input *input, struct error *error)
{
    if (loader_has_marks(input->loader)) {
        TRY(loader_commit(input->loader, error));
        child_acknowledge(input->child, from_command_position(input->loader));
    }
    return STATUS_OK;
}

/* Takes a line that is not a record. If it names no position either, the reader's error stands. */
static enum status take_position(struct command_input *input, uint64_t line, struct error *error)
{
    struct bytes text = reader_text(input->reader);
    json_t *object =
        json_loadb(text.data, text.size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
    const json_t *position = json_object_get(object, "position");
    size_t size = json_string_length(position);
    if (json_object_size(object) == 1 && size > 0 && size <= POSITION_MOST &&
        strcspn(json_string_value(position), "\r\n") == size) {
        loader_mark(input->loader, input->key, object);
        input->uncovered_count = 0;
        input->uncovered_size = 0;
        return STATUS_OK;
    }
    if (position != NULL) {
        (void)line_error(error, line,
                         "expected {\"position\": \"TEXT\"} alone, with a text of 1 byte to %d KiB "
                         "that has no line break or NUL",
                         POSITION_MOST / KIB);
    }
    json_decref(object);
    return error_prefix(error, OUTPUT_NAME);
}

static enum status too_large(int64_t most, struct error *error)
{
    const char *unit = "bytes";
    if (most % KIB == 0) {
        unit = most % MIB == 0 ? "MiB" : "KiB";
        most /= most % MIB == 0 ? MIB : KIB;
    }
    return error_set(error, STATUS_FATAL, ERROR_TOO_LARGE,
                     "%" PRId64
                     " %s came without a position; print one more often, or raise commit.size",
                     most, unit);
}

/* STATUS_RETRY: the output pauses. STATUS_NOT_FOUND: it has ended. */
static enum status take_line(struct command_input *input, struct error *error)
{
    struct record_input record;
    uint64_t line = 0;
    int timeout_ms = loader_has_marks(input->loader) ? PAUSE_MS : IDLE_MS;
    enum status status = reader_next(input->reader, timeout_ms, &record, &line, error);
    if (status != STATUS_OK) {
        return status == STATUS_BAD_RECORD ? take_position(input, line, error) : status;
    }
    int64_t most = loader_target(input->loader)->config->commit.size;
    input->uncovered_count++;
    input->uncovered_size += reader_text(input->reader).size;
    if (input->uncovered_size > (uint64_t)most) {
        return too_large(most, error);
    }
    status = loader_add(input->loader, record, OUTPUT_NAME, line, error);
    return status == STATUS_OK ? status : (error->status = STATUS_FATAL);
}

static enum status take_lines(struct command_input *input, struct error *error)
{
    int64_t looked_ms = 0;
    bool exited = false;
    while (!input->stopped) {
        enum status status = take_line(input, error);
        bool paused = status == STATUS_RETRY;
        /* A process that the command has left in the background may keep the pipe open. */
        if (status == STATUS_NOT_FOUND || (paused && exited)) {
            break;
        }
        if (status != STATUS_OK && !paused) {
            struct error cause = *error;
            TRY(commit(input, error));
            *error = cause;
            return status;
        }
        TRY(paused || loader_is_due(input->loader) ? commit(input, error) : STATUS_OK);
        int64_t now_ms = clock_system_ms();
        if (now_ms - looked_ms >= IDLE_MS) {
            looked_ms = now_ms;
            TRY(loader_check_successor(input->loader, error));
            child_flush(input->child, false);
            exited = child_has_ended(input->child, 0);
            input->stopped = stop_asked();
        }
    }
    return commit(input, error);
}

static enum status await_exit(struct command_input *input, struct error *error)
{
    for (bool ended = false; !ended && !input->stopped;) {
        child_flush(input->child, true);
        ended = child_has_ended(input->child, IDLE_MS);
        input->stopped = stop_asked(); /* systemd signals the command and Leat together. */
    }
    return input->stopped ? STATUS_OK : child_outcome(input->child, error);
}

static enum status load(struct command_input *input, struct error *error)
{
    enum status status = take_lines(input, error);
    /* If the command died within a line, its exit code says more than the broken line does. */
    if (status == STATUS_OK ||
        (status == STATUS_BAD_RECORD && reader_lacks_newline(input->reader))) {
        TRY(await_exit(input, error));
        status = input->stopped ? STATUS_OK : status;
    }
    if (status == STATUS_OK && !input->stopped && input->uncovered_count > 0) {
        return error_set(error, STATUS_FATAL, ERROR_OTHER,
                         "the command ended with code 0, but left %" PRIu64
                         " record%s without a position; print one after the last record",
                         input->uncovered_count, input->uncovered_count == 1 ? "" : "s");
    }
    return status;
}

enum status from_command(struct loader *loader, const char *command,
                         const struct reader_options *reading, struct error *error)
{
    char *key = position_key(loader);
    struct command_input input = {.loader = loader, .key = key};
    enum status status = child_open(command, from_command_position(loader), &input.child, error);
    if (status == STATUS_OK) {
        struct reader_options options = *reading;
        options.name = OUTPUT_NAME;
        options.format = RECORD_JSON;
        options.stream.size = UINT64_MAX;
        options.stream.copy = -1;
        input.reader = reader_open(child_output(input.child), &options);
        status = load(&input, error);
        reader_close(input.reader);
    }
    child_close(input.child);
    free(key);
    return status;
}
