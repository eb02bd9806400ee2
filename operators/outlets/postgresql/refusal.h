/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the options that libpq itself refuses from the failures of a server or the network. */
#ifndef LEAT_POSTGRESQL_REFUSAL_H
#define LEAT_POSTGRESQL_REFUSAL_H

/** Returns the fix, with the option's name, for the `text` of a failed connection, or NULL if no
 *  option is at fault. `state` is the server's SQLSTATE, or "" if there is none. */
const char *refusal_fix(const char *text, const char *state);

#endif
