/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/offset_sender.h"

#include "base/bytes.h"
#include "base/status.h"
#include "base/threads.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

struct kafka_offset_sender {
    rd_kafka_t *rk;
    int timeout_ms;
    pthread_t thread;
    pthread_mutex_t lock; /* It guards all that follows. */
    pthread_cond_t changed;
    bool calling; /* The thread owns `offsets` and `group`, and has not answered yet. */
    rd_kafka_topic_partition_list_t *offsets;
    struct kafka_group_metadata *group;
    rd_kafka_error_t *answer;
    bool ends;
    void (*finish)(void *); /* It is set if the thread was left to clean up. */
    void *owner;
};

static void free_sender(struct kafka_offset_sender *sender)
{
    if (sender->answer != NULL) {
        rd_kafka_error_destroy(sender->answer);
    }
    ensure(pthread_cond_destroy(&sender->changed) == 0);
    ensure(pthread_mutex_destroy(&sender->lock) == 0);
    free(sender);
}

/* The lock is given up during the call. */
static void call(struct kafka_offset_sender *sender)
{
    ensure(pthread_mutex_unlock(&sender->lock) == 0);
    rd_kafka_error_t *answer = rd_kafka_send_offsets_to_transaction(
        sender->rk, sender->offsets, sender->group->value, sender->timeout_ms);
    rd_kafka_topic_partition_list_destroy(sender->offsets);
    kafka_group_metadata_release(sender->group);
    ensure(pthread_mutex_lock(&sender->lock) == 0);
    sender->answer = answer;
    sender->calling = false;
    ensure(pthread_cond_broadcast(&sender->changed) == 0);
}

static void *serve(void *opaque)
{
    struct kafka_offset_sender *sender = opaque;
    ensure(pthread_mutex_lock(&sender->lock) == 0);
    while (sender->calling || !sender->ends) {
        if (sender->calling) {
            call(sender);
        } else {
            ensure(pthread_cond_wait(&sender->changed, &sender->lock) == 0);
        }
    }
    ensure(pthread_mutex_unlock(&sender->lock) == 0);
    if (sender->finish != NULL) {
        sender->finish(sender->owner);
        free_sender(sender);
    }
    return NULL;
}

struct kafka_offset_sender *kafka_offset_sender_create(rd_kafka_t *rk, int timeout_ms)
{
    struct kafka_offset_sender *sender = memory_allocate(sizeof *sender);
    sender->rk = rk;
    sender->timeout_ms = timeout_ms;
    ensure(pthread_mutex_init(&sender->lock, NULL) == 0);
    threads_condition_init(&sender->changed);
    if (pthread_create(&sender->thread, NULL, serve, sender) != 0) {
        free_sender(sender);
        return NULL;
    }
    return sender;
}

bool kafka_offset_sender_send(struct kafka_offset_sender *sender,
                              rd_kafka_topic_partition_list_t *offsets,
                              struct kafka_group_metadata *group, int64_t wait_ms,
                              rd_kafka_error_t **answer)
{
    const struct timespec until = threads_deadline(CLOCK_MONOTONIC, wait_ms);
    ensure(pthread_mutex_lock(&sender->lock) == 0 && !sender->calling);
    sender->offsets = offsets;
    sender->group = kafka_group_metadata_retain(group);
    sender->calling = true;
    ensure(pthread_cond_broadcast(&sender->changed) == 0);
    while (sender->calling &&
           pthread_cond_timedwait(&sender->changed, &sender->lock, &until) == 0) {
    }
    bool returned = !sender->calling;
    *answer = sender->answer;
    sender->answer = NULL;
    ensure(pthread_mutex_unlock(&sender->lock) == 0);
    return returned;
}

bool kafka_offset_sender_destroy(struct kafka_offset_sender *sender, void (*finish)(void *),
                                 void *owner)
{
    if (sender == NULL) {
        return true;
    }
    ensure(pthread_mutex_lock(&sender->lock) == 0);
    bool idle = !sender->calling;
    pthread_t thread = sender->thread;
    sender->ends = true;
    sender->finish = idle ? NULL : finish;
    sender->owner = owner;
    ensure(pthread_cond_broadcast(&sender->changed) == 0);
    ensure(pthread_mutex_unlock(&sender->lock) == 0);
    ensure((idle ? pthread_join(thread, NULL) : pthread_detach(thread)) == 0);
    if (idle) {
        free_sender(sender);
    }
    return idle;
}
