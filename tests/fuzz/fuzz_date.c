/* SPDX-License-Identifier: Apache-2.0 */
/* The date reader on any text, with the first line as its format. Only a zone is ever missing. */
#include "base/status.h"
#include "leat/json.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *newline = size == 0 ? NULL : memchr(data, '\n', size);
    size_t skip = newline == NULL ? 0 : (size_t)(newline - data) + 1;
    char *format = skip == 0 ? NULL : strndup((const char *)data, skip - 1);
    leat_bytes text = {data + skip, size - skip};
    leat_zone *zone = NULL;
    int64_t bare_ms = 0;
    int64_t zoned_ms = 0;
    ensure(leat_zone_open("+01:00", &zone) == NULL);
    if (format != NULL) {
        (void)leat_time_check_format(format);
    }
    leat_time_result bare = leat_time_parse(text, &(leat_time_options){.format = format}, &bare_ms);
    leat_time_result zoned =
        leat_time_parse(text, &(leat_time_options){.zone = zone, .format = format}, &zoned_ms);
    ensure(bare == LEAT_TIME_NEEDS_ZONE || (bare == zoned && bare_ms == zoned_ms));
    leat_zone_close(zone);
    free(format);
    return 0;
}
