/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A date as it was written. time_standard.c and time_format.c read the text into its parts, and
 * time.c checks the parts and makes an instant of them.
 */
#ifndef LEAT_RECORD_TIME_DATE_H
#define LEAT_RECORD_TIME_DATE_H

#include "leat/json.h"
#include "record/time/time_text.h"

enum date_kind {
    DATE_MONTH,       /* year, month and day */
    DATE_ORDINAL,     /* year and day of the year */
    DATE_ISO_WEEK,    /* year of ISO 8601's weeks, week and weekday */
    DATE_SUNDAY_WEEK, /* year, week and weekday; week 1 begins on the first Sunday */
    DATE_MONDAY_WEEK, /* the same with the first Monday */
    DATE_EPOCH        /* epoch_s and us alone */
};

struct date {
    enum date_kind kind;
    int year, month, day, week;
    int weekday; /* Sunday is 0 */
    int hour, minute, second, us;
    bool finer_than_us; /* leat_date_read_standard has cut off digits that are not 0. */
    int64_t epoch_s;
    bool has_offset;
    int offset_s;
    leat_bytes abbreviation; /* of the zone, such as CEST; empty if there is none */
    bool mail;               /* the abbreviations of RFC 5322 apply */
};

/** A year of two digits as POSIX reads it: 1969 to 2068. */
static inline int date_full_year(int two_digits)
{
    return two_digits + (two_digits < 69 ? 2000 : 1900);
}

/** Takes an offset or an abbreviation. */
bool leat_date_take_zone(struct time_text *text, struct date *date);
/** Reads all of the text in a form of ISO 8601, HTTP, mail or access logs. */
bool leat_date_read_standard(struct time_text text, struct date *date);
/** Reads all of the text by a pattern of strptime. */
bool leat_date_read_format(struct time_text text, const char *format, struct date *date);
/** Checks the parts and makes an instant of them, as leat_time_parse does. `zone` may be NULL. */
leat_time_result leat_date_instant(const struct date *date, const leat_zone *zone, int64_t *ms);

#endif
