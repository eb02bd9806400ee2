/* SPDX-License-Identifier: Apache-2.0 */
/* What every shipped sink does to be a plugin. */
#ifndef LEAT_OUTLETS_PLUGIN_H
#define LEAT_OUTLETS_PLUGIN_H

#include "leat/outlet.h"

/** Defines the plugin's one sink, and leat_outlet_entry, as LEAT_OPERATOR does for an operator. */
#define SINK_PLUGIN(...)                                                                           \
    static const leat_outlet descriptor = {LEAT_OUTLET_SIZES, __VA_ARGS__};                        \
    const leat_outlet *leat_outlet_entry(void)                                                     \
    {                                                                                              \
        return &descriptor;                                                                        \
    }                                                                                              \
    struct leat_outlet

/** Ends `open` with this status. The host gets the sink in `*self`. After a failure the sink is
 *  closed, and so it is after a check, in which `self` is NULL. */
static inline leat_status sink_end_open(void *sink, leat_status status, void **self,
                                        void (*close_sink)(void *))
{
    if (status == LEAT_OK && self != NULL) {
        *self = sink;
    } else {
        close_sink(sink);
    }
    return status;
}

#endif
