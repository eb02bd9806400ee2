/* SPDX-License-Identifier: Apache-2.0 */
/* What the sources of a topic declare for the records that `produce` and `try` write to it. */
#ifndef LEAT_CLI_DECLARED_INPUT_H
#define LEAT_CLI_DECLARED_INPUT_H

#include "cli/input/csv.h"
#include "topology/config.h"

/** It declares nothing if all zero. */
struct declared_input {
    struct buffer cells;               /* Each is a struct declared_cell. */
    bool has_other_readers;            /* A node may read more than the declared columns. */
    const struct config_source *table; /* The first source with a primary key, or NULL. */
    struct buffer key;
};

void declared_input_add(struct declared_input *input, const struct config *config,
                        const struct config_source *source);
void declared_input_finish(struct declared_input *input);
/** `format` is that of the values, or NULL. */
struct cell_types declared_input_types(const struct declared_input *input,
                                       const struct format *format);
/** Returns the primary key of a row or change event of `table`, or null if a column is missing. It
 *  is a JSON object, unless `bare` is set and it has one column. It lasts until the next call. */
struct bytes declared_input_key(struct declared_input *input, struct bytes value, bool bare);

#endif
