/* SPDX-License-Identifier: Apache-2.0 */
/* Joined consumer: a consumer at home, and a reader for each other cluster. */
#ifndef LEAT_BROKER_JOINED_CONSUMER_H
#define LEAT_BROKER_JOINED_CONSUMER_H

#include "broker/joined/clusters.h"

enum status joined_consumer_open(struct broker *broker, const struct consumer_options *options,
                                 struct consumer **opened, struct error *error);
struct consumer *joined_consumer_home(struct consumer *base);
/** The offsets as the home broker stores them, with their notes; free them. */
struct broker_offset *joined_consumer_offsets(struct consumer *base,
                                              const struct broker_offset *offsets, size_t count);

#endif
