/* SPDX-License-Identifier: Apache-2.0 */
/* For test_time_properties.py: prints the time of each line UNIT|ZONE|FORMAT|TEXT. "-" is none. */
#include "leat/json.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

int main(void)
{
    char line[256];
    char opened[256] = "-";
    leat_zone *zone = NULL;
    while (fgets(line, sizeof line, stdin) != NULL) {
        char *text = line + 2;
        const char *name = strsep(&text, "|");
        const char *format = strsep(&text, "|");
        if (strcmp(name, opened) != 0) {
            leat_zone_close(zone);
            zone = NULL;
            (void)snprintf(opened, sizeof opened, "%s", name);
            (void)leat_zone_open(name, &zone);
        }
        leat_time_options options = {line[0] - '0', zone, *format == '-' ? NULL : format};
        int64_t ms = 0;
        bool good = (options.format == NULL || leat_time_check_format(format) == NULL) &&
                    leat_time_parse((leat_bytes){text, strcspn(text, "\n")}, &options, &ms) > 0;
        (void)printf("%" PRId64 "%s\n", ms, good ? "" : " refused");
    }
    leat_zone_close(zone);
    return 0;
}
