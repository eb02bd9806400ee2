/* SPDX-License-Identifier: Apache-2.0 */
/* What a command says of a topic that does not exist. */
#ifndef LEAT_ADMIN_TOPICS_H
#define LEAT_ADMIN_TOPICS_H

#include "broker/broker.h"
#include "topology/config.h"

/** `; did you mean "x"?` for the broker's topic whose name is nearest, or "". */
struct value_hint topic_hint(struct broker *broker, const char *name);
/** Says that the topic does not exist, which name is near, and how to create it. */
enum status topic_missing(struct broker *broker, const struct config *config, const char *name,
                          struct error *error);

#endif
