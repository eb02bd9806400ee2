/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Local relay: a thread that waits for the commits of an embedded broker, and wakes a consumer of
 * another broker. The thread of that consumer cannot wait for both.
 */
#ifndef LEAT_BROKER_LOCAL_RELAY_H
#define LEAT_BROKER_LOCAL_RELAY_H

#include "broker/broker.h"
#include "broker/local/lock.h"

struct local_relay *local_relay_create(struct local_lock *lock);
/** Takes NULL. */
void local_relay_destroy(struct local_relay *relay);
/** The next commit wakes `sleeper`, which may be NULL. The former one is not used any more. */
void local_relay_set(struct local_relay *relay, struct consumer *sleeper);

#endif
