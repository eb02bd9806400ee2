/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command consume: prints the records of a topic. Knows the broker only by broker.h: a plain reader
 * without a group. The end of a partition is what the broker says by its END, never arithmetic.
 */
#include "admin/topics.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/value.h"
#include "broker/pack.h"
#include "cli/cli.h"
#include "cli/stop.h"
#include "cli/topics/csv_output.h"
#include "cli/topics/record_format.h"
#include "cli/topics/topic_format.h"
#include "record/topic_name.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    OPEN_WAIT_MS = 3000,
    WAIT_MS = 100,
    WRITE_SIZE = 64 << 10,
    PIPE_SIZE = 4096,
    STOP_EVERY = 4096
};

static const struct option_spec options[] = {
    {"format", "FORMAT",
     "what a line is (csv: a JSON object as a row, under the columns of the first)",
     CONSUME_FORMATS},
    {"key-separator", "TEXT", "what is between key and value (default TAB)", NULL},
    {"cluster", "NAME", "read the topic on this entry of \"clusters\"", NULL},
    {"partition", "N", "only this partition of the topic", NULL},
    {"from", "WHERE", "beginning (default), end, or an offset", NULL},
    {"count", "N", "stop after N records", NULL},
    {"until-end", NULL, "stop at the end of what is there", NULL},
    {"uncommitted", NULL, "also records of transactions that are open or were aborted", NULL},
    {"raw", NULL, "do not decode records by the topic's format", NULL},
    {0}};

enum from { FROM_BEGINNING, FROM_END, FROM_OFFSET };

struct partition {
    int32_t number;
    int64_t target; /* the log's end when the command began, open transactions included */
    int64_t at;     /* of the last END */
    bool seen;      /* an END has come */
    bool ended;     /* one at the target or beyond */
};

struct consume {
    enum record_format format;
    const char *separator;
    const char *topic;
    char *job_topic; /* The name by which the job knows it: with --cluster, CLUSTER/TOPIC. */
    const char *other_cluster; /* A source reads a topic of that name there; may be NULL. */
    enum from from;
    int64_t offset; /* FROM_OFFSET: nothing below it is printed */
    int64_t count;  /* -1: no limit */
    int64_t only;   /* --partition; -1: all */
    bool until_end, uncommitted;
    bool unpacks; /* The topic is a repartition. */
    struct broker *broker;
    struct consumer *consumer;
    struct partition *partitions; /* those that are read, by slot */
    int32_t partition_count, seen_count, ended_count;
    int64_t moved_ms; /* when nothing came any more (monotonic) */
    bool moved, given_up;
    struct topic_format *decoder; /* NULL with --raw */
    struct csv_output *csv;       /* of RECORD_CSV */
    struct buffer text;
    bool closed; /* nobody reads stdout any more */
    bool stopped;
};

static int parse_numbers(const struct command_line *line, struct consume *consume)
{
    const char *from = command_option(line, "from");
    const char *count = command_option(line, "count");
    const char *partition = command_option(line, "partition");
    consume->count = -1;
    consume->only = -1;
    if (count != NULL && (!value_parse_integer(count, &consume->count) || consume->count < 0)) {
        return command_usage(line, "--count expects a whole number, found \"%s\"", count);
    }
    if (partition != NULL &&
        (!value_parse_integer(partition, &consume->only) || consume->only < 0)) {
        return command_usage(line, "--partition expects a whole number, found \"%s\"", partition);
    }
    if (from == NULL || strcmp(from, "beginning") == 0) {
        consume->from = FROM_BEGINNING;
    } else if (strcmp(from, "end") == 0) {
        consume->from = FROM_END;
    } else if (value_parse_integer(from, &consume->offset) && consume->offset >= 0) {
        consume->from = FROM_OFFSET;
    } else {
        return command_usage(line, "--from expects beginning, end or an offset, found \"%s\"",
                             from);
    }
    ensure(consume->count >= -1 && consume->offset >= 0);
    return EXIT_DONE;
}

static int parse_options(const struct command_line *line, struct consume *consume)
{
    int code = command_record_format(line, &consume->format, &consume->separator);
    consume->topic = command_argument(line, 1);
    const char *kind = strrchr(consume->topic, '-');
    consume->unpacks = kind != NULL && strcmp(kind, "-repartition") == 0;
    consume->until_end = command_flag(line, "until-end");
    consume->uncommitted = command_flag(line, "uncommitted");
    return code == EXIT_DONE ? parse_numbers(line, consume) : code;
}

/* ---- Output ---- */

/* Writes what is collected. A pipe that is full must not keep a stop from being seen. */
static enum status text_write(struct consume *consume, struct error *error)
{
    size_t at = 0;
    while (at < consume->text.size && !consume->closed && !consume->stopped) {
        struct pollfd ready = {.fd = STDOUT_FILENO, .events = POLLOUT};
        if (poll(&ready, 1, WAIT_MS) <= 0) {
            consume->stopped = stop_asked();
            continue;
        }
        size_t size = consume->text.size - at;
        ssize_t written =
            write(STDOUT_FILENO, consume->text.data + at, size < PIPE_SIZE ? size : PIPE_SIZE);
        if (written < 0 && errno == EPIPE) {
            consume->closed = true;
        } else if (written < 0 && errno != EINTR && errno != EAGAIN) {
            return error_set(error, STATUS_FATAL, ERROR_IO, "stdout: %s", strerror(errno));
        }
        at += written > 0 ? (size_t)written : 0;
    }
    consume->text.size = 0;
    return STATUS_OK;
}

/* ---- Reading ---- */

static enum status start_of(const struct consume *consume, struct partition *partition,
                            int64_t *offset, struct error *error)
{
    ensure(partition->number >= 0);
    int64_t start = 0;
    int64_t end = 0;
    enum status status =
        broker_log_range(consume->broker, consume->topic, partition->number, &start, &end, error);
    *offset = consume->from == FROM_END      ? end
              : consume->from == FROM_OFFSET ? consume->offset
                                             : start;
    if (status == STATUS_OK && *offset < start) {
        log_warn("consume",
                 "partition %d has lost the records before offset %lld, so it is read from there",
                 (int)partition->number, (long long)start);
    }
    *offset = *offset < start ? start : *offset > end ? end : *offset;
    partition->target = end;
    return status;
}

static enum status partitions_assign(struct consume *consume, struct error *error)
{
    ensure(consume->partition_count > 0);
    size_t count = (size_t)consume->partition_count;
    free(consume->partitions);
    consume->partitions = memory_allocate(count * sizeof *consume->partitions);
    struct consumer_assignment *assignment = memory_allocate(count * sizeof *assignment);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        struct partition *partition = &consume->partitions[i];
        partition->number = (int32_t)(consume->only < 0 ? (int64_t)i : consume->only);
        assignment[i] = (struct consumer_assignment){
            .topic = consume->topic, .partition = partition->number, .slot = (uint32_t)i};
        status = start_of(consume, partition, &assignment[i].offset, error);
    }
    if (status == STATUS_OK) {
        status = consumer_assign(consume->consumer, assignment, count, error);
    }
    free(assignment);
    return status;
}

static enum status consume_open(struct consume *consume, struct error *error)
{
    struct broker_topic facts;
    enum status status = broker_topic_get(consume->broker, consume->topic, &facts, error);
    if (status == STATUS_NOT_FOUND && consume->other_cluster != NULL) {
        return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                         "topic %s does not exist on the job's own broker; add --cluster %s",
                         consume->topic, consume->other_cluster);
    }
    if (status == STATUS_NOT_FOUND) {
        struct value_hint hint = topic_hint(consume->broker, consume->topic);
        return error_set(
            error, STATUS_FATAL, ERROR_NO_TOPIC, "topic %s does not exist%s", consume->job_topic,
            hint.text[0] == 0 ? "; the command topics lists those that do" : hint.text);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (consume->only >= facts.partition_count) {
        return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                         "topic %s has no partition %lld; it has %d, counted from 0",
                         consume->topic, (long long)consume->only, (int)facts.partition_count);
    }
    consume->partition_count = consume->only < 0 ? facts.partition_count : 1;
    const struct consumer_options plain = {.uncommitted = consume->uncommitted};
    if (consume->consumer == NULL) {
        TRY(consumer_open(consume->broker, &plain, &consume->consumer, error));
    }
    return partitions_assign(consume, error);
}

/* Repeats consume_open after temporary errors. A broker that has just started answers requests
   before it leads its partitions again. */
static enum status open_with_retries(struct consume *consume, int64_t timeout_ms,
                                     struct error *error)
{
    int64_t until_ms = clock_system_ms() + timeout_ms;
    enum status status = consume_open(consume, error);
    if (status == STATUS_RETRY) {
        log_info("consume", "trying again: %s", error->text);
    }
    while (status == STATUS_RETRY && clock_system_ms() < until_ms) {
        clock_sleep_ms(clock_system(), WAIT_MS);
        consume->stopped = stop_asked();
        status = consume->stopped ? STATUS_OK : consume_open(consume, error);
    }
    return status;
}

static enum status record_take(struct consume *consume, int32_t partition,
                               struct broker_record record, struct error *error)
{
    if ((consume->from == FROM_OFFSET && record.offset < consume->offset) || consume->count == 0) {
        return STATUS_OK;
    }
    if (consume->decoder != NULL &&
        topic_format_decode(consume->decoder, partition, &record, error) != STATUS_OK) {
        consume->stopped = error->code == ERROR_STOPPED;
        return consume->stopped ? STATUS_OK : error->status;
    }
    if (consume->csv != NULL) {
        TRY(csv_output_print(consume->csv, partition, &record, &consume->text, error));
    } else {
        record_print(consume->format, consume->separator, consume->topic, partition, &record,
                     &consume->text);
    }
    consume->count -= consume->count > 0 ? 1 : 0;
    return STATUS_OK;
}

static enum status records_take(struct consume *consume, const struct consumer_event *event,
                                struct error *error)
{
    int32_t partition = consume->partitions[event->slot].number;
    if (!consume->unpacks || !pack_is_one(&event->record)) {
        return record_take(consume, partition, event->record, error);
    }
    AUTO_FREE struct pack *pack = NULL;
    if (pack_open(&event->record, &pack, error) != STATUS_OK) {
        return error_prefix(error, "%s[%d] offset %lld", consume->topic, (int)partition,
                            (long long)event->record.offset);
    }
    for (uint32_t i = 0; i < pack->count; i++) {
        TRY(record_take(consume, partition, pack->records[i], error));
    }
    return STATUS_OK;
}

/* A commit is answered before its records can be read (Kafka writes its markers after that), so an
   END below what was there at the start is not the end yet. */
static void end_take(struct consume *consume, struct partition *partition, int64_t offset)
{
    bool ended = consume->uncommitted || offset >= partition->target;
    ensure(offset >= 0);
    consume->seen_count += partition->seen ? 0 : 1;
    partition->at = offset;
    consume->ended_count += ended && !partition->ended ? 1 : 0;
    partition->seen = true;
    partition->ended = partition->ended || ended;
}

static enum status event_take(struct consume *consume, struct consumer_event *event,
                              struct error *error)
{
    switch (event->kind) {
    case CONSUMER_RECORD: {
        enum status status = records_take(consume, event, error);
        consumer_release(consume->consumer, &event->record);
        return status;
    }
    case CONSUMER_END:
        ensure(event->slot < (uint32_t)consume->partition_count);
        end_take(consume, &consume->partitions[event->slot], event->offset);
        return STATUS_OK;
    case CONSUMER_OFFSET_LOST:
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "%s[%d]: offset %lld is not retained any more", consume->topic,
                         (int)consume->partitions[event->slot].number, (long long)event->offset);
    default:
        return STATUS_OK;
    }
}

/* An open transaction whose owner is gone is waited for, but not for ever. */
static void note_idle(struct consume *consume, bool idle)
{
    ensure(consume->ended_count <= consume->seen_count);
    if (!idle) {
        consume->moved = true;
        return;
    }
    int64_t now_ms = clock_system_ms();
    if (consume->moved) {
        consume->moved = false;
        consume->moved_ms = now_ms;
    }
    consume->given_up = consume->seen_count == consume->partition_count &&
                        now_ms - consume->moved_ms > OPEN_WAIT_MS;
}

static bool consume_done(const struct consume *consume)
{
    ensure(consume->ended_count <= consume->partition_count);
    bool ended = consume->ended_count == consume->partition_count || consume->given_up;
    return consume->count == 0 || consume->closed || consume->stopped ||
           (consume->until_end && ended);
}

static void tell_hidden(const struct consume *consume)
{
    for (int32_t i = 0; i < consume->partition_count; i++) {
        const struct partition *partition = &consume->partitions[i];
        ensure(partition->seen && partition->at >= 0);
        if (!partition->ended) {
            log_warn("consume",
                     "%s[%d]: a transaction is open that hides everything from offset %lld on; its "
                     "owner or its time-out ends it: run this again then",
                     consume->topic, (int)partition->number, (long long)partition->at);
        }
    }
}

/* Without an end, a signal is the usual way to finish. */
static bool has_end(const struct consume *consume)
{
    return consume->until_end || consume->count >= 0;
}

/* What is printed is written before anything is waited for. */
static enum status consume_all(struct consume *consume, struct error *error)
{
    enum status status = STATUS_OK;
    for (uint64_t polls = 1; status == STATUS_OK && !consume_done(consume); polls++) {
        struct consumer_event event = {.kind = CONSUMER_NOTHING};
        bool wait = consume->text.size == 0;
        status = consumer_poll(consume->consumer, wait ? WAIT_MS : 0, &event, error);
        if (status == STATUS_RETRY) {
            status = STATUS_OK; /* a passing trouble */
            event.kind = CONSUMER_NOTHING;
        }
        if (status == STATUS_OK) {
            status = event_take(consume, &event, error);
        }
        bool idle = event.kind == CONSUMER_NOTHING;
        note_idle(consume, idle);
        if (status == STATUS_OK && (idle || consume->text.size >= WRITE_SIZE)) {
            status = text_write(consume, error);
        }
        if (idle || polls % STOP_EVERY == 0) {
            consume->stopped = consume->stopped || stop_asked();
        }
    }
    if (status == STATUS_OK && consume->until_end && consume->given_up) {
        tell_hidden(consume);
    }
    enum status written = text_write(consume, status == STATUS_OK ? error : NULL);
    if (status == STATUS_OK && consume->stopped && has_end(consume)) {
        return error_set(error, STATUS_FATAL, ERROR_STOPPED,
                         "stopped before the end, so records are missing");
    }
    return status == STATUS_OK ? written : status;
}

static enum status open_broker(struct consume *consume, const struct config *config,
                               const char *cluster_name, struct error *error)
{
    const struct config_cluster *cluster = NULL;
    const struct config_remote_topic *remote = config_find_remote(config, consume->topic);
    if (cluster_name != NULL &&
        config_find_cluster(config, cluster_name, &cluster, error) != STATUS_OK) {
        return error_prefix(error, "--cluster");
    }
    if (cluster == NULL && remote != NULL && leat_topic_is_remote(consume->topic)) {
        cluster = remote->cluster;
        consume->topic = leat_topic_bare(consume->topic);
    } else if (cluster == NULL && remote != NULL) {
        consume->other_cluster = remote->cluster->name;
    }
    consume->job_topic = cluster == NULL ? memory_text(consume->topic)
                                         : memory_format("%s/%s", cluster->name, consume->topic);
    return settings_open_cluster(config, cluster, SETTINGS_READ, &consume->broker, error);
}

static int run_consume(const struct command_line *line)
{
    struct error error = {0};
    struct config *config = NULL;
    struct consume consume = {0};
    int code = parse_options(line, &consume);
    if (code != EXIT_DONE) {
        return code;
    }
    consume.csv =
        consume.format == RECORD_CSV ? csv_output_create(consume.topic, CSV_OF_TOPIC) : NULL;
    stop_at_once(has_end(&consume)); /* a broker may be waited for */
    bool good = command_config(line, 0, &config, &error) == STATUS_OK &&
                open_broker(&consume, config, command_option(line, "cluster"), &error) == STATUS_OK;
    stop_prepare();
    if (good && !command_flag(line, "raw")) {
        consume.decoder = topic_format_create(config, consume.job_topic);
    }
    good = good &&
           open_with_retries(&consume, settings_connect_timeout(config, SETTINGS_READ), &error) ==
               STATUS_OK &&
           consume_all(&consume, &error) == STATUS_OK;
    code = good ? EXIT_DONE : command_failed(&error);
    topic_format_destroy(consume.decoder);
    consumer_close(consume.consumer);
    broker_close(consume.broker);
    config_destroy(config);
    csv_output_destroy(consume.csv);
    buffer_finish(&consume.text);
    free(consume.job_topic);
    free(consume.partitions);
    return code;
}

const struct command command_consume = {
    .name = "consume",
    .arguments = "FILE TOPIC",
    .summary = "Prints the records of a topic, committed ones only.",
    .options = options,
    .argument_min = 2,
    .argument_max = 2,
    .run = run_consume,
};
