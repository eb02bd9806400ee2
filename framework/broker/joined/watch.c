/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/joined/watch.h"

#include "base/log.h"
#include "broker/joined/counter.h"

enum { ASK_US = 1000000, BLIND_US = 2000000, WARN_US = 10000000 };

struct cluster_watch {
    struct joined *joined;
    uint32_t cluster;
    struct joined_counter *counter;
    const char **topics;
    int32_t *counts, *matched; /* The last answer, and the counts that the stand-ins had too. */
    size_t count;
    bool asking, silent; /* A question is open; it has been so for BLIND_US. */
    int64_t asked_us, stepped_us, warned_us;
};

struct cluster_watch *cluster_watch_create(struct joined *joined, uint32_t cluster)
{
    struct cluster_watch *watch = memory_allocate(sizeof *watch);
    int64_t now_us = clock_coarse_us(joined->clock);
    *watch = (struct cluster_watch){
        .joined = joined,
        .cluster = cluster,
        .counter = joined_counter_create(joined),
        .topics = (const char **)memory_allocate(joined->topic_count * sizeof *watch->topics),
        .counts = memory_allocate(joined->topic_count * sizeof *watch->counts),
        .matched = memory_allocate(joined->topic_count * sizeof *watch->matched),
        .asked_us = now_us,
        .stepped_us = now_us};
    for (uint32_t t = 0; t < joined->topic_count; t++) {
        if (joined->topics[t].cluster == cluster) {
            watch->topics[watch->count++] = joined->topics[t].given.name;
        }
    }
    return watch;
}

void cluster_watch_destroy(struct cluster_watch *watch)
{
    if (watch != NULL) {
        joined_counter_destroy(watch->counter);
        free((void *)watch->topics);
        free(watch->counts);
        free(watch->matched);
        free(watch);
    }
}

static enum status compare_counts(struct cluster_watch *watch, struct error *error)
{
    for (size_t i = 0; i < watch->count; i++) {
        const char *topic = watch->topics[i];
        if (watch->counts[i] == 0) {
            return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC,
                             "topic %s does not exist any more", topic);
        }
        if (watch->counts[i] == watch->matched[i]) {
            continue;
        }
        enum status status =
            joined_check_count(&watch->joined->base, topic, watch->counts[i], error);
        TRY(status == STATUS_FATAL ? status : STATUS_OK); /* The next answer is compared again. */
        watch->matched[i] = status == STATUS_OK ? watch->counts[i] : 0;
    }
    return STATUS_OK;
}

static void warn_of_silence(struct cluster_watch *watch, int64_t now_us)
{
    if (now_us - watch->warned_us >= WARN_US) {
        watch->warned_us = now_us;
        log_warn("consumer", "cluster \"%s\" has not answered for %d s; its sources wait",
                 watch->joined->clusters[watch->cluster].name,
                 (int)((now_us - watch->asked_us) / 1000000));
    }
}

enum status cluster_watch_step(struct cluster_watch *watch, int64_t now_us, bool *was_blind,
                               struct error *error)
{
    *was_blind = now_us - watch->stepped_us >= BLIND_US;
    watch->stepped_us = now_us;
    if (!watch->asking && now_us - watch->asked_us >= ASK_US) {
        joined_counter_ask(watch->counter, watch->topics, watch->count);
        watch->asking = true;
        watch->asked_us = watch->warned_us = now_us;
    }
    if (!watch->asking) {
        return STATUS_OK;
    }
    enum status status = joined_counter_take(watch->counter, watch->counts, 0, error);
    bool silent = status == STATUS_RETRY && now_us - watch->asked_us >= BLIND_US;
    /* Records may come back before the answer does, so the beginning of a silence counts too. */
    *was_blind = *was_blind || silent != watch->silent;
    watch->silent = silent;
    watch->asking = status == STATUS_RETRY;
    if (watch->asking) {
        warn_of_silence(watch, now_us);
        return STATUS_OK;
    }
    TRY(status);
    return compare_counts(watch, error);
}
