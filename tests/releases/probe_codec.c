/* SPDX-License-Identifier: Apache-2.0 */
/* A format whose bytes are JSON from back to front. The fixture of summed.py holds such records. */
#include "leat/codec.h"

static char *reverse(leat_call *call, leat_bytes text)
{
    char *reversed = leat_call_memory(call, text.size);
    for (size_t i = 0; reversed != NULL && i < text.size; i++) {
        reversed[i] = ((const char *)text.data)[text.size - 1 - i];
    }
    return reversed;
}

static leat_value decode(leat_call *call, leat_bytes bytes)
{
    return leat_value_json(reverse(call, bytes), bytes.size);
}

static leat_value encode(leat_call *call, leat_bytes json)
{
    return leat_value_bytes(reverse(call, json), json.size);
}

LEAT_CODEC(.name = "probe_codec", .decode = decode, .encode = encode);
