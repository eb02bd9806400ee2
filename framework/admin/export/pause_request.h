/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the workers of a job to pause, through a number that they watch (engine/pause.h). */
#ifndef LEAT_ADMIN_EXPORT_PAUSE_REQUEST_H
#define LEAT_ADMIN_EXPORT_PAUSE_REQUEST_H

#include "admin/admin.h"

/** The caller sets `admin`, and zeroes the rest. */
struct pause_request {
    const struct admin *admin;
    char *topic;
    struct producer *producer;
    uint32_t number;  /* This is the producer's number of the topic. */
    bool uses_offset; /* The topic cannot be created. */
    bool is_sent;
};

/** Asks for a pause, or prolongs it. The first call creates the topic if it is missing. */
enum status pause_request_send(struct pause_request *request, struct error *error);
/** Lets the workers go on, and frees the request. */
void pause_request_finish(struct pause_request *request);

#endif
