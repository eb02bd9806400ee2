/* SPDX-License-Identifier: Apache-2.0 */
#include "outlet/rejects.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/try.h"
#include "base/wording.h"
#include "outlet/positions.h"
#include "policy/errors.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct rejects {
    const struct sink *sink;
    struct error_policy *policy;
    struct producer *producer; /* of dead letters; opened with the first one */
};

struct rejects *rejects_create(const struct sink *sink)
{
    const struct rejects rejects = {sink, error_policy_create("outlet", sink->options.recorder)};
    return memory_copy(&rejects, sizeof rejects);
}

void rejects_destroy(struct rejects *rejects)
{
    producer_close(rejects->producer);
    free(rejects->policy);
    free(rejects);
}

/* Sends the record to the dead letter topic, and waits for the acknowledgement. */
static enum status produce(struct rejects *rejects, const leat_record *record, struct error *error)
{
    const struct sink *sink = rejects->sink;
    if (rejects->producer == NULL) {
        TRY(producer_open(sink->options.broker, NULL, &rejects->producer, error));
        TRY(producer_ready(rejects->producer, sink->config->timeout_ms, error));
    }
    struct broker_output output = {.key = {record->key.data, record->key.size},
                                   .value = {record->value.data, record->value.size},
                                   .headers = (const struct header *)record->headers,
                                   .header_count = record->header_count,
                                   .timestamp_ms = record->timestamp_ms};
    int32_t partitions = 0;
    TRY(producer_topic(rejects->producer, sink->options.graph->config->dead_letter, &output.topic,
                       &partitions, error));
    output.partition = output.key.data == NULL
                           ? (int32_t)(record->offset % partitions)
                           : hash_partition(output.key.data, output.key.size, partitions);
    TRY(producer_send(rejects->producer, &output, error));
    return producer_flush(rejects->producer, sink->config->timeout_ms, error);
}

static enum status send_dead_letter(struct rejects *rejects, const leat_record *record,
                                    const char *why, const char *place, struct error *error)
{
    const struct sink *sink = rejects->sink;
    const struct config *config = sink->options.graph->config;
    struct dead_letter letter = {.record = record,
                                 .from_topic = true,
                                 .why = why,
                                 .application = config->application,
                                 .node = sink->config->name,
                                 .plugin = sink->options.plugin->descriptor.name,
                                 .attempts = 1};
    struct arena arena;
    arena_init(&arena, 0);
    enum status status = STATUS_OK;
    do {
        const leat_record built = dead_letter_build(&letter, &arena);
        status = produce(rejects, &built, error);
        if (status != STATUS_OK) { /* What is still queued must not go out behind a later try. */
            producer_close(rejects->producer);
            rejects->producer = NULL;
        }
    } while (status == STATUS_BAD_RECORD && dead_letter_shrink(&letter.omit, error->code));
    arena_finish(&arena);
    if (status == STATUS_BAD_RECORD) {
        error->status = STATUS_FATAL;
        return error_prefix(error, "sink \"%s\": topic %s takes no dead letter for %s",
                            sink->config->name, config->dead_letter, place);
    }
    /* The next try opens a new producer. To the writer, these two would mean that the position has
       moved and that its consumer is dead. */
    if (status == STATUS_ABORT || status == STATUS_REOPEN) {
        error->status = status = STATUS_RETRY;
    }
    return status;
}

/* Logs how to pass the results that end at `end`, where `on_error` cannot skip them. */
static void advise_move(const struct sink *sink, const leat_record *record, int64_t end)
{
    char command[sizeof((struct error){0}).text];
    if (sink_is_transactional(sink)) {
        const leat_position after = {
            .topic = record->topic, .partition = record->partition, .offset = end};
        positions_spell_move(sink, &after, false, command, sizeof command);
    } else {
        (void)snprintf(command, sizeof command, "topology reset FILE --sink %s --to end --execute",
                       sink->config->name);
    }
    log_warn("outlet", "to drop the results of earlier runs, run: %s sink=%s", command,
             sink->config->name);
}

/* A user who has corrected the job would take the same error for a proof that the correction is
   wrong. So the error that stops the run says if an earlier run has made the record. Its old text
   is shortened where both do not fit. */
static enum status name_earlier_run(const struct sink *sink, const leat_record *record,
                                    bool can_skip, struct error *error)
{
    if (record->partition >= sink->earlier_count ||
        record->offset >= sink->earlier_ends[record->partition]) {
        return STATUS_FATAL;
    }
    int64_t end = sink->earlier_ends[record->partition];
    const struct error cause = *error;
    AUTO_FREE char *skip =
        memory_format("run once with --set sinks.%s.on_error=skip", sink->config->name);
    AUTO_FREE char *advice = memory_format(
        ". Up to %" PRId64 " results of an earlier run wait in this partition, and no changed file "
        "or reset removes them. Once the job is corrected, %s; topology reset computes them again",
        end - record->offset, can_skip ? skip : "drop them as the log says");
    int room = (int)(sizeof error->text - 1) - (int)strlen(advice);
    if ((int)strlen(cause.text) > room) {
        log_warn("outlet", "%s", cause.text);
    }
    if (!can_skip) {
        advise_move(sink, record, end);
    }
    return error_set(error, STATUS_FATAL, cause.code, "%.*s%s", room, cause.text, advice);
}

enum status rejects_handle(struct rejects *rejects, const leat_record *record,
                           const struct error *why, int64_t now_us, struct error *error)
{
    const struct writer_options *options = &rejects->sink->options;
    const struct config_sink *config = rejects->sink->config;
    if (why->status == STATUS_FATAL) {
        *error = *why;
        return name_earlier_run(rejects->sink, record, false, error);
    }
    char place[320];
    (void)snprintf(place, sizeof place, "topic %s partition %" PRId32 " offset %" PRId64,
                   record->topic, record->partition, record->offset);
    if (config->on_error == CONFIG_ON_ERROR_FAIL) {
        bool overrides = options->graph->config->on_error != CONFIG_ON_ERROR_FAIL;
        (void)error_set(error, STATUS_FATAL, ERROR_OTHER, "sink \"%s\": %s: %s (%s of the sink %s)",
                        config->name, place, why->text, wording_key("on_error"),
                        overrides ? "is \"fail\", which overrides the file's"
                                  : "can leave such records out");
        return name_earlier_run(rejects->sink, record, true, error);
    }
    if (config->on_error == CONFIG_ON_ERROR_DEAD_LETTER) {
        TRY(send_dead_letter(rejects, record, why->text, place, error));
    }
    struct error named = *why;
    (void)error_prefix(&named, "sink \"%s\"", config->name);
    error_policy_report(rejects->policy, config->on_error, options->outlet->node, place, false,
                        named.text, now_us, clock_wall_ms(options->clock));
    return STATUS_OK;
}
