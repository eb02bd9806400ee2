/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Settings: opens the broker that the topology file names, with its properties. topology/ and
 * broker/ do not know each other. They meet here.
 */
#ifndef LEAT_ENGINE_SETTINGS_H
#define LEAT_ENGINE_SETTINGS_H

#include "broker/broker.h"
#include "topology/config.h"

/** What a command does with the broker. It decides how long the command waits for one. */
enum settings_use {
    SETTINGS_RUN,   /* waits for a Kafka as long as connect_timeout says */
    SETTINGS_WRITE, /* waits for 10 s, unless the user has set connect_timeout */
    SETTINGS_READ   /* the same, and never waits for a writer of the local broker */
};

/** Whether every librdkafka property of the file may be set. STATUS_BAD_CONFIG with FILE:LINE, path
 * and the key to use instead. Nothing to check for the local broker. */
enum status settings_check(const struct config *config, struct error *error);
/** How long the command waits for a broker, or for the schema registry. */
int64_t settings_connect_timeout(const struct config *config, enum settings_use use);
/** Checks and opens one entry of `clusters`, or with NULL the job's own broker. The errors are
 * those of broker_local_open and broker_kafka_open. */
enum status settings_open_cluster(const struct config *config, const struct config_cluster *cluster,
                                  enum settings_use use, struct broker **broker,
                                  struct error *error);
/** Opens the job's own broker, joined with the clusters that its sources read (broker/joined.h). */
enum status settings_open_broker(const struct config *config, enum settings_use use,
                                 struct broker **broker, struct error *error);

#endif
