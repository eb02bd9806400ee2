/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Crash: a signal that ends the process says first, in one line on stderr, which operator was
 * being called. So does `exit` in a callback, and `exit` or a call from a plugin's own thread;
 * these end the process at once with status 1.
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

/** Crashes of every thread are reported from now on. `stack`: CRASH_STACK_SIZE bytes that live as
 *  long as the calling thread; NULL: a stack overflow of this thread is not reported. */
void crash_watch(void *stack);
/** A thread that runs no callback has made this call for the node. Any thread. */
_Noreturn void crash_foreign_thread(const char *node, const char *call);

#endif
