/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stand-ins: checks and creates the topics that hold the offsets of topics on other clusters
 * (broker/joined.h). Without such topics these functions do nothing.
 */
#ifndef LEAT_ENGINE_STAND_INS_H
#define LEAT_ENGINE_STAND_INS_H

#include "broker/broker.h"
#include "topology/graph.h"

/** ERROR_MISMATCH if offsets of the job or of one of its sinks belong to other logs. */
enum status stand_ins_check_offsets(const struct graph *graph, struct broker *broker,
                                    struct error *error);
/** ERROR_MISMATCH if a stand-in exists, and has another partition count than its topic. */
enum status stand_ins_check_counts(const struct config *config, struct broker *broker,
                                   struct error *error);
/** The same check, and it creates the missing ones. */
enum status stand_ins_create(const struct config *config, struct broker *broker,
                             struct error *error);
/** Returns the error for a remote topic that does not exist. */
enum status remote_topic_missing(const struct config_remote_topic *topic, struct error *error);

#endif
