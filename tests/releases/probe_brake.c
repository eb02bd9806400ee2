/* SPDX-License-Identifier: Apache-2.0 */
/* An SQL function that returns its argument, and kills the process at the one in PROBE_BRAKE. */
#include "leat/function.h"

#include <signal.h>
#include <stdlib.h>

enum { DECIMAL = 10 };

static leat_value brake(leat_call *call, const leat_value *arguments)
{
    (void)call;
    const char *fatal = getenv("PROBE_BRAKE");
    if (fatal != NULL && strtoll(fatal, NULL, DECIMAL) == arguments[0].integer) {
        (void)raise(SIGKILL);
    }
    return leat_value_integer(arguments[0].integer);
}

static const leat_function functions[] = {
    {"probe_brake", {LEAT_VALUE_INTEGER}, LEAT_VALUE_INTEGER, "kills", brake, false},
};
LEAT_FUNCTIONS(functions);
