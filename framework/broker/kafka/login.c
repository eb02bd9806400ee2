/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/kafka/login.h"

#include <string.h>

/* librdkafka logs the same refusal only every 30 s, so only a longer pause ends a series. */
enum { RETRY_MS = 60000, SERIES_GAP_MS = 45000 };

/* A broker answers these requests before the login. */
enum { SASL_HANDSHAKE = 17, API_VERSIONS = 18, SASL_AUTHENTICATE = 36 };

void kafka_login_note_failure(struct kafka_login *login, const char *text, int64_t now_ms)
{
    /* With "Local:", the connection was lost during the login, which is an outage. */
    if (strstr(text, "SASL authentication error") == NULL || strstr(text, "Local: ") != NULL) {
        return;
    }
    if (login->first_ms == 0 || now_ms - login->last_ms > SERIES_GAP_MS) {
        login->first_ms = now_ms;
    }
    login->last_ms = now_ms;
}

bool kafka_login_precedes(int key)
{
    return key != SASL_HANDSHAKE && key != API_VERSIONS && key != SASL_AUTHENTICATE;
}

void kafka_login_note_answer(struct kafka_login *login, int key)
{
    if (login->first_ms != 0 && kafka_login_precedes(key)) {
        login->first_ms = 0;
    }
}

enum status kafka_login_check(const struct kafka_login *login, struct error *error)
{
    /* In the other order, the end of a new series could meet the start of an old one. */
    int64_t last_ms = login->last_ms;
    int64_t first_ms = login->first_ms;
    if (first_ms == 0 || last_ms - first_ms < RETRY_MS) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_FATAL, ERROR_DENIED,
                     "the broker has refused the login for %d s, and the log has its reason: check "
                     "sasl.* in broker.properties, or the token",
                     RETRY_MS / 1000);
}
