/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writer case: a sink of a test that the memory outlet writes, on the embedded broker: topic "in",
 * application "t", sink "out". One a process.
 */
#ifndef LEAT_TESTS_WRITER_CASE_H
#define LEAT_TESTS_WRITER_CASE_H

#include "memory_outlet.h"
#include "outlet/writer.h"

#include <pthread.h>

enum { CASE_PARTITIONS = 3, CASE_PATIENCE_MS = 60000 };

struct writer_case {
    char *folder;
    struct broker *broker;
    struct config *config;
    struct graph *graph;
    struct plugin *plugin;
    struct parameters *parameters;
    int sent[CASE_PARTITIONS]; /* records in each partition of "in" */
    enum writer_go_on go_on;
    struct recorder *recorder; /* of all case_run with this file */
    struct error error;        /* of the last one */
};

extern struct writer_case writer_case;

/** What the topology file says beside the names: each "" or begins with a comma, ' stands for ". */
struct case_keys {
    const char *file, *source, *sink;
    const char *from;          /* what feeds the sink; NULL: 'in', whose topic it reads itself */
    const leat_outlet *outlet; /* NULL: memory_outlet */
};
void case_open(struct case_keys keys);
/** Takes another topology file, as after a restart with it. */
void case_change(struct case_keys keys);
void case_close(void);

/** Appends `count` records to a partition of what the sink reads: keys "a" to "g", values "0", "1",
 * ... */
void case_send(int32_t partition, int count);
void case_send_value(int32_t partition, const char *value);

/** Runs a writer until all is written, or it fails. */
enum status case_run(void);
void case_run_well(void);
/** Each record that was sent is written, once, in the order of its partition. */
void case_expect_all(void);
/** The same but for some that are missing. */
void case_expect_rows(size_t count);
void case_expect_error(const char *part);
/** The log holds the text since the beginning. */
void case_expect_log(const char *part);
/** What the sink's group has committed. */
int64_t case_committed(int32_t partition);
/** Moves the clock that the writers see. */
void case_pass_ms(int64_t ms);
/** Sets their wall clock back. The monotonic one never goes back. */
void case_set_back_ms(int64_t ms);

/** A writer in a thread, until case_stop. */
struct case_thread {
    pthread_t thread;
    struct writer *writer;
    struct recorder *recorder;
    int64_t written; /* set by case_stop */
    struct error error;
    enum status status;
    atomic_int stop;
    atomic_bool fed;
};
void case_start(struct case_thread *thread, uint32_t index);
void case_stop(struct case_thread *thread);
/** Waits until the destination holds so many rows. */
void case_await_rows(size_t count);

/** What the writer of a recorder has counted. */
int64_t case_meter(struct recorder *recorder, enum meter meter);

#endif
