/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A start has these steps:
 *   1. Fence the transactional id, so that no earlier process can commit any more.
 *   2. Read the positions. In the other order, a commit could fall between the two steps.
 *   3. Commit a record with the key "owner", and watch the topic for a later one.
 *
 * Exactness does not rest on step 3. A broker gives the same error for a successor and for a
 * transaction that timed out, and an idle process gets no error at all. The record tells a process
 * that it must end, and not fence its successor in turn.
 */
#include "cli/resume/loader.h"

#include "admin/position_topic.h"
#include "base/random.h"
#include "cli/spool/spooled_record.h"

#include <inttypes.h>

enum { SUCCESSOR_MS = 3000, POLL_MS = 20, ABORT_MS = 1000 };

#define NO_ORIGIN UINT64_MAX

/* In the buffer of held records, it precedes the bytes of each. */
struct held_head {
    const char *input;
    uint64_t line;
    size_t size;
};

struct loader {
    struct produce_target *target;
    const char *name;
    char *topic_name, *transactional_id, *process_id;
    uint32_t topic;
    struct consumer *watch; /* It reads what follows this process's owner record; may be NULL. */
    json_t *positions, *marks;
    struct buffer held, scratch;
    size_t covered_size; /* The marks cover this much of `held`. */
    uint64_t held_count, covered_count, written;
    int64_t committed_ms;
    bool in_doubt;
};

struct loader *loader_create(struct produce_target *target, const char *name)
{
    const char *application = target->config->application;
    struct loader *loader = memory_allocate(sizeof *loader);
    *loader = (struct loader){
        .target = target,
        .name = name,
        .topic_name = memory_format("%s-%s" POSITION_TOPIC_SUFFIX, application, name),
        .transactional_id = memory_format("%s/produce/%s", application, name),
        .process_id = memory_format("%016" PRIx64, random_system_seed()),
        .positions = json_object(),
        .marks = json_object(),
    };
    return loader;
}

void loader_destroy(struct loader *loader)
{
    consumer_close(loader->watch);
    json_decref(loader->positions);
    json_decref(loader->marks);
    buffer_finish(&loader->held);
    buffer_finish(&loader->scratch);
    free(loader->topic_name);
    free(loader->transactional_id);
    free(loader->process_id);
    free(loader);
}

const struct produce_target *loader_target(const struct loader *loader)
{
    return loader->target;
}

json_t *loader_positions(const struct loader *loader)
{
    return loader->positions;
}

uint64_t loader_written(const struct loader *loader)
{
    return loader->written;
}

bool loader_in_doubt(const struct loader *loader)
{
    return loader->in_doubt;
}

/* ---- Holding ---- */

enum status loader_add(struct loader *loader, struct record_input record, const char *input,
                       uint64_t line, struct error *error)
{
    if (produce_target_encode(loader->target, &record, error) != STATUS_OK ||
        produce_target_check(loader->target, &record, error) != STATUS_OK) {
        return error_prefix(error, "%s: line %" PRIu64, input, line);
    }
    struct bytes bytes =
        spooled_record_encode(&(struct spooled_record){.record = record}, &loader->scratch);
    const struct held_head head = {input, line, bytes.size};
    buffer_append(&loader->held, &head, sizeof head);
    buffer_append(&loader->held, bytes.data, bytes.size);
    loader->held_count++;
    return STATUS_OK;
}

void loader_mark(struct loader *loader, const char *key, json_t *position)
{
    ensure(json_object_set_new_nocheck(loader->marks, key, position) == 0);
    loader->covered_size = loader->held.size;
    loader->covered_count = loader->held_count;
}

bool loader_has_marks(const struct loader *loader)
{
    return json_object_size(loader->marks) > 0;
}

bool loader_is_due(const struct loader *loader)
{
    const struct config *config = loader->target->config;
    return loader->held_count >= (uint64_t)config->commit.records ||
           loader->held.size >= (uint64_t)config->commit.size ||
           clock_system_ms() - loader->committed_ms >= config->commit.interval_ms;
}

/* ---- The commit ---- */

static struct held_head head_at(const struct loader *loader, size_t at)
{
    struct held_head head;
    memcpy(&head, loader->held.data + at, sizeof head);
    return head;
}

/* The origin of a record is its place in `held`. */
static enum status blame(const struct loader *loader, uint64_t origin, struct error *error)
{
    if (origin == NO_ORIGIN) {
        return error_prefix(error, "topic %s", loader->topic_name);
    }
    struct held_head head = head_at(loader, origin);
    return error_prefix(error, "%s: line %" PRIu64, head.input, head.line);
}

static enum status send_covered(struct loader *loader, struct error *error)
{
    struct produce_target *target = loader->target;
    enum status status = STATUS_OK;
    for (size_t at = 0; at < loader->covered_size;) {
        struct held_head head = head_at(loader, at);
        struct bytes bytes = {loader->held.data + at + sizeof head, head.size};
        struct spooled_record held = spooled_record_decode(bytes, &loader->scratch);
        status = produce_target_send(target, &held.record, at, error);
        TRY(status == STATUS_BAD_RECORD ? blame(loader, at, error) : status);
        at += sizeof head + head.size;
    }
    const char *key = NULL;
    json_t *position = NULL;
    json_object_foreach(loader->marks, key, position)
    {
        char *value = json_dumps(position, JSON_COMPACT);
        ensure(value != NULL);
        const struct broker_output output = {.topic = loader->topic,
                                             .key = bytes_of(key),
                                             .value = bytes_of(value),
                                             .timestamp_ms = BROKER_NO_TIMESTAMP,
                                             .origin = NO_ORIGIN};
        status = producer_send(target->producer, &output, error);
        free(value);
        TRY(status);
    }
    uint64_t origin = 0;
    PATIENTLY(target, status, producer_flush(target->producer, target->patience_ms, error));
    return status == STATUS_BAD_RECORD && producer_refused(target->producer, &origin, error)
               ? blame(loader, origin, error)
               : status;
}

static enum status write_transaction(struct loader *loader, struct error *error)
{
    struct produce_target *target = loader->target;
    if (producer_suspect(
            target->producer)) { /* The request could still reach the next transaction. */
        return error_set(error, STATUS_REOPEN, ERROR_TIMED_OUT,
                         "the broker left a request unanswered");
    }
    TRY(producer_begin(target->producer, error));
    enum status status = send_covered(loader, error);
    if (status == STATUS_OK) {
        PATIENTLY(target, status, producer_commit(target->producer, target->patience_ms, error));
        loader->in_doubt = status != STATUS_OK && status != STATUS_ABORT;
    }
    if (status != STATUS_OK && status != STATUS_REOPEN && !loader->in_doubt) {
        struct error ignored; /* The abort only spares readers the wait for the timeout. */
        (void)producer_abort(target->producer, ABORT_MS, &ignored);
    }
    return status;
}

/* Every failure that may pass leads to a new start. */
static enum status classify(enum status status, struct error *error)
{
    if (status == STATUS_RETRY || status == STATUS_ABORT) {
        return error->status = error->code == ERROR_DENIED ? STATUS_FATAL : STATUS_REOPEN;
    }
    return status;
}

static void drop_covered(struct loader *loader)
{
    if (loader->covered_size > 0) {
        loader->held.size -= loader->covered_size;
        memmove(loader->held.data, loader->held.data + loader->covered_size, loader->held.size);
    }
    loader->held_count -= loader->covered_count;
    loader->covered_size = 0;
    loader->covered_count = 0;
    (void)json_object_clear(loader->marks);
}

enum status loader_commit(struct loader *loader, struct error *error)
{
    if (!loader_has_marks(loader)) {
        return STATUS_OK;
    }
    TRY(classify(write_transaction(loader, error), error));
    ensure(json_object_update(loader->positions, loader->marks) == 0);
    loader->written += loader->covered_count;
    loader->committed_ms = clock_system_ms();
    drop_covered(loader);
    return STATUS_OK;
}

/* ---- Successors ---- */

static enum status replaced(const struct loader *loader, struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_FENCED,
                     "replaced by another \"produce --resume %s\"", loader->name);
}

enum status loader_check_successor(struct loader *loader, struct error *error)
{
    struct consumer_event event;
    struct error ignored; /* The next commit reports a broker that fails. */
    while (loader->watch != NULL &&
           consumer_poll(loader->watch, 0, &event, &ignored) == STATUS_OK &&
           event.kind != CONSUMER_NOTHING) {
        if (event.kind != CONSUMER_RECORD) {
            continue;
        }
        struct bytes value = event.record.value;
        bool foreign =
            bytes_equal(event.record.key, bytes_of(POSITION_OWNER_KEY)) && value.data != NULL &&
            memmem(value.data, value.size, loader->process_id, strlen(loader->process_id)) == NULL;
        consumer_release(loader->watch, &event.record);
        if (foreign) {
            return replaced(loader, error);
        }
    }
    return STATUS_OK;
}

enum status loader_await_successor(struct loader *loader, struct error *error)
{
    if (loader->watch == NULL && error->code == ERROR_FENCED) {
        return replaced(loader, error); /* Two processes have started at the same time. */
    }
    for (int waited_ms = 0; waited_ms < SUCCESSOR_MS; waited_ms += POLL_MS) {
        TRY(loader_check_successor(loader, error));
        clock_sleep_ms(clock_system(), POLL_MS);
    }
    return STATUS_OK;
}

/* ---- The start ---- */

/* Counts the commit that was in doubt if its positions have been read back, and drops the rest. */
static void settle(struct loader *loader)
{
    bool committed = loader->in_doubt;
    const char *key = NULL;
    json_t *position = NULL;
    json_object_foreach(loader->marks, key, position)
    {
        committed = committed && json_equal(position, json_object_get(loader->positions, key)) != 0;
    }
    loader->written += committed ? loader->covered_count : 0;
    loader->in_doubt = false;
    drop_covered(loader);
    loader->held.size = 0;
    loader->held_count = 0;
}

static enum status start(struct loader *loader, struct error *error)
{
    struct produce_target *target = loader->target;
    int32_t partitions = 0;
    produce_target_close(target);
    TRY(position_topic_prepare(target->config, target->broker, loader->topic_name, error));
    TRY(produce_target_open(target, loader->transactional_id, error));
    TRY(producer_topic(target->producer, loader->topic_name, &loader->topic, &partitions, error));

    TRY(position_topic_read(target->broker, loader->topic_name, target->patience_ms,
                            loader->positions, error));
    settle(loader);

    loader_mark(loader, POSITION_OWNER_KEY, json_pack("{ss}", "process", loader->process_id));
    TRY(loader_commit(loader, error));
    consumer_close(loader->watch);
    loader->watch = NULL;
    int64_t offset = producer_last_offset(target->producer, loader->topic, 0);
    /* Kafka may not tell the offset of a record that was sent twice. */
    return offset < 0 ? STATUS_OK
                      : position_topic_open(target->broker, loader->topic_name, offset, true,
                                            &loader->watch, error);
}

enum status loader_start(struct loader *loader, struct error *error)
{
    return classify(start(loader, error), error);
}
