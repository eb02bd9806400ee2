/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Credentials: the secrets that requests carry now. They come from the parameters at first, and
 * later from the secrets' files or from `token_command`. One thread at a time uses them.
 */
#ifndef LEAT_WEB_CREDENTIALS_H
#define LEAT_WEB_CREDENTIALS_H

#include "leat/operator.h"

/** A text is "" if it is not used. */
struct web_secrets {
    char *user, *password, *session_token;
};

/** Only credentials.c writes it. */
struct web_credentials {
    struct web_secrets now;
    struct web_secrets
        before; /* An answer may still quote these. NULL texts before the first change. */
    int64_t changes;
    char failure[300]; /* why the last renewal has failed */

    const char *command; /* NULL: not given */
    bool has_file;       /* A renewal has found that a secret comes from a file. */
    bool for_aws;
    int64_t renew_ms;   /* when the command runs next, by network_now_ms */
    int64_t refused_ms; /* since when the service refuses them; 0: it does not */
    bool have_worked;
};

/** Runs no command yet. Returns NULL if memory is lacking. `session_token` is NULL unless requests
 * are signed for AWS. */
struct web_credentials *credentials_create(leat_context *ctx, const char *user,
                                           const char *password, const char *session_token);
/** Takes NULL. */
void credentials_destroy(struct web_credentials *credentials);

/** Runs the command if it is time. Returns false if it has never given credentials. */
bool credentials_update(struct web_credentials *credentials, leat_context *ctx);
/** Reads the files or runs the command now. Returns false if the command fails. */
bool credentials_renew(struct web_credentials *credentials, leat_context *ctx);

void credentials_note_accepted(struct web_credentials *credentials);
/** Notes that they have expired. Returns whether new ones may still come in time. */
bool credentials_note_expired(struct web_credentials *credentials);

#endif
