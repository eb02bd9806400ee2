/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Values for columns of dates and times, where a server would store another time in silence: it
 * reads the digits of a number as a date, and drops an offset that the column cannot hold.
 */
#ifndef LEAT_OUTLETS_TIMES_H
#define LEAT_OUTLETS_TIMES_H

#include "outlets/sql/query.h"

enum time_kind {
    TIME_NONE,
    TIME_DATE,
    TIME_CLOCK,  /* a time of day */
    TIME_LOCAL,  /* date and time without a zone */
    TIME_INSTANT /* date and time with a zone */
};

struct time_place {
    enum time_kind kind;
    enum sql_dialect dialect;
    const char *name; /* of a parameter with its colon, or else of a column of `upsert` */
};

/** LEAT_ERR_RECORD for a number that is not the digits of a whole date, as 20240501 is. */
leat_status times_check_number(leat_context *ctx, struct time_place place,
                               const struct query_value *value);
/** Sets the text for the server. A time with an offset becomes the local time of the job's zone, or
 * of UTC, if its place has no zone. LEAT_ERR_RECORD for a zone that the server would drop. */
leat_status times_settle_offset(leat_context *ctx, struct time_place place, leat_bytes *text);

#endif
