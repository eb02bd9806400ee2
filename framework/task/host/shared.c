/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Holds what the tasks of one process share for each node, under one mutex for each node. Chiefly
 * that is the object of leat_shared: something costly, such as a loaded model, that the first init
 * makes and all others use. It also keeps resolved paths, the result of the node's dry run
 * (dry_run.h), and the time spent initialising the node again after failed records (reinit.c).
 */
#include "task/host/shared.h"

#include "base/bytes.h"
#include "base/status.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct path {
    char *text;
    struct path *next;
};

struct shared_node {
    pthread_mutex_t mutex; /* It is recursive, since `make` may ask for a path. */
    void *object;
    void *(*make)(leat_context *);
    void (*end)(void *);
    struct path *paths;
    char *dry_run_failure;
    uint32_t dry_run_declarations;
    atomic_llong reinit_us;
};

struct shared {
    size_t count;
    struct shared_node nodes[];
};

struct shared *shared_create(size_t node_count)
{
    struct shared *shared = memory_allocate(sizeof *shared + node_count * sizeof *shared->nodes);
    pthread_mutexattr_t kind;
    ensure(pthread_mutexattr_init(&kind) == 0);
    ensure(pthread_mutexattr_settype(&kind, PTHREAD_MUTEX_RECURSIVE) == 0);
    shared->count = node_count;
    for (size_t i = 0; i < node_count; i++) {
        ensure(pthread_mutex_init(&shared->nodes[i].mutex, &kind) == 0);
    }
    (void)pthread_mutexattr_destroy(&kind);
    return shared;
}

void shared_end_objects(struct shared *shared)
{
    for (size_t i = shared->count; i > 0; i--) {
        struct shared_node *node = &shared->nodes[i - 1];
        if (node->object != NULL && node->end != NULL) {
            node->end(node->object);
        }
        node->object = NULL;
    }
}

void shared_destroy(struct shared *shared)
{
    if (shared == NULL) {
        return;
    }
    shared_end_objects(shared);
    for (size_t i = 0; i < shared->count; i++) {
        struct shared_node *node = &shared->nodes[i];
        while (node->paths != NULL) {
            struct path *path = node->paths;
            node->paths = path->next;
            free(path->text);
            free(path);
        }
        free(node->dry_run_failure);
        (void)pthread_mutex_destroy(&node->mutex);
    }
    free(shared);
}

static struct shared_node *lock(struct shared *shared, size_t node)
{
    ensure(shared != NULL && node < shared->count);
    ensure(pthread_mutex_lock(&shared->nodes[node].mutex) == 0);
    return &shared->nodes[node];
}

void *shared_object(struct shared *shared, size_t node, leat_context *context,
                    void *(*make)(leat_context *), void (*end)(void *), bool *other)
{
    struct shared_node *own = lock(shared, node);
    if (own->object == NULL) {
        own->make = make;
        own->end = end;
        own->object = make(context);
    }
    *other = own->make != make;
    void *object = *other ? NULL : own->object;
    ensure(pthread_mutex_unlock(&own->mutex) == 0);
    return object;
}

const char *shared_path(struct shared *shared, size_t node, const char *directory, const char *path)
{
    bool stays = path[0] == 0 || path[0] == '/';
    char *text = stays ? memory_text(path) : memory_format("%s/%s", directory, path);
    struct shared_node *own = lock(shared, node);
    struct path *kept = own->paths;
    while (kept != NULL && strcmp(kept->text, text) != 0) {
        kept = kept->next;
    }
    if (kept == NULL) {
        kept = memory_allocate(sizeof *kept);
        *kept = (struct path){text, own->paths};
        own->paths = kept;
    } else {
        free(text);
    }
    ensure(pthread_mutex_unlock(&own->mutex) == 0);
    return kept->text;
}

void shared_note_dry_run(struct shared *shared, size_t node, uint32_t declarations, const char *why)
{
    ensure(node < shared->count);
    struct shared_node *own = &shared->nodes[node];
    free(own->dry_run_failure);
    own->dry_run_failure = why == NULL ? NULL : memory_text(why);
    own->dry_run_declarations = declarations;
}

const char *shared_dry_run_failure(const struct shared *shared, size_t node, uint32_t declarations)
{
    ensure(node < shared->count);
    const struct shared_node *own = &shared->nodes[node];
    return own->dry_run_declarations < declarations ? own->dry_run_failure : NULL;
}

int64_t shared_add_reinit_us(struct shared *shared, size_t node, int64_t took_us)
{
    ensure(shared != NULL && node < shared->count);
    return atomic_fetch_add(&shared->nodes[node].reinit_us, took_us) + took_us;
}
