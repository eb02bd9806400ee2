/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells a row of totals by its numbers, which are the sums of the rows above. A small sum may be
 * chance, as in 1, 2, 3, so it counts only if the row's label or the user speaks of a total.
 */
#ifndef LEAT_CLI_INPUT_CSV_TOTALS_H
#define LEAT_CLI_INPUT_CSV_TOTALS_H

#include "codec/csv_rows.h"

/** All zero at the start of a table. */
struct csv_totals {
    struct column_sum *columns;
    size_t count;
    bool lacks_label; /* The first cell of some row is empty. */
};

enum total_verdict {
    TOTAL_UNLIKELY,
    TOTAL_LIKELY,
    TOTAL_DISPUTED /* The user expects a total and the label fits, but the numbers do not. */
};

/** Says what the row is if it is the last one. `is_expected`: the user has given --total skip. */
enum total_verdict csv_totals_judge(struct csv_totals *totals, const struct csv_row *row,
                                    bool is_expected);
/** Adds the row that was judged last to the sums. */
void csv_totals_add(struct csv_totals *totals, const struct csv_row *row);
/** Leaves all zero. */
void csv_totals_finish(struct csv_totals *totals);

#endif
