/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses how `topics create` keeps the records of a topic that the job reads as a table. The
 * brokers' default would delete a row a week after its last change.
 */
#ifndef LEAT_CLI_TABLE_TOPICS_H
#define LEAT_CLI_TABLE_TOPICS_H

#include "broker/broker.h"
#include "topology/config.h"

/** The caller sets `config`, and zeroes the other fields. */
struct table_topics {
    struct config *config;
    struct program
        *program; /* It is loaded when it is first needed, and stays NULL if that fails. */
    bool is_loaded;
};

/** Returns the property that the topic needs beside those that the user has `given`, or NULL. */
const struct broker_property *table_topics_choose(struct table_topics *tables, const char *topic,
                                                  const struct broker_property *given,
                                                  size_t count);
void table_topics_finish(struct table_topics *tables);

#endif
