/* SPDX-License-Identifier: Apache-2.0 */
#include "task/warnings/sink_rows.h"

#include "base/status.h"
#include "task/warnings/key_sample.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

/* The file has this layout, in the byte order of the machine. */
struct stop {
    int64_t offset, timestamp_ms;
    int32_t partition, first;
};

struct sampled_sink {
    char *path;
    bool has_stop; /* It and `stop` are those of the file, and do not change. */
    struct stop stop;
    _Atomic uint64_t limit;    /* It is that of the sample, so that most keys need no lock. */
    struct key_sample *sample; /* The thread that holds the lock is its owner. */
};

struct sink_rows {
    pthread_mutex_t lock;
    struct sampled_sink *sinks; /* By node. */
    uint32_t count;
};

static void open_sink(struct sampled_sink *sink, const struct config *config, const char *name)
{
    sink->path = memory_format("%s/%s/%s/.rows-%s", config->state.directory, config->application,
                               config->instance, name);
    sink->sample = key_sample_create(0, 1);
    atomic_init(&sink->limit, key_sample_limit(sink->sample));
    int file = open(sink->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (file >= 0) {
        sink->has_stop = read(file, &sink->stop, sizeof sink->stop) == sizeof sink->stop;
        (void)close(file);
    }
}

struct sink_rows *sink_rows_create(const struct graph *graph)
{
    struct sink_rows *rows = memory_allocate(sizeof *rows);
    rows->count = graph->node_count;
    rows->sinks = memory_allocate(rows->count * sizeof *rows->sinks);
    ensure(pthread_mutex_init(&rows->lock, NULL) == 0);
    for (uint32_t i = 0; i < rows->count; i++) {
        if (graph->nodes[i].kind == GRAPH_SINK) {
            open_sink(&rows->sinks[i], graph->config, graph->nodes[i].name);
        }
    }
    return rows;
}

void sink_rows_destroy(struct sink_rows *rows)
{
    for (uint32_t i = 0; i < rows->count; i++) {
        key_sample_destroy(rows->sinks[i].sample);
        free(rows->sinks[i].path);
    }
    pthread_mutex_destroy(&rows->lock);
    free(rows->sinks);
    free(rows);
}

/* An error only means that the next run must find the key again. */
static void save(const struct sampled_sink *sink, const struct stop *stop)
{
    int file = open(sink->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file >= 0) {
        bool is_whole = write(file, stop, sizeof *stop) == sizeof *stop;
        if (close(file) != 0 || !is_whole) {
            (void)unlink(sink->path);
        }
    }
}

int32_t sink_rows_place(struct sink_rows *rows, uint32_t sink, leat_bytes key, int32_t partition,
                        const leat_record *input)
{
    struct sampled_sink *own = &rows->sinks[sink];
    if (own->has_stop && own->stop.offset == input->offset && own->stop.partition == partition &&
        own->stop.timestamp_ms == input->timestamp_ms) {
        return own->stop.first;
    }
    if (!key_sample_is_within(key, atomic_load_explicit(&own->limit, memory_order_relaxed))) {
        return partition;
    }
    pthread_mutex_lock(&rows->lock);
    int32_t first = key_sample_place(own->sample, key, partition);
    atomic_store_explicit(&own->limit, key_sample_limit(own->sample), memory_order_relaxed);
    if (first != partition) {
        save(own, &(struct stop){input->offset, input->timestamp_ms, partition, first});
    }
    pthread_mutex_unlock(&rows->lock);
    return first;
}
