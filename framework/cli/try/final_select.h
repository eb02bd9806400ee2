/* SPDX-License-Identifier: Apache-2.0 */
/* Applies ORDER BY, OFFSET and LIMIT of the SELECT that ends a job in SQL to its results. */
#ifndef LEAT_CLI_TRY_FINAL_SELECT_H
#define LEAT_CLI_TRY_FINAL_SELECT_H

#include "cli/try/results.h"

/** As results_each. Updates keep their order, and are not limited. */
enum status final_select_each(const struct results *results, const struct shown *shown,
                              bool updates, results_visit *visit, void *self, struct error *error);

#endif
