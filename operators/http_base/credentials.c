/* SPDX-License-Identifier: Apache-2.0 */
#include "http_base/credentials.h"

#include "base/scratch.h"
#include "leat/json.h"
#include "outlets/network.h"
#include "outlets/password.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SOON_MS = 1000, AFTER_FAILURE_MS = 5000, LONGEST_LIFE_S = 86400 };

static void secrets_finish(struct web_secrets *secrets)
{
    free(secrets->user);
    free(secrets->password);
    free(secrets->session_token);
}

LEAT_FORMAT(2, 3)
static bool fail(struct web_credentials *credentials, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(credentials->failure, sizeof credentials->failure, format, arguments);
    va_end(arguments);
    return false;
}

static bool take(struct web_credentials *credentials, const char *user, const char *password,
                 const char *session_token)
{
    const struct web_secrets *now = &credentials->now;
    if (credentials->changes > 0 && strcmp(now->user, user) == 0 &&
        strcmp(now->password, password) == 0 && strcmp(now->session_token, session_token) == 0) {
        return true;
    }
    struct web_secrets next = {strdup(user), strdup(password), strdup(session_token)};
    if (next.user == NULL || next.password == NULL || next.session_token == NULL) {
        secrets_finish(&next);
        return fail(credentials, "out of memory");
    }
    secrets_finish(&credentials->before);
    credentials->before = credentials->now;
    credentials->now = next;
    credentials->changes++;
    return true;
}

struct web_credentials *credentials_create(leat_context *ctx, const char *user,
                                           const char *password, const char *session_token)
{
    struct web_credentials *credentials = calloc(1, sizeof *credentials);
    if (credentials == NULL ||
        !take(credentials, user, password, session_token == NULL ? "" : session_token)) {
        free(credentials);
        return NULL;
    }
    const char *command = leat_param_string(ctx, "token_command");
    credentials->command = *command == 0 ? NULL : command;
    credentials->for_aws = session_token != NULL;
    return credentials;
}

void credentials_destroy(struct web_credentials *credentials)
{
    if (credentials != NULL) {
        secrets_finish(&credentials->now);
        secrets_finish(&credentials->before);
        free(credentials);
    }
}

/* ---- Files ---- */

/* A file that is missing or empty may be in the midst of its renewal, so the old secret stays. */
static const char *read_again(struct web_credentials *credentials, leat_context *ctx,
                              const char *name, const char *old)
{
    const char *text = NULL;
    leat_status status = leat_secret_read(ctx, name, &text);
    credentials->has_file = credentials->has_file || status != LEAT_NOT_FOUND;
    return status == LEAT_OK && strpbrk(text, "\r\n") == NULL ? text : old;
}

/* ---- The command ---- */

static bool is_token(const char *text)
{
    const char *at = text;
    while (*at > ' ' && *at <= '~') {
        at++;
    }
    return at > text && *at == 0;
}

static const char *text_of(leat_context *ctx, const leat_json_field *field)
{
    const leat_bytes text = leat_json_bytes(ctx, field);
    return field->kind == LEAT_JSON_STRING ? scratch_copy(ctx, text.data, text.size).data : "";
}

/* The command runs again after half of the life. Without one, only a refusal makes it run. */
static void plan_renewal(struct web_credentials *credentials, leat_context *ctx,
                         const leat_json_field *expiration, const leat_json_field *expires_in)
{
    int64_t seconds = 0, end_ms = 0;
    bool exact = false;
    if (expiration->kind == LEAT_JSON_STRING &&
        leat_json_time(expiration, &(leat_time_options){0}, &end_ms) > 0) {
        seconds = (end_ms - leat_wall_time(ctx)) / 1000;
    } else if (expires_in->kind == LEAT_JSON_ABSENT ||
               !leat_json_integer(expires_in->text, 0, &seconds, &exact)) {
        credentials->renew_ms = INT64_MAX;
        return;
    }
    seconds = seconds < LONGEST_LIFE_S ? seconds : LONGEST_LIFE_S;
    credentials->renew_ms = network_now_ms() + (seconds < 2 ? SOON_MS : seconds * 1000 / 2);
}

/* The output is a token alone, the answer of an OAuth server, or the JSON of AWS's
   credential_process. */
static bool take_output(struct web_credentials *credentials, leat_context *ctx, const char *printed)
{
    enum { KEY_ID, SECRET_KEY, SESSION_TOKEN, EXPIRATION, ACCESS_TOKEN, EXPIRES_IN, FIELD_COUNT };
    leat_json_field fields[FIELD_COUNT] = {{.name = "AccessKeyId"},  {.name = "SecretAccessKey"},
                                           {.name = "SessionToken"}, {.name = "Expiration"},
                                           {.name = "access_token"}, {.name = "expires_in"}};
    printed += strspn(printed, " \t\r\n");
    size_t size = strlen(printed), at = 0;
    while (size > 0 && strchr(" \t\r\n", printed[size - 1]) != NULL) {
        size--;
    }
    const char *output = scratch_copy(ctx, printed, size).data;
    bool is_json = *output == '{';
    if (is_json && leat_json_scan((leat_bytes){output, size}, fields, FIELD_COUNT, &at) != NULL) {
        return fail(credentials, "\"token_command\": expected JSON, found an error at byte %zu",
                    at);
    }
    const char *user = credentials->now.user, *session_token = "";
    const char *password = is_json ? text_of(ctx, &fields[ACCESS_TOKEN]) : output;
    if (credentials->for_aws) {
        user = text_of(ctx, &fields[KEY_ID]);
        password = text_of(ctx, &fields[SECRET_KEY]);
        session_token = text_of(ctx, &fields[SESSION_TOKEN]);
        if (!is_token(user) || !is_token(password) ||
            (*session_token != 0 && !is_token(session_token))) {
            return fail(credentials, "\"token_command\": with \"aws_region\", expected the JSON of "
                                     "a credential_process, "
                                     "with \"AccessKeyId\" and \"SecretAccessKey\"");
        }
    } else if (!is_token(password)) {
        return fail(
            credentials,
            "\"token_command\": expected a token of printable ASCII without spaces, or JSON with "
            "\"access_token\"; credentials of AWS need \"aws_region\"");
    }
    plan_renewal(credentials, ctx, &fields[EXPIRATION], &fields[EXPIRES_IN]);
    return take(credentials, user, password, session_token);
}

static bool run_command(struct web_credentials *credentials, leat_context *ctx)
{
    const char *text = NULL;
    bool good = leat_secret_run(ctx, credentials->command, &text) == LEAT_OK
                    ? take_output(credentials, ctx, text)
                    : fail(credentials, "\"token_command\": %s", text);
    if (!good) {
        credentials->renew_ms = network_now_ms() + AFTER_FAILURE_MS;
    }
    return good;
}

/* ---- Renewal ---- */

bool credentials_update(struct web_credentials *credentials, leat_context *ctx)
{
    if (credentials->command == NULL) {
        return true;
    }
    if (*credentials->now.password == 0) {
        return run_command(credentials, ctx);
    }
    if (network_now_ms() >= credentials->renew_ms && !run_command(credentials, ctx)) {
        leat_warn_once(ctx, "token_command",
                       "the credentials are not renewed, so the last ones are used: %s",
                       credentials->failure);
    }
    return true;
}

bool credentials_renew(struct web_credentials *credentials, leat_context *ctx)
{
    if (credentials->command != NULL) {
        return run_command(credentials, ctx);
    }
    const struct web_secrets *now = &credentials->now;
    const char *password = read_again(credentials, ctx, "password", now->password);
    const char *session_token =
        credentials->for_aws ? read_again(credentials, ctx, "session_token", now->session_token)
                             : now->session_token;
    return take(credentials, now->user, password, session_token);
}

void credentials_note_accepted(struct web_credentials *credentials)
{
    credentials->have_worked = true;
    credentials->refused_ms = 0;
}

bool credentials_note_expired(struct web_credentials *credentials)
{
    if (credentials->refused_ms == 0) {
        credentials->refused_ms = network_now_ms();
    }
    bool renewable = credentials->command != NULL || credentials->has_file;
    return renewable && credentials->have_worked &&
           network_now_ms() - credentials->refused_ms < PASSWORD_GRACE_MS;
}
