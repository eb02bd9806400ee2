/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the statement that each node of a job in SQL comes from, so that messages can name it. */
#ifndef LEAT_TOPOLOGY_SQL_STATEMENTS_H
#define LEAT_TOPOLOGY_SQL_STATEMENTS_H

#include "topology/config.h"

/** Gives the statements to base/wording.h, unless the job is in JSON or an earlier config has done
 *  so. The config need not outlive the call. */
void sql_statements_publish(const struct config *config);

#endif
