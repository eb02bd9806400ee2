/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka login: bounds the time for which refused logins are tried again.
 *
 * A broker may refuse a login now and then, as when a token is about to expire. librdkafka tries
 * again without end, and its calls only time out meanwhile, so the refusals are taken from its log.
 * A *series* of refusals ends with any answer on a connection that has logged in. So a job goes on
 * while its open connections serve it. Any thread may call these functions.
 */
#ifndef LEAT_BROKER_KAFKA_LOGIN_H
#define LEAT_BROKER_KAFKA_LOGIN_H

#include "base/status.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/** All zero at first. Only login.c writes it. */
struct kafka_login {
    atomic_llong first_ms; /* The first refusal of the series, or 0 without one. */
    atomic_llong last_ms;
};

/** Takes librdkafka's text about a connection that has failed, at a monotonic time. */
void kafka_login_note_failure(struct kafka_login *login, const char *text, int64_t now_ms);
/** Returns whether a broker answers a request with this API key only after the login. */
bool kafka_login_precedes(int key);
/** Takes the API key of a request that a broker has answered. */
void kafka_login_note_answer(struct kafka_login *login, int key);
/** STATUS_FATAL with ERROR_DENIED once a series has lasted for a minute. */
enum status kafka_login_check(const struct kafka_login *login, struct error *error);

#endif
