/* SPDX-License-Identifier: Apache-2.0 */
/* The id by which the other side tells a record that it has got before. */
#ifndef LEAT_WEB_RECORD_ID_H
#define LEAT_WEB_RECORD_ID_H

#include "leat/operator.h"

/** `prefix` and TOPIC-PARTITION-OFFSET-HASH, in scratch memory. The hash covers key, value and
 * timestamp. Services store these ids, so they must never change. */
const char *record_id(leat_context *ctx, const char *prefix, const leat_record *record);

#endif
