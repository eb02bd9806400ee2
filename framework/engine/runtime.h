/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runtime: one process of an application. It takes the instance lock, prepares the topics, runs the
 * workers, their followers and the sink writers as threads, and handles signals and the statistics
 * line.
 */
#ifndef LEAT_ENGINE_RUNTIME_H
#define LEAT_ENGINE_RUNTIME_H

#include "engine/worker.h"

/** A thread that is no worker: the writer of a database sink. */
struct companion {
    /** Runs until `stop` is set (see worker_options). Once `fed` says that the workers have ended,
     * it returns when it has read all their records. A failure stops the whole run. */
    enum status (*run)(void *self, const atomic_int *stop, const atomic_bool *fed,
                       struct error *error);
    void *self;
};

struct runtime_options {
    bool until_end, close_windows;
    enum continue_from continue_from;
    bool accepts_loss, keeps_state;    /* The caller passes these on to `continuation`. */
    struct continuation *continuation; /* policy/continuation.h; may be NULL */
    int64_t stats_interval_ms;         /* 0 = never */
    struct metrics *metrics;           /* of the same program */
    struct open_stores *stores;        /* of the same program, not started; may be NULL */
    struct tap *tap;                   /* tap.h; may be NULL */
    struct sink_rows *sink_rows;       /* task/warnings/sink_rows.h; may be NULL */
    struct companion *companions;
    size_t companion_count;
    /** Whether the program no longer fits the broker's topics; may be NULL. It is asked every 30 s,
     * while the process waits to join, and after a failure. Once it says yes, the workers commit
     * and leave the group, and the run ends with ERROR_OUTDATED. */
    bool (*is_outdated)(struct broker *broker, const struct config *config);
};

/** Runs until SIGTERM or SIGINT (a second one: at once), until the end, or until a worker fails;
 * that failure stops all. Blocks these signals in the calling thread and every thread it starts.
 * STATUS_OK: done. ERROR_FENCED, ERROR_FENCED_INSTANCE: exit 3. The caller keeps `broker`. */
enum status runtime_run(const struct program *program, struct broker *broker,
                        const struct runtime_options *options, struct error *error);

#endif
