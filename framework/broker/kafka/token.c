/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The source gives either the token alone, or the JSON answer of an OAuth server with
 * "access_token" and "expires_in" (RFC 6749, section 5.1). A file is read again every second. A
 * command runs again when half of the token's life is over; "expires_in" or the "exp" claim of a
 * JWT tells how long that is. Invariant: no part of a token appears in an error or in the log.
 */
#include "broker/kafka/token.h"

#include "base/clock.h"
#include "base/log.h"
#include "record/base64.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    TOKEN_SIZE = 64 * 1024,
    COMMAND_MS = 15000, /* Closing a handle waits for the command, and must not look like a hang. */
    SOON_MS = 1000,
    UNKNOWN_LIFE_MS = 120000,
    LONGEST_LIFE_S = 86400,
    WARN_AGAIN_MS = 10000
};

struct kafka_token {
    char *file;
    char **command;
    char *extension_text; /* `extensions` points into it. */
    const char **extensions;
    size_t extension_count;
    pthread_mutex_t lock; /* Guards what follows, also while the command runs. */
    char *value;
    int64_t renew_ms, warned_ms; /* on the monotonic clock */
};

#define token_error(error, ...) error_set(error, STATUS_FATAL, ERROR_DENIED, __VA_ARGS__)

static int64_t now_ms(void)
{
    return clock_monotonic_ms(clock_system());
}

/* ---- Reading the source ---- */

static enum status read_all(int file, int64_t until_ms, struct buffer *text, struct error *error)
{
    for (;;) {
        struct pollfd ready = {.fd = file, .events = POLLIN};
        int64_t rest_ms = until_ms - now_ms();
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

static enum status read_file(const char *path, struct buffer *text, struct error *error)
{
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (file < 0) {
        return token_error(error, "%s", strerror(errno));
    }
    enum status status = read_all(file, now_ms() + COMMAND_MS, text, error);
    (void)close(file);
    return status;
}

/* The child gets a process group, so that a timeout ends its children too, and default signals,
   since librdkafka's threads block them all. Returns an errno. */
static int spawn(char *const *command, int output, pid_t *child)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t signals;
    ensure(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&attributes) == 0);
    ensure(posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) == 0);
    ensure(posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0) == 0);
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 34 /* LMDB opens its data without O_CLOEXEC. */
    ensure(posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) == 0);
#endif
    ensure(sigemptyset(&signals) == 0 && posix_spawnattr_setsigmask(&attributes, &signals) == 0);
    ensure(sigfillset(&signals) == 0 && posix_spawnattr_setsigdefault(&attributes, &signals) == 0);
    ensure(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK |
                                                     POSIX_SPAWN_SETSIGDEF) == 0);
    int code = posix_spawn(child, command[0], &files, &attributes, command, environ);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&files);
    return code;
}

static enum status run_command(char *const *command, struct buffer *text, struct error *error)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return token_error(error, "%s", strerror(errno));
    }
    pid_t child = 0;
    int code = spawn(command, ends[1], &child);
    (void)close(ends[1]);
    int64_t until_ms = now_ms() + COMMAND_MS;
    enum status status = code == 0 ? read_all(ends[0], until_ms, text, error)
                                   : token_error(error, "%s: %s", command[0], strerror(code));
    (void)close(ends[0]);
    int outcome = 0;
    while (code == 0 && waitpid(child, &outcome, WNOHANG) == 0) {
        if (status != STATUS_OK || now_ms() >= until_ms) {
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

/* ---- Understanding it ---- */

/* The claims of a JWT are base64url between its first two dots (RFC 7519). Else NULL. */
static json_t *read_claims(const char *token)
{
    const char *dot = strchr(token, '.');
    if (dot == NULL) {
        return NULL;
    }
    AUTO(buffer_finish) struct buffer decoded = {0};
    leat_bytes text = {dot + 1, strcspn(dot + 1, ".")};
    leat_bytes claims =
        leat_base64_decode(text, LEAT_BASE64_URL, buffer_extend(&decoded, text.size + 1));
    return claims.data == NULL ? NULL : json_loadb(claims.data, claims.size, 0, NULL);
}

static int64_t life_ms(const char *token, const json_t *answer)
{
    json_t *claims = read_claims(token);
    const json_t *expires_in = json_object_get(answer, "expires_in");
    const json_t *expires_at = json_object_get(claims, "exp");
    double seconds = UNKNOWN_LIFE_MS / 1e3;
    if (json_is_number(expires_in)) {
        seconds = json_number_value(expires_in);
    } else if (json_is_number(expires_at)) {
        seconds = json_number_value(expires_at) - (double)clock_wall_ms(clock_system()) / 1e3;
    }
    json_decref(claims);
    return seconds <= 0 ? 0
                        : (int64_t)((seconds < LONGEST_LIFE_S ? seconds : LONGEST_LIFE_S) * 1e3);
}

static enum status take_token(struct kafka_token *token, const char *text, const json_t *answer,
                              struct error *error)
{
    static const char blanks[] = " \t\r\n";
    if (text == NULL) {
        return token_error(error, "expected a token, found JSON without \"access_token\"");
    }
    text += strspn(text, blanks);
    size_t size = 0;
    while (text[size] > ' ' && text[size] <= '~') {
        size++;
    }
    if (size == 0 || text[size + strspn(text + size, blanks)] != 0) {
        return token_error(error, "expected a token of printable ASCII without spaces, found %s",
                           *text == 0 ? "nothing" : "other text");
    }
    int64_t half_ms = life_ms(text, answer) / 2;
    if (half_ms == 0) {
        return token_error(error, "the token has expired by this machine's clock");
    }
    free(token->value);
    token->value = memory_format("%.*s", (int)size, text);
    token->renew_ms = now_ms() + (token->file != NULL || half_ms < SOON_MS ? SOON_MS : half_ms);
    return STATUS_OK;
}

static enum status renew(struct kafka_token *token, struct error *error)
{
    struct buffer text = {0};
    enum status status = token->file != NULL ? read_file(token->file, &text, error)
                                             : run_command(token->command, &text, error);
    if (status == STATUS_OK) {
        json_t *answer = json_loads(buffer_text(&text), 0, NULL);
        status =
            take_token(token,
                       answer == NULL ? buffer_text(&text)
                                      : json_string_value(json_object_get(answer, "access_token")),
                       answer, error);
        json_decref(answer);
    }
    buffer_finish(&text);
    if (status == STATUS_OK) {
        return STATUS_OK;
    }
    token->renew_ms = now_ms() + SOON_MS;
    return token->file != NULL ? error_prefix(error, "broker.token_file %s", token->file)
                               : error_prefix(error, "broker.token_command");
}

/* ---- The interface ---- */

void kafka_token_supply(struct kafka_token *token, rd_kafka_t *rk)
{
    struct error error;
    ensure(pthread_mutex_lock(&token->lock) == 0);
    if (now_ms() >= token->renew_ms && renew(token, &error) != STATUS_OK &&
        now_ms() - token->warned_ms >= WARN_AGAIN_MS) {
        token->warned_ms = now_ms();
        log_warn("broker", "the token is not renewed, so the last one is used: %s", error.text);
    }
    /* librdkafka uses the lifetime only to ask again, when 80 % of it have passed. */
    int64_t rest_ms = token->renew_ms - now_ms();
    int64_t until_ms = clock_wall_ms(clock_system()) + (rest_ms < SOON_MS ? SOON_MS : rest_ms);
    char words[256];
    if (rd_kafka_oauthbearer_set_token(rk, token->value, until_ms, "leat", token->extensions,
                                       token->extension_count, words,
                                       sizeof words) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        log_warn("broker", "librdkafka refuses the token or its extensions: %s", words);
        (void)rd_kafka_oauthbearer_set_token_failure(rk, words);
    }
    ensure(pthread_mutex_unlock(&token->lock) == 0);
}

static void split_extensions(struct kafka_token *token)
{
    for (char *rest = token->extension_text; rest != NULL && *rest != 0;) {
        char *value = strsep(&rest, ",");
        const char *name = strsep(&value, "=");
        token->extensions = memory_resize((void *)token->extensions,
                                          (token->extension_count + 2) * sizeof(const char *));
        token->extensions[token->extension_count++] = name + strspn(name, " ");
        token->extensions[token->extension_count++] = value == NULL ? "" : value;
    }
}

enum status kafka_token_open(const struct broker_settings *settings, const char *extensions,
                             struct kafka_token **out, struct error *error)
{
    ensure((settings->token_file == NULL) != (settings->token_command == NULL));
    struct kafka_token *token = memory_allocate(sizeof *token);
    ensure(pthread_mutex_init(&token->lock, NULL) == 0);
    token->warned_ms = now_ms() - WARN_AGAIN_MS;
    token->file = memory_text(settings->token_file);
    size_t count = 0;
    while (settings->token_command != NULL && settings->token_command[count] != NULL) {
        count++;
    }
    token->command = memory_allocate((count + 1) * sizeof(char *));
    for (size_t i = 0; i < count; i++) {
        token->command[i] = memory_text(settings->token_command[i]);
    }
    token->extension_text = memory_text(extensions);
    split_extensions(token);
    if (renew(token, error) != STATUS_OK) {
        kafka_token_close(token);
        return STATUS_FATAL;
    }
    *out = token;
    return STATUS_OK;
}

void kafka_token_close(struct kafka_token *token)
{
    if (token == NULL) {
        return;
    }
    for (char **word = token->command; *word != NULL; word++) {
        free(*word);
    }
    free((void *)token->command);
    free((void *)token->extensions);
    free(token->extension_text);
    free(token->file);
    free(token->value);
    ensure(pthread_mutex_destroy(&token->lock) == 0);
    free(token);
}
