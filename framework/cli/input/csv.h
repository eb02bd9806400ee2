/* SPDX-License-Identifier: Apache-2.0 */
/* The parser of the format `csv`: each row below the header becomes a JSON object. See window.h. */
#ifndef LEAT_CLI_INPUT_CSV_H
#define LEAT_CLI_INPUT_CSV_H

#include "codec/format.h"
#include "codec/window.h"

/** A column that a job declares. One that is no text is converted by the job. */
struct declared_cell {
    const char *name;
    bool is_text, is_boolean;
};

/** What decides the types of the cells. With all zero, their text does. */
struct cell_types {
    const struct format *format; /* Its schema comes first. It may be NULL. */
    const struct declared_cell *declared;
    size_t declared_count;
    bool ignores_others; /* The job reads only the declared columns. */
    bool declares_all;   /* Each column counts as declared, and as one that is not text. */
};

struct csv_options {
    const char *name;   /* of the input, for warnings; NULL = they were given before */
    char separator;     /* 0 = find it */
    bool tabs_expected; /* the file's name ends in .tsv */
    struct cell_types types;
};

struct csv;

struct csv *csv_create(const struct csv_options *options);
void csv_destroy(struct csv *csv);
enum status csv_next(struct csv *csv, struct window *window, struct parsed *object,
                     struct error *error);
/** Returns the last row as an object without the declared types. It lasts as that of csv_next. */
struct bytes csv_untyped(struct csv *csv);

#endif
