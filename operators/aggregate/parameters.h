/* SPDX-License-Identifier: Apache-2.0 */
/* The parameters of aggregate. The first half of an aggregate over a table gets the same. */
#ifndef LEAT_AGGREGATE_PARAMETERS_H
#define LEAT_AGGREGATE_PARAMETERS_H

#include "leat/operator.h"

extern const leat_param aggregate_parameters[];

#endif
