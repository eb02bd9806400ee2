/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Explains settings that librdkafka accepts one by one, but refuses when it creates a client or
 * connects. Its own words often name neither the property nor the file.
 */
#ifndef LEAT_BROKER_KAFKA_REFUSAL_H
#define LEAT_BROKER_KAFKA_REFUSAL_H

#include "broker/kafka/library.h"
#include "broker/kafka/properties.h"

/** A failure of rd_kafka_new. */
struct kafka_refusal {
    const char *words;
    rd_kafka_type_t type;
    const struct kafka_property_list *common, *of_type;
    bool files_have_worked; /* An earlier client of this process could read them. */
};

/** Returns STATUS_BAD_CONFIG, or STATUS_FATAL for a file that has worked, since a restart may
 *  succeed. */
enum status kafka_refusal_at_creation(const struct kafka_refusal *refusal, struct error *error);

/** STATUS_BAD_CONFIG if the `words` of a failed connection blame this machine and no broker. */
enum status kafka_refusal_at_connection(const struct kafka_property_list *common, const char *words,
                                        struct error *error);

/** Warns of credentials that librdkafka ignores. A broker may let the client in without them. */
void kafka_refusal_warn(const struct kafka_property_list *common);

#endif
