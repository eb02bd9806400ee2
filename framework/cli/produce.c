/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command produce: writes the records of files or of stdin to a topic. Knows the broker only by
 * broker.h.
 *
 * Named files are read twice: the first pass checks all of them, so a mistake in the last line
 * leaves the topic untouched. Stdin is written as it comes, and what was read is acknowledged
 * whenever no more input waits. With --transactional, stdin gets the first pass too, because an
 * open transaction must not wait for its input.
 */
#include "admin/topics.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "cli/cli.h"
#include "cli/produce_input.h"
#include "cli/stop.h"
#include "cli/topic_format.h"
#include "record/partitioner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    QUIET_MS = 5,
    WAIT_MS = 100,
    STOP_EVERY = 4096,
    FIRST_INPUT = 2, /* among the arguments */
    /* The most that either broker adds to a record that is alone in its batch, and to a header. */
    RECORD_OVERHEAD = 96,
    HEADER_OVERHEAD = 12
};

static const struct option_spec options[] = {
    {"format", "FORMAT",
     "what the input is; by default .csv and .tsv are csv, .json, .jsonl and .ndjson are objects "
     "(JSON in any layout), and all else is a value a line",
     PRODUCE_FORMATS},
    {"key", "FIELD", "take the key from this field of the value, as in id or user.id", NULL},
    {"key-separator", "TEXT", "what is between key and value (default TAB)", NULL},
    {"separator", "CHARACTER", "of csv, or the word tab (default: found among , ; tab and |)",
     NULL},
    {"encoding", "NAME", "of input without a byte order mark, as iconv names it (default UTF-8)",
     NULL},
    {"raw", NULL,
     "keep all bytes of a line (byte order marks, carriage returns, blank lines), and do not apply "
     "the topic's format",
     NULL},
    {"partitioner", "HASH", "how a key chooses its partition", "murmur2,crc32,fnv1a"},
    {"transactional", NULL, "all records or none", NULL},
    {0}};

struct input {
    const char *path; /* NULL = stdin, which the command line does not name */
    struct produce_input *passes;
    bool csv;
};

struct produce {
    const char *topic_name;
    bool transactional;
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
};

/* ---- Options ---- */

static int parse_separator(const struct command_line *line, char *separator)
{
    const char *text = command_option(line, "separator");
    if (text == NULL) {
        return EXIT_DONE;
    }
    text = strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0 ? "\t" : text;
    if (strlen(text) != 1 || (unsigned char)*text >= 0x80 || strchr("\"\r\n", *text) != NULL) {
        return command_usage(line,
                             "--separator expects tab, or one ASCII character that is no quote or "
                             "line end, found \"%s\"",
                             text);
    }
    *separator = *text;
    return EXIT_DONE;
}

/* The options that all inputs share. */
static int parse_reading(const struct command_line *line, struct reader_options *reading)
{
    int code = command_record_format(line, &reading->format, &reading->key_separator);
    if (code != EXIT_DONE) {
        return code;
    }
    const char *encoding = command_option(line, "encoding");
    reading->key_field = command_option(line, "key");
    reading->stream.encoding = encoding;
    reading->stream.raw = command_flag(line, "raw");
    if (*reading->key_separator == 0) {
        return command_usage(line, "--key-separator is empty");
    }
    if (reading->key_field != NULL && *reading->key_field == 0) {
        return command_usage(line, "--key is empty");
    }
    if (encoding != NULL && !stream_knows_encoding(encoding)) {
        return command_usage(line, "--encoding expects a name that iconv -l lists, found \"%s\"",
                             encoding);
    }
    if (reading->stream.raw && encoding != NULL) {
        return command_usage(line, "--raw and --encoding exclude each other");
    }
    if (reading->stream.raw &&
        (reading->format == RECORD_CSV || reading->format == RECORD_OBJECTS)) {
        return command_usage(line, "--raw keeps lines as they are, and --format %s rewrites them",
                             command_option(line, "format"));
    }
    return parse_separator(line, &reading->separator);
}

static int parse_options(const struct command_line *line, struct produce *produce)
{
    struct reader_options shared = {0};
    int code = parse_reading(line, &shared);
    if (code != EXIT_DONE) {
        return code;
    }
    produce->topic_name = command_argument(line, 1);
    produce->transactional = command_flag(line, "transactional");
    produce->partitioner = (enum leat_partitioner)command_choice(line, "partitioner");
    size_t named = command_argument_count(line) - FIRST_INPUT;
    produce->input_count = named > 0 ? named : 1;
    produce->inputs = memory_allocate(produce->input_count * sizeof *produce->inputs);
    bool raw = shared.stream.raw;
    bool by_ending = command_option(line, "format") == NULL && !command_json(line) && !raw;
    bool any_csv = false;
    for (size_t i = 0; i < produce->input_count; i++) {
        const char *path = command_argument(line, FIRST_INPUT + i);
        struct file_kind kind = file_kind_of(path == NULL ? "" : path);
        struct reader_options reading = shared;
        reading.name = path == NULL ? "stdin" : path;
        reading.format = by_ending ? kind.format : shared.format;
        reading.tabs_expected = kind.tabs;
        reading.stream.gzip = kind.gzip || !raw;
        reading.stream.text_only = path != NULL;
        produce->inputs[i] = (struct input){path, produce_input_create(path, &reading),
                                            reading.format == RECORD_CSV};
        any_csv = any_csv || reading.format == RECORD_CSV;
    }
    if (shared.separator != 0 && !any_csv) {
        return command_usage(line, "--separator is for --format csv");
    }
    return EXIT_DONE;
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

static enum status take_record(struct produce *produce, enum pass pass, struct record_input *record,
                               uint64_t line, struct error *error)
{
    if (record->partition >= produce->partitions) {
        return error_set(error, STATUS_BAD_RECORD, ERROR_NO_TOPIC,
                         "partition %d asked for; topic %s has %d", record->partition,
                         produce->topic_name, produce->partitions);
    }
    if (produce->format != NULL &&
        topic_format_encode(produce->format, record, error) != STATUS_OK) {
        return error->status;
    }
    if (pass == PASS_CHECK) {
        return check_record(produce, record, error);
    }
    struct broker_output output = {
        .topic = produce->topic,
        .partition = partition_for(produce, record),
        .key = record->key,
        .value = record->value,
        .headers = record->headers,
        .header_count = record->header_count,
        .timestamp_ms = record->timestamp_ms,
        .origin = line,
    };
    enum status status = STATUS_OK;
    PATIENTLY(produce, status, producer_send(produce->producer, &output, error));
    produce->sent += status == STATUS_OK ? 1 : 0;
    return status;
}

/* Waits until everything sent is acknowledged. */
static enum status acknowledge(struct produce *produce, struct error *error)
{
    ensure(produce->acknowledged <= produce->sent);
    enum status status = STATUS_OK;
    uint64_t line = 0;
    if (produce->acknowledged == produce->sent) {
        return STATUS_OK;
    }
    PATIENTLY(produce, status, producer_flush(produce->producer, produce->patience_ms, error));
    if (status == STATUS_BAD_RECORD && producer_refused(produce->producer, &line, error)) {
        return error_prefix(error, "line %" PRIu64, line);
    }
    produce->acknowledged = status == STATUS_OK ? produce->sent : produce->acknowledged;
    return status;
}

/* ---- Passes ---- */

static bool is_checked(const struct produce *produce)
{
    return produce->transactional || produce->inputs[0].path != NULL;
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
    if (header && pass == PASS_WRITE) {
        log_warn("produce", "%s: line 1 is left out, because it is the header; --raw keeps it",
                 input->path == NULL ? "stdin" : input->path);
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
        struct record_input record;
        uint64_t line = 0;
        int timeout_ms = produce->acknowledged == produce->sent ? WAIT_MS : QUIET_MS;
        enum status status = reader_next(reader, timeout_ms, &record, &line, error);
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
        } else if (status == STATUS_OK && !skips_header(produce, pass, input, &record, line)) {
            status = take_record(produce, pass, &record, line, error);
            if (status == STATUS_BAD_RECORD) {
                return error_prefix(error, "line %" PRIu64, line);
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

static enum status write_transaction(struct produce *produce, struct error *error)
{
    enum status status = producer_begin(produce->producer, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = read_inputs(produce, PASS_WRITE, error);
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
    status = is_checked(produce) ? read_inputs(produce, PASS_CHECK, error) : STATUS_OK;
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
                                  : read_inputs(produce, PASS_WRITE, error);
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
        status = produce_run(produce, &error);
    }
    int code = status == STATUS_OK ? EXIT_DONE : command_failed(&error);
    if (status != STATUS_OK && !produce->transactional && produce->acknowledged > 0) {
        (void)fprintf(stderr, "topology: %" PRIu64 " records were written\n",
                      produce->acknowledged);
    }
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
