/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command produce: writes the records of files or of stdin to a topic. Knows the broker only by
 * broker.h.
 *
 * Named files are read twice: the first pass checks all of them, so an error in the last line
 * leaves the topic untouched. Stdin is written as it comes, and what was read is acknowledged
 * whenever no more input waits. With --transactional, stdin gets the first pass too, because an
 * open transaction must not wait for its input. With --sort there is one pass, which checks the
 * records and sorts them on disk. With --resume, the files in resume/ do the work.
 */
#include "base/random.h"
#include "base/wording.h"
#include "cli/cli.h"
#include "cli/progress_bar.h"
#include "cli/resume/resume.h"
#include "cli/stop.h"
#include "cli/topics/input_options.h"
#include "cli/topics/produce_input.h"
#include "cli/topics/produce_target.h"
#include "cli/topics/time_sort.h"
#include "cli/topics/topic_format.h"
#include "topology/patterns.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    QUIET_MS = 5,
    WAIT_MS = 100,
    STOP_EVERY = 4096,
    LINE_BITS = 40,  /* of the origin of a sorted record; its input has the others */
    FIRST_INPUT = 2, /* among the arguments */
};

static const struct option_spec options[] = {
    INPUT_FORMAT_OPTION,
    {"key", "FIELD", "take the key from this field of the value, as in id or user.id", NULL},
    INPUT_LAYOUT_OPTIONS,
    {"raw", NULL,
     "keep all bytes of a line (byte order marks, carriage returns, blank lines), and do not apply "
     "the topic's format",
     NULL},
    {"partitioner", "HASH", "how a key chooses its partition", "murmur2,crc32,fnv1a"},
    {"sort", NULL, "sort all records by the timestamp of the topic's source first", NULL},
    {"transactional", NULL, "all records or none", NULL},
    {"resume", "NAME", "write each record once: go on where the last call with this name ended",
     NULL},
    {"command", "COMMAND", "with --resume: read records and positions from this shell command",
     NULL},
    {"finished", NULL, "with --resume: nothing writes the files, so a last line needs no newline",
     NULL},
    {0}};

struct input {
    const char *path; /* NULL = stdin, which the command line does not name */
    struct produce_input *passes;
    bool csv;
};

struct produce {
    struct produce_target target;
    const char *resume, *command; /* NULL without these options */
    bool transactional, has_timestamps;
    struct input *inputs;
    struct reader_options *readings; /* of each input */
    size_t input_count;
    uint64_t sent, acknowledged;
    struct time_sort *sort; /* NULL without --sort, as is the next */
    struct topic_format *decoder;
};

/* ---- Options ---- */

static int parse_reading(const struct command_line *line, struct input_options *reading)
{
    struct reader_options *shared = &reading->shared;
    int code = command_record_format(line, &shared->format, &shared->key_separator);
    if (code != EXIT_DONE) {
        return code;
    }
    shared->key_field = command_option(line, "key");
    shared->is_finished = command_flag(line, "finished");
    shared->stream.raw = command_flag(line, "raw");
    reading->by_ending =
        command_option(line, "format") == NULL && !command_json(line) && !shared->stream.raw;
    if (shared->key_field != NULL && *shared->key_field == 0) {
        return command_usage(line, "--key is empty");
    }
    return input_options_parse(line, reading);
}

static int parse_options(const struct command_line *line, struct produce *produce)
{
    struct input_options reading = {0};
    int code = parse_reading(line, &reading);
    if (code != EXIT_DONE) {
        return code;
    }
    produce->target.name = command_argument(line, 1);
    produce->resume = command_option(line, "resume");
    produce->command = command_option(line, "command");
    produce->transactional = command_flag(line, "transactional");
    produce->target.partitioner = (enum leat_partitioner)command_choice(line, "partitioner");
    produce->has_timestamps = reading.shared.format == RECORD_JSON;
    size_t named = command_argument_count(line) - FIRST_INPUT;
    produce->input_count = named > 0 ? named : 1;
    produce->inputs = memory_allocate(produce->input_count * sizeof *produce->inputs);
    produce->readings = memory_allocate(produce->input_count * sizeof *produce->readings);
    for (size_t i = 0; i < produce->input_count; i++) {
        const char *path = command_argument(line, FIRST_INPUT + i);
        const struct reader_options own = input_options_for(&reading, path);
        produce->readings[i] = own;
        produce->inputs[i] =
            (struct input){path, produce_input_create(path, &own), own.format == RECORD_CSV};
    }
    return input_options_check_use(line, &reading);
}

/* The source that reads the topic says where the time of a record is. */
static enum status begin_sort(struct produce *produce, struct error *error)
{
    static const struct config_source own_timestamps;
    const struct config *config = produce->target.config;
    const struct config_source *source = &own_timestamps;
    for (size_t i = 0; i < config->source_count; i++) {
        if (patterns_source_reads(config, &config->sources[i], produce->target.name)) {
            source = &config->sources[i];
        }
    }
    if (source->timestamp == NULL && !produce->has_timestamps) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "--sort needs a source of topic %s with %s in %s, or records with a "
                         "timestamp_ms in --format json",
                         produce->target.name, wording_either("\"timestamp\"", "a WATERMARK"),
                         config->file);
    }
    /* Even the bytes of --raw must be decoded for their time. */
    produce->decoder = topic_format_create(config, produce->target.name);
    produce->sort = time_sort_create(source, produce->decoder, TIME_SORTED);
    return STATUS_OK;
}

/* ---- Records ---- */

static enum status send_record(struct produce *produce, const struct record_input *record,
                               uint64_t origin, struct error *error)
{
    TRY(produce_target_send(&produce->target, record, origin, error));
    produce->sent++;
    return STATUS_OK;
}

static enum status take_record(struct produce *produce, enum pass pass, struct spooled_record *read,
                               struct error *error)
{
    struct record_input *record = &read->record;
    TRY(produce_target_encode(&produce->target, record, error));
    if (pass == PASS_WRITE) {
        return send_record(produce, record, read->line, error);
    }
    /* In a transaction the broker decides, because its refusal aborts all records. */
    TRY(produce->transactional ? STATUS_OK : produce_target_check(&produce->target, record, error));
    return produce->sort == NULL ? STATUS_OK : time_sort_add(produce->sort, read, error);
}

static const char *name_of(const struct input *input)
{
    return input->path == NULL ? "stdin" : input->path;
}

/* Unless the records are sorted, the caller knows their input. */
static enum status blame(const struct produce *produce, uint64_t origin, struct error *error)
{
    (void)error_prefix(error, "line %" PRIu64, origin & ((UINT64_C(1) << LINE_BITS) - 1));
    return produce->sort == NULL
               ? error->status
               : error_prefix(error, "%s", name_of(&produce->inputs[origin >> LINE_BITS]));
}

/* Waits until everything sent is acknowledged. */
static enum status acknowledge(struct produce *produce, struct error *error)
{
    ensure(produce->acknowledged <= produce->sent);
    enum status status = STATUS_OK;
    uint64_t origin = 0;
    if (produce->acknowledged == produce->sent) {
        return STATUS_OK;
    }
    PATIENTLY(&produce->target, status,
              producer_flush(produce->target.producer, produce->target.patience_ms, error));
    if (status == STATUS_BAD_RECORD && producer_refused(produce->target.producer, &origin, error)) {
        return blame(produce, origin, error);
    }
    produce->acknowledged = status == STATUS_OK ? produce->sent : produce->acknowledged;
    return status;
}

/* ---- Passes ---- */

static bool is_checked(const struct produce *produce)
{
    return produce->transactional || produce->sort != NULL || produce->inputs[0].path != NULL;
}

/* A signal is the usual end of stdin that is written as it comes. Any other input is incomplete. */
static enum status stopped(const struct produce *produce, struct error *error)
{
    if (!is_checked(produce)) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_STOPPED, "stopped before the end%s",
                     produce->transactional || produce->sent == 0 ? ": nothing was written" : "");
}

static enum status take_records(struct produce *produce, enum pass pass, const struct input *input,
                                struct reader *reader, struct error *error)
{
    for (uint64_t count = 0;; count++) {
        if (count % STOP_EVERY == 0 && stop_asked()) {
            return stopped(produce, error);
        }
        if (count % STOP_EVERY == 0) {
            produce_input_show(input->passes, pass == PASS_WRITE ? "writing" : "reading");
        }
        struct spooled_record read = {.input = (uint32_t)(input - produce->inputs)};
        int timeout_ms = produce->acknowledged == produce->sent ? WAIT_MS : QUIET_MS;
        enum status status = reader_next(reader, timeout_ms, &read.record, &read.line, error);
        if (status == STATUS_NOT_FOUND) {
            return STATUS_OK;
        }
        if (status == STATUS_FATAL && input->path == NULL) {
            return error_prefix(error, "stdin");
        }
        if (status == STATUS_RETRY) {
            /* Nobody types now: what was typed should be in the topic. */
            count = UINT64_MAX;
            status = acknowledge(produce, error);
        } else if (status == STATUS_OK &&
                   !produce_target_skips_header(&produce->target, &read.record, read.line,
                                                pass == PASS_CHECK ? NULL : name_of(input))) {
            status = take_record(produce, pass, &read, error);
            if (status == STATUS_BAD_RECORD) {
                return error_prefix(error, "line %" PRIu64, read.line);
            }
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
}

/* Each input is acknowledged at its end, so a line that the broker refuses is one of this input. */
static enum status read_input(struct produce *produce, enum pass pass, const struct input *input,
                              struct error *error)
{
    struct reader *reader = NULL;
    struct cell_types types = {0};
    if (input->csv && produce->target.format != NULL &&
        topic_format_take_cells(produce->target.format, &types, error) != STATUS_OK) {
        return error->status;
    }
    TRY(pass == PASS_WRITE ? STATUS_OK : produce_input_survey(input->passes, types, error));
    enum status status = produce_input_begin(input->passes, pass, types, &reader, error);
    if (status == STATUS_OK) {
        status = take_records(produce, pass, input, reader, error);
    }
    produce_input_end(input->passes);
    if (status == STATUS_OK) {
        return acknowledge(produce, error);
    }
    if (!produce->transactional) {
        struct error late; /* What was read before the bad line is not lost. */
        (void)acknowledge(produce, &late);
    }
    return status;
}

static enum status read_inputs(struct produce *produce, enum pass pass, struct error *error)
{
    for (size_t i = 0; i < produce->input_count; i++) {
        const struct input *input = &produce->inputs[i];
        enum status status = read_input(produce, pass, input, error);
        if (status != STATUS_OK) {
            return input->path == NULL ? status : error_prefix(error, "%s", input->path);
        }
    }
    return STATUS_OK;
}

static enum status write_sorted(struct produce *produce, struct error *error)
{
    struct spooled_record next;
    enum status status = STATUS_OK;
    while ((status = time_sort_next(produce->sort, &next, error)) == STATUS_OK) {
        if (produce->sent % STOP_EVERY == 0) {
            progress_bar_show("writing", produce->target.name, produce->sent,
                              time_sort_count(produce->sort));
            TRY(stop_asked() ? stopped(produce, error) : STATUS_OK);
        }
        uint64_t origin = (uint64_t)next.input << LINE_BITS | next.line;
        status = send_record(produce, &next.record, origin, error);
        TRY(status == STATUS_BAD_RECORD ? blame(produce, origin, error) : status);
    }
    return status == STATUS_NOT_FOUND ? acknowledge(produce, error) : status;
}

static enum status write_records(struct produce *produce, struct error *error)
{
    if (produce->sort == NULL) {
        return read_inputs(produce, PASS_WRITE, error);
    }
    const char *name = produce->input_count == 1 ? name_of(produce->inputs) : produce->target.name;
    /* Only the plan knows whether the WATERMARK of a job in SQL is enough. */
    int64_t tolerated_ms = produce->target.config->sql != NULL ? INT64_MAX : 0;
    TRY(time_sort_end(produce->sort, "produce", name, tolerated_ms, error));
    enum status status = write_sorted(produce, error);
    if (status != STATUS_OK && !produce->transactional) {
        struct error late; /* The count of what was written must be right. */
        (void)acknowledge(produce, &late);
    }
    return status;
}

static enum status write_transaction(struct produce *produce, struct error *error)
{
    TRY(producer_begin(produce->target.producer, error));
    enum status status = write_records(produce, error);
    if (status != STATUS_OK) {
        enum status aborted = STATUS_OK;
        struct error ignored; /* what matters is why */
        PATIENTLY(&produce->target, aborted,
                  producer_abort(produce->target.producer, WAIT_MS, &ignored));
        return status;
    }
    PATIENTLY(&produce->target, status,
              producer_commit(produce->target.producer, produce->target.patience_ms, error));
    if (status == STATUS_RETRY) {
        (void)error_prefix(error, "whether the records were written is not known");
    }
    return status;
}

static enum status produce_run(struct produce *produce, struct error *error)
{
    TRY(produce_target_find(&produce->target, error));
    if (produce->resume != NULL) {
        return resume_run(&produce->target, produce->resume, produce->command, produce->readings,
                          produce->input_count, error);
    }
    enum pass first = produce->sort == NULL ? PASS_CHECK : PASS_ONLY;
    enum status status = is_checked(produce) ? read_inputs(produce, first, error) : STATUS_OK;
    if (status != STATUS_OK && error->code != ERROR_STOPPED) {
        struct error cause = *error;
        return error_set(error, status, cause.code, "%s (nothing was written)", cause.text);
    }
    if (status != STATUS_OK) {
        return status;
    }
    /* An id of its own: two of these commands must not fence each other. */
    char id[64];
    (void)snprintf(id, sizeof id, "topology-produce-%016" PRIx64, random_system_seed());
    TRY(produce_target_open(&produce->target, produce->transactional ? id : NULL, error));
    return produce->transactional ? write_transaction(produce, error)
                                  : write_records(produce, error);
}

static int produce_with(const struct command_line *line, struct produce *produce)
{
    struct error error = {0};
    struct config *config = NULL;
    enum status status = command_config(line, 0, &config, &error);
    if (status == STATUS_OK) {
        status = command_home_broker(config, SETTINGS_WRITE, &produce->target.broker, &error);
    }
    stop_prepare();
    if (status == STATUS_OK) {
        produce->target.patience_ms = config->broker.connect_timeout_ms;
        produce->target.config = config;
        produce->target.format =
            command_flag(line, "raw") ? NULL : topic_format_create(config, produce->target.name);
        status = command_flag(line, "sort") ? begin_sort(produce, &error) : STATUS_OK;
    }
    if (status == STATUS_OK && produce->inputs[0].path != NULL) {
        progress_bar_begin();
    }
    status = status == STATUS_OK ? produce_run(produce, &error) : status;
    progress_bar_erase();
    int code = status == STATUS_OK ? EXIT_DONE : command_failed(&error);
    if (status != STATUS_OK && !produce->transactional && produce->acknowledged > 0) {
        (void)fprintf(stderr, "topology: %" PRIu64 " records were written\n",
                      produce->acknowledged);
    }
    time_sort_destroy(produce->sort);
    topic_format_destroy(produce->decoder);
    topic_format_destroy(produce->target.format);
    produce_target_close(&produce->target);
    broker_close(produce->target.broker);
    config_destroy(config);
    return code;
}

static int run_produce(const struct command_line *line)
{
    struct produce produce = {0};
    int code = resume_check_usage(line, FIRST_INPUT);
    code = code == EXIT_DONE ? parse_options(line, &produce) : code;
    if (code == EXIT_DONE) {
        code = produce_with(line, &produce);
    }
    for (size_t i = 0; i < produce.input_count; i++) {
        produce_input_destroy(produce.inputs[i].passes);
    }
    free(produce.inputs);
    free(produce.readings);
    return code;
}

const struct command command_produce = {
    .name = "produce",
    .arguments = "FILE TOPIC [INPUT...]",
    .summary = "Writes the records of files, which may be gzipped, or of stdin to a topic.",
    .options = options,
    .argument_min = 2,
    .argument_max = SIZE_MAX,
    .run = run_produce,
};
