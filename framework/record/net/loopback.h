/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether a host is this machine, by its spelling alone. That decides whether a secret may travel
 * in the clear, so nothing counts that a resolver could send elsewhere, such as 127.example.org.
 */
#ifndef LEAT_RECORD_LOOPBACK_H
#define LEAT_RECORD_LOOPBACK_H

#include <stdbool.h>
#include <stddef.h>

/** True for `localhost` in any case, `::1`, and digits and dots that are an address in 127/8. */
bool leat_is_loopback(const char *host, size_t size);
/** The same for `HOST` or `HOST:PORT`, where `::1` may stand in brackets. */
bool leat_is_loopback_server(const char *server, size_t size);

#endif
