/* SPDX-License-Identifier: Apache-2.0 */
/* What the command line and the job say about how a CSV file is read. */
#ifndef LEAT_CLI_INPUT_CSV_OPTIONS_H
#define LEAT_CLI_INPUT_CSV_OPTIONS_H

#include "cli/input/csv_survey.h"
#include "codec/format.h"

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

#endif
