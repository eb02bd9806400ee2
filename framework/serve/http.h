/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP: the port that shows the process: /, /status.json, /metrics, /ready, /live, and with
 * `queries` /state. It only answers; nothing can be changed through it. It has a thread of its own.
 */
#ifndef LEAT_SERVE_HTTP_H
#define LEAT_SERVE_HTTP_H

#include "base/value.h"
#include "serve/queries.h"

struct http;

/** ERROR_IO when the address cannot be had; the text names it. ERROR_CONFIG when the files of
 * `http_tls` cannot be used. `stores` is needed only with `queries`. */
enum status http_open(const struct value_address *address, struct watch *watch,
                      struct open_stores *stores, struct http **http, struct error *error);
/** Takes NULL. */
void http_close(struct http *http);

#endif
