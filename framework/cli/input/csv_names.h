/* SPDX-License-Identifier: Apache-2.0 */
/* What the words of a row tell: whether it is data or a total, and which column a name means. */
#ifndef LEAT_CLI_INPUT_CSV_NAMES_H
#define LEAT_CLI_INPUT_CSV_NAMES_H

#include "codec/csv_rows.h"

/** Whether a row that should be the header has a number or a date. A run of years is no sign of
 *  data. */
bool csv_looks_like_data(const struct csv_row *row);
bool csv_is_year(struct bytes text);
/** Whether the first filled cell of the row is a word such as "Total". */
bool csv_looks_like_total(const struct csv_row *row);
/** Whether a part of the first filled cell is such a word, as in "Subtotal" and "Summer". */
bool csv_mentions_total(const struct csv_row *row);
/** Returns a text that is equal for names that differ only in case, blanks, dashes and underscores.
 *  Free it. */
char *csv_fold_name(const char *name);

#endif
