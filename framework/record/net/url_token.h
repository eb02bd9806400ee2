/* SPDX-License-Identifier: Apache-2.0 */
/* Many webhooks have their token in the path. `describe` and the HTTP plugins hide it. */
#ifndef LEAT_RECORD_URL_TOKEN_H
#define LEAT_RECORD_URL_TOKEN_H

#include <stdbool.h>
#include <stddef.h>

/** Whether a segment of a path looks random: of digits, small and capital letters it has all three
 *  kinds in at least 8 bytes, or two in at least 20. A parameter, such as :value.id, does not. */
static inline bool leat_url_is_token(const char *segment, size_t size)
{
    bool digit = false, small = false, capital = false;
    for (size_t i = 0; i < size; i++) {
        digit = digit || (segment[i] >= '0' && segment[i] <= '9');
        small = small || (segment[i] >= 'a' && segment[i] <= 'z');
        capital = capital || (segment[i] >= 'A' && segment[i] <= 'Z');
    }
    return size >= 8 && *segment != ':' && digit + small + capital >= (size < 20 ? 3 : 2);
}

#endif
