/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Network: what outlets that speak to a server share. Each call of an outlet has a deadline, so
 * nobody may wait for a socket beyond it.
 */
#ifndef LEAT_OUTLETS_NETWORK_H
#define LEAT_OUTLETS_NETWORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/** It is 1 if the clients come from scripts/conda, and so do not know the system's sockets. */
#ifndef LEAT_OWN_LIBRARIES
#define LEAT_OWN_LIBRARIES 0
#endif

/** A monotonic clock. */
int64_t network_now_ms(void);
/** Waits until one of the events of poll() is there, and returns those that are. 0: the deadline
 * has passed. */
short network_wait(int socket, short events, int64_t deadline_ms);
/** Whether the host is this machine: loopback, "" or the path of a Unix socket. */
bool network_is_local(const char *host, size_t size);

#endif
