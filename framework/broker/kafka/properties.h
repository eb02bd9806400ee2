/* SPDX-License-Identifier: Apache-2.0 */
/* The librdkafka properties that a topology file gives. */
#ifndef LEAT_BROKER_KAFKA_PROPERTIES_H
#define LEAT_BROKER_KAFKA_PROPERTIES_H

#include "broker/broker.h"

struct kafka_property_list {
    struct broker_property *items;
    size_t count;
};

/** Returns the last value of that name or alias, or NULL. `alias` may be NULL. */
const char *kafka_property_find(const struct kafka_property_list *list, const char *name,
                                const char *alias);

#endif
