/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Server: the other side of a sink in a test. That is a mock in a thread of the test's process, or
 * a real server, so the same cases can show that the mock is true. There is one at a time.
 */
#ifndef LEAT_WEB_TESTING_SERVER_H
#define LEAT_WEB_TESTING_SERVER_H

#include "base/bytes.h"

#include <jansson.h>

/** Returns the status. `target` is the path and the query as they were sent. */
typedef unsigned server_mock(const char *method, const char *target, const char *body,
                             struct buffer *answer);

/** Returns the address: the value of the environment variable if that is set, or else the mock's.
 * With NULL it is always the mock. */
const char *server_start(server_mock *mock, const char *variable);
void server_stop(void);

/** Makes a request of the test's own, which is not logged. Returns the status. `answer` may be
 * NULL, and gets NULL unless the body is JSON. */
long server_ask(const char *method, const char *path, const char *body, json_t **answer);

/* The rest is for the mock alone. */

struct server_request {
    struct MHD_Connection *connection;
    const char *path; /* It is decoded. */
    struct buffer target, body;
    bool begun;
    bool asks_to_wait; /* The mock sets it to answer with `Retry-After: 2`, as 429 always does. */
};

/** Returns the request that the mock is called for. */
struct server_request *server_request(void);

/** Appends to the answers that the sink's next requests get in place of the mock's. The status 0
 * lets the mock answer. `body` outlives the server. */
void server_script(unsigned status, const char *body);
/** Each of the sink's requests is delayed so long. */
void server_delay(int delay_ms);
/** The sink's requests since the last call, each as "METHOD TARGET\nBODY". A body above 4 KiB is
 * given as "SIZE bytes\n". Valid until the next call. */
const char *server_take_log(void);

#endif
