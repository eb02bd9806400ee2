/* SPDX-License-Identifier: Apache-2.0 */
/* Config queries: the token, and where the port must be for it. The plan checks the nodes. */
#include "base/wording.h"
#include "record/net/loopback.h"
#include "topology/config/read.h"

#include <string.h>

enum { TOKEN_LEAST = 16, TOKEN_MOST = 4096 };

/* HTTP has no way to send the others (RFC 9110, section 5.5). */
static bool fits_header(const char *token)
{
    size_t size = strlen(token);
    for (size_t i = 0; i < size; i++) {
        if ((unsigned char)token[i] < ' ' || token[i] == 0x7f) {
            return false;
        }
    }
    return size <= TOKEN_MOST && token[0] != ' ' && token[size - 1] != ' ';
}

enum status config_check_token(const struct config_reader *reader, const struct config *config,
                               struct error *error)
{
    const char *token = config->queries.token;
    if (token == NULL || (strlen(token) >= TOKEN_LEAST && fits_header(token))) {
        return STATUS_OK;
    }
    const struct config_node *node =
        config_node_child(config_node_child(reader->root, "queries"), "token");
    return strlen(token) < TOKEN_LEAST
               ? config_node_error(reader, node, error,
                                   "expected a token of at least %d bytes, found a shorter one; "
                                   "make one with: openssl rand -hex 16",
                                   TOKEN_LEAST)
               : config_node_error(reader, node, error,
                                   "expected a token that fits an HTTP header: at most %d bytes, "
                                   "no control character, and no blank at either end",
                                   TOKEN_MOST);
}

enum status config_check_port(const struct config *config, const struct value_address *http,
                              struct error *error)
{
    if (config->queries.nodes.count == 0) {
        return STATUS_OK;
    }
    if (http->port == 0) {
        return place_error(config->queries.place, error,
                           "expected the key \"http\" with a port beside \"queries\", found none");
    }
    if (leat_is_loopback(http->host, strlen(http->host))) {
        return STATUS_OK;
    }
    if (config->queries.token == NULL) {
        return place_error(config->queries.place, error,
                           "expected the key \"token\" with %s, found none, but other machines "
                           "reach the address of \"http\"",
                           CONFIG_SECRET_FORMS);
    }
    if (config->http_tls.certificate == NULL && !config->http_tls.off) {
        return place_error(
            config->queries.place, error,
            "other machines reach the address of \"http\", and the token and the "
            "rows would travel unencrypted; %s if a proxy or the network encrypts them",
            wording_either("give \"http_tls\" a \"certificate\" and a \"key\", or "
                           "write \"http_tls\": \"off\"",
                           "set http_tls.certificate and http_tls.key, or write "
                           "SET http_tls = 'off'"));
    }
    return STATUS_OK;
}
