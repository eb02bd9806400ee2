/* SPDX-License-Identifier: Apache-2.0 */
/* The functions that make an object of pairs of texts. Of equal names, the last one counts. */
#ifndef LEAT_SQL_MAPS_H
#define LEAT_SQL_MAPS_H

#include "call.h"

bool sql_call_headers(struct sql_call *call);
bool sql_call_str_to_map(struct sql_call *call);

#endif
