/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the user which operator has crashed the process. On a fatal signal, one line on stderr
 * names the running callback and its record. A line is also written if a plugin calls `exit`, or
 * calls Leat from a thread of its own. In these two cases the process ends at once with status 1.
 *
 * Invariants
 *  1. The signal then does what it would have done: exit status and core dump are its own.
 *  2. What a sanitizer or a plugin has set stays: its action for a signal, its stack for signals.
 *  3. A callback costs nothing more: what is said is read from the task.
 */
#ifndef LEAT_TASK_CRASH_H
#define LEAT_TASK_CRASH_H

struct task;

enum { CRASH_STACK_SIZE = 32 << 10 };

/** The task that this thread runs or closes, NULL = none; writes.c and lifecycle.c set it. */
extern _Thread_local const struct task *crash_task;

/** Installs the handlers, for all threads. `stack`: CRASH_STACK_SIZE bytes that live as
 *  long as the calling thread; NULL: a stack overflow of this thread is not reported. */
void crash_watch(void *stack);
/** Reports that the node's plugin has made `call` from a thread of its own, and ends the process.
 *  Any thread may call it. */
_Noreturn void crash_foreign_thread(const char *node, const char *call);

#endif
