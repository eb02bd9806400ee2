/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a job in SQL, through the plugin that compiles it to JSON (record/extensions/sql_job.h). */
#ifndef LEAT_TOPOLOGY_CONFIG_SQL_H
#define LEAT_TOPOLOGY_CONFIG_SQL_H

#include "topology/config/tree.h"
#include "topology/sql_facts.h"

/** Whether the file's name ends in ".sql". */
bool config_is_sql(const char *file);
/** As config_read_json for the reader's file and root. Each node gets the place in the SQL that it
 *  is from, and `*json` and `*facts` live in the reader's arena. With the reader's `mistakes`, the
 *  errors go there, and the result is STATUS_NOT_FOUND. */
enum status config_read_sql(const struct config_reader *reader, struct bytes sql, bool is_try,
                            const char **json, struct sql_facts **facts, struct error *error);

#endif
