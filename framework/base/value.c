/* SPDX-License-Identifier: Apache-2.0 */
#include "base/value.h"

#include "base/wording.h"
#include "record/json/similar.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum status place_error(const struct place *place, struct error *error, const char *format, ...)
{
    char text[sizeof error->text];
    char line[32] = "";
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    ensure(place->line >= 0 && *place->path == '$');
    if (place->column > 0) {
        (void)snprintf(line, sizeof line, ":%d:%d", place->line, place->column);
    } else if (place->line > 0) {
        (void)snprintf(line, sizeof line, ":%d", place->line);
    }
    const char *path = place->path + (wording_is_sql() && place->path[1] == '.' ? strlen("$.") : 0);
    if (place->view != NULL) { /* The user has not written that path. */
        return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "%s%s: %s", place->source, line,
                         text);
    }
    return error_set(error, STATUS_BAD_CONFIG, ERROR_CONFIG, "%s%s: %s: %s", place->source, line,
                     path, text);
}

struct unit {
    const char *name;
    int64_t factor;
};

/* A non-negative decimal integer followed by one of the units. */
static bool parse_with_unit(const char *text, const struct unit *units, int64_t *result)
{
    ensure(text != NULL && units != NULL);
    if (*text < '0' || *text > '9') {
        return false;
    }
    char *end = NULL;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    if (errno != 0) {
        return false;
    }
    for (const struct unit *unit = units; unit->name != NULL; unit++) {
        if (strcmp(end, unit->name) == 0) {
            return !__builtin_mul_overflow((int64_t)number, unit->factor, result);
        }
    }
    return false;
}

void value_print_duration(int64_t ms, char text[DURATION_TEXT_SIZE])
{
    static const struct {
        int64_t ms;
        const char *name;
    } units[] = {{86400000, "d"}, {3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
    size_t i = 0;
    while (units[i].ms > 1 && ms < 10 * units[i].ms && (ms == 0 || ms % units[i].ms != 0)) {
        i++;
    }
    long long count = ms / units[i].ms + (ms % units[i].ms != 0);
    (void)snprintf(text, DURATION_TEXT_SIZE, "%lld%s", count, units[i].name);
}

bool value_real_is_whole(double real, int64_t *integer)
{
    *integer = real > -0x1p53 && real < 0x1p53 ? (int64_t)real : 0;
    return (double)*integer == real;
}

bool value_parse_duration(const char *text, int64_t *ms)
{
    ensure(ms != NULL);
    static const struct unit units[] = {
        {"", 1},          {"ms", 1},          {"s", 1000},
        {"m", 60 * 1000}, {"h", 3600 * 1000}, {"d", 24 * 3600 * 1000},
        {NULL, 0}};
    return parse_with_unit(text, units, ms);
}

bool value_parse_period(const char *text, int64_t *period)
{
    static const struct unit units[] = {{"mo", -1}, {"y", -12}, {NULL, 0}};
    return value_parse_duration(text, period) || parse_with_unit(text, units, period);
}

bool value_parse_size(const char *text, int64_t *size)
{
    ensure(size != NULL);
    static const struct unit units[] = {{"", 1},          {"B", 1},         {"KiB", 1 << 10},
                                        {"MiB", 1 << 20}, {"GiB", 1 << 30}, {NULL, 0}};
    return parse_with_unit(text, units, size);
}

bool value_parse_integer(const char *text, int64_t *integer)
{
    ensure(text != NULL && integer != NULL);
    const char *digits = *text == '-' ? text + 1 : text;
    if (*digits < '0' || *digits > '9') {
        return false;
    }
    char *end = NULL;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    *integer = number;
    return errno == 0 && *end == 0;
}

bool value_parse_real(const char *text, double *real)
{
    ensure(text != NULL && real != NULL);
    const char *digits = *text == '-' ? text + 1 : text;
    if ((*digits < '0' || *digits > '9') && *digits != '.') {
        return false;
    }
    char *end = NULL;
    *real = strtod(text, &end);
    return end != text && *end == 0 && isfinite(*real) && strpbrk(text, "xX") == NULL;
}

bool value_parse_address(const char *text, struct value_address *address)
{
    *address = (struct value_address){.host = "127.0.0.1"};
    if (strcmp(text, "off") == 0) {
        return true;
    }
    const char *colon = strrchr(text, ':');
    if (colon != NULL) {
        bool brackets = *text == '[';
        if (brackets && (colon - text < 3 || colon[-1] != ']')) {
            return false;
        }
        const char *host = text + brackets;
        size_t size = (size_t)(colon - text) - (brackets ? 2 : 0);
        if (size == 0 || size >= sizeof address->host ||
            (!brackets && memchr(host, ':', size) != NULL)) {
            return false;
        }
        bool every = size == 1 && *host == '*';
        (void)snprintf(address->host, sizeof address->host, "%.*s", every ? 0 : (int)size, host);
    }
    int64_t port = 0;
    bool good = value_parse_integer(colon == NULL ? text : colon + 1, &port) && port > 0 &&
                port <= UINT16_MAX;
    address->port = (int)port;
    return good;
}

const char *value_nearest(const char *name, const char *const *candidates, size_t count)
{
    ensure(count == 0 || candidates != NULL);
    const char *best = NULL;
    size_t size = strlen(name);
    size_t least = (size <= 3 ? 1 : size / 3 + 1) * LEAT_SIMILAR_EDIT + 1;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(name, candidates[i]) == 0) {
            return candidates[i];
        }
        size_t distance = leat_similar_distance(name, candidates[i]);
        if (distance < least && size < LEAT_SIMILAR_SIZE) {
            best = candidates[i];
            least = distance;
        }
    }
    return best;
}

struct value_hint value_hint(const char *name, const char *const *candidates, size_t count)
{
    struct value_hint hint = {""};
    ensure(name != NULL);
    const char *nearest = value_nearest(name, candidates, count);
    if (nearest != NULL) {
        (void)snprintf(hint.text, sizeof hint.text, "; did you mean \"%s\"?", nearest);
    }
    return hint;
}
