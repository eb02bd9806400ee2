/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which failures of TLS in libcurl will not pass by waiting. The registry and the plugins that
 * speak HTTP share this judgement. It is inline because the record library does not link libcurl.
 */
#ifndef LEAT_RECORD_CURL_TLS_H
#define LEAT_RECORD_CURL_TLS_H

#include <curl/curl.h>
#include <string.h>

enum leat_tls_fault {
    LEAT_TLS_NO_FAULT,  /* The failure may pass, or has nothing to do with TLS. */
    LEAT_TLS_UNTRUSTED, /* The server's certificate or the file of authorities is at fault. */
    LEAT_TLS_CLIENT,    /* The client's certificate is missing, unreadable or refused. */
    LEAT_TLS_ABSENT     /* The port speaks no TLS, or no version that the client has. */
};

/** `reason` is curl's error buffer. A server's refusal has no code of its own, so OpenSSL's name of
 * the alert decides. With TLS 1.2 a missing certificate is a "handshake failure" (RFC 5246, 7.4.6).
 */
static inline enum leat_tls_fault leat_tls_fault(CURLcode code, const char *reason)
{
    static const struct {
        const char *words;
        enum leat_tls_fault fault;
    } reasons[] = {{"wrong version number", LEAT_TLS_ABSENT},
                   {"packet length too long", LEAT_TLS_ABSENT},
                   {"routines::unsupported protocol", LEAT_TLS_ABSENT},
                   {"alert protocol version", LEAT_TLS_ABSENT},
                   {"alert certificate", LEAT_TLS_CLIENT},
                   {"alert bad certificate", LEAT_TLS_CLIENT},
                   {"alert unsupported certificate", LEAT_TLS_CLIENT},
                   {"alert unknown ca", LEAT_TLS_CLIENT},
                   {"alert decrypt error", LEAT_TLS_CLIENT},
                   {"alert access denied", LEAT_TLS_CLIENT},
                   {"alert handshake failure", LEAT_TLS_CLIENT}};
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
        return LEAT_TLS_UNTRUSTED;
    }
    /* The second code stands for a key that cannot be read. */
    if (code == CURLE_SSL_CERTPROBLEM || code == CURLE_BAD_FUNCTION_ARGUMENT) {
        return LEAT_TLS_CLIENT;
    }
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        if (strstr(reason, reasons[i].words) != NULL) {
            return reasons[i].fault;
        }
    }
    return LEAT_TLS_NO_FAULT;
}

#endif
