/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/password.h"

#include "outlets/network.h"

#include <stdlib.h>
#include <string.h>

static const char *current(const struct password *password, leat_context *ctx)
{
    return password->renewed != NULL ? password->renewed : leat_param_string(ctx, "password");
}

/* Takes `text` as the password. Returns false if that changes nothing. */
static bool renew(struct password *password, leat_context *ctx, const char *text)
{
    char *copy = strcmp(text, current(password, ctx)) == 0 ? NULL : strdup(text);
    if (copy == NULL) {
        return false;
    }
    free(password->renewed);
    password->renewed = copy;
    return true;
}

leat_status password_log_in(struct password *password, leat_context *ctx, password_login *login,
                            void *self)
{
    bool refused = false;
    leat_status status = login(self, ctx, current(password, ctx), &refused);
    const char *text = NULL;
    leat_status reading = refused ? leat_secret_read(ctx, "password", &text) : LEAT_NOT_FOUND;
    if (reading == LEAT_OK && renew(password, ctx, text)) {
        refused = false;
        status = login(self, ctx, password->renewed, &refused);
    }
    if (status == LEAT_OK) {
        password->has_worked = true;
        password->refused_ms = 0;
    }
    if (!refused || reading == LEAT_NOT_FOUND || !password->has_worked) {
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
