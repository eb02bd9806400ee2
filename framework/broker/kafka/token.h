/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kafka token: the bearer token of SASL/OAUTHBEARER (KIP-255), read from a file or from the output
 * of a command. All handles of the process share one token. Any thread may call.
 */
#ifndef LEAT_BROKER_KAFKA_TOKEN_H
#define LEAT_BROKER_KAFKA_TOKEN_H

#include "broker/broker.h"

#include "broker/kafka/library.h"

struct kafka_token;

/** Fetches the first token from the file or command of `settings`, or fails with ERROR_DENIED.
 *  `extensions` is "name=value,..." (KIP-342) or NULL. */
enum status kafka_token_open(const struct broker_settings *settings, const char *extensions,
                             struct kafka_token **token, struct error *error);
/** Takes NULL. The handles must be closed before. */
void kafka_token_close(struct kafka_token *token);

/** Renews the token if that is due, and hands it to `rk`, which asks again in time. If the renewal
 *  fails, the failure is logged and the old token is used. May wait for the command.
 *  STATUS_BAD_CONFIG if librdkafka refuses the extensions. */
enum status kafka_token_supply(struct kafka_token *token, rd_kafka_t *rk, struct error *error);

#endif
