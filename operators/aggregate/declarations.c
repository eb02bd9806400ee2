/* SPDX-License-Identifier: Apache-2.0 */
#include "declarations.h"

#include "record/parts.h"

#include <string.h>

enum { OUT, LATE };

static bool param_is(leat_context *ctx, const char *name, const char *text)
{
    return strcmp(leat_param_string(ctx, name), text) == 0;
}

static uint32_t flags_of_function(const struct function *function)
{
    static const struct {
        const char *name;
        uint32_t flags;
    } functions[] = {
        {"count", LEAT_PORT_ADDS_UP},
        {"sum", LEAT_PORT_ADDS_UP},
        {"avg", LEAT_PORT_ADDS_UP},
        {"stddev", LEAT_PORT_ADDS_UP},
        {"top", LEAT_PORT_ADDS_UP},
        {"list", LEAT_PORT_ADDS_UP | LEAT_PORT_NEEDS_ORDER},
        {"set", LEAT_PORT_NEEDS_ORDER},
        {"earliest", LEAT_PORT_NEEDS_ORDER},
        {"latest", LEAT_PORT_NEEDS_ORDER},
    };
    for (size_t i = 0; function != NULL && i < sizeof functions / sizeof *functions; i++) {
        if (strcmp(functions[i].name, function->name) == 0) {
            return functions[i].flags;
        }
    }
    return 0;
}

static uint32_t input_flags(leat_context *ctx, const struct columns *columns)
{
    if (leat_param_bool(ctx, "table")) {
        return LEAT_PORT_TABLE;
    }
    uint32_t flags = columns->count == 0 ? LEAT_PORT_ADDS_UP : 0;
    for (size_t i = 0; i < columns->count; i++) {
        flags |= flags_of_function(columns->column[i].function);
    }
    /* With "table": false, the file says that each update is meant to count. */
    return leat_param_given(ctx, "table") ? flags & ~(uint32_t)LEAT_PORT_ADDS_UP : flags;
}

void declarations_make(leat_context *ctx, const struct columns *columns)
{
    bool windowed = !param_is(ctx, "window", "none");
    bool closes = windowed && param_is(ctx, "emit", "close");
    bool window_key = leat_param_bool(ctx, "window_key");
    int64_t grace = leat_param_int(ctx, "grace"), gap = leat_param_int(ctx, "gap");
    int64_t delay = gap > INT64_MAX - grace ? INT64_MAX : grace + gap;
    leat_time_use timers = closes ? LEAT_TIME_RELEASES : LEAT_TIME_EXPIRES;
    leat_declare_time(ctx, windowed ? timers : LEAT_TIME_UNUSED, 0);
    leat_declare_input(ctx, 0, input_flags(ctx, columns), windowed ? grace : INT64_MAX);
    leat_declare_output(ctx, OUT,
                        (closes ? LEAT_PORT_AT_CLOSE : LEAT_PORT_TABLE) |
                            (window_key ? 0 : LEAT_PORT_KEEPS_KEY),
                        closes ? delay : 0);
    leat_declare_output(ctx, LATE, LEAT_PORT_KEEPS_KEY, 0);
    uint32_t half = leat_param_bool(ctx, "table") ? LEAT_PARTS_ROWS : LEAT_PARTS_COMBINE;
    leat_declare_parts(ctx, LEAT_PARTS_CLAUSES | half, 0);
    if (param_is(ctx, "window", "session") && !closes && !window_key) {
        leat_advise(ctx, "with emit \"update\", nothing withdraws the results of a session whose "
                         "start moves or that merges into another; \"window_key\": true puts the "
                         "start into the key and sends tombstones for them");
    }
}
