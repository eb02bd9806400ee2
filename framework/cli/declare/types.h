/* SPDX-License-Identifier: Apache-2.0 */
/* Types: gives each part of a shape its type, and a remark on what the samples leave in doubt. */
#ifndef LEAT_CLI_DECLARE_TYPES_H
#define LEAT_CLI_DECLARE_TYPES_H

#include "cli/declare/shape.h"

struct type_context {
    bool are_cells;   /* The samples are rows of CSV. */
    bool are_changes; /* They come from Debezium, which has its own ways to write numbers. */
};

void types_choose(struct shape *row, struct type_context context);
/** Returns NULL, or why SQL cannot declare this field of the shape. */
const char *types_refuse_name(const struct shape *shape, size_t field);
/** Returns the format of the times in a column, or NULL. It has only one. */
const char *types_format(const struct shape *column);
/** Whether the samples have given any number within the shape its places. */
bool types_guess_places(const struct shape *shape);

#endif
