/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Advice: topic settings with which `run` would start, but under which Kafka may lose records: with
 * a disk, by an unclean leader election, or by retention.
 */
#ifndef LEAT_ADMIN_ADVICE_H
#define LEAT_ADMIN_ADVICE_H

#include "broker/broker.h"
#include "task/program.h"

#include <jansson.h>

/** Two arrays of texts. */
struct advice_texts {
    json_t *warnings;
    json_t *hints; /* The job may be right with these, so they never change an exit code. */
};

/** Appends a text for each such setting. It adds nothing for the embedded
 * broker, or for a topic that the user may not describe. */
enum status advice_give(const struct program *program, struct broker *broker,
                        struct advice_texts texts, struct error *error);

#endif
