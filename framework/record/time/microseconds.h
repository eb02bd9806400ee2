/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a time that a record's timestamp lacks. */
#ifndef LEAT_RECORD_MICROSECONDS_H
#define LEAT_RECORD_MICROSECONDS_H

#include "leat/json.h"
#include "record/time/time_text.h"

#include <string.h>

/** Returns the microseconds within the millisecond, 0 to 999, of a time in ISO 8601 or of a number
 *  of milliseconds. */
static inline int leat_microseconds_of(leat_bytes time)
{
    const char *point = time.size == 0 ? NULL : memrchr(time.data, '.', time.size);
    if (point == NULL) {
        return 0;
    }
    int64_t whole_us = 0;
    if (leat_json_integer(time, 3, &whole_us, NULL)) {
        return whole_us < 0 ? 0 : (int)(whole_us % 1000);
    }
    struct time_text text = {point + 1, (const char *)time.data + time.size};
    int us = 0;
    return leat_text_take_fraction(&text, &us) ? us % 1000 : 0;
}

#endif
