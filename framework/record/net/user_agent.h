/* SPDX-License-Identifier: Apache-2.0 */
/* The User-Agent of the registry client and of the plugins that speak HTTP. */
#ifndef LEAT_RECORD_USER_AGENT_H
#define LEAT_RECORD_USER_AGENT_H

#include "leat/version.h"

#define LEAT_USER_AGENT "leat/" LEAT_VERSION

#endif
