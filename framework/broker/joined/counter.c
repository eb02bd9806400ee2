/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/joined/counter.h"

enum { KEPT_SIZE = 64 << 10 };

/* The part of a question that goes to one cluster. */
struct question {
    void *counter; /* The broker's own; NULL until it is needed, or if the broker has none. */
    const char **topics;
    size_t *indexes; /* Where each topic stands in the whole question. */
    int32_t *counts;
    size_t count;
};

struct joined_counter {
    const struct joined *joined;
    struct arena arena; /* It holds the lists of the questions. */
    struct question questions[];
};

struct joined_counter *joined_counter_create(const struct joined *joined)
{
    struct joined_counter *counter =
        memory_allocate(sizeof *counter + joined->cluster_count * sizeof *counter->questions);
    counter->joined = joined;
    arena_init(&counter->arena, KEPT_SIZE);
    return counter;
}

void joined_counter_destroy(struct joined_counter *counter)
{
    for (uint32_t c = 0; c < counter->joined->cluster_count; c++) {
        if (counter->questions[c].counter != NULL) {
            counter->joined->clusters[c].broker->ops->counter->destroy(
                counter->questions[c].counter);
        }
    }
    arena_finish(&counter->arena);
    free(counter);
}

static void ask_cluster(struct joined_counter *counter, uint32_t cluster, const char *const *topics,
                        size_t count)
{
    struct question *question = &counter->questions[cluster];
    question->topics = (const char **)arena_take(&counter->arena, count * sizeof *question->topics);
    question->indexes = arena_take(&counter->arena, count * sizeof *question->indexes);
    question->counts = arena_take(&counter->arena, count * sizeof *question->counts);
    question->count = 0;
    for (size_t i = 0; i < count; i++) {
        struct joined_route route = joined_route(counter->joined, topics[i]);
        if (route.cluster == cluster) {
            question->topics[question->count] =
                arena_copy(&counter->arena, route.topic, strlen(route.topic) + 1);
            question->indexes[question->count++] = i;
        }
    }
    struct broker *broker = counter->joined->clusters[cluster].broker;
    if (question->count == 0 || broker->ops->counter == NULL) {
        return;
    }
    if (question->counter == NULL) {
        question->counter = broker->ops->counter->create(broker);
    }
    broker->ops->counter->ask(question->counter, question->topics, question->count);
}

void joined_counter_ask(struct joined_counter *counter, const char *const *topics, size_t count)
{
    arena_reset(&counter->arena);
    for (uint32_t c = 0; c < counter->joined->cluster_count; c++) {
        ask_cluster(counter, c, topics, count);
    }
}

static enum status take_answer(const struct question *question, struct broker *broker,
                               int64_t timeout_ms, struct error *error)
{
    if (question->count > 0 && question->counter != NULL) {
        return broker->ops->counter->take(question->counter, question->counts, timeout_ms, error);
    }
    for (size_t i = 0; i < question->count; i++) {
        struct broker_topic found = {0};
        enum status status = broker_topic_get(broker, question->topics[i], &found, error);
        TRY(status == STATUS_NOT_FOUND ? STATUS_OK : status);
        question->counts[i] = found.partition_count;
    }
    return STATUS_OK;
}

enum status joined_counter_take(struct joined_counter *counter, int32_t *counts, int64_t timeout_ms,
                                struct error *error)
{
    const struct joined *joined = counter->joined;
    for (uint32_t c = 0; c < joined->cluster_count; c++) {
        const struct question *question = &counter->questions[c];
        enum status status = take_answer(question, joined->clusters[c].broker, timeout_ms, error);
        if (status == STATUS_RETRY && c != JOINED_HOME) {
            error->code =
                ERROR_NO_BROKER; /* A timeout would mean that the transaction is too long. */
        }
        TRY(joined_name_error(joined, c, status, error));
        for (size_t i = 0; i < question->count; i++) {
            counts[question->indexes[i]] = question->counts[i];
        }
    }
    return STATUS_OK;
}
