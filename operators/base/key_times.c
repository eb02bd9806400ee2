/* SPDX-License-Identifier: Apache-2.0 */
#include "key_times.h"

#include "record/partitioner.h"

#include <stdlib.h>

enum { SLOTS = 4096 };

/* A slot has its two largest times plus 1, so that 0 means none. */
struct slot {
    int64_t newest, second;
};

struct key_times {
    int64_t unknown_ms;
    struct slot slots[SLOTS];
};

struct key_times *key_times_create(int64_t unknown_ms)
{
    struct key_times *times = calloc(1, sizeof *times);
    if (times != NULL) {
        times->unknown_ms = unknown_ms;
    }
    return times;
}

static size_t index_of(leat_bytes key)
{
    return (size_t)leat_key_partition(LEAT_PARTITIONER_MURMUR2, key, SLOTS);
}

void key_times_add(struct key_times *times, leat_bytes key, int64_t time_ms)
{
    struct slot *slot = &times->slots[index_of(key)];
    int64_t time = time_ms + 1;
    if (time > slot->newest) {
        *slot = (struct slot){time, slot->newest};
    } else if (time < slot->newest && time > slot->second) {
        slot->second = time;
    }
}

bool key_times_may_have(const struct key_times *times, leat_bytes key, int64_t first_ms,
                        int64_t last_ms)
{
    const struct slot *slot = &times->slots[index_of(key)];
    int64_t time = slot->newest - 1 <= last_ms ? slot->newest : slot->second;
    return first_ms <= last_ms && (first_ms <= times->unknown_ms || (time > 0 && time > first_ms));
}
