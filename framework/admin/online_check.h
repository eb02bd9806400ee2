/* SPDX-License-Identifier: Apache-2.0 */
/* What `check --online` asks of databases and of the broker. It creates nothing. */
#ifndef LEAT_ADMIN_ONLINE_CHECK_H
#define LEAT_ADMIN_ONLINE_CHECK_H

#include "admin/advice.h"
#include "engine/change/compatibility.h"
#include "outlet/outlet.h"

/** The options with which a command opens the plugin of `config->sinks[index]`. */
struct outlet_options online_check_sink_options(const struct program *program, size_t index);
/** The part that needs no connection: each sink's plugin checks its parameters. Mistakes go to
 * those of the configuration, if it collects them. */
enum status online_check_parameters(const struct program *program, struct error *error);
/** Refuses an `upsert` whose table has a primary key with several writers. A run calls it before it
 *  reads a record, so that the fix needs no reset. Any other error is left to the sink. */
enum status online_check_primary_keys(const struct program *program, struct error *error);
/** Finds what `run` would refuse when it starts or when its sinks connect. What the topology file
 * has wrong goes to `mistakes`, and the texts of advice.h to `advice`. The object `unchecked` gets
 * the reason for each sink whose service is not checked. STATUS_RETRY: a database cannot be reached
 * now. `compatibility` begins as {0}, and must always be finished. */
enum status online_check(const struct program *program, struct error_list *mistakes,
                         struct advice_texts advice, json_t *unchecked,
                         struct compatibility *compatibility, struct error *error);

#endif
