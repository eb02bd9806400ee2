/* SPDX-License-Identifier: Apache-2.0 */
/* The parser of the format `csv`: each row below the header becomes a JSON object. See window.h. */
#ifndef LEAT_CLI_INPUT_CSV_H
#define LEAT_CLI_INPUT_CSV_H

#include "codec/format.h"
#include "codec/window.h"

struct csv_options {
    const char *name;            /* of the input, for warnings; NULL = they were given before */
    char separator;              /* 0 = find it */
    bool tabs_expected;          /* the file's name ends in .tsv */
    const struct format *target; /* Its schema types the cells. It may be NULL. */
};

struct csv;

struct csv *csv_create(const struct csv_options *options);
void csv_destroy(struct csv *csv);
enum status csv_next(struct csv *csv, struct window *window, struct parsed *object,
                     struct error *error);

#endif
