/* SPDX-License-Identifier: Apache-2.0 */
#include "time_pattern.h"

#include "cache.h"
#include "record/time/time_text.h"
#include "record/utf8.h"
#include "results.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* ---- Translating ---- */

/* In Java's notation, the number of times that a letter is repeated chooses its translation. */
static const struct {
    char letter;
    const char *by_count[9];
} java_letters[] = {
    {'y', {"%-Y", "%y", NULL, "%Y"}},
    {'u', {NULL, "%y", NULL, "%Y"}},
    {'Q', {"%q"}},
    {'M', {"%-m", "%m", "%b", "%B"}},
    {'d', {"%-d", "%d"}},
    {'D', {"%-j", NULL, "%j"}},
    {'E', {"%a", "%a", "%a", "%A"}},
    {'H', {"%-H", "%H"}},
    {'h', {"%-I", "%I"}},
    {'a', {"%p"}},
    {'m', {"%-M", "%M"}},
    {'s', {"%-S", "%S"}},
    {'S', {"%1f", "%2f", "%3f", "%4f", "%5f", "%6f", "%7f", "%8f", "%9f"}},
    {'Z', {"%z", "%z", "%z", NULL, "%:Ez"}},
    {'X', {"%-Ez", "%Ez", "%:Ez"}},
    {'x', {"%-z", "%z", "%:z"}},
    {'z', {"%Z", "%Z", "%Z"}},
};

/* Each list has pairs of a word and its translation. A word without a translation is refused, so
 * that it is not read as two shorter ones. */
static const char postgresql_words[] =
    "YYYY=%Y|YY=%y|IYYY=%G|IW=%V|IYY=|IY=%g|IDDD=%i|ID=%u|Q=%q|MM=%m|MONTH=%^EB|Month=%EB|month=%#"
    "EB|MON=%^b|"
    "Mon=%b|mon=%#b|DAY=%^EA|Day=%EA|day=%#EA|DY=%^a|Dy=%a|dy=%#a|DDD=%j|DD=%d|HH24=%H|HH12=%I|"
    "HH=%I|MI=%M|SSSSS=%Q|SSSS=%Q|SS=%S|MS=%3f|US=%6f|FF1=%1f|FF2=%2f|FF3=%3f|FF4=%4f|FF5=%5f|FF6=%"
    "6f|AM=%p|"
    "PM=%p|am=%#p|pm=%#p|OF=%-z|TZH:TZM=%:z|TZHTZM=%z|TZH=%-z|TZ=%Z|"
    "WW=%K|W=%L|D=%N|J=%J|CC=%O|YYY=%v|Y=%o|TH=%^Ep|th=%#Ep|";
static const char duckdb_words[] = "f=%6f|g=%3f|n=%9f|";
static const char sqlite_words[] = "f=%S.%3f|";
static const char strftime_words[] =
    "c=%Y-%m-%d %H:%M:%S|x=%Y-%m-%d|F=%Y-%m-%d|X=%H:%M:%S|T=%H:%M:%S|R=%H:%M|e=%_d|k=%_H|l=%_I|"
    "h=%b|P=%#p|z=%-z|";

/* Returns the translation of a word, which is null if the list lacks the word. */
static leat_bytes look_up(const char *words, const char *word, size_t size,
                          int (*compare)(const char *, const char *, size_t))
{
    for (const char *at = words; *at != 0; at += strcspn(at, "|") + 1) {
        if (strcspn(at, "=") == size && compare(at, word, size) == 0) {
            return (leat_bytes){at + size + 1, strcspn(at + size + 1, "|")};
        }
    }
    return (leat_bytes){0};
}

static void add_literal(struct sql_time_pattern *pattern, char c)
{
    json_text_add(&pattern->translation, c == '%' ? "%%" : &c, c == '%' ? 2 : 1);
}

/* Each of the next functions translates what begins at `at`. It returns the end of that, or NULL if
 * the notation does not have it. */
static const char *add_conversion(struct sql_time_pattern *pattern, leat_bytes conversion,
                                  const char *end)
{
    if (conversion.size == 0) {
        return NULL;
    }
    json_text_add(&pattern->translation, conversion.data, conversion.size);
    pattern->has_conversion = true;
    return end;
}

static const char *take_quoted(struct sql_time_pattern *pattern, const char *at)
{
    for (char quote = *at++; *at != 0; add_literal(pattern, *at++)) {
        if (*at == quote && (*++at != quote || quote == '"')) {
            return at;
        }
    }
    return NULL;
}

static const char *take_java(struct sql_time_pattern *pattern, const char *at)
{
    if (at[0] == '\'' && at[1] != '\'') {
        return take_quoted(pattern, at);
    }
    if (!ascii_is_letter(*at) && strchr("%[]", *at) == NULL) {
        add_literal(pattern, *at);
        return at + (*at == '\'' ? 2 : 1);
    }
    size_t count = strspn(at, (char[]){*at, 0});
    const char *found = NULL;
    for (size_t i = 0; i < sizeof java_letters / sizeof *java_letters; i++) {
        if (java_letters[i].letter == *at &&
            count <= sizeof java_letters->by_count / sizeof found) {
            found = java_letters[i].by_count[count - 1];
        }
    }
    return found == NULL ? NULL
                         : add_conversion(pattern, (leat_bytes){found, strlen(found)}, at + count);
}

static const char *take_postgresql(struct sql_time_pattern *pattern, const char *at)
{
    if (*at == '"') {
        return take_quoted(pattern, at);
    }
    if (!ascii_is_letter(*at)) {
        add_literal(pattern, *at);
        return at + 1;
    }
    bool unpadded = strncasecmp(at, "FM", 2) == 0;
    at += unpadded ? 2 : 0;
    leat_bytes found = {0};
    size_t size = sizeof "TZH:TZM";
    while (found.data == NULL && --size > 0) {
        found = look_up(postgresql_words, at, size, strncmp);
        found = found.data != NULL ? found : look_up(postgresql_words, at, size, strncasecmp);
    }
    if (!unpadded || found.size == 0) {
        return add_conversion(pattern, found, at + size);
    }
    const char *padded = found.data;
    const char conversion[] = {'%', (char)(ascii_is_letter(padded[1]) ? '-' : padded[1]),
                               padded[found.size - 1]};
    return add_conversion(pattern, (leat_bytes){conversion, sizeof conversion}, at + size);
}

static const char *take_strftime(struct sql_time_pattern *pattern, const char *at,
                                 const char *own_words)
{
    if (at[0] != '%' || at[1] == '%') {
        add_literal(pattern, *at);
        return at + (*at == '%' ? 2 : 1);
    }
    size_t size = at[1] == '-' ? 3 : 2;
    if (at[size - 1] != 0 && strchr("aAbBdGHIjmMpsSuUVwWyYZ", at[size - 1]) != NULL) {
        return add_conversion(pattern, (leat_bytes){at, size}, at + size);
    }
    leat_bytes found = look_up(own_words, at + 1, 1, strncmp);
    return add_conversion(
        pattern, found.data != NULL ? found : look_up(strftime_words, at + 1, 1, strncmp), at + 2);
}

static bool init_pattern(struct sql_call *call, leat_bytes text, unsigned notation, void *object)
{
    static const char *const samples[] = {
        [NOTATION_JAVA] = "yyyy-MM-dd HH:mm:ss, with other letters in single quotes",
        [NOTATION_POSTGRESQL] =
            "YYYY-MM-DD HH24:MI:SS, with other letters in double quotes, or a number as FM9,990.00",
        [NOTATION_DUCKDB] = "%Y-%m-%d %H:%M:%S",
        [NOTATION_SQLITE] = "%Y-%m-%d %H:%M:%S"};
    struct sql_time_pattern *pattern = object;
    const char *at = text.data, *end = at + text.size;
    for (const char *next = at; next != NULL && *(at = next) != 0;) {
        next = notation == NOTATION_JAVA ? take_java(pattern, at)
               : notation == NOTATION_POSTGRESQL
                   ? take_postgresql(pattern, at)
                   : take_strftime(pattern, at,
                                   notation == NOTATION_DUCKDB ? duckdb_words : sqlite_words);
    }
    if (at < end) {
        (void)snprintf(pattern->problem, sizeof pattern->problem,
                       "has an unknown pattern at \"%s\"; write it like %s",
                       leat_utf8_excerpt(at, (size_t)(end - at)).text, samples[notation]);
    } else if (!pattern->has_conversion) {
        (void)snprintf(pattern->problem, sizeof pattern->problem,
                       "names no part of a time; write it like %s", samples[notation]);
    }
    add_literal(pattern, 0);
    if (pattern->translation.failed) {
        return sql_fail_for_memory(call->context);
    }
    pattern->unreadable =
        strstr(pattern->translation.data, "Ep") != NULL && notation == NOTATION_POSTGRESQL
            ? "TH can only be written"
            : leat_time_check_format(pattern->translation.data);
    return true;
}

static void finish_pattern(void *object)
{
    free(((struct sql_time_pattern *)object)->translation.data);
}

const struct sql_time_pattern *sql_time_pattern_get(struct sql_call *call, leat_bytes text,
                                                    enum time_notation notation)
{
    static const struct sql_cache_type type = {sizeof(struct sql_time_pattern), init_pattern,
                                               finish_pattern};
    return sql_cache_get(call, &type, text, notation);
}

/* ---- Writing ---- */

struct conversion {
    char flag, letter;
    bool extended; /* The conversion has the flag E (time_pattern.h). */
};

static void write_number(struct sql_call *call, int64_t number, int width, char flag)
{
    char digits[24], *end = digits + sizeof digits, *at = end;
    for (int64_t rest = llabs(number); rest > 0 || at == end; rest /= 10) {
        *--at = (char)('0' + rest % 10);
    }
    while (flag != '-' && end - at < width) {
        *--at = flag == '_' ? ' ' : '0';
    }
    if (number < 0) {
        *--at = '-';
    }
    sql_build(call, at, (size_t)(end - at));
}

static void write_name(struct sql_call *call, const char *name, struct conversion conversion)
{
    char text[] = "         ";
    size_t size = conversion.letter == 'a' || conversion.letter == 'b' ? 3 : strlen(name);
    for (size_t i = 0; i < size; i++) {
        text[i] = (char)(conversion.flag == '^'   ? name[i] & ~0x20
                         : conversion.flag == '#' ? name[i] | 0x20
                                                  : name[i]);
    }
    sql_build(call, text, conversion.extended ? sizeof text - 1 : size);
}

/* The suffix belongs to the number that has just been written. */
static void write_ordinal_suffix(struct sql_call *call, char flag)
{
    static const char *const suffixes[] = {"th", "st", "nd", "rd"};
    const struct json_text *built = &call->context->builder;
    int last = built->size > 0 ? built->data[built->size - 1] - '0' : 0;
    bool is_teen = built->size > 1 && built->data[built->size - 2] == '1';
    write_name(call, suffixes[last >= 1 && last <= 3 && !is_teen ? last : 0],
               (struct conversion){.flag = flag});
}

static void write_offset(struct sql_call *call, int64_t offset_us, struct conversion conversion)
{
    int64_t minutes = llabs(offset_us) / SQL_MINUTE_US;
    if (minutes == 0 && conversion.extended) {
        sql_build(call, "Z", 1);
        return;
    }
    sql_build(call, offset_us < 0 ? "-" : "+", 1);
    write_number(call, minutes / 60, 2, 0);
    if (conversion.flag != '-' || minutes % 60 != 0) {
        sql_build(call, ":", conversion.flag == ':');
        write_number(call, minutes % 60, 2, 0);
    }
}

static void write_fraction(struct sql_call *call, int64_t us, int digits)
{
    int64_t fraction = us * 1000;
    for (int i = digits; i < 9; i++) {
        fraction /= 10;
    }
    write_number(call, fraction, digits, 0);
}

static int width_of(char letter)
{
    if (strchr("qsuwLNJoQ", letter) != NULL) {
        return 1;
    }
    return letter == 'Y' || letter == 'G' ? 4 : strchr("jiv", letter) != NULL ? 3 : 2;
}

static void write_conversion(struct sql_call *call, const struct sql_date *date, int64_t offset_us,
                             struct conversion conversion)
{
    static const char *const days[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                       "Thursday", "Friday", "Saturday"};
    static const char *const months[] = {"January",   "February", "March",    "April",
                                         "May",       "June",     "July",     "August",
                                         "September", "October",  "November", "December"};
    switch (conversion.letter) {
    case 'a':
    case 'A':
        write_name(call, days[calendar_weekday(date->epoch_day)], conversion);
        break;
    case 'b':
    case 'B':
        write_name(call, months[date->month - 1], conversion);
        break;
    case 'p':
        if (conversion.extended) {
            write_ordinal_suffix(call, conversion.flag);
        } else {
            write_name(call, date->clock_us % SQL_DAY_US < 12 * SQL_HOUR_US ? "AM" : "PM",
                       conversion);
        }
        break;
    case 'Z':
        write_name(call, "UTC", conversion);
        break;
    case 'z':
        write_offset(call, offset_us, conversion);
        break;
    case 'f':
        write_fraction(call, date->clock_us % SQL_SECOND_US, conversion.flag - '0');
        break;
    default:
        write_number(call, sql_date_number(date, conversion.letter), width_of(conversion.letter),
                     conversion.flag);
    }
}

/* An interval has only some parts, so `letters` may name the conversions that are allowed. */
static bool write_date(struct sql_call *call, const char *translation, const struct sql_date *date,
                       int64_t offset_us, const char *letters)
{
    sql_build_begin(call);
    for (const char *at = translation; *at != 0; at++) {
        if (*at != '%' || *++at == '%') {
            sql_build(call, at, 1);
            continue;
        }
        struct conversion conversion = {0};
        if (!ascii_is_letter(*at)) {
            conversion.flag = *at++;
        }
        conversion.extended = *at == 'E';
        at += conversion.extended;
        conversion.letter = *at;
        if (conversion.letter == 'Z' && offset_us != 0) {
            return sql_call_fail(call,
                                 "the name of a zone cannot be written; xxx writes its offset");
        }
        if (letters != NULL && strchr(letters, conversion.letter) == NULL) {
            return sql_call_fail(call,
                                 "an interval has no such part; write YYYY, MM, DD, HH24, MI, "
                                 "SS, MS or US");
        }
        write_conversion(call, date, offset_us, conversion);
    }
    return sql_return_built(call, KIND_TEXT);
}

bool sql_time_pattern_write(struct sql_call *call, const char *translation, int64_t time_us,
                            int64_t offset_us)
{
    struct sql_date date = sql_date_of(time_us + offset_us);
    return write_date(call, translation, &date, offset_us, NULL);
}

bool sql_time_pattern_write_interval(struct sql_call *call, const char *translation,
                                     struct sql_interval interval)
{
    const struct sql_date parts = {interval.months / 12, interval.months % 12, interval.days,
                                   .clock_us = interval.us};
    return write_date(call, translation, &parts, 0,
                      interval.us < 0 ? "YyvomdHMSQf" : "YyvomdHMSQfIp");
}
