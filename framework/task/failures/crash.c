/* SPDX-License-Identifier: Apache-2.0 */
/* Reports which operator was running when the process crashed. `report_signal` is a signal handler,
 * so it and its helpers call only async-signal-safe functions, and never the `ensure` macro. */
#include "task/failures/crash.h"

#include "leat/version.h"
#include "plugin/loaded_files.h"
#include "task/task.h"
#include "task/time/sorting.h"
#include "task/work.h"

#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

_Thread_local const struct task *crash_task;
static atomic_int watched_process; /* Only this pid reports an exit; a forked child does not. */
static atomic_bool runs_jobs;      /* False in a user's test program, whose threads may exit. */

static crash_naming *naming;
static void *naming_self;

enum { CALLED_EXIT = 0 }; /* This is passed in place of a signal number. */

static const struct {
    int number;
    const char *name;
} signals[] = {{SIGSEGV, "SIGSEGV"},
               {SIGBUS, "SIGBUS"},
               {SIGFPE, "SIGFPE"},
               {SIGILL, "SIGILL"},
               {SIGABRT, "SIGABRT"}};
enum { SIGNAL_COUNT = sizeof signals / sizeof *signals };

/* Names the operator callback that runs in each phase, or is NULL if none runs. */
static const char *const callbacks[] = {
    [INSTANCE_INIT] = "init",        [INSTANCE_IDLE] = NULL,
    [INSTANCE_CALLBACK] = "process", [INSTANCE_PREPARING] = "prepare",
    [INSTANCE_LOOKING] = "process",  [INSTANCE_READING] = "read",
    [INSTANCE_CLOSING] = "close"};

struct line {
    char text[1024];
    size_t size;
};

/* Appends as much of the text as fits. */
static void add(struct line *line, const char *text)
{
    size_t size = strlen(text);
    size_t left = sizeof line->text - line->size;
    size = size < left ? size : left;
    memcpy(line->text + line->size, text, size);
    line->size += size;
}

static void add_number(struct line *line, int64_t number)
{
    char digits[24] = "";
    char *at = digits + sizeof digits - 1;
    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    add(line, at);
}

static void add_signal(struct line *line, int number)
{
    add(line, number == CALLED_EXIT ? " called exit" : " crashed with ");
    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        add(line, signals[i].number == number ? signals[i].name : "");
    }
}

/* Appends the topic, partition and offset of the record being processed. If Leat has packed
   several records into that Kafka record, also appends the record's number among them. */
static void add_record(struct line *line, const struct task *task)
{
    if (naming != NULL) {
        char place[512] = "";
        naming(naming_self, task->work->origin->topic, task->work->origin->offset, place,
               sizeof place);
        add(line, " at ");
        add(line, place);
        return;
    }
    add(line, " at topic ");
    add(line, task->work->origin->topic);
    add(line, " partition ");
    add_number(line, task->partition);
    add(line, " offset ");
    add_number(line, task->work->origin->offset);
    uint32_t number =
        task->work->releasing != NULL ? task_released_number(task) : task->pack_number;
    if (number > 0 && task->work->look == NULL) {
        add(line, " record ");
        add_number(line, number);
    }
}

/* Appends the running callback, the signal `number` and the record. Returns false if this thread is
   not calling an operator. */
static bool add_operator(struct line *line, int number)
{
    const struct task *task = crash_task;
    const struct instance *called = NULL;
    size_t depth = 0;
    for (size_t i = 0; task != NULL && i < task->instance_count; i++) {
        if (callbacks[task->instances[i].phase] != NULL) {
            called = &task->instances[i]; /* Calls nest downstream, so the last is innermost. */
            depth += 1;
        }
    }
    if (called == NULL) {
        return false;
    }
    bool in_callback = called->phase == INSTANCE_CALLBACK;
    bool timer = in_callback && depth == 1 && task->work->origin == NULL;
    add(line, "topology: ");
    add(line, timer ? "timer" : callbacks[called->phase]);
    add(line, " of node \"");
    add(line, called->graph_node->name);
    add(line, "\" (operator ");
    add(line, called->plugin->descriptor.name);
    add(line, ")");
    add_signal(line, number);
    if (task->work->origin != NULL) {
        add_record(line, task);
    }
    add(line, in_callback && naming == NULL
                  ? "; nothing of the open transaction was committed, and its records are "
                    "processed again at the next start\n"
                  : "\n");
    return true;
}

static void write_line(const struct line *line)
{
    ssize_t written = write(STDERR_FILENO, line->text, line->size);
    (void)written;
}

/* Writes the line and exits with status 1. Any later caller blocks. Nothing is cleaned up, since
   other threads are still running. */
_Noreturn static void end_with(const struct line *line)
{
    static atomic_flag ending = ATOMIC_FLAG_INIT;
    while (atomic_flag_test_and_set(&ending)) {
        (void)pause();
    }
    write_line(line);
    _exit(1);
}

void crash_name_records(crash_naming *name, void *self)
{
    naming = name;
    naming_self = self;
}

void crash_foreign_thread(const char *node, const char *call)
{
    struct line line = {.size = 0};
    add(&line, "topology: node \"");
    add(&line, node);
    add(&line, "\" called ");
    add(&line, call);
    add(&line, " from a thread of its own; see leat_prepare\n");
    end_with(&line);
}

/* Runs at exit. Reports a plugin's call of `exit` and changes the status to 1, so that the job does
   not seem to have succeeded. */
static void report_exit(void)
{
    struct line line = {.size = 0};
    if (getpid() != watched_process) {
        return;
    }
    bool is_main_thread = syscall(SYS_gettid) == getpid(); /* gettid needs glibc 2.30. */
    if (!add_operator(&line, CALLED_EXIT) && runs_jobs && !is_main_thread) {
        add(&line, "topology: a thread of a plugin called exit\n");
    }
    if (line.size > 0) {
        (void)fflush(stdout);
        end_with(&line);
    }
}

/* Registers report_exit once. */
static void watch_exit(void)
{
    if (atomic_exchange(&watched_process, getpid()) == 0) {
        ensure(atexit(report_exit) == 0 && at_quick_exit(report_exit) == 0);
    }
}

/* Writes the report, and then lets the signal take its default action. */
static void report_signal(int number, siginfo_t *info, void *context)
{
    struct line line = {.size = 0};
    bool sent = info->si_code <= 0; /* The signal came from abort, raise or kill. */
    (void)context;
    const char *overwritten = loaded_files_find_overwritten();
    if (overwritten != NULL) {
        add(&line, "topology:");
        add_signal(&line, number);
        add(&line, " after the plugin ");
        add(&line, overwritten);
        add(&line, " was overwritten while it was loaded; start the job again, and replace such a "
                   "file with mv or install, not with cp\n");
    } else if (!add_operator(&line, number) && !sent) { /* A caller of abort prints its reason. */
        add(&line, "topology:");
        add_signal(&line, number);
        add(&line, " outside the callbacks of operators; unless your own code did that, it is a "
                   "bug in Leat " LEAT_VERSION ": please report it\n");
    }
    write_line(&line);
    (void)signal(number, SIG_DFL);
    if (sent) {
        (void)raise(number);
    } /* After a fault, the instruction runs and faults again, so the core dump points at it. */
}

void crash_watch(void *stack)
{
    watch_exit();
    if (stack != NULL) {
        runs_jobs = true;
    }
    stack_t alternate;
    ensure(sigaltstack(NULL, &alternate) == 0);
    if (stack != NULL && (alternate.ss_flags & SS_DISABLE) != 0) {
        alternate = (stack_t){.ss_sp = stack, .ss_size = CRASH_STACK_SIZE};
        ensure(sigaltstack(&alternate, NULL) == 0);
    }
    struct sigaction action = {.sa_sigaction = report_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    ensure(sigfillset(&action.sa_mask) == 0); /* a fault in the handler ends the process at once */
    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        struct sigaction before;
        ensure(sigaction(signals[i].number, NULL, &before) == 0);
        if (before.sa_handler == SIG_DFL) {
            ensure(sigaction(signals[i].number, &action, NULL) == 0);
        }
    }
}
