/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The patterns of times. Each engine's notation is translated into one: that of strftime, which
 * record/time/time_format.c reads. A conversion may have one flag, which only matters for writing:
 *
 *   -  no padding; an offset leaves out zero minutes      _  padding with blanks
 *   ^  upper case      #  lower case      :  a colon in an offset      1 to 9  the digits of %f
 *
 * An E after it pads a name to nine characters, and writes the offset 0 as Z. %Ep is the suffix of
 * an ordinal number. sql_date_number has further letters, which can only be written.
 */
#ifndef LEAT_SQL_TIME_PATTERN_H
#define LEAT_SQL_TIME_PATTERN_H

#include "call.h"

enum time_notation { NOTATION_JAVA, NOTATION_POSTGRESQL, NOTATION_DUCKDB, NOTATION_SQLITE };

struct sql_time_pattern {
    struct json_text translation; /* It ends with a NUL. */
    bool has_conversion;
    char problem[224];      /* This is empty, or what sql_call_mismatch is to say of the pattern. */
    const char *unreadable; /* This is NULL, or why no time can be read by the pattern. */
};

/** Returns the translation from the site's cache, or NULL if memory is short. */
const struct sql_time_pattern *sql_time_pattern_get(struct sql_call *call, leat_bytes text,
                                                    enum time_notation notation);
/** Sets the result to the text of an instant, as clocks with that offset show it. */
bool sql_time_pattern_write(struct sql_call *call, const char *translation, int64_t time_us,
                            int64_t offset_us);
/** Sets the result to the text of an interval. */
bool sql_time_pattern_write_interval(struct sql_call *call, const char *translation,
                                     struct sql_interval interval);

#endif
