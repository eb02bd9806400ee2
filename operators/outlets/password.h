/* SPDX-License-Identifier: Apache-2.0 */
/* Password: the parameter "password" of a database sink, whose file may change during a run. */
#ifndef LEAT_OUTLETS_PASSWORD_H
#define LEAT_OUTLETS_PASSWORD_H

#include "leat/operator.h"

/** Whoever renews the file of a secret may be so much later than the server. */
enum { PASSWORD_GRACE_MS = 10000 };

/** All zero at first. Only password.c writes it. */
struct password {
    char *renewed; /* It is NULL while the parameter's value holds. */
    bool has_worked;
    int64_t refused_ms; /* The time of the first refusal since the last login, or 0. */
};

/** Tries one login. It sets `*refused` if the failure may be due to the password. */
typedef leat_status password_login(void *self, leat_context *ctx, const char *password,
                                   bool *refused);

/** Calls `login`, and once more if it is refused and the file has another password by now. Within
 * the grace, the refusal of a file that has worked is LEAT_ERR_RETRY. */
leat_status password_log_in(struct password *password, leat_context *ctx, password_login *login,
                            void *self);
void password_finish(struct password *password);

#endif
