/* SPDX-License-Identifier: Apache-2.0 */
/* Total: the accumulator of one column, for one record, a pane or a window. */
#ifndef LEAT_AGGREGATE_TOTAL_H
#define LEAT_AGGREGATE_TOTAL_H

#include "base/decimal.h"

#include <string.h>

/** All zero if there was no value. functions.c says which parts each function stores. */
struct total {
    decimal number;
    bool set;     /* There is a number. */
    bool unknown; /* Its window has a record from before the column was appended. */
    bool shared;  /* Its values are in shared entries (shared_entries.h). */
    uint64_t count;
    int64_t time;
    leat_bytes text; /* Empty if there is none. It is a view, or lies at the beginning of `own`. */
    char *own;       /* in scratch memory */
    size_t room;     /* of `own` */
};

/** With this bit, the time of a value counts microseconds, and else milliseconds. */
#define TOTAL_TIME_IN_US (INT64_C(1) << 62)

static inline __int128 total_time_us(int64_t time)
{
    return time >= TOTAL_TIME_IN_US ? time - TOTAL_TIME_IN_US : (__int128)time * 1000;
}

/** Appends a copy of `more` to the text. */
static inline void total_append(leat_context *ctx, struct total *total, leat_bytes more)
{
    size_t size = total->text.size + more.size;
    if (size > total->room || total->own == NULL) {
        total->room = 2 * size;
        char *own = leat_scratch(ctx, total->room);
        if (total->text.size > 0) {
            memcpy(own, total->text.data, total->text.size);
        }
        total->own = own;
    }
    memcpy(total->own + total->text.size, more.data, more.size);
    total->text = (leat_bytes){total->own, size};
}

#endif
