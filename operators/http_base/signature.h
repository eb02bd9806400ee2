/* SPDX-License-Identifier: Apache-2.0 */
/* Signature: AWS's signature version 4, and the checksum of a body. */
#ifndef LEAT_WEB_SIGNATURE_H
#define LEAT_WEB_SIGNATURE_H

#include "http_base/service.h"

enum { SHA256_TEXT_SIZE = 65 };

/** Writes the hash as 64 hexadecimal digits in lower case, and a NUL. */
void sha256_text(leat_bytes bytes, char text[SHA256_TEXT_SIZE]);
/** The header by which S3 checks a body, in scratch memory. */
const char *signature_checksum(leat_context *ctx, leat_bytes body);
/** Returns the request's headers with those of the signature. Its `body` is empty for a GET. */
struct curl_slist *signature_add(const struct web_service *service, leat_context *ctx,
                                 const struct web_request *request);

#endif
