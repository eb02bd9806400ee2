/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Advice: what a Kafka cluster may do to the records of a topology, though everything is there and
 * `run` would start: lose them with a disk, elect a leader that lacks them, delete them too early.
 */
#ifndef LEAT_ADMIN_ADVICE_H
#define LEAT_ADMIN_ADVICE_H

#include "broker/broker.h"
#include "task/program.h"

#include <jansson.h>

/** Appends a text for each thing that is unwise to `warnings`, an array: topics, value, remedy.
 *  Nothing for the embedded broker, and nothing of a topic whose settings may not be read. */
enum status advice_give(const struct program *program, struct broker *broker, json_t *warnings,
                        struct error *error);

#endif
