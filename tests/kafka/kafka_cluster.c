/* SPDX-License-Identifier: Apache-2.0 */
#include "kafka_cluster.h"

#include "base/clock.h"
#include "broker/kafka/shortcuts/table.h"
#include "tests/unit/broker/await_leaders.h"

#include <criterion/criterion.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct error error;

/* The tests take the same shortcuts as the program does. */
__attribute__((constructor)) static void start_shortcuts(void)
{
    if (shortcuts_start(getenv("LEAT_SHORTCUTS_OFF"), &error) != STATUS_OK) {
        (void)fprintf(stderr, "%s\n", error.text);
        exit(2);
    }
}

int64_t cluster_now_ms(void)
{
    return clock_monotonic_ms(clock_system());
}

/* Of the file that scripts/kafka writes for a user: a line for each. */
static size_t read_properties(const char *path, struct broker_property *properties, size_t most)
{
    FILE *file = fopen(path, "r");
    cr_assert_not_null(file, "%s", path);
    size_t count = 0;
    char name[64], value[512], line[600];
    while (fgets(line, sizeof line, file) != NULL) {
        if (sscanf(line, " \"%63[^\"]\": \"%511[^\"]\"", name, value) == 2) {
            cr_assert_lt(count, most);
            properties[count++] = (struct broker_property){strdup(name), strdup(value), false};
        }
    }
    (void)fclose(file);
    return count;
}

struct broker_settings cluster_settings(void)
{
    static struct broker_property common[8] = {{.name = "bootstrap.servers"}};
    static size_t count = 0;
    const char *given = getenv("LEAT_KAFKA");
    if (count == 0 && given != NULL && *given == '/') {
        count = read_properties(given, common, sizeof common / sizeof *common);
    } else if (count == 0) {
        common->value = given != NULL && *given != 0 ? given : LEAT_KAFKA_ADDRESS;
        count = 1;
    }
    return (struct broker_settings){.connect_timeout_ms = 10000,
                                    .session_timeout_ms = 30000,
                                    .transaction_timeout_ms = 2 * (int64_t)PATIENCE_MS,
                                    .callback_timeout_ms = 60000,
                                    .prefetch_size = 16 << 20,
                                    .common = common,
                                    .common_count = count};
}

struct broker *cluster_open_with(const struct broker_settings *settings)
{
    struct broker *broker = NULL;
    enum status status = broker_kafka_open(settings, &broker, &error);
    cr_assert_eq(status, STATUS_OK, "no Kafka for this test (scripts/kafka up): %s", error.text);
    return broker;
}

struct broker *cluster_open(void)
{
    struct broker_settings settings = cluster_settings();
    return cluster_open_with(&settings);
}

void cluster_name(char name[NAME_SIZE], const char *what)
{
    static atomic_int count;
    (void)snprintf(name, NAME_SIZE, "%s-%lld-%d-%d", what, (long long)clock_wall_ms(clock_system()),
                   (int)getpid(), atomic_fetch_add(&count, 1));
}

void cluster_topic(struct broker *broker, char name[NAME_SIZE], int32_t partitions,
                   const struct broker_property *properties, size_t count)
{
    cluster_name(name, "topic");
    cr_assert_eq(broker_topic_create(broker, name, partitions, -1, properties, count, &error),
                 STATUS_OK, "%s", error.text);
    await_leaders(broker, name, partitions);
}

struct producer *cluster_producer(struct broker *broker, const char *id)
{
    struct producer *producer = NULL;
    cr_assert_eq(producer_open(broker, id, &producer, &error), STATUS_OK, "%s", error.text);
    cr_assert_eq(producer_ready(producer, PATIENCE_MS, &error), STATUS_OK, "%s", error.text);
    return producer;
}

void cluster_send(struct producer *producer, const char *topic, int32_t partition,
                  const char *value, uint64_t origin)
{
    uint32_t number = 0;
    int32_t partitions = 0;
    cr_assert_eq(producer_topic(producer, topic, &number, &partitions, &error), STATUS_OK, "%s",
                 error.text);
    struct broker_output output = {.topic = number,
                                   .partition = partition,
                                   .key = bytes_of("k"),
                                   .value = bytes_of(value),
                                   .timestamp_ms = -1,
                                   .origin = origin};
    cr_assert_eq(producer_send(producer, &output, &error), STATUS_OK, "%s", error.text);
}

void cluster_commit(struct producer *producer)
{
    cr_assert_eq(producer_flush(producer, PATIENCE_MS, &error), STATUS_OK, "%s", error.text);
    cr_assert_eq(producer_commit(producer, PATIENCE_MS, &error), STATUS_OK, "%s", error.text);
}

void cluster_write(struct broker *broker, const char *topic, int32_t partition, const char *values)
{
    char id[NAME_SIZE];
    cluster_name(id, "writer");
    struct producer *producer = cluster_producer(broker, id);
    uint32_t number = 0;
    int32_t partitions = 0;
    cr_assert_eq(producer_topic(producer, topic, &number, &partitions, &error), STATUS_OK, "%s",
                 error.text);
    cr_assert_eq(producer_begin(producer, &error), STATUS_OK, "%s", error.text);
    char *copy = strdup(values), *rest = copy;
    for (char *value; (value = strsep(&rest, ",")) != NULL;) {
        cluster_send(producer, topic, partition, value, 0);
    }
    free(copy);
    cluster_commit(producer);
    producer_close(producer);
    cluster_settle(broker, topic, partition);
}

struct consumer *cluster_reader(struct broker *broker, const char *topic, int32_t partition,
                                int64_t offset, bool uncommitted)
{
    struct consumer *consumer = NULL;
    struct consumer_options options = {.uncommitted = uncommitted};
    cr_assert_eq(consumer_open(broker, &options, &consumer, &error), STATUS_OK, "%s", error.text);
    struct consumer_assignment assignment = {
        .topic = topic, .partition = partition, .offset = offset};
    cr_assert_eq(consumer_assign(consumer, &assignment, 1, &error), STATUS_OK, "%s", error.text);
    return consumer;
}

static void append(char *text, size_t size, const struct broker_record *record)
{
    size_t used = strlen(text);
    (void)snprintf(text + used, size - used, "%s%.*s", used == 0 ? "" : ",",
                   (int)record->value.size, (const char *)record->value.data);
}

static void read_to_end(struct consumer *consumer, bool restore, uint32_t slot, char *text,
                        size_t size, int64_t *end)
{
    *text = 0;
    int64_t until = cluster_now_ms() + PATIENCE_MS;
    for (;;) {
        cr_assert_lt(cluster_now_ms(), until, "no end after \"%.200s\"", text);
        struct consumer_event event = {0};
        enum status status = restore ? consumer_poll_restore(consumer, slot, 500, &event, &error)
                                     : consumer_poll(consumer, 500, &event, &error);
        cr_assert_eq(status, STATUS_OK, "%s", error.text);
        if (event.kind == CONSUMER_RECORD) {
            cr_assert_eq(event.slot, slot);
            append(text, size, &event.record);
            consumer_release(consumer, &event.record);
        } else if (event.kind == CONSUMER_END) {
            cr_assert_eq(event.slot, slot);
            *end = event.offset;
            return;
        } else {
            cr_assert_eq(event.kind, CONSUMER_NOTHING);
        }
    }
}

void cluster_read_to_end(struct consumer *consumer, char *text, size_t size, int64_t *end)
{
    read_to_end(consumer, false, 0, text, size, end);
}

void cluster_restore_to_end(struct consumer *consumer, uint32_t slot, char *text, size_t size,
                            int64_t *end)
{
    read_to_end(consumer, true, slot, text, size, end);
}

struct consumer *cluster_member(struct broker *broker, const char *group, const char *instance,
                                const char *topic)
{
    struct consumer *consumer = NULL;
    struct consumer_options options = {
        .group = group, .instance_id = instance, .topics = &topic, .topic_count = 1};
    cr_assert_eq(consumer_open(broker, &options, &consumer, &error), STATUS_OK, "%s", error.text);
    return consumer;
}

struct consumer_event cluster_await(struct consumer *consumer, enum consumer_event_kind kind)
{
    int64_t until = cluster_now_ms() + PATIENCE_MS;
    for (;;) {
        cr_assert_lt(cluster_now_ms(), until, "no event of kind %d", (int)kind);
        struct consumer_event event = {0};
        enum status status = consumer_poll(consumer, 200, &event, &error);
        cr_assert(status == STATUS_OK || status == STATUS_RETRY, "%s", error.text);
        if (status == STATUS_OK && event.kind == kind) {
            return event;
        }
        if (status == STATUS_OK && event.kind == CONSUMER_RECORD) {
            consumer_release(consumer, &event.record);
        }
    }
}

void cluster_take(struct consumer *consumer, const struct consumer_event *assigned,
                  const int64_t *offsets)
{
    struct consumer_assignment assignment[16] = {0};
    cr_assert_leq(assigned->partition_count, 16);
    for (size_t i = 0; i < assigned->partition_count; i++) {
        const struct broker_partition *partition = &assigned->partitions[i];
        assignment[i] = (struct consumer_assignment){
            .topic = partition->topic,
            .partition = partition->partition,
            .slot = (uint32_t)partition->partition,
            .offset = offsets == NULL ? 0 : offsets[partition->partition]};
    }
    cr_assert_eq(consumer_assign(consumer, assignment, assigned->partition_count, &error),
                 STATUS_OK, "%s", error.text);
}

/* After an outage the client has an old view of the leader, and says so once with STATUS_RETRY. */
static int64_t log_end(struct broker *broker, const char *topic, int32_t partition, int64_t *start)
{
    int64_t end = -1;
    enum status status =
        EVENTUALLY(broker_log_range(broker, topic, partition, start, &end, &error));
    cr_assert_eq(status, STATUS_OK, "%s", error.text);
    return end;
}

void cluster_settle(struct broker *broker, const char *topic, int32_t partition)
{
    int64_t start = 0, stable = -1;
    int64_t end = log_end(broker, topic, partition, &start);
    struct consumer *reader = cluster_reader(broker, topic, partition, start, false);
    while (stable != end) {
        stable = cluster_await(reader, CONSUMER_END).offset;
        end = log_end(broker, topic, partition, &start);
    }
    consumer_close(reader);
}
