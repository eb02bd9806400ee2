/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Secrets: lets a shipped plugin renew credentials that expire. It is an extension, and no part of
 * the ABI: raise the number when it changes.
 */
#ifndef LEAT_RECORD_SECRETS_H
#define LEAT_RECORD_SECRETS_H

#include "leat/operator.h"

#define LEAT_SECRETS "leat.secrets/1"

struct leat_secrets {
    /** The file that a secret parameter was read from, or NULL. It lives as long as the
     * parameter. */
    const char *(*file)(leat_context *ctx, const char *name);
    /** The directory of the topology file. */
    const char *(*directory)(leat_context *ctx);
    /** These two may be called from any thread. They set `*text` to the secret without a last
     * newline, or return false and set it to the reason. Free it. */
    bool (*read)(const char *path, char **text);
    bool (*run)(const char *directory, const char *command, char **text);
};

#endif
