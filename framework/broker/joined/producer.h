/* SPDX-License-Identifier: Apache-2.0 */
/* Joined producer: the home producer, which commits remote offsets under their stand-ins. */
#ifndef LEAT_BROKER_JOINED_PRODUCER_H
#define LEAT_BROKER_JOINED_PRODUCER_H

#include "broker/broker.h"

enum status joined_producer_open(struct broker *broker, const char *transactional_id,
                                 struct producer **opened, struct error *error);

#endif
