/* SPDX-License-Identifier: Apache-2.0 */
#include "wire.h"

#include "outlets/network.h"
#include "record/extensions/wording.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { CHUNK_SIZE = 16 * 1024, NUMBER_SIZE = 32 };

/* ---- Address ---- */

/* Ends the text at a place in it and returns what follows; NULL stays NULL. */
static char *cut(char *at)
{
    if (at == NULL) {
        return NULL;
    }
    *at = 0;
    return at + 1;
}

static bool is_number(const char *text)
{
    return strspn(text, "0123456789") == strlen(text);
}

/* host, host:port, [::1]:port */
static void read_host(struct wire_address *address, char *host)
{
    char *end = *host == '[' ? strchr(host, ']') : NULL;
    char *port = cut(strchr(end == NULL ? host : end, ':'));
    if (end != NULL) {
        *end = 0;
        host++;
    }
    address->host = *host == 0 ? "localhost" : host;
    address->port = port == NULL ? "6379" : port;
}

leat_status wire_address_read(struct wire_address *address, leat_context *ctx)
{
    static const char plain[] = "redis://";
    static const char secure[] = "rediss://";
    address->text = strdup(leat_param_string(ctx, "connection"));
    char *text = address->text;
    if (text == NULL) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    address->tls = strncmp(text, secure, sizeof secure - 1) == 0;
    if (!address->tls && strncmp(text, plain, sizeof plain - 1) != 0) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"connection\" is written like redis://user@host:6379/0, or rediss:// for "
            "TLS");
    }
    text += address->tls ? sizeof secure - 1 : sizeof plain - 1;
    char *host = strchr(text, '@');
    address->user = host == NULL ? "" : text;
    host = host == NULL ? text : cut(host);
    if (strchr(address->user, ':') != NULL) {
        return leat_fail(ctx, LEAT_ERR_FATAL,
                         "\"connection\" holds a password, but it is not a secret: %s",
                         leat_words_password(ctx));
    }
    char *path = strchr(host, '/');
    if (path == host && !is_number(path + 1)) {
        address->path = path;
        address->database = "";
        return LEAT_OK;
    }
    char *database = cut(path);
    address->database = database == NULL ? "" : database;
    read_host(address, host);
    if (!is_number(address->port) || !is_number(address->database)) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"connection\" has the port \"%s\" and the database \"%s\"; both are numbers",
            address->port, address->database);
    }
    return address->tls || network_is_local(address->host, strlen(address->host))
               ? LEAT_OK
               : leat_fail(ctx, LEAT_ERR_FATAL,
                           "\"connection\" leads over a network, so it must begin with rediss://, "
                           "which is TLS");
}

void wire_address_finish(struct wire_address *address)
{
    free(address->text);
}

/* ---- Connecting ---- */

void wire_init(struct wire *wire)
{
    *wire = (struct wire){.socket = -1};
}

void wire_disconnect(struct wire *wire)
{
    SSL_free(wire->tls);
    SSL_CTX_free(wire->authorities);
    if (wire->reader != NULL) {
        redisReaderFree(wire->reader);
    }
    if (wire->socket >= 0) {
        (void)close(wire->socket);
    }
    int64_t deadline_ms = wire->deadline_ms;
    wire_init(wire);
    wire->deadline_ms = deadline_ms;
}

bool wire_is_open(const struct wire *wire)
{
    /* The server sends nothing unasked, so anything to read is the end of the connection. */
    struct pollfd wanted = {.fd = wire->socket, .events = POLLIN};
    return wire->socket >= 0 && poll(&wanted, 1, 0) <= 0;
}

static leat_status lost(struct wire *wire, leat_context *ctx, const char *text)
{
    leat_status status = leat_fail(ctx, LEAT_ERR_RETRY, "%s", text);
    wire_disconnect(wire);
    return status;
}

/* One address. Returns 0, or what errno says. */
static int connect_to(struct wire *wire, int family, const struct sockaddr *to, socklen_t size)
{
    int one = 1;
    int error = 0;
    socklen_t error_size = sizeof error;
    wire->socket = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (wire->socket < 0) {
        return errno;
    }
    if (connect(wire->socket, to, size) != 0) {
        if (errno != EINPROGRESS) {
            error = errno;
        } else if (network_wait(wire->socket, POLLOUT, wire->deadline_ms) == 0) {
            error = ETIMEDOUT;
        } else {
            (void)getsockopt(wire->socket, SOL_SOCKET, SO_ERROR, &error, &error_size);
        }
    }
    if (error != 0) {
        (void)close(wire->socket);
        wire->socket = -1;
    } else if (family != AF_UNIX) {
        (void)setsockopt(wire->socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    }
    return error;
}

static leat_status connect_path(struct wire *wire, leat_context *ctx, const char *path)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof to.sun_path) {
        return leat_fail(ctx, LEAT_ERR_FATAL, "the path of the socket is too long: %s", path);
    }
    (void)snprintf(to.sun_path, sizeof to.sun_path, "%s", path);
    int error = connect_to(wire, AF_UNIX, (const struct sockaddr *)&to, sizeof to);
    return error == 0 ? LEAT_OK : leat_fail(ctx, LEAT_ERR_RETRY, "%s: %s", path, strerror(error));
}

static leat_status connect_host(struct wire *wire, leat_context *ctx,
                                const struct wire_address *address)
{
    const struct addrinfo wanted = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int code = getaddrinfo(address->host, address->port, &wanted, &found);
    if (code != 0) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "%s:%s: %s", address->host, address->port,
                         gai_strerror(code));
    }
    int error = EHOSTUNREACH;
    for (const struct addrinfo *to = found; to != NULL && error != 0; to = to->ai_next) {
        error = connect_to(wire, to->ai_family, to->ai_addr, to->ai_addrlen);
    }
    freeaddrinfo(found);
    return error == 0 ? LEAT_OK
                      : leat_fail(ctx, LEAT_ERR_RETRY, "%s:%s: %s", address->host, address->port,
                                  strerror(error));
}

/* Waits for what TLS wants after `code`. False: it has failed, or the deadline has passed. */
static bool wait_for_tls(const struct wire *wire, int code)
{
    int wanted = SSL_get_error(wire->tls, code);
    return (wanted == SSL_ERROR_WANT_READ || wanted == SSL_ERROR_WANT_WRITE) &&
           network_wait(wire->socket, wanted == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT,
                        wire->deadline_ms) != 0;
}

/* The certificate must be of this host, and from an authority that the system trusts. */
static leat_status begin_tls(struct wire *wire, leat_context *ctx, const char *host)
{
    wire->authorities = SSL_CTX_new(TLS_client_method());
    wire->tls = wire->authorities == NULL ? NULL : SSL_new(wire->authorities);
    if (wire->tls == NULL || SSL_CTX_set_default_verify_paths(wire->authorities) != 1) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "TLS cannot begin: out of memory");
    }
    X509_VERIFY_PARAM *wanted = SSL_get0_param(wire->tls);
    if (X509_VERIFY_PARAM_set1_ip_asc(wanted, host) != 1) {
        (void)X509_VERIFY_PARAM_set1_host(wanted, host, 0);
        (void)SSL_set_tlsext_host_name(wire->tls, host);
    }
    SSL_set_verify(wire->tls, SSL_VERIFY_PEER, NULL);
    (void)SSL_set_fd(wire->tls, wire->socket);
    (void)SSL_set_mode(wire->tls,
                       SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    int code = 0;
    ERR_clear_error();
    while ((code = SSL_connect(wire->tls)) != 1) {
        if (!wait_for_tls(wire, code)) {
            long verified = SSL_get_verify_result(wire->tls);
            return leat_fail(ctx, verified != X509_V_OK ? LEAT_ERR_FATAL : LEAT_ERR_RETRY,
                             "TLS with %s: %s", host,
                             verified != X509_V_OK ? X509_verify_cert_error_string(verified)
                                                   : "the server does not answer it");
        }
    }
    return LEAT_OK;
}

leat_status wire_connect(struct wire *wire, leat_context *ctx, const struct wire_address *address)
{
    leat_status status = address->path != NULL ? connect_path(wire, ctx, address->path)
                                               : connect_host(wire, ctx, address);
    if (status == LEAT_OK && address->tls) {
        status = begin_tls(wire, ctx, address->host);
    }
    wire->reader = status == LEAT_OK ? redisReaderCreate() : NULL;
    if (status == LEAT_OK && wire->reader == NULL) {
        status = leat_fail(ctx, LEAT_ERR_RETRY, "out of memory");
    }
    if (status != LEAT_OK) {
        wire_disconnect(wire);
    }
    return status;
}

/* ---- Commands ---- */

/* Moves bytes one way; returns how many, or 0: lost, or too late. */
static size_t transfer(const struct wire *wire, void *data, size_t size, bool out)
{
    for (;;) {
        ssize_t moved = 0;
        if (wire->tls != NULL) {
            ERR_clear_error();
            int part = size > INT_MAX ? INT_MAX : (int)size;
            moved = out ? SSL_write(wire->tls, data, part) : SSL_read(wire->tls, data, part);
            if (moved <= 0 && wait_for_tls(wire, (int)moved)) {
                continue;
            }
        } else {
            moved = out ? send(wire->socket, data, size, MSG_NOSIGNAL)
                        : recv(wire->socket, data, size, 0);
            if (moved < 0 && (errno == EAGAIN || errno == EINTR) &&
                network_wait(wire->socket, out ? POLLOUT : POLLIN, wire->deadline_ms) != 0) {
                continue;
            }
        }
        return moved > 0 ? (size_t)moved : 0;
    }
}

static leat_status lost_or_late(struct wire *wire, leat_context *ctx)
{
    return lost(wire, ctx,
                network_now_ms() >= wire->deadline_ms ? "no answer within \"timeout\""
                                                      : "the connection was lost");
}

static leat_status receive(struct wire *wire, leat_context *ctx, redisReply **reply)
{
    char chunk[CHUNK_SIZE];
    void *found = NULL;
    while (found == NULL) {
        size_t size = transfer(wire, chunk, CHUNK_SIZE, false);
        if (size == 0) {
            return lost_or_late(wire, ctx);
        }
        if (redisReaderFeed(wire->reader, chunk, size) != REDIS_OK ||
            redisReaderGetReply(wire->reader, &found) != REDIS_OK) {
            return lost(wire, ctx, wire->reader->errstr);
        }
    }
    *reply = found;
    return LEAT_OK;
}

leat_status wire_ask(struct wire *wire, leat_context *ctx, const struct wire_part *parts,
                     size_t count, redisReply **reply)
{
    size_t size = NUMBER_SIZE;
    for (size_t i = 0; i < count; i++) {
        size += parts[i].size + NUMBER_SIZE;
    }
    char *text = leat_scratch(ctx, size);
    char *end = text + snprintf(text, size, "*%zu\r\n", count);
    for (size_t i = 0; i < count; i++) {
        end += snprintf(end, NUMBER_SIZE, "$%zu\r\n", parts[i].size);
        if (parts[i].size > 0) {
            memcpy(end, parts[i].data, parts[i].size);
        }
        end += parts[i].size;
        *end++ = '\r';
        *end++ = '\n';
    }
    for (char *at = text; at < end;) {
        size_t sent = transfer(wire, at, (size_t)(end - at), true);
        if (sent == 0) {
            return lost_or_late(wire, ctx);
        }
        at += sent;
    }
    return receive(wire, ctx, reply);
}
