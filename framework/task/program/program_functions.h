/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the plugins that a topology file names in "functions", and joins their tables. */
#ifndef LEAT_TASK_PROGRAM_PROGRAM_FUNCTIONS_H
#define LEAT_TASK_PROGRAM_PROGRAM_FUNCTIONS_H

#include "record/extensions/functions.h"
#include "topology/config.h"

/** Fills a zeroed list. Errors are as for program_load. The rows point into the plugins, which stay
 *  mapped until the process ends. Release `functions->rows` with free, also after an error. */
enum status program_load_functions(const struct config *config,
                                   struct leat_user_functions *functions, struct error *error);

#endif
