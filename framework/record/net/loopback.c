/* SPDX-License-Identifier: Apache-2.0 */
#include "record/net/loopback.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

bool leat_is_loopback(const char *host, size_t size)
{
    char text[64] = "";
    struct in_addr address;
    if (size >= sizeof text || strlen(memcpy(text, host, size)) != size) {
        return false;
    }
    /* Resolvers read short forms such as 127.1 as inet_aton does. It would also take an address
     * with a blank and any text after it. */
    if (strspn(text, "0123456789.") == size) {
        return inet_aton(text, &address) != 0 && ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET;
    }
    return strcasecmp(text, "localhost") == 0 || strcmp(text, "::1") == 0;
}

bool leat_is_loopback_server(const char *server, size_t size)
{
    const char *colon = memrchr(server, ':', size);
    bool has_port = colon != NULL && colon > server && colon[-1] != ':';
    size = has_port ? (size_t)(colon - server) : size;
    if (size == strlen("[::1]") && memcmp(server, "[::1]", size) == 0) {
        return true;
    }
    /* Without brackets, ::1:9092 is another address. */
    return leat_is_loopback(server, size) && !(has_port && *server == ':');
}
