/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wording: the last step of each message for a user. Messages are written for a topology file, and
 * a command whose job is in another language translates them here. The log does this by itself.
 */
#ifndef LEAT_BASE_WORDING_H
#define LEAT_BASE_WORDING_H

#include <stddef.h>

/** Call it before other threads exist. `translate` is as wording_of, and any thread may call it. */
void wording_set(char *(*translate)(const char *message));
/** Returns the message as it is shown. Free it. */
char *wording_of(const char *message);
/** Does the same within a buffer of that size. It takes no memory unless it translates. */
void wording_apply(char *message, size_t size);

#endif
