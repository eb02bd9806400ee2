/* SPDX-License-Identifier: Apache-2.0 */
/* Secrets in the answer of a service, which may quote them in JSON, in an address or in HTML. */
#ifndef LEAT_OUTLETS_WEB_SECRET_H
#define LEAT_OUTLETS_WEB_SECRET_H

#include <stddef.h>

/** Overwrites each occurrence of the secret with stars, whichever of the two has ASCII signs
 *  escaped. `size` is not 0. */
void secret_hide(char *text, const char *secret, size_t size);

#endif
