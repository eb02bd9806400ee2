/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/resume/rotated_name.h"

#include "cli/topics/produce_input.h"
#include "record/ascii.h"

#include <stdlib.h>
#include <string.h>

enum { DIGIT_LIMIT = 3 }; /* A longer number is a date, and dates do not rise. */

/* A path without .gz, cut in two at a point of its last name. */
struct cut {
    struct bytes before, after;
};

struct bytes without_gz(const char *path)
{
    return (struct bytes){path, strlen(path) - (file_kind_of(path).gzip ? strlen(".gz") : 0)};
}

static const char *last_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? path : slash + 1;
}

bool rotation_keeps_directory(const char *from, const char *to)
{
    return bytes_equal((struct bytes){from, (size_t)(last_name(from) - from)},
                       (struct bytes){to, (size_t)(last_name(to) - to)});
}

/* Finds the number, which is the last part of the name or the part before an ending. */
static int cut_at_number(const char *path, struct cut *cut)
{
    const char *name = last_name(path);
    const char *end = name + without_gz(name).size;
    const char *part_end = end;
    for (int parts = 0; parts < 2; parts++) {
        const char *point = memrchr(name, '.', (size_t)(part_end - name));
        if (point == NULL) {
            break;
        }
        size_t size = (size_t)(part_end - point - 1);
        if (size > 0 && size <= DIGIT_LIMIT && strspn(point + 1, "0123456789") == size) {
            *cut =
                (struct cut){{path, (size_t)(point - path)}, {part_end, (size_t)(end - part_end)}};
            return (int)strtol(point + 1, NULL, 10);
        }
        part_end = point;
    }
    return -1;
}

int rotation_number(const char *path)
{
    return cut_at_number(path, &(struct cut){0});
}

char *rotation_renumber(const char *path, int number)
{
    struct cut cut = {0};
    int old = cut_at_number(path, &cut);
    ensure(old >= 0);
    AUTO_FREE char *mark = number < 0 ? memory_text("") : memory_format(".%d", number);
    return memory_format("%.*s%s%.*s", (int)cut.before.size, path, mark, (int)cut.after.size,
                         (const char *)cut.after.data);
}

/* Returns whether `to` is `from` with a separator, a digit and perhaps more at the byte `at`. */
static bool has_mark_at(struct bytes from, struct bytes to, size_t at)
{
    const char *old = from.data;
    const char *new = to.data;
    size_t rest = from.size - at;
    return to.size >= from.size + 2 && memcmp(old, new, at) == 0 &&
           strchr(".-_", new[at]) != NULL && ascii_is_digit(new[at + 1]) &&
           memcmp(old + at, new + to.size - rest, rest) == 0;
}

enum rotation rotation_between(const char *from, const char *to)
{
    struct bytes old = without_gz(last_name(from));
    struct bytes new = without_gz(last_name(to));
    const char *ending = memrchr(old.data, '.', old.size);
    if (has_mark_at(old, new, old.size) ||
        (ending != NULL && has_mark_at(old, new, (size_t)(ending - (const char *)old.data)))) {
        return ROTATION_FIRST;
    }
    struct cut earlier = {0};
    struct cut later = {0};
    int number = cut_at_number(from, &earlier);
    return number >= 0 && cut_at_number(to, &later) > number &&
                   bytes_equal(earlier.before, later.before) &&
                   bytes_equal(earlier.after, later.after)
               ? ROTATION_LATER
               : ROTATION_NONE;
}
