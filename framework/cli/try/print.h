/* SPDX-License-Identifier: Apache-2.0 */
/* Print: writes the results of `topology try` to stdout, one shown node after the other. */
#ifndef LEAT_CLI_TRY_PRINT_H
#define LEAT_CLI_TRY_PRINT_H

#include "cli/try/results.h"

enum print_format { PRINT_TABLE, PRINT_JSON, PRINT_CSV };
#define PRINT_FORMATS "table,json,csv"

/** A pipe that its reader has closed is no failure. */
enum status print_results(const struct try_job *job, const struct results *results,
                          enum print_format format, bool updates, struct error *error);

#endif
