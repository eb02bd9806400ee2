/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The command runs in a process group of its own, whose leader is a watchdog. The watchdog waits
 * for the end of a pipe that only Leat holds, and then ends the group. PR_SET_PDEATHSIG would reach
 * the shell alone, and leave the programs of a pipeline running.
 */
#include "cli/resume/child.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "base/spawn.h"
#include "base/try.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { POLL_MS = 5, END_OF_INPUT_MS = 200, TERMINATE_MS = 2000 };

#define WATCHDOG "trap '' TERM HUP; exec >&- 2>&-; read -r _; kill -TERM 0; sleep 2; kill -KILL 0"
#define LAUNCHER "export LEAT_POSITION=\"$1\"; exec /bin/sh -c \"$0\""

struct process {
    pid_t id;          /* 0 = it was not started */
    int input, output; /* Leat's ends of the pipes; -1 = closed */
};

struct child {
    struct process watchdog, command;
    bool ended;
    int outcome;                   /* as waitpid gives it */
    struct buffer sending, newest; /* The pipe has taken the beginning of the line in `sending`. */
};

static void close_pipe(int *end)
{
    if (*end >= 0) {
        (void)close(*end);
        *end = -1;
    }
}

/* Runs `sh -c SCRIPT [FIRST SECOND]` between two pipes. */
static enum status start_shell(const char *script, const char *first, const char *second,
                               pid_t group, struct process *process, struct error *error)
{
    const char *const words[] = {"/bin/sh", "-c", script, first, second, NULL};
    char *arguments[sizeof words / sizeof *words]; /* posix_spawn lacks const, but only reads. */
    memcpy((void *)arguments, (const void *)words, sizeof words);
    int input[2] = {-1, -1};
    int output[2] = {-1, -1};
    pid_t id = 0;
    int code = pipe2(input, O_CLOEXEC) == 0 && pipe2(output, O_CLOEXEC) == 0
                   ? spawn_in_group(arguments, group, input[0], output[1], &id)
                   : errno;
    close_pipe(&input[0]);
    close_pipe(&output[1]);
    *process = (struct process){code == 0 ? id : 0, input[1], output[0]};
    return code == 0 ? STATUS_OK
                     : error_set(error, STATUS_FATAL, ERROR_IO, "cannot start the command: %s",
                                 strerror(code));
}

enum status child_open(const char *command, const char *position, struct child **opened,
                       struct error *error)
{
    struct child *child = memory_allocate(sizeof *child);
    child->command = (struct process){.input = -1, .output = -1};
    *opened = child;
    (void)signal(SIGCHLD, SIG_DFL); /* An inherited SIG_IGN would discard the exit code. */
    TRY(start_shell(WATCHDOG, NULL, NULL, 0, &child->watchdog, error));
    TRY(start_shell(LAUNCHER, command, position, child->watchdog.id, &child->command, error));
    ensure(fcntl(child->command.input, F_SETFL, O_NONBLOCK) == 0);
    return STATUS_OK;
}

/* The shell may end before its programs do, so the end of their output is awaited too. That output
 * is dropped. Returns whether all have ended. */
static bool drain(struct child *child, int timeout_ms)
{
    int64_t until_ms = clock_system_ms() + timeout_ms;
    ensure(fcntl(child->command.output, F_SETFL, O_NONBLOCK) == 0);
    while (clock_system_ms() < until_ms) {
        char dropped[16 << 10];
        if (read(child->command.output, dropped, sizeof dropped) == 0 &&
            child_has_ended(child, 0)) {
            return true;
        }
        clock_sleep_ms(clock_system(), POLL_MS);
    }
    return false;
}

void child_close(struct child *child)
{
    close_pipe(&child->command.input);
    if (child->command.id > 0 && !drain(child, END_OF_INPUT_MS)) {
        (void)kill(-child->watchdog.id, SIGTERM);
        (void)drain(child, TERMINATE_MS);
    }
    if (child->watchdog.id > 0) {
        (void)kill(-child->watchdog.id, SIGKILL);
        (void)waitpid(child->watchdog.id, NULL, 0);
    }
    if (child->command.id > 0 && !child->ended) {
        (void)kill(child->command.id, SIGKILL); /* It may have left the group. */
        (void)waitpid(child->command.id, NULL, 0);
    }
    close_pipe(&child->command.output);
    close_pipe(&child->watchdog.input);
    close_pipe(&child->watchdog.output);
    buffer_finish(&child->sending);
    buffer_finish(&child->newest);
    free(child);
}

int child_output(const struct child *child)
{
    return child->command.output;
}

void child_acknowledge(struct child *child, const char *position)
{
    child->newest.size = 0;
    buffer_format(&child->newest, "%s\n", position);
    child_flush(child, false);
}

void child_flush(struct child *child, bool last)
{
    while (child->command.input >= 0 && child->sending.size + child->newest.size > 0) {
        struct buffer *line = child->sending.size > 0 ? &child->sending : &child->newest;
        ssize_t sent = write(child->command.input, line->data, line->size);
        if (sent < 0) {
            return; /* The pipe is full, or the command has closed it. */
        }
        struct buffer rest = {0};
        buffer_append(&rest, line->data + sent, line->size - (size_t)sent);
        line->size = 0;
        buffer_finish(&child->sending);
        child->sending = rest;
    }
    if (last) {
        close_pipe(&child->command.input);
    }
}

bool child_has_ended(struct child *child, int timeout_ms)
{
    for (int waited_ms = 0;; waited_ms += POLL_MS) {
        child->ended = child->ended || waitpid(child->command.id, &child->outcome, WNOHANG) > 0;
        if (child->ended || waited_ms >= timeout_ms) {
            return child->ended;
        }
        clock_sleep_ms(clock_system(), POLL_MS);
    }
}

enum status child_outcome(const struct child *child, struct error *error)
{
    ensure(child->ended);
    if (WIFSIGNALED(child->outcome)) {
        return error_set(error, STATUS_FATAL, ERROR_OTHER, "the command was ended by signal %d",
                         WTERMSIG(child->outcome));
    }
    return child->outcome == 0
               ? STATUS_OK
               : error_set(error, STATUS_FATAL, ERROR_OTHER, "the command ended with code %d",
                           WEXITSTATUS(child->outcome));
}
