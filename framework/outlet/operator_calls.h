/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Operator calls: the host functions that only operators may call. In a sink plugin, each logs its
 * name and fails the running call through the table's `reject`.
 */
#ifndef LEAT_OUTLET_OPERATOR_CALLS_H
#define LEAT_OUTLET_OPERATOR_CALLS_H

#include "leat/operator.h"

/** Sets these functions in a table for sink plugins. */
void operator_calls_refuse(leat_host *host);

#endif
