/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runtime: one process of an application: its instance lock, topics, threads (workers, and
 * companions that write what these made into databases), signals and statistics line.
 */
#ifndef LEAT_ENGINE_RUNTIME_H
#define LEAT_ENGINE_RUNTIME_H

#include "engine/worker.h"
#include "metrics/metrics.h"

/** A further thread of the run. */
struct companion {
    /** Until `stop` is not 0 (see worker_options). Once `fed` is set nobody writes any more what it
     * reads: it ends when it has all. A failure stops the whole run. */
    enum status (*run)(void *self, const atomic_int *stop, const atomic_bool *fed,
                       struct error *error);
    void *self;
};

struct runtime_options {
    bool until_end, close_windows;
    enum continue_from continue_from;
    int64_t stats_interval_ms; /* 0 = never */
    struct metrics *metrics;   /* of the same program */
    struct companion *companions;
    size_t companion_count;
};

/** Runs until SIGTERM or SIGINT (a second one: at once), until the end, or until a worker fails;
 * that failure stops all. Blocks these signals in the calling thread and every thread it starts.
 * STATUS_OK: done. ERROR_FENCED, ERROR_FENCED_INSTANCE: exit 3. The caller keeps `broker`. */
enum status runtime_run(const struct program *program, struct broker *broker,
                        const struct runtime_options *options, struct error *error);

#endif
