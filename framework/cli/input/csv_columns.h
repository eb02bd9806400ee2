/* SPDX-License-Identifier: Apache-2.0 */
/* The columns of a CSV file: their names, and what the job and the topic's format say of each. */
#ifndef LEAT_CLI_INPUT_CSV_COLUMNS_H
#define LEAT_CLI_INPUT_CSV_COLUMNS_H

#include "cli/input/csv_options.h"
#include "codec/csv_rows.h"

struct column {
    char *name;                           /* as a JSON string, with its quotes */
    size_t name_size;                     /* 0 = the header's cell is blank */
    char *written;                        /* the name without quotes and escapes */
    enum cell_type header_type;           /* what the format makes of a field with that name */
    const struct declared_cell *declared; /* It may be NULL. */
    char *label;                          /* the name in the record, with its colon */
    enum column_use use;
    bool trims; /* It is declared, and no text, so its cells lose their blanks. */
    bool has_booleans;
    enum notation notation; /* csv.c sets this and the next two from the survey. */
    unsigned numbers;       /* the numerals that become numbers */
    bool has_ambiguous;     /* A cell is like 1,300 or 1.300, which only the notation explains. */
};

/** The caller sets the first two members, and leaves the rest zero. */
struct csv_columns {
    const struct csv_options *options;
    char separator;
    struct column *items;
    size_t count, unnamed_count;
};

void csv_columns_add(struct csv_columns *columns, struct bytes name);
/** Adds the names of --header. With "no" they are those that the job declares. */
enum status csv_columns_add_given(struct csv_columns *columns, uint64_t line, struct error *error);
/** Follows the last name. It checks the names, and finds the declaration and the use of each. */
enum status csv_columns_bind(struct csv_columns *columns, uint64_t line, struct error *error);
/** Whether some names are years, and the row has a year below each, so that they may be data. */
bool csv_has_years_below_years(const struct csv_columns *columns, const struct csv_row *row);
/** Whether each filled cell of the first record is the only text in a column of numbers. */
bool csv_looks_like_units(const struct csv_columns *columns, const struct csv_survey *whole,
                          const struct csv_row *row);
void csv_columns_finish(struct csv_columns *columns);

#endif
