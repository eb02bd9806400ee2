/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command produce: writes the records of files or of stdin to a topic. Knows the broker only by
 * broker.h.
 *
 * Named files are read twice: the first pass checks all of them, so an error in the last line
 * leaves the topic untouched. Stdin is written as it comes, and what was read is acknowledged
 * whenever no more input waits. With --transactional, stdin gets the first pass too, because an
 * open transaction must not wait for its input. With --sort there is one pass, which checks the
 * records and sorts them on disk.
 */
#include "admin/topics.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "cli/cli.h"
#include "cli/input_options.h"
#include "cli/produce_input.h"
#include "cli/progress.h"
#include "cli/stop.h"
#include "cli/time_sort.h"
#include "cli/topic_format.h"
#include "record/partitioner.h"
#include "topology/patterns.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    QUIET_MS = 5,
    WAIT_MS = 100,
    STOP_EVERY = 4096,
    LINE_BITS = 40,  /* of the origin of a sorted record; its input has the others */
    FIRST_INPUT = 2, /* among the arguments */
    /* The most that either broker adds to a record that is alone in its batch, and to a header. */
    RECORD_OVERHEAD = 96,
    HEADER_OVERHEAD = 12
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
    {0}};

struct input {
    const char *path; /* NULL = stdin, which the command line does not name */
    struct produce_input *passes;
    bool csv;
};

struct produce {
    const char *topic_name;
    bool transactional, has_timestamps;
    enum leat_partitioner partitioner;
    struct input *inputs;
    size_t input_count;
    int64_t patience_ms; /* for an answer of the broker */
    struct broker *broker;
    struct broker_topic facts;
    struct producer *producer;
    uint32_t topic;
    int32_t partitions, next_partition;
    uint64_t sent, acknowledged;
    const struct config *config;
    struct topic_format *format; /* NULL with --raw */
    struct time_sort *sort;      /* NULL without --sort, as is the next */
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
    produce->topic_name = command_argument(line, 1);
    produce->transactional = command_flag(line, "transactional");
    produce->partitioner = (enum leat_partitioner)command_choice(line, "partitioner");
    produce->has_timestamps = reading.shared.format == RECORD_JSON;
    size_t named = command_argument_count(line) - FIRST_INPUT;
    produce->input_count = named > 0 ? named : 1;
    produce->inputs = memory_allocate(produce->input_count * sizeof *produce->inputs);
    for (size_t i = 0; i < produce->input_count; i++) {
        const char *path = command_argument(line, FIRST_INPUT + i);
        const struct reader_options own = input_options_for(&reading, path);
        produce->inputs[i] =
            (struct input){path, produce_input_create(path, &own), own.format == RECORD_CSV};
    }
    return input_options_check_use(line, &reading);
}

/* The source that reads the topic says where the time of a record is. */
static enum status begin_sort(struct produce *produce, struct error *error)
{
    static const struct config_source own_timestamps;
    const struct config *config = produce->config;
    const struct config_source *source = &own_timestamps;
    for (size_t i = 0; i < config->source_count; i++) {
        if (patterns_source_reads(config, &config->sources[i], produce->topic_name)) {
            source = &config->sources[i];
        }
    }
    if (source->timestamp == NULL && !produce->has_timestamps) {
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                         "--sort needs a source of topic %s with \"timestamp\" in %s, or records "
                         "with a timestamp_ms in --format json",
                         produce->topic_name, config->file);
    }
    /* Even the bytes of --raw must be decoded for their time. */
    produce->decoder = topic_format_create(config, produce->topic_name);
    produce->sort = time_sort_create(source, produce->decoder, TIME_SORTED);
    return STATUS_OK;
}

/* ---- The topic ---- */

/* Repeats a call of the broker while it says "again". A call that may wait for another writer gets
 * all the patience at once: it tells after a second whom it waits for. */
#define PATIENTLY(produce, status, call)                                                           \
    do {                                                                                           \
        int64_t until = clock_monotonic_ms(clock_system()) + (produce)->patience_ms;               \
        do {                                                                                       \
            (status) = (call);                                                                     \
        } while ((status) == STATUS_RETRY && clock_monotonic_ms(clock_system()) < until);          \
    } while (0)

static enum status find_topic(struct produce *produce, struct error *error)
{
    enum status status =
        broker_topic_get(produce->broker, produce->topic_name, &produce->facts, error);
    if (status == STATUS_NOT_FOUND) {
        return topic_missing(produce->broker, produce->config, produce->topic_name, error);
    }
    produce->partitions = produce->facts.partition_count;
    return status;
}

static enum status open_producer(struct produce *produce, struct error *error)
{
    /* An id of its own: two of these commands must not fence each other. */
    char id[64];
    (void)snprintf(id, sizeof id, "topology-produce-%016" PRIx64, random_system_seed());
    enum status status = producer_open(produce->broker, produce->transactional ? id : NULL,
                                       &produce->producer, error);
    if (status != STATUS_OK) {
        return status;
    }
    PATIENTLY(produce, status, producer_ready(produce->producer, WAIT_MS, error));
    if (status != STATUS_OK) {
        return status;
    }
    status = producer_topic(produce->producer, produce->topic_name, &produce->topic,
                            &produce->partitions, error);
    if (status != STATUS_OK) {
        return status;
    }
    ensure(produce->partitions > 0);
    struct random random;
    random_init(&random, random_system_seed());
    produce->next_partition = (int32_t)random_below(&random, (uint64_t)produce->partitions);
    return STATUS_OK;
}

/* ---- Records ---- */

/* Refuses what the broker would refuse only after the records before it had been written. */
static enum status check_record(const struct produce *produce, const struct record_input *record,
                                struct error *error)
{
    if (produce->transactional) {
        return STATUS_OK; /* The broker decides, and a refusal aborts the transaction. */
    }
    size_t size = record->key.size + record->value.size + RECORD_OVERHEAD;
    for (uint32_t i = 0; i < record->header_count; i++) {
        size += strlen(record->headers[i].name) + record->headers[i].value.size + HEADER_OVERHEAD;
    }
    int64_t most = produce->facts.max_message_size;
    if (most >= 0 && size > (uint64_t)most) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_TOO_LARGE,
                         "a record of %zu bytes is too large for topic %s: its max.message.bytes "
                         "is %" PRId64,
                         size, produce->topic_name, most);
    }
    if (produce->facts.compacted && record->key.data == NULL) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_OTHER,
                         "a record without a key cannot go to the compacted topic %s; --key names "
                         "the field that holds it",
                         produce->topic_name);
    }
    return STATUS_OK;
}

static int32_t partition_for(struct produce *produce, const struct record_input *record)
{
    ensure(produce->partitions > 0);
    if (record->partition >= 0) {
        return record->partition;
    }
    if (record->key.data != NULL) {
        return leat_key_partition(produce->partitioner,
                                  (leat_bytes){record->key.data, record->key.size},
                                  produce->partitions);
    }
    produce->next_partition = (produce->next_partition + 1) % produce->partitions;
    return produce->next_partition;
}

static enum status send_record(struct produce *produce, const struct record_input *record,
                               uint64_t origin, struct error *error)
{
    struct broker_output output = {
        .topic = produce->topic,
        .partition = partition_for(produce, record),
        .key = record->key,
        .value = record->value,
        .headers = record->headers,
        .header_count = record->header_count,
        .timestamp_ms = record->timestamp_ms,
        .origin = origin,
    };
    enum status status = STATUS_OK;
    PATIENTLY(produce, status, producer_send(produce->producer, &output, error));
    produce->sent += status == STATUS_OK ? 1 : 0;
    return status;
}

static enum status take_record(struct produce *produce, enum pass pass, struct spooled_record *read,
                               struct error *error)
{
    struct record_input *record = &read->record;
    if (record->partition >= produce->partitions) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_NO_TOPIC,
                         "partition %d asked for; topic %s has %d", record->partition,
                         produce->topic_name, produce->partitions);
    }
    TRY(produce->format == NULL ? STATUS_OK : topic_format_encode(produce->format, record, error));
    if (pass == PASS_WRITE) {
        return send_record(produce, record, read->line, error);
    }
    TRY(check_record(produce, record, error));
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
    PATIENTLY(produce, status, producer_flush(produce->producer, produce->patience_ms, error));
    if (status == STATUS_BAD_RECORD && producer_refused(produce->producer, &origin, error)) {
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

/* A file that is piped in, or is not named .csv, still has its header. */
static bool skips_header(const struct produce *produce, enum pass pass, const struct input *input,
                         const struct record_input *record, uint64_t line)
{
    bool header = line == 1 && record->key.data == NULL && produce->format != NULL &&
                  topic_format_is_header(produce->format, record->value);
    if (header && pass != PASS_CHECK) {
        log_warn("produce", "%s: line 1 is left out, because it is the header; --raw keeps it",
                 name_of(input));
    }
    return header;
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
                   !skips_header(produce, pass, input, &read.record, read.line)) {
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
    const struct format *target = NULL;
    if (input->csv && produce->format != NULL &&
        topic_format_take_cells(produce->format, &target, error) != STATUS_OK) {
        return error->status;
    }
    enum status status = produce_input_begin(input->passes, pass, target, &reader, error);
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
            progress_show("writing", produce->topic_name, produce->sent,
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
    const char *name = produce->input_count == 1 ? name_of(produce->inputs) : produce->topic_name;
    TRY(time_sort_end(produce->sort, "produce", name, error));
    enum status status = write_sorted(produce, error);
    if (status != STATUS_OK && !produce->transactional) {
        struct error late; /* The count of what was written must be right. */
        (void)acknowledge(produce, &late);
    }
    return status;
}

static enum status write_transaction(struct produce *produce, struct error *error)
{
    enum status status = producer_begin(produce->producer, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = write_records(produce, error);
    if (status != STATUS_OK) {
        enum status aborted = STATUS_OK;
        struct error ignored; /* what matters is why */
        PATIENTLY(produce, aborted, producer_abort(produce->producer, WAIT_MS, &ignored));
        return status;
    }
    PATIENTLY(produce, status, producer_commit(produce->producer, produce->patience_ms, error));
    if (status == STATUS_RETRY) {
        (void)error_prefix(error, "whether the records were written is not known");
    }
    return status;
}

static enum status produce_run(struct produce *produce, struct error *error)
{
    enum status status = find_topic(produce, error);
    if (status != STATUS_OK) {
        return status;
    }
    enum pass first = produce->sort == NULL ? PASS_CHECK : PASS_ONLY;
    status = is_checked(produce) ? read_inputs(produce, first, error) : STATUS_OK;
    if (status != STATUS_OK && error->code != ERROR_STOPPED) {
        struct error cause = *error;
        return error_set(error, status, cause.code, "%s (nothing was written)", cause.text);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = open_producer(produce, error);
    if (status != STATUS_OK) {
        return status;
    }
    return produce->transactional ? write_transaction(produce, error)
                                  : write_records(produce, error);
}

static int produce_with(const struct command_line *line, struct produce *produce)
{
    struct error error = {0};
    struct config *config = NULL;
    enum status status = command_config(line, 0, &config, &error);
    if (status == STATUS_OK) {
        status = command_broker(config, SETTINGS_WRITE, &produce->broker, &error);
    }
    stop_prepare();
    if (status == STATUS_OK) {
        produce->patience_ms = config->broker.connect_timeout_ms;
        produce->config = config;
        produce->format =
            command_flag(line, "raw") ? NULL : topic_format_create(config, produce->topic_name);
        status = command_flag(line, "sort") ? begin_sort(produce, &error) : STATUS_OK;
    }
    if (status == STATUS_OK && produce->inputs[0].path != NULL) {
        progress_begin();
    }
    status = status == STATUS_OK ? produce_run(produce, &error) : status;
    progress_erase();
    int code = status == STATUS_OK ? EXIT_DONE : command_failed(&error);
    if (status != STATUS_OK && !produce->transactional && produce->acknowledged > 0) {
        (void)fprintf(stderr, "topology: %" PRIu64 " records were written\n",
                      produce->acknowledged);
    }
    time_sort_destroy(produce->sort);
    topic_format_destroy(produce->decoder);
    topic_format_destroy(produce->format);
    producer_close(produce->producer);
    broker_close(produce->broker);
    config_destroy(config);
    return code;
}

static int run_produce(const struct command_line *line)
{
    struct produce produce = {0};
    int code = parse_options(line, &produce);
    if (code == EXIT_DONE) {
        code = produce_with(line, &produce);
    }
    for (size_t i = 0; i < produce.input_count; i++) {
        produce_input_destroy(produce.inputs[i].passes);
    }
    free(produce.inputs);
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
