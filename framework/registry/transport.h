/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interface below the registry client: start a request, and poll it. No call waits. libcurl is
 * behind it, or a fake in tests and in the simulation. One thread uses a transport.
 */
#ifndef LEAT_REGISTRY_TRANSPORT_H
#define LEAT_REGISTRY_TRANSPORT_H

#include "base/bytes.h"
#include "topology/config.h"

enum transport_outcome {
    TRANSPORT_PENDING,
    TRANSPORT_ANSWERED,
    TRANSPORT_SILENT, /* No whole answer came, and another request may get one. */
    TRANSPORT_REFUSED /* Asking again cannot help, as with a certificate that is refused. */
};

struct transport_response {
    int status;
    int64_t retry_after_ms; /* 0 if the answer does not say */
    struct bytes body;
    const char *problem; /* It says why there is no answer. */
};

struct transport_request;

struct transport {
    /** `path` follows the registry's URL. It is a GET if `body` is NULL, and else a POST. */
    struct transport_request *(*start)(struct transport *transport, const char *path,
                                       const char *body);
    /** The response is valid until the request is released. */
    enum transport_outcome (*poll)(struct transport *transport, struct transport_request *request,
                                   struct transport_response *response);
    /** Also gives up a request that is pending. */
    void (*release)(struct transport *transport, struct transport_request *request);
};

/** STATUS_BAD_CONFIG for a URL or a file that libcurl would refuse. Connects to nothing. */
enum status transport_check_curl(const struct config_registry *settings, struct error *error);
/** The settings must outlive the transport. Each request is released before it is closed. */
struct transport *transport_open_curl(const struct config_registry *settings);
void transport_close_curl(struct transport *transport);

#endif
