/* SPDX-License-Identifier: Apache-2.0 */
/* Disorder: how far the times of a column lie behind the latest one of their partition. */
#ifndef LEAT_CLI_DECLARE_DISORDER_H
#define LEAT_CLI_DECLARE_DISORDER_H

#include "cli/declare/shape.h"

/** Marks the columns and fields that a WATERMARK may name, and returns whether there are any. The
 *  shape must have its types. */
bool disorder_begin(struct shape *row);
/** Takes the rows of each partition in their order. */
void disorder_add(struct shape *row, const leat_json_field *value, uint32_t partition);

#endif
