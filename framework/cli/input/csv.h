/* SPDX-License-Identifier: Apache-2.0 */
/* The parser of the format `csv`: each row below the header becomes a JSON object. See window.h. */
#ifndef LEAT_CLI_INPUT_CSV_H
#define LEAT_CLI_INPUT_CSV_H

#include "cli/input/csv_survey.h"
#include "codec/format.h"
#include "codec/window.h"

/** A column that a job declares. One that is no text is converted by the job. */
struct declared_cell {
    const char *name;
    bool is_text, is_boolean;
    bool is_cast; /* The job casts this text to a number. */
};

/** What decides the types of the cells. With all zero, their text does. */
struct cell_types {
    const struct format *format; /* Its schema comes first. It may be NULL. */
    const struct declared_cell *declared;
    size_t declared_count;
    bool ignores_others; /* The job reads only the declared columns. */
    bool declares_all;   /* Each column counts as declared, and as one that is not text. */
};

enum csv_total { TOTAL_UNKNOWN, TOTAL_SKIP, TOTAL_KEEP };

/** The user's answers where a file has two readings. With all zero, such a file is refused. */
struct csv_choices {
    bool has_decimal;
    enum notation decimal;
    const char *header; /* "yes", "no", or the names with commas between them */
    enum csv_total total;
};

struct csv_options {
    const char *name;   /* of the input, for warnings; NULL = they were given before */
    char separator;     /* 0 = find it */
    bool tabs_expected; /* the file's name ends in .tsv */
    struct cell_types types;
    struct csv_choices choices;
    /* Without a survey, each row is read by the cells so far, and is refused if it gives earlier
     * ones another meaning. If the survey is not complete, this pass fills it and gives no rows. */
    struct csv_survey *survey;
    bool gives_all_rows; /* csv_next also gives those that it would skip or refuse for a doubt. */
};

struct csv;

struct csv *csv_create(const struct csv_options *options);
void csv_destroy(struct csv *csv);
enum status csv_next(struct csv *csv, struct window *window, struct parsed *object,
                     struct error *error);
/** Returns the last row as an object that depends on no other row, no choice of --decimal and no
 *  declaration. Checksums of it are stored, so it must never change. It lasts as that of csv_next. */
struct bytes csv_untyped(struct csv *csv);
/** With `gives_all_rows`: whether the last row is a repeated header or a total, and no record. */
bool csv_is_skipped(const struct csv *csv);
/** With `gives_all_rows`: why the last row would be refused, or NULL. */
const struct error *csv_doubt(const struct csv *csv);
/** Returns the declared name of the column that the header calls `name`, or NULL. */
const char *csv_declared_name(const struct csv *csv, const char *name);

#endif
