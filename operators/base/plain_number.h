/* SPDX-License-Identifier: Apache-2.0 */
/* The one spelling that equal numbers have in a key: 21.0 and 2.1e1 are 21. It is stored. */
#ifndef LEAT_OPERATORS_PLAIN_NUMBER_H
#define LEAT_OPERATORS_PLAIN_NUMBER_H

#include "leat/operator.h"

enum { PLAIN_NUMBER_GROWTH = 43 };

/** Writes a number of JSON, and returns its size. `begin` has room for PLAIN_NUMBER_GROWTH bytes
 *  more than the number has. */
size_t plain_number_write(leat_bytes number, char *begin);

#endif
