/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/admin/when.h"

#include "base/clock.h"
#include "leat/json.h"

#include <string.h>

/* A number counts as a time only where neither a duration nor another unit is likely: as
   milliseconds of the years 1973 to 2286. */
static bool read_time(const char *when, int64_t *time_ms)
{
    /* Scripts may rely on this form, whose numbers need no leading zeros. */
    static const leat_time_options unpadded = {.format = "%Y-%m-%dT%H:%M:%S%z"};
    leat_bytes text = {when, strlen(when)};
    leat_time_result result = leat_time_parse(text, &(leat_time_options){0}, time_ms);
    if (result == LEAT_TIME_INVALID) {
        result = leat_time_parse(text, &unpadded, time_ms);
    }
    if (result == LEAT_TIME_NUMBER) {
        return *time_ms >= INT64_C(100000000000) && *time_ms < INT64_C(10000000000000);
    }
    return result == LEAT_TIME_DATE && *time_ms >= 0;
}

int when_read(const struct command_line *line, const char *option, const char *when,
              struct reset_target *to)
{
    int64_t ago_ms = 0;
    if (when == NULL) {
        return command_usage(line, "--%s is needed: beginning, end, a time or a duration", option);
    }
    to->beginning = strcmp(when, "beginning") == 0;
    to->end = strcmp(when, "end") == 0;
    if (to->beginning || to->end || read_time(when, &to->time_ms)) {
        return EXIT_DONE;
    }
    if (!value_parse_duration(when, &ago_ms) || strspn(when, "0123456789") == strlen(when)) {
        return command_usage(
            line,
            "--%s expects beginning, end, a time with its zone like 2026-12-17T06:00:00Z or "
            "2026-12-17T07:00+01:00, ms since 1970, or a duration like 2h or 7d, found \"%s\"",
            option, when);
    }
    int64_t now_ms = clock_wall_ms(clock_system());
    to->time_ms = ago_ms < now_ms ? now_ms - ago_ms : 0;
    return EXIT_DONE;
}
