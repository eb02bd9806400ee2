/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Translates the messages of the plan, the engine and the operators for a job in SQL, so that none
 * of them needs to know the job's language. The *subject* of a message is the first node that it
 * names. There are four steps:
 *
 *   quotations   in value.left.n::bigint    in the column n
 *   phrases      it needed "grace": "5m"    it needed INTERVAL '5' MINUTE in the WATERMARK of ...
 *   keys         with "idle_advance"        with idle_advance
 *   nodes        node "days__columns"       view "days"
 *
 * A translated message stays as it is if it is translated again.
 */
#ifndef LEAT_CLI_SQL_WORDING_H
#define LEAT_CLI_SQL_WORDING_H

#include "topology/config.h"

/** If the file is in SQL, translates all later messages of the process (base/wording.h). `config`
 *  is NULL if the file was refused. Only the first one counts, and it need not outlive the call. */
void sql_wording_begin(const char *file, const struct config *config);

#endif
