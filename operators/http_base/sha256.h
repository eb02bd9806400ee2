/* SPDX-License-Identifier: Apache-2.0 */
/* SHA-256 of FIPS 180-4. AWS wants that of each body, and libcurl does not export its own. */
#ifndef LEAT_WEB_SHA256_H
#define LEAT_WEB_SHA256_H

#include "leat/operator.h"

enum { SHA256_TEXT_SIZE = 65 };

/** Writes the hash as 64 hexadecimal digits in lower case, and a NUL. */
void sha256_text(leat_bytes bytes, char text[SHA256_TEXT_SIZE]);

#endif
