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
#include "base/secret_source.h"
#include "record/base64.h"

#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { SOON_MS = 1000, UNKNOWN_LIFE_MS = 120000, LONGEST_LIFE_S = 86400, WARN_AGAIN_MS = 10000 };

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
    token->renew_ms =
        clock_system_ms() + (token->file != NULL || half_ms < SOON_MS ? SOON_MS : half_ms);
    return STATUS_OK;
}

static enum status renew(struct kafka_token *token, struct error *error)
{
    struct buffer text = {0};
    enum status status = token->file != NULL ? secret_source_read(token->file, &text, error)
                                             : secret_source_run(token->command, &text, error);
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
    token->renew_ms = clock_system_ms() + SOON_MS;
    return token->file != NULL ? error_prefix(error, "broker.token_file %s", token->file)
                               : error_prefix(error, "broker.token_command");
}

/* ---- The interface ---- */

enum status kafka_token_supply(struct kafka_token *token, rd_kafka_t *rk, struct error *error)
{
    ensure(pthread_mutex_lock(&token->lock) == 0);
    if (clock_system_ms() >= token->renew_ms && renew(token, error) != STATUS_OK &&
        clock_system_ms() - token->warned_ms >= WARN_AGAIN_MS) {
        token->warned_ms = clock_system_ms();
        log_warn("broker", "the token is not renewed, so the last one is used: %s", error->text);
    }
    /* librdkafka uses the lifetime only to ask again, when 80 % of it have passed. */
    int64_t rest_ms = token->renew_ms - clock_system_ms();
    int64_t until_ms = clock_wall_ms(clock_system()) + (rest_ms < SOON_MS ? SOON_MS : rest_ms);
    char words[256];
    rd_kafka_resp_err_t code =
        rd_kafka_oauthbearer_set_token(rk, token->value, until_ms, "leat", token->extensions,
                                       token->extension_count, words, sizeof words);
    ensure(pthread_mutex_unlock(&token->lock) == 0);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG,
                     "broker.properties: librdkafka refuses the token or "
                     "\"sasl.oauthbearer.extensions\": %s",
                     words);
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
    token->warned_ms = clock_system_ms() - WARN_AGAIN_MS;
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
