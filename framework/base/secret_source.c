/* SPDX-License-Identifier: Apache-2.0 */
#include "base/secret_source.h"

#include "base/clock.h"
#include "base/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    TOKEN_SIZE = 64 * 1024,
    COMMAND_MS = 15000 /* Closing a handle waits for the command, and must not look like a hang. */
};

#define token_error(error, ...) error_set(error, STATUS_FATAL, ERROR_DENIED, __VA_ARGS__)

static enum status read_all(int file, int64_t until_ms, struct buffer *text, struct error *error)
{
    for (;;) {
        struct pollfd ready = {.fd = file, .events = POLLIN};
        int64_t rest_ms = until_ms - clock_system_ms();
        if (rest_ms <= 0 || poll(&ready, 1, (int)rest_ms) == 0) {
            return token_error(error, "no token within %d s", COMMAND_MS / 1000);
        }
        char part[4096];
        ssize_t size = read(file, part, sizeof part);
        if (size == 0) {
            return STATUS_OK;
        }
        if (size < 0 && errno != EINTR && errno != EAGAIN) {
            return token_error(error, "%s", strerror(errno));
        }
        buffer_append(text, part, size < 0 ? 0 : (size_t)size);
        if (text->size > TOKEN_SIZE) {
            return token_error(error, "expected a token of at most 64 KiB, found more");
        }
    }
}

enum status secret_source_read(const char *path, struct buffer *text, struct error *error)
{
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (file < 0) {
        return token_error(error, "%s", strerror(errno));
    }
    enum status status = read_all(file, clock_system_ms() + COMMAND_MS, text, error);
    (void)close(file);
    return status;
}

enum status secret_source_run(char *const *command, struct buffer *text, struct error *error)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return token_error(error, "%s", strerror(errno));
    }
    pid_t child = 0;
    int code = spawn_in_group(command, 0, -1, ends[1], &child);
    (void)close(ends[1]);
    int64_t until_ms = clock_system_ms() + COMMAND_MS;
    enum status status = code == 0 ? read_all(ends[0], until_ms, text, error)
                                   : token_error(error, "%s: %s", command[0], strerror(code));
    (void)close(ends[0]);
    int outcome = 0;
    while (code == 0 && waitpid(child, &outcome, WNOHANG) == 0) {
        if (status != STATUS_OK || clock_system_ms() >= until_ms) {
            (void)kill(-child, SIGKILL);
        }
        clock_sleep_ms(clock_system(), 2);
    }
    if (status == STATUS_OK && outcome != 0) {
        return WIFEXITED(outcome) ? token_error(error, "exit code %d", WEXITSTATUS(outcome))
                                  : token_error(error, "ended by signal %d", WTERMSIG(outcome));
    }
    return status;
}

/* Finishes the buffer. */
static bool hand_over(enum status status, struct buffer *found, const struct error *error,
                      char **text)
{
    *text = memory_text(status == STATUS_OK ? buffer_text(found) : error->text);
    size_t size = strlen(*text);
    if (size > 0 && (*text)[size - 1] == '\n') {
        (*text)[size - 1] = 0;
    }
    buffer_finish(found);
    return status == STATUS_OK;
}

bool secret_source_file(const char *path, char **text)
{
    struct buffer found = {0};
    struct error error = {0};
    return hand_over(secret_source_read(path, &found, &error), &found, &error, text);
}

bool secret_source_shell(const char *directory, const char *command, char **text)
{
    const char *const words[] = {
        "/bin/sh", "-c", "cd -- \"$1\" > /dev/null && eval \"$2\"", "token_command", directory,
        command,   NULL};
    char *arguments[sizeof words / sizeof *words];
    memcpy((void *)arguments, (const void *)words,
           sizeof words); /* posix_spawn lacks const, but only reads. */
    struct buffer found = {0};
    struct error error = {0};
    return hand_over(secret_source_run(arguments, &found, &error), &found, &error, text);
}
