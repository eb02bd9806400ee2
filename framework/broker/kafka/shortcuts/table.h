/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shortcuts: the optimisations that rely on what a library does not document. table.c lists each
 * with the versions on which scripts/prove runs it. On any other version it is off. The variable
 * LEAT_SHORTCUTS_OFF turns off those that it names, or `all`. No result depends on a shortcut.
 */
#ifndef LEAT_BROKER_KAFKA_SHORTCUTS_TABLE_H
#define LEAT_BROKER_KAFKA_SHORTCUTS_TABLE_H

#include "base/status.h"

#include <stdbool.h>

enum shortcut {
    SHORTCUT_HEADER_CHECK,   /* surely_no_headers in consumer.c */
    SHORTCUT_FETCH_HOLD,     /* hold_fetch in handle.c */
    SHORTCUT_BACKOFF_GUESS,  /* note_partitions in handle.c */
    SHORTCUT_IDLE_FETCH,     /* fetch_wait.h */
    SHORTCUT_JOIN_FETCH,     /* kafka_resume in group.c */
    SHORTCUT_QUEUE_IDENTITY, /* fetch_queues.h */
    SHORTCUT_RECORD_POOL,    /* pool.h */
    SHORTCUT_TIMER_SLEEP,    /* timing.h */
    SHORTCUT_STORE_MEMORY,   /* store_memory.h */
    SHORTCUT_COUNT
};

/** Only shortcuts_start writes it. In a program that does not call that, all are off. */
extern bool shortcuts_on[SHORTCUT_COUNT];

/** Decides which shortcuts are on. Call it once, before any thread uses librdkafka or LMDB. `off`
 * is the value of LEAT_SHORTCUTS_OFF, or NULL. STATUS_BAD_CONFIG for an unknown name in it. */
enum status shortcuts_start(const char *off, struct error *error);
const char *shortcut_name(enum shortcut shortcut);

#endif
