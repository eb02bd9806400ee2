/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/try/workspace.h"

#include "cli/cli.h"
#include "cli/progress_bar.h"
#include "cli/spool/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

enum { OPEN_DIRECTORIES = 16 };

/* A signal handler needs the last two. */
static char *path;
static volatile sig_atomic_t remover, remover_pipe;

static int remove_entry(const char *entry, const struct stat *facts, int kind, struct FTW *place)
{
    (void)facts;
    (void)kind;
    (void)place;
    (void)remove(entry);
    return 0;
}

/* The child waits for a byte, or for the end of its parent. No signal to the group ends it. */
static _Noreturn void remove_later(const int ends[2])
{
    sigset_t all;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, NULL);
    (void)close(ends[1]);
    if (ends[0] != STDIN_FILENO) {
        (void)close(STDIN_FILENO); /* Whoever writes to it must see that its reader has gone. */
    }
    char byte = 0;
    ssize_t got = read(ends[0], &byte, 1);
    (void)got;
    (void)nftw(path, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS);
    _exit(EXIT_DONE);
}

enum status workspace_open(const char **directory, struct error *error)
{
    path = memory_format("%s/topology-try-XXXXXX", temporary_directory());
    if (mkdtemp(path) == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_IO,
                         "cannot make a temporary directory in %s: %s; TMPDIR names the place",
                         temporary_directory(), strerror(errno));
    }
    int ends[2] = {-1, -1};
    pid_t child = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;
    if (child < 0) {
        (void)error_set(error, STATUS_FATAL, ERROR_IO, "cannot start a process: %s",
                        strerror(errno));
        (void)rmdir(path);
        return STATUS_FATAL;
    }
    if (child == 0) {
        remove_later(ends);
    }
    (void)close(ends[0]);
    remover_pipe = ends[1];
    remover = child;
    *directory = path;
    return STATUS_OK;
}

/* The end of the pipe would not do: a process that a plugin has forked may hold it open. */
static void remove_now(void)
{
    if (remover > 0 && write(remover_pipe, "", 1) == 1) {
        while (waitpid(remover, NULL, 0) < 0 && errno == EINTR) {
        }
    }
    remover = 0;
}

void workspace_close(void)
{
    remove_now();
    free(path);
    path = NULL;
}

void workspace_stop(void)
{
    static const char text[] = "topology: stopped before the end, so results are missing\n";
    remove_now();
    progress_bar_erase();
    ssize_t written = write(STDERR_FILENO, text, sizeof text - 1);
    (void)written;
    _exit(EXIT_FAILED);
}

static void on_signal(int number)
{
    (void)number;
    workspace_stop();
}

void workspace_take_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal};
    ensure(sigemptyset(&action.sa_mask) == 0);
    ensure(sigaddset(&action.sa_mask, SIGINT) == 0 && sigaddset(&action.sa_mask, SIGTERM) == 0);
    ensure(sigaction(SIGINT, &action, NULL) == 0 && sigaction(SIGTERM, &action, NULL) == 0);
    ensure(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    ensure(sigprocmask(SIG_UNBLOCK, &action.sa_mask, NULL) == 0);
}
