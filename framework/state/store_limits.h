/* SPDX-License-Identifier: Apache-2.0 */
/* The limits of a store that a job is checked against before it opens one. */
#ifndef LEAT_STATE_STORE_LIMITS_H
#define LEAT_STATE_STORE_LIMITS_H

enum { STORE_TABLE_LIMIT = 766 };

#endif
