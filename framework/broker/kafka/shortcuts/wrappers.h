/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wrappers: the functions that librdkafka calls in place of those of the C library (redirect.h).
 * pool.h and timing.h give the reasons, and say which calls change.
 */
#ifndef LEAT_BROKER_KAFKA_SHORTCUTS_WRAPPERS_H
#define LEAT_BROKER_KAFKA_SHORTCUTS_WRAPPERS_H

#include <stdbool.h>

/** Each returns false if the calls cannot be redirected. */
bool kafka_wrap_clock(void);
bool kafka_wrap_allocator(void);

#endif
