/* SPDX-License-Identifier: Apache-2.0 */
/* The codes of errors by name, for what the tests report. */
#ifndef LEAT_SIMULATION_ERROR_NAME_H
#define LEAT_SIMULATION_ERROR_NAME_H

#include "base/status.h"

static inline const char *error_code_name(enum error_code code)
{
    static const char *const names[] = {
        "none",          "timed out",     "fenced",       "fenced instance", "not the owner",
        "no broker",     "no such topic", "topic exists", "denied",          "too large",
        "bad timestamp", "offset lost",   "map full",     "disk full",       "corrupt",
        "input/output",  "locked",        "mismatch",     "limit",           "configuration",
        "operator",      "slow",          "memory",       "stopped",         "outdated",
        "other"};
    _Static_assert(sizeof names / sizeof *names == ERROR_OTHER + 1, "a name for each code");
    return names[code];
}

#endif
