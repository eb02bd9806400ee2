/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verify: reads the changelog of each task once, and compares it with itself, with the committed
 * offsets, and with the task's store on this machine. The application may be running.
 *
 *  - Verify writes only temporary files and takes no lock, so the application never waits for it.
 *  - It keeps the newest commit markers and 16 MiB of changes in memory, whatever the state's size.
 *  - A concurrent commit is no difference. The offsets and the store are read after the changelog,
 *    and then the changelog is read further until it holds the commit markers that they name.
 */
#ifndef LEAT_ADMIN_VERIFY_H
#define LEAT_ADMIN_VERIFY_H

#include "engine/stores/audit.h"
#include "state/sorted_load.h"

enum { VERIFY_LISTED = 8 }; /* Further differences of a task are only counted. */

/** What all tasks share. */
struct verify {
    const struct program *program;
    struct broker *broker;
    struct consumer *consumer;  /* belongs to no group */
    struct topic_facts *topics; /* the partition counts of the inputs, by index of graph->topics */
    char *scratch;              /* the directory of temporary files; NULL until one is needed */
    bool (*stop_asked)(void);
    bool stopped; /* `stop_asked` has returned true */
};

/** A commit marker as it was read. */
struct verify_marker {
    uint64_t sequence; /* 0: none */
    int64_t offset, timestamp_ms;
    bool begins; /* see CHANGELOG_BEGINS */
    struct buffer value;
};

enum verify_store_state {
    VERIFY_STORE_ELSEWHERE, /* this machine has none */
    VERIFY_STORE_BUILDING,  /* it is being rebuilt */
    VERIFY_STORE_OLD,       /* tombstones that it lacks may be gone, so a start rebuilds it */
    VERIFY_STORE_FOREIGN,   /* it belongs to another changelog, which is a difference */
    VERIFY_STORE_COMPARED
};

struct verify_store {
    enum verify_store_state state;
    char *path;
    struct store *store;
    struct sorted_load *load; /* the newest change of each key, with its offset */
    struct buffer change;     /* scratch space for an entry of `load` */
    struct store_position position;
    struct commit_marker marker; /* the last one that the store has applied */
    uint64_t keys, timers;       /* that agree with the changelog */
    uint64_t newer;              /* keys that have changed after the store's position */
};

struct verify_task {
    struct verify *verify;
    struct task *task; /* gives the names of its tables, and is never opened */
    struct input *inputs;
    size_t input_count;
    struct arena arena; /* holds the decoded commit markers */

    struct audit audit;
    bool had_two_owners;
    uint64_t newest;          /* the largest sequence that was read; 0: none */
    uint64_t newest_at_fetch; /* `newest` when the offsets were fetched */
    uint64_t unmarked;        /* records after the last commit marker */
    bool ended;               /* the consumer has reached the last stable offset, */
    int64_t end;              /* which is this one */
    struct verify_marker markers[CHANGELOG_MARKERS];
    struct verify_store store;

    /* The results. */
    bool fresh;            /* it has not run, or not since a reset */
    bool reset;            /* `topology reset` has set its offsets, and it has not run since */
    uint64_t transactions; /* verified without a gap, up to the newest one */
    int64_t since_ms;      /* the time of the first of them */
    struct commit_marker first, last;
    uint64_t difference_count;
    char *differences[VERIFY_LISTED];
};

/** `stop_asked` is polled while a changelog is read. verify_close is due in any case. */
enum status verify_open(struct verify *verify, const struct program *program, struct broker *broker,
                        bool (*stop_asked)(void), struct error *error);
void verify_close(struct verify *verify);
/** A sub-topology has one task for each partition of its widest input. */
int32_t verify_task_count(const struct verify *verify, uint32_t sub_topology);

struct verify_task *verify_task_create(struct verify *verify, uint32_t sub_topology,
                                       int32_t partition);
void verify_task_destroy(struct verify_task *task);
/** Fills the results. An error means that something could not be read, so nothing is proved. */
enum status verify_task_run(struct verify_task *task, struct error *error);

#endif
