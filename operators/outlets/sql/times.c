/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/times.h"

#include "record/ascii.h"
#include "record/extensions/time_zone.h"
#include "record/time/zone.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

enum { UTC_SIZE = 48, FRACTION_SIZE = 10 };

static bool is_column(struct time_place place)
{
    return *place.name != ':';
}

/* ---- Numbers ---- */

static leat_status refuse_number(leat_context *ctx, struct time_place place, const char *number)
{
    const char *name = place.name;
    if (is_column(place)) {
        return leat_fail(ctx, LEAT_ERR_RECORD,
                         "column %s: %s is a number, not a time; convert it in \"select\" of the "
                         "node before, for milliseconds by "
                         "strftime('%%Y-%%m-%%dT%%H:%%M:%%fZ', %s / 1000.0, 'unixepoch') AS %s, "
                         "and for days by date(%s * 86400, 'unixepoch')",
                         name, number, name, name, name);
    }
    bool mysql = place.dialect == SQL_MYSQL;
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "%s: %s is a number, and a number is not a time; for milliseconds write %s%s%s", name,
        number, mysql ? "TIMESTAMP('1970-01-01') + INTERVAL " : "to_timestamp(", name,
        mysql ? " / 1000 SECOND" : " / 1000.0)");
}

leat_status times_check_number(leat_context *ctx, struct time_place place,
                               const struct query_value *value)
{
    if (value->kind == QUERY_NULL || value->bytes.size == 0) {
        return LEAT_OK;
    }
    const char *text = value->bytes.data;
    const char *end = text + value->bytes.size;
    size_t whole = ascii_count_digits(text, end);
    size_t places =
        text + whole < end && text[whole] == '.' ? ascii_count_digits(text + whole + 1, end) : 0;
    bool numeral = whole > 0 && whole + places + (places > 0) == value->bytes.size;
    bool mysql = place.dialect == SQL_MYSQL;
    /* A string such as "2024.122" is a year and its day to PostgreSQL. */
    if (value->kind != QUERY_NUMBER && (!numeral || (!mysql && whole == 4 && places == 3))) {
        return LEAT_OK;
    }
    /* No count since 1970 has 8 or 14 digits in our time. MySQL refuses to store 0 by itself. */
    bool dated = numeral && (whole == 8 || (mysql && whole == 14));
    if ((dated && place.kind != TIME_CLOCK) || (mysql && value->bytes.size == 1 && *text == '0')) {
        return LEAT_OK;
    }
    const struct leat_excerpt number = leat_utf8_excerpt(text, value->bytes.size);
    if (place.kind != TIME_CLOCK && !(numeral && (whole == 6 || (mysql && whole == 12)))) {
        return refuse_number(ctx, place, number.text);
    }
    return leat_fail(
        ctx, LEAT_ERR_RECORD,
        "%s%s: the server would read the digits of the number %s as %s, although it may "
        "count days, seconds or their parts; convert it to a text such as %s",
        is_column(place) ? "column " : "", place.name, number.text,
        place.kind == TIME_CLOCK ? "HHMMSS" : "a date that begins with YYMMDD",
        place.kind == TIME_CLOCK ? "12:00:00" : "2024-05-01T12:00:00Z");
}

/* ---- Offsets ---- */

enum zone { ZONE_NONE, ZONE_UTC, ZONE_OTHER };

/* What follows the beginning of the clock, which is its first colon, or a T behind a digit. */
static enum zone find_zone(leat_bytes text)
{
    const char *end = (const char *)text.data + text.size;
    const char *at = text.data;
    while (at < end && *at != ':' &&
           (*at != 'T' || at == text.data || ascii_count_digits(at - 1, at) == 0)) {
        at++;
    }
    enum zone zone = ZONE_NONE;
    for (at += at < end; at < end;) {
        size_t size = 1;
        if (*at == '+' || *at == '-') {
            for (; at + size < end && (at[size] == '0' || at[size] == ':'); size++) {
            }
            if (ascii_count_digits(at + size, end) > 0) {
                return ZONE_OTHER;
            }
            zone = ZONE_UTC;
        } else if (*at > '9' && isalpha((unsigned char)*at)) {
            for (; at + size < end && isalpha((unsigned char)at[size]); size++) {
            }
            if (leat_sql_is_one_of(at, size, "Z UTC GMT UT")) {
                zone = ZONE_UTC;
            } else if (!leat_sql_is_one_of(at, size, "AM PM BC AD")) {
                return ZONE_OTHER;
            }
        }
        at += size;
    }
    return zone;
}

/* Writes the time as the clocks of `to` show it. A text without an offset is in `from`. NULL stands
 * for UTC. The fraction is copied, because the reader of times keeps only milliseconds. */
static bool convert(leat_context *ctx, const leat_zone *from, const leat_zone *to, leat_bytes *text)
{
    int64_t ms = 0;
    struct tm date;
    if (leat_time_parse(*text, &(leat_time_options){.zone = from}, &ms) != LEAT_TIME_DATE) {
        return false;
    }
    ms = to == NULL ? ms : leat_zone_to_local(to, ms);
    const time_t seconds = ms / 1000 - (ms % 1000 < 0);
    if (gmtime_r(&seconds, &date) == NULL || date.tm_year < 1 - 1900) {
        return false;
    }
    const char *end = (const char *)text->data + text->size;
    const char *fraction = text->data;
    while (fraction < end && *fraction != '.' && *fraction != ',') {
        fraction++;
    }
    size_t places = fraction < end ? ascii_count_digits(++fraction, end) : 0;
    char *utc = leat_scratch(ctx, UTC_SIZE);
    int size = snprintf(utc, UTC_SIZE, "%04d-%02d-%02d %02d:%02d:%02d%s%.*s", date.tm_year + 1900,
                        date.tm_mon + 1, date.tm_mday, date.tm_hour, date.tm_min, date.tm_sec,
                        places > 0 ? "." : "",
                        (int)(places < FRACTION_SIZE ? places : FRACTION_SIZE), fraction);
    *text = (leat_bytes){utc, (size_t)size};
    return true;
}

leat_status times_settle_offset(leat_context *ctx, struct time_place place, leat_bytes *text)
{
    bool mysql = place.dialect == SQL_MYSQL, is_instant = place.kind == TIME_INSTANT;
    if (text->size == 0 || (is_instant && !mysql)) {
        return LEAT_OK;
    }
    const leat_zone *job = leat_time_zone(ctx).rules;
    bool has_z = ((const char *)text->data)[text->size - 1] == 'Z';
    enum zone zone = has_z ? ZONE_UTC : find_zone(*text);
    /* MariaDB refuses every zone, even Z, and may not know the job's. So its session is in UTC. */
    bool needs_other = is_instant ? zone == ZONE_OTHER || (zone == ZONE_UTC && !has_z) ||
                                        (zone == ZONE_NONE && job != NULL)
                       : zone == ZONE_NONE ? false
                       : job != NULL       ? true
                                           : place.kind == TIME_LOCAL && !has_z;
    if (needs_other && convert(ctx, job, is_instant ? NULL : job, text)) {
        return LEAT_OK;
    }
    /* Without time_zone, a date is the one that the text shows. */
    bool loses_zone = zone == ZONE_OTHER
                          ? job != NULL || place.kind != TIME_DATE
                          : zone == ZONE_UTC && job != NULL && !leat_zone_is_utc(job);
    if (loses_zone && !is_instant) {
        return leat_fail(
            ctx, LEAT_ERR_RECORD,
            "%s%s has no time zone, and would drop that of %s; %sgive the column a type "
            "with a zone, or cut the zone off if the local time is meant",
            is_column(place) ? "column " : "", place.name,
            leat_utf8_excerpt(text->data, text->size).text,
            needs_other ? "write a date and a time in ISO 8601, " : "");
    }
    text->size -= mysql && has_z;
    return LEAT_OK;
}
