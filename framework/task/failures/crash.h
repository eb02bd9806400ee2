/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the user which operator has crashed the process. On a fatal signal, one line on stderr
 * names the running callback and its record. A line is also written if a plugin calls `exit`, or
 * calls Leat from a thread of its own. In these two cases the process ends at once with status 1.
 *
 * Invariants
 *  1. After the report the signal takes its default action, with the usual status and core dump.
 *  2. Signal handlers and signal stacks that a sanitizer or a plugin has installed are kept.
 *  3. Callbacks have no added cost, since the report uses only fields that the task keeps anyway.
 */
#ifndef LEAT_TASK_FAILURES_CRASH_H
#define LEAT_TASK_FAILURES_CRASH_H

#include <stddef.h>
#include <stdint.h>

struct task;

enum { CRASH_STACK_SIZE = 32 << 10 };

/** The task that this thread runs or closes, NULL = none; writes.c and lifecycle.c set it. */
extern _Thread_local const struct task *crash_task;

/** Installs the signal and exit handlers for all threads. `stack` becomes the calling thread's
 *  signal stack, and must have CRASH_STACK_SIZE bytes that live as long as the thread. With NULL, a
 *  stack overflow of this thread is not reported. */
void crash_watch(void *stack);
/** Writes what a message calls the record at an offset. It runs in a signal handler, so it may
 *  neither allocate memory nor take a lock. */
typedef void crash_naming(void *self, const char *topic, int64_t offset, char *place, size_t size);
/** Lets `name` describe the record in place of its topic and offset. NULL ends that. Call it while
 *  no task runs. */
void crash_name_records(crash_naming *name, void *self);
/** Reports that the node's plugin has made `call` from a thread of its own, and ends the process.
 *  Any thread may call it. */
_Noreturn void crash_foreign_thread(const char *node, const char *call);

#endif
