/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/counts.h"

#include "base/clock.h"
#include "base/threads.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

/* A broker that hangs must not hold up the commit, since any other can answer. */
enum { ATTEMPT_MS = 500, PAUSE_MS = 20 };

struct asked_topic {
    char name[BROKER_TOPIC_SIZE];
    int32_t count;
};

struct kafka_counts {
    struct broker_kafka *broker;
    pthread_t thread;
    pthread_mutex_t lock; /* It guards all that follows. */
    pthread_cond_t changed;
    bool stop;
    uint64_t question; /* It numbers the questions, so that a late answer is dropped. */
    struct asked_topic *topics;
    size_t count, answered;
    enum status status; /* Of the last request, with `error`. */
    struct error error;
};

static bool is_open(const struct kafka_counts *counts)
{
    return counts->answered < counts->count &&
           (counts->status == STATUS_OK || counts->status == STATUS_RETRY);
}

/* The lock is given up during the request. */
static void ask_next(struct kafka_counts *counts)
{
    struct asked_topic topic = counts->topics[counts->answered];
    uint64_t question = counts->question;
    struct error error = {0};
    ensure(pthread_mutex_unlock(&counts->lock) == 0);
    enum status status = kafka_partition_count_within(counts->broker, topic.name,
                                                      kafka_patience(counts->broker, ATTEMPT_MS, 2),
                                                      &topic.count, &error);
    if (status == STATUS_RETRY) {
        clock_sleep_ms(clock_system(), PAUSE_MS);
    }
    ensure(pthread_mutex_lock(&counts->lock) == 0);
    if (question != counts->question) {
        return;
    }
    counts->status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    counts->error = error;
    if (counts->status == STATUS_OK) {
        counts->topics[counts->answered++].count = status == STATUS_OK ? topic.count : 0;
    }
    ensure(pthread_cond_broadcast(&counts->changed) == 0);
}

static void *answer_questions(void *argument)
{
    struct kafka_counts *counts = argument;
    ensure(pthread_mutex_lock(&counts->lock) == 0);
    while (!counts->stop) {
        if (is_open(counts)) {
            ask_next(counts);
        } else {
            ensure(pthread_cond_wait(&counts->changed, &counts->lock) == 0);
        }
    }
    ensure(pthread_mutex_unlock(&counts->lock) == 0);
    return NULL;
}

static void *counter_create(struct broker *broker)
{
    struct kafka_counts *counts = memory_allocate(sizeof *counts);
    counts->broker = kafka_of(broker);
    ensure(pthread_mutex_init(&counts->lock, NULL) == 0);
    threads_condition_init(&counts->changed);
    ensure(pthread_create(&counts->thread, NULL, answer_questions, counts) == 0);
    return counts;
}

static void counter_destroy(void *counter)
{
    struct kafka_counts *counts = counter;
    if (counts == NULL) {
        return;
    }
    ensure(pthread_mutex_lock(&counts->lock) == 0);
    counts->stop = true;
    ensure(pthread_cond_broadcast(&counts->changed) == 0);
    ensure(pthread_mutex_unlock(&counts->lock) == 0);
    ensure(pthread_join(counts->thread, NULL) == 0);
    ensure(pthread_cond_destroy(&counts->changed) == 0);
    ensure(pthread_mutex_destroy(&counts->lock) == 0);
    free(counts->topics);
    free(counts);
}

static void counter_ask(void *counter, const char *const *topics, size_t count)
{
    struct kafka_counts *counts = counter;
    ensure(pthread_mutex_lock(&counts->lock) == 0);
    counts->topics = memory_resize(counts->topics, count * sizeof *counts->topics);
    for (size_t i = 0; i < count; i++) {
        size_t size = strlen(topics[i]) + 1;
        ensure(size <= BROKER_TOPIC_SIZE);
        memcpy(counts->topics[i].name, topics[i], size);
        counts->topics[i].count = 0;
    }
    counts->question += 1;
    counts->count = count;
    counts->answered = 0;
    counts->status = STATUS_OK;
    ensure(pthread_cond_broadcast(&counts->changed) == 0);
    ensure(pthread_mutex_unlock(&counts->lock) == 0);
}

static enum status counter_take(void *counter, int32_t *answer, int64_t timeout_ms,
                                struct error *error)
{
    struct kafka_counts *counts = counter;
    const struct timespec until = threads_deadline(CLOCK_MONOTONIC, timeout_ms);
    ensure(pthread_mutex_lock(&counts->lock) == 0);
    while (is_open(counts) &&
           pthread_cond_timedwait(&counts->changed, &counts->lock, &until) == 0) {
    }
    enum status status = counts->status;
    if (is_open(counts)) {
        status = error_set(error, STATUS_RETRY, ERROR_TIMED_OUT,
                           "no broker has told how many partitions topic %s has",
                           counts->topics[counts->answered].name);
    } else if (status != STATUS_OK) {
        *error = counts->error;
    }
    for (size_t i = 0; i < counts->answered; i++) {
        answer[i] = counts->topics[i].count;
    }
    ensure(pthread_mutex_unlock(&counts->lock) == 0);
    return status;
}

const struct broker_counter_ops kafka_counter_ops = {counter_create, counter_ask, counter_take,
                                                     counter_destroy};
