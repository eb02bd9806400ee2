/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/password.h"

#include "outlets/network.h"
#include "record/extensions/secrets.h"

#include <stdlib.h>
#include <string.h>

static const char *current(const struct password *password, leat_context *ctx)
{
    return password->renewed != NULL ? password->renewed : leat_param_string(ctx, "password");
}

/* A file that is missing or empty may be in the midst of its renewal, so the old password stays. */
static bool renew(struct password *password, leat_context *ctx, const struct leat_secrets *host,
                  const char *file)
{
    char *text = NULL;
    if (!host->read(file, &text) || *text == 0 || strcmp(text, current(password, ctx)) == 0) {
        free(text);
        return false;
    }
    free(password->renewed);
    password->renewed = text;
    return true;
}

leat_status password_log_in(struct password *password, leat_context *ctx, password_login *login,
                            void *self)
{
    const struct leat_secrets *host = leat_extension(ctx, LEAT_SECRETS);
    const char *file = host == NULL ? NULL : host->file(ctx, "password");
    bool refused = false;
    leat_status status = login(self, ctx, current(password, ctx), &refused);
    if (refused && file != NULL && renew(password, ctx, host, file)) {
        refused = false;
        status = login(self, ctx, password->renewed, &refused);
    }
    if (status == LEAT_OK) {
        password->has_worked = true;
        password->refused_ms = 0;
    }
    if (!refused || file == NULL || !password->has_worked) {
        return status;
    }
    if (password->refused_ms == 0) {
        password->refused_ms = network_now_ms();
    }
    return network_now_ms() - password->refused_ms < PASSWORD_GRACE_MS ? LEAT_ERR_RETRY : status;
}

void password_finish(struct password *password)
{
    free(password->renewed);
}
