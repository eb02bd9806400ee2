/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How TLS is set up in libcurl, and which of its failures will not pass by waiting. The registry
 * and the plugins that speak HTTP share this. It is inline because the record library does not link
 * libcurl.
 */
#ifndef LEAT_RECORD_CURL_TLS_H
#define LEAT_RECORD_CURL_TLS_H

#include <curl/curl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/** Each file may be NULL, but `key` only together with `certificate`. */
static inline void leat_tls_set_files(CURL *curl, const char *ca, const char *certificate,
                                      const char *key)
{
    const char *authorities = getenv("SSL_CERT_FILE"); /* Unlike OpenSSL, libcurl ignores it. */
    if (ca != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, ca);
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    } else if (authorities != NULL && *authorities != 0) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, authorities);
    }
    if (certificate != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_SSLCERT, certificate);
        (void)curl_easy_setopt(curl, CURLOPT_SSLKEY, key);
        /* OpenSSL would otherwise ask the terminal for the password of an encrypted key. */
        (void)curl_easy_setopt(curl, CURLOPT_KEYPASSWD, "");
    }
}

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

/* With TLS 1.3 a server refuses the client's certificate while the request is on its way, and the
   broken connection can hide the alert. So a server that has only ever hung up gets a probe: a
   handshake without a request, after which the client listens this long for an alert. */
enum { LEAT_TLS_PROBE_MS = 5000 };

/** curl 7.88 calls it a partial file when a connection ends within a stream of HTTP/2. */
static inline bool leat_tls_hung_up(CURLcode code)
{
    return code == CURLE_SEND_ERROR || code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING ||
           code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_HTTP2 ||
           code == CURLE_HTTP2_STREAM || code == CURLE_PARTIAL_FILE;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): curl sets the signature. */
static inline int leat_tls_note_alert(CURL *curl, curl_infotype type, char *data, size_t size,
                                      void *opaque)
{
    (void)curl;
    char line[CURL_ERROR_SIZE] = "";
    if (type == CURLINFO_TEXT) {
        (void)snprintf(line, sizeof line, "%.*s", (int)size, data);
        line[strcspn(line, "\n")] = 0;
    }
    if (leat_tls_fault(CURLE_RECV_ERROR, line) == LEAT_TLS_CLIENT) {
        memcpy(opaque, line, sizeof line);
    }
    return 0;
}

/** Makes the handle a probe. curl's error buffer keeps only the first failure, which is a
 * getpeername() if the server has hung up already. So an alert is taken from the trace. */
static inline void leat_tls_set_probe(CURL *curl, char reason[CURL_ERROR_SIZE])
{
    (void)curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
    /* HTTP/2 sends a preface, which can hide the alert as a request does. */
    (void)curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, reason);
    (void)curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, leat_tls_note_alert);
    (void)curl_easy_setopt(curl, CURLOPT_DEBUGDATA, reason);
    (void)curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L);
}

#endif
