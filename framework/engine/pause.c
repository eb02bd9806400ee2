/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/pause.h"

#include "base/log.h"
#include "base/optional_topics.h"

#include <inttypes.h>

enum {
    ASK_MS = 400,      /* This lies between two questions, unless the workers pause. */
    DENIED_MS = 60000, /* This follows a question that the broker has refused. */
    ACTIVE_MS = 2000,  /* The questions go on for so long after a commit or a pause. */
    RECENT_MS =
        3000, /* After a longer time without an answer, a new end may be long out of date. */
    COUNT_WAIT_MS = 50,
    OFFSET_WAIT_MS = 2000,
    SLEEP_MS = 10
};

struct pause_watch {
    const struct graph *graph;
    struct broker *broker;
    struct clock *clock;
    char *topic;
    void *counter;     /* See broker_counter_ops. It is created when it is first needed. */
    bool awaits_count; /* The counter has an open question. */
    bool exists;
    int64_t end; /* It is the pause offset without the topic, and -1 before the first answer. */
    int64_t answered_ms, next_ms;
    int64_t denied_until_ms;      /* The topic counts as missing until then. */
    _Atomic int64_t committed_ms; /* The workers write this, and read the next. */
    _Atomic int64_t until_ms;
};

char *pause_topic_name(const struct config *config)
{
    return memory_format("%s" PAUSE_TOPIC_SUFFIX, config->application);
}

const char *pause_offset_topic(const struct graph *graph)
{
    for (uint32_t t = 0;
         t < graph->topic_count && graph->config->broker.kind == CONFIG_BROKER_KAFKA; t++) {
        if (graph->topics[t].role == TOPIC_CHANGELOG || graph->topics[t].role == TOPIC_OUTLET) {
            return graph->topics[t].name;
        }
    }
    return NULL;
}

enum status pause_offset_read(const struct graph *graph, struct broker *broker, int64_t *offset,
                              struct error *error)
{
    struct broker_offset found = {pause_offset_topic(graph), 0, BROKER_NO_OFFSET, ""};
    if (found.topic != NULL) {
        TRY(broker_committed_unstable(broker, graph->config->application, &found, 1, OFFSET_WAIT_MS,
                                      error));
    }
    *offset = larger(found.offset, 0);
    return STATUS_OK;
}

/* ---- The watch ---- */

struct pause_watch *pause_watch_create(const struct graph *graph, struct broker *broker,
                                       struct clock *clock)
{
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        if (graph_holds_state(&graph->topics[t]) || graph->topics[t].role == TOPIC_OUTLET) {
            struct pause_watch *watch = memory_allocate(sizeof *watch);
            watch->graph = graph;
            watch->broker = broker;
            watch->clock = clock;
            watch->topic = pause_topic_name(graph->config);
            watch->end = -1;
            return watch;
        }
    }
    return NULL;
}

void pause_watch_destroy(struct pause_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    if (watch->counter != NULL) {
        watch->broker->ops->counter->destroy(watch->counter);
    }
    free(watch->topic);
    free(watch);
}

/* The calling thread also takes the signals, so it must not wait long for a broker that is away. */
static enum status find_topic(struct pause_watch *watch, struct error *error)
{
    const struct broker_counter_ops *ops = watch->broker->ops->counter;
    if (ops == NULL) {
        return broker_topic_get(watch->broker, watch->topic, &(struct broker_topic){0}, error);
    }
    if (watch->counter == NULL) {
        watch->counter = ops->create(watch->broker);
    }
    if (!watch->awaits_count) {
        ops->ask(watch->counter, &(const char *){watch->topic}, 1);
    }
    int32_t count = 0;
    enum status status = ops->take(watch->counter, &count, COUNT_WAIT_MS, error);
    watch->awaits_count = status == STATUS_RETRY;
    return status == STATUS_OK && count == 0 ? STATUS_NOT_FOUND : status;
}

static enum status ask_end(struct pause_watch *watch, int64_t now_ms, int64_t *end,
                           struct error *error)
{
    enum status status = watch->exists                     ? STATUS_OK
                         : now_ms < watch->denied_until_ms ? STATUS_NOT_FOUND
                                                           : find_topic(watch, error);
    if (status == STATUS_OK) {
        status = broker_stable_ends(watch->broker, &(struct broker_partition){watch->topic, 0}, 1,
                                    end, error);
    }
    watch->exists = status == STATUS_OK;
    if (status != STATUS_OK && status != STATUS_NOT_FOUND && error->code == ERROR_DENIED) {
        watch->denied_until_ms = now_ms + DENIED_MS;
        status = STATUS_NOT_FOUND;
    }
    return status == STATUS_NOT_FOUND ? pause_offset_read(watch->graph, watch->broker, end, error)
                                      : status;
}

void pause_watch_step(struct pause_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    int64_t now_ms = clock_monotonic_ms(watch->clock);
    int64_t until_ms = atomic_load(&watch->until_ms);
    if (now_ms < watch->next_ms ||
        now_ms > larger(atomic_load(&watch->committed_ms), until_ms) + ACTIVE_MS) {
        return;
    }
    int64_t end = 0;
    struct error error;
    if (ask_end(watch, now_ms, &end, &error) != STATUS_OK) {
        log_debug("runtime", "topic %s cannot be watched: %s", watch->topic, error.text);
        watch->next_ms = now_ms + ASK_MS;
        return;
    }
    if (end % 2 == 0) {
        until_ms = smaller(until_ms, now_ms);
    } else if (watch->end >= 0 && end != watch->end && now_ms - watch->answered_ms <= RECENT_MS) {
        until_ms = now_ms + PAUSE_LEASE_MS;
    }
    atomic_store(&watch->until_ms, until_ms);
    watch->end = end;
    watch->answered_ms = now_ms;
    watch->next_ms = until_ms > now_ms ? now_ms : now_ms + ASK_MS;
}

/* ---- A worker ---- */

void pause_watch_note_commit(struct pause_watch *watch, int64_t now_us)
{
    if (watch != NULL) {
        atomic_store(&watch->committed_ms, now_us / 1000);
    }
}

bool pause_is_requested(const struct environment *env)
{
    return env->options.pause != NULL &&
           env->now_us / 1000 < atomic_load(&env->options.pause->until_ms);
}

/* The group drops a member that has not polled for `callback_timeout`. */
void pause_await_end(struct environment *env)
{
    int64_t began_us = env->now_us;
    (void)meters_turn_to(env->meters, BUSY_IDLE);
    while (pause_is_requested(env) && !env_stop(env) &&
           (env->now_us - began_us) / 1000 < env->config->callback_timeout_ms / 2) {
        env_sleep(env, SLEEP_MS);
        recorder_heartbeat(env->recorder, env->now_us);
    }
    log_info("worker", "paused for an export ms=%" PRId64, (env->now_us - began_us) / 1000);
}
