/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verify: reads the changelog of each task once, and compares it with itself, with the offsets
 * that the group has committed, and with the task's store on this machine. Also while it runs.
 *
 * Invariants
 *  - Nothing is written but temporary files, and nobody waits for us: no lock is taken.
 *  - The newest stamps and 16 MiB of changes are held in memory, whatever the size of the state.
 *  - What changes meanwhile is no difference. The offsets and the store are looked at when the
 *    changelog was read to its end. Then it is read on until it holds what they name.
 */
#ifndef LEAT_ADMIN_VERIFY_H
#define LEAT_ADMIN_VERIFY_H

#include "engine/audit.h"
#include "state/sorted_load.h"

enum { VERIFY_TOLD = 8 }; /* differences of a task that are told one by one */

/** What all tasks share. */
struct verify {
    const struct program *program;
    struct broker *broker;
    struct consumer *consumer; /* a plain reader */
    int32_t *partitions;       /* by index of graph->topics, of those read */
    char *scratch;             /* folder of temporary files; NULL until one is needed */
    bool (*stop_asked)(void);
    bool stopped; /* somebody asked for it */
};

/** A stamp as it was read. */
struct verify_stamp {
    uint64_t sequence; /* 0: none */
    int64_t offset, timestamp_ms;
    bool begins; /* see CHANGELOG_BEGINS */
    struct buffer value;
};

enum verify_store_state {
    VERIFY_STORE_ELSEWHERE, /* this machine has none */
    VERIFY_STORE_BUILDING,  /* it is being rebuilt */
    VERIFY_STORE_OLD,       /* deletions that it lacks may be gone: a start builds it anew */
    VERIFY_STORE_FOREIGN,   /* it is none of this changelog: a difference */
    VERIFY_STORE_COMPARED
};

struct verify_store {
    enum verify_store_state state;
    char *path;
    struct store *store;
    struct sorted_load *load; /* the newest change of each key, with its offset */
    struct buffer change;     /* on its way there */
    struct position position;
    struct commit_marker stamp;   /* that it holds last */
    uint64_t keys, timers, newer; /* as written; written after its position */
};

struct verify_task {
    struct verify *verify;
    struct task *task; /* for its names: it is never opened */
    struct input *inputs;
    size_t input_count;
    struct arena arena; /* of stamps that stay */

    struct audit audit;
    uint64_t newest; /* the largest number of a stamp; 0 = none */
    uint64_t looked; /* what that was when the offsets were fetched */
    uint64_t since;  /* records since the last stamp */
    bool ended;      /* all that is there was read */
    int64_t end;     /* where that was */
    struct verify_stamp stamps[CHANGELOG_MARKERS];
    struct verify_store store;

    /* What was found. */
    bool fresh;            /* it has not run, or not since a reset */
    bool reset;            /* `topology reset` has set its offsets, and it has not run since */
    uint64_t transactions; /* in a row, up to the newest one */
    int64_t since_ms;      /* when the first of them was */
    struct commit_marker first, last;
    uint64_t difference_count;
    char *differences[VERIFY_TOLD];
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
/** Fills what was found. An error: something could not be read, and nothing is proved. */
enum status verify_task_run(struct verify_task *task, struct error *error);

#endif
