/* SPDX-License-Identifier: Apache-2.0 */
/* What the words of a row tell: whether it is data or a total, and which column a name means. */
#ifndef LEAT_CLI_INPUT_CSV_NAMES_H
#define LEAT_CLI_INPUT_CSV_NAMES_H

#include "cli/input/csv_columns.h"
#include "codec/csv_rows.h"

/** Whether a row that should be the header has a number or a date. A run of years is no sign of
 *  data. */
bool csv_looks_like_data(const struct csv_row *row);
/** Whether some names are years, and the row has a year below each, so that they may be data. */
bool csv_has_years_below_years(const struct csv_columns *columns, const struct csv_row *row);
/** Whether each filled cell of the first record is the only text in a column of numbers. */
bool csv_looks_like_units(const struct csv_columns *columns, const struct csv_survey *whole,
                          const struct csv_row *row);
/** Whether the first filled cell of the row is a word such as "Total". */
bool csv_looks_like_total(const struct csv_row *row);
/** Returns a text that is equal for names that differ only in case, blanks, dashes and underscores.
 *  Free it. */
char *csv_fold_name(const char *name);

#endif
