/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a zone of its name: an offset, or a file of tzdata in the format TZif (RFC 8536). A file
 * lists the transitions up to some year, and ends with a rule in the notation of TZ for all later
 * ones. In "slim" files that rule already governs the present.
 */
#include "record/time/time_calendar.h"
#include "record/time/time_text.h"
#include "record/time/zone.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    HEADER_SIZE = 44,
    TYPE_SIZE = 6,
    FILE_LIMIT = 256 * 1024, /* The largest file of tzdata has about 4 KiB. */
    PATH_SIZE = 4096
};

static const char damaged[] = "its file is damaged; install the package tzdata again";
static const char no_memory[] = "there is no memory for it";

static leat_zone *zone_create(size_t period_count)
{
    leat_zone *zone = calloc(1, sizeof *zone + period_count * sizeof *zone->periods);
    if (zone != NULL) {
        zone->period_count = period_count;
        zone->periods[0].start_s = INT64_MIN;
    }
    return zone;
}

void leat_zone_close(leat_zone *zone)
{
    free(zone);
}

static bool set_type(struct zone_type *type, int64_t offset_s, const char *name, size_t size)
{
    if (offset_s <= -ZONE_OFFSET_LIMIT_S || offset_s >= ZONE_OFFSET_LIMIT_S) {
        return false;
    }
    *type = (struct zone_type){.offset_s = (int)offset_s};
    memcpy(type->abbreviation, name,
           size < sizeof type->abbreviation ? size : sizeof type->abbreviation - 1);
    return true;
}

/* ---- The rule: CET-1CEST,M3.5.0,M10.5.0/3 ---- */

/* [+-]h[:mm[:ss]] */
static bool take_duration(struct time_text *text, int *duration_s)
{
    bool negative = !text_take(text, '+') && text_take(text, '-');
    int hours = 0;
    int minutes = 0;
    int seconds = 0;
    if (!text_take_digits(text, 1, 3, &hours) || hours > 167 ||
        (text_take(text, ':') && !text_take_digits(text, 2, 2, &minutes)) ||
        (text_take(text, ':') && !text_take_digits(text, 2, 2, &seconds))) {
        return false;
    }
    *duration_s = ((hours * 60 + minutes) * 60 + seconds) * (negative ? -1 : 1);
    return true;
}

/* CET-1 or <+0330>-3:30. Offsets count westwards here. That of daylight saving time is an hour
   ahead of `standard` unless it is given. */
static bool take_type(struct time_text *text, const struct zone_type *standard,
                      struct zone_type *type)
{
    leat_bytes name;
    if (text_take(text, '<')) {
        const char *close = memchr(text->at, '>', (size_t)(text->end - text->at));
        if (close == NULL) {
            return false;
        }
        name = (leat_bytes){text->at, (size_t)(close - text->at)};
        text->at = close + 1;
    } else {
        name = leat_text_take_letters(text);
    }
    int west_s = 0;
    if (standard != NULL && text_peek(text, 0) == ',') {
        west_s = -standard->offset_s - CALENDAR_HOUR_S;
    } else if (!take_duration(text, &west_s)) {
        return false;
    }
    return name.size > 0 && set_type(type, -west_s, name.data, name.size);
}

static bool take_between(struct time_text *text, int minimum, int maximum, int *number)
{
    return text_take_digits(text, 1, 3, number) && *number >= minimum && *number <= maximum;
}

static bool take_change_day(struct time_text *text, struct zone_change *change)
{
    if (text_take(text, 'M')) {
        change->kind = 'M';
        return take_between(text, 1, 12, &change->month) && text_take(text, '.') &&
               take_between(text, 1, 5, &change->week) && text_take(text, '.') &&
               take_between(text, 0, 6, &change->day);
    }
    if (text_take(text, 'J')) {
        change->kind = 'J';
        return take_between(text, 1, 365, &change->day);
    }
    return take_between(text, 0, 365, &change->day);
}

static bool take_change(struct time_text *text, struct zone_change *change)
{
    change->time_s = 2 * CALENDAR_HOUR_S;
    return text_take(text, ',') && take_change_day(text, change) &&
           (!text_take(text, '/') || take_duration(text, &change->time_s));
}

/* The footer is the rule between two newlines. It may be empty, or have standard time alone. */
static bool read_footer(struct time_text text, leat_zone *zone)
{
    struct zone_rule *rule = &zone->rule;
    if (!text_take(&text, '\n')) {
        return false;
    }
    if (text_take(&text, '\n')) {
        return true;
    }
    if (!take_type(&text, NULL, &rule->standard)) {
        return false;
    }
    if (text_take(&text, '\n')) {
        zone->periods[zone->period_count - 1].type = rule->standard;
        return true;
    }
    zone->has_rule = true;
    return take_type(&text, &rule->standard, &rule->daylight) && take_change(&text, &rule->start) &&
           take_change(&text, &rule->end) && text_take(&text, '\n');
}

/* ---- The transitions ---- */

/* A header and its tables. Version 1 has one block with times of 4 bytes. Later versions add one
   with times of 8 bytes, and the footer. */
struct block {
    uint8_t version;
    size_t time_size, time_count, type_count, names_size, leap_count;
    const uint8_t *times, *type_indices, *types;
    const char *names;
};

static uint64_t get_unsigned(const uint8_t *at, size_t size)
{
    uint64_t number = 0;
    for (size_t i = 0; i < size; i++) {
        number = number << 8 | at[i];
    }
    return number;
}

static int64_t get_signed(const uint8_t *at, size_t size)
{
    return size == 4 ? (int32_t)get_unsigned(at, 4) : (int64_t)get_unsigned(at, 8);
}

static bool take_block(struct time_text *file, size_t time_size, struct block *block)
{
    const uint8_t *header = (const uint8_t *)file->at;
    size_t left = (size_t)(file->end - file->at);
    if (left < HEADER_SIZE || memcmp(header, "TZif", 4) != 0) {
        return false;
    }
    uint64_t flags = get_unsigned(header + 20, 4) + get_unsigned(header + 24, 4);
    uint64_t leaps = get_unsigned(header + 28, 4);
    uint64_t times = get_unsigned(header + 32, 4);
    uint64_t types = get_unsigned(header + 36, 4);
    uint64_t names = get_unsigned(header + 40, 4);
    uint64_t size = HEADER_SIZE + times * (time_size + 1) + types * TYPE_SIZE + names +
                    leaps * (time_size + 4) + flags;
    if (size > left) {
        return false;
    }
    *block = (struct block){.version = header[4],
                            .time_size = time_size,
                            .time_count = times,
                            .type_count = types,
                            .names_size = names,
                            .leap_count = leaps,
                            .times = header + HEADER_SIZE};
    block->type_indices = block->times + times * time_size;
    block->types = block->type_indices + times;
    block->names = (const char *)block->types + types * TYPE_SIZE;
    file->at += size;
    return true;
}

static bool read_type(const struct block *block, size_t index, struct zone_type *type)
{
    if (index >= block->type_count) {
        return false;
    }
    const uint8_t *entry = block->types + index * TYPE_SIZE;
    size_t name = entry[5];
    return name < block->names_size &&
           set_type(type, get_signed(entry, 4), block->names + name,
                    strnlen(block->names + name, block->names_size - name));
}

static bool read_periods(const struct block *block, leat_zone *zone)
{
    for (size_t i = 0; i < block->time_count; i++) {
        struct zone_period *period = &zone->periods[i + 1];
        period->start_s = get_signed(block->times + i * block->time_size, block->time_size);
        if (period->start_s <= zone->periods[i].start_s ||
            !read_type(block, block->type_indices[i], &period->type)) {
            return false;
        }
    }
    return read_type(block, 0, &zone->periods[0].type);
}

const char *leat_zone_parse(leat_bytes file, leat_zone **zone)
{
    struct time_text rest = {file.data, (const char *)file.data + file.size};
    struct block block;
    if (!take_block(&rest, 4, &block) || (block.version != 0 && !take_block(&rest, 8, &block))) {
        return damaged;
    }
    if (block.leap_count > 0) {
        return "its file counts leap seconds, and timestamps do not; let TZDIR name the plain "
               "zones";
    }
    leat_zone *made = zone_create(block.time_count + 1);
    if (made == NULL) {
        return no_memory;
    }
    if (!read_periods(&block, made) || (block.time_size == 8 && !read_footer(rest, made))) {
        leat_zone_close(made);
        return damaged;
    }
    *zone = made;
    return NULL;
}

/* ---- Finding the file ---- */

static FILE *open_in(const char *directory, const char *name)
{
    char path[PATH_SIZE];
    int size = snprintf(path, sizeof path, "%s/%s", directory, name);
    if (size < 0 || size >= PATH_SIZE) {
        errno = ENOENT;
        return NULL;
    }
    return fopen(path, "rbe");
}

/* Newer systems keep the files of old names such as US/Eastern in tzdata-legacy. But tzdata.zi
   still has a line "L TARGET NAME" for each. */
static FILE *open_link(const char *directory, const char *name)
{
    FILE *list = open_in(directory, "tzdata.zi");
    char line[256], target[64], alias[64];
    bool found = false;
    while (list != NULL && !found && fgets(line, sizeof line, list) != NULL) {
        found = *line == 'L' && sscanf(line, "L %63s %63s", target, alias) == 2 &&
                strcmp(alias, name) == 0;
    }
    if (list != NULL) {
        (void)fclose(list);
    }
    errno = ENOENT;
    return found ? open_in(directory, target) : NULL;
}

/* The portable build names its own copy of tzdata in LEAT_TZDIR_FALLBACK (cli/own_libraries.c). */
static FILE *open_file(const char *name)
{
    const char *directory = getenv("TZDIR");
    directory = directory != NULL && *directory != 0 ? directory : "/usr/share/zoneinfo";
    FILE *file = open_in(directory, name);
    if (file == NULL && errno == ENOENT) {
        file = open_link(directory, name);
    }
    if (file != NULL || errno != ENOENT) {
        return file;
    }
    const char *fallback = getenv("LEAT_TZDIR_FALLBACK");
    return fallback == NULL ? NULL : open_in(fallback, name);
}

static bool has_zone(const char *name)
{
    FILE *file = open_file(name);
    return file != NULL && fclose(file) == 0;
}

/* Tells a misspelt name from missing tzdata by a zone that every edition has. */
static const char *why_missing(void)
{
    if (!has_zone("Etc/UTC")) {
        return "there are no time zones in $TZDIR or /usr/share/zoneinfo; install the package "
               "tzdata";
    }
    return has_zone("US/Eastern")
               ? "tzdata has no zone of that name"
               : "tzdata has no zone of that name; old names need the package tzdata-legacy";
}

/* Names have no dot, so they cannot leave the directory. They begin with a capital, which excludes
   "localtime": that differs from machine to machine. */
static bool is_zone_name(const char *name)
{
    for (const char *at = name; *at != 0; at++) {
        if (!ascii_is_letter(*at) && !ascii_is_digit(*at) && strchr("/_+-", *at) == NULL) {
            return false;
        }
    }
    return *name >= 'A' && *name <= 'Z';
}

static const char *read_file(FILE *file, leat_zone **zone)
{
    char *data = malloc(FILE_LIMIT);
    if (data == NULL) {
        return no_memory;
    }
    size_t size = fread(data, 1, FILE_LIMIT, file);
    const char *wrong = ferror(file) && errno == EISDIR
                            ? "that is a region, and a zone is a place in it"
                            : leat_zone_parse((leat_bytes){data, size}, zone);
    free(data);
    return wrong;
}

const char *leat_zone_open(const char *name, leat_zone **zone)
{
    /* GMT+01 is read as Java reads it, east of Greenwich. tzdata's Etc/GMT+1 lies west of it. */
    struct time_text text = {name, name + strlen(name)};
    int offset_s = 0;
    if (leat_text_take_offset(&text, &offset_s) && text.at == text.end) {
        *zone = zone_create(1);
        if (*zone == NULL) {
            return no_memory;
        }
        (*zone)->periods[0].type.offset_s = offset_s;
        return NULL;
    }
    if (!is_zone_name(name)) {
        return "that is neither an offset nor the name of a zone";
    }
    FILE *file = open_file(name);
    if (file == NULL) {
        return errno == ENOENT || errno == ENOTDIR || errno == ENAMETOOLONG
                   ? why_missing()
                   : "its file in $TZDIR or /usr/share/zoneinfo cannot be opened; check the "
                     "permissions";
    }
    const char *wrong = read_file(file, zone);
    (void)fclose(file);
    return wrong;
}
