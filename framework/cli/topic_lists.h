/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Topic lists: gives the sources with a pattern the topics that a broker has now. A program cannot
 * change, so it is loaded again with these lists.
 */
#ifndef LEAT_CLI_TOPIC_LISTS_H
#define LEAT_CLI_TOPIC_LISTS_H

#include "base/text_list.h"
#include "broker/broker.h"
#include "task/program.h"

/** Replaces the config and its program, unless no source has a pattern. After a failure both are
 *  still to be destroyed. */
enum status topic_lists_load(struct broker *broker, struct config **config,
                             struct program **program, struct error *error);
/** Whether that would give other lists. False if the broker does not say. */
bool topic_lists_differ(struct broker *broker, const struct config *config);

/** Lists all topics but the job's placement topic. The broker may take `wait_ms` to answer.
 *  Finish the list in any case. */
enum status topic_names_await(struct broker *broker, const struct config *config, int64_t wait_ms,
                              struct text_list *names, struct error *error);

#endif
