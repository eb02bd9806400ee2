/* SPDX-License-Identifier: Apache-2.0 */
#include "refusal.h"

#include <string.h>

/* libpq has no codes for these. The words are those of its fe-connect.c and fe-secure-openssl.c. */
static const struct {
    const char *words, *fix;
} refusals[] = {
    {"root certificate", "sslrootcert must name a PEM file of the authorities to trust"},
    {"private key file",
     "sslkey must name a PEM file with the key of sslcert, with mode 0600 and without a password"},
    {"certificate file", "sslcert must name a PEM file with the client's certificate"},
    {"no password supplied", "the server asks for a password, so give \"password\" beside it"},
    {"definition of service", "correct its service"},
    {"service file", "correct its service"},
    {"invalid port number", "correct its port"},
    {"could not parse network address", "correct its hostaddr"},
    {"could not match ", "give host, hostaddr and port equally many items"},
    {"invalid SSL protocol version range", "correct its ssl_min_protocol_version"},
    {"weak sslmode", "correct its sslmode"},
    {"require_auth method", "correct its require_auth"},
    {"for connection option", "correct that option"},
    {" value: \"", "correct that option"},
};

const char *refusal_fix(const char *text, const char *state)
{
    /* The text lists each attempt. With sslmode=prefer, one without TLS follows one whose files
       were refused, and these matter only if the server then insists on TLS, with 28000. */
    if (*state == 0) {
        for (const char *next; (next = strstr(text, "\nconnection to server ")) != NULL;) {
            text = next + 1;
        }
    } else if (strcmp(state, "28000") != 0) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        if (strstr(text, refusals[i].words) != NULL) {
            return refusals[i].fix;
        }
    }
    return NULL;
}
