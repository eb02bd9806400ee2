/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/sort_key.h"

#include <string.h>

enum { OF_RECORD, OF_TIMER, RECORD_ORIGIN_SIZE = 15, TIME_SIZE = 8 };

void sort_key_of_record(struct sort_key *key, int64_t time_ms, struct sort_source source,
                        int64_t offset)
{
    key->time_ms = time_ms;
    key->input = SORT_NO_INPUT;
    key->origin_size = RECORD_ORIGIN_SIZE;
    key->origin[0] = OF_RECORD;
    put_u16(key->origin + 1, (uint16_t)source.topic);
    put_u32(key->origin + 3, (uint32_t)source.partition);
    put_u64(key->origin + 7, (uint64_t)offset);
}

void sort_key_of_timer(struct sort_key *key, int64_t time_ms, struct bytes timer_key)
{
    size_t size = timer_key.size < SORT_ORIGIN_LIMIT ? timer_key.size : SORT_ORIGIN_LIMIT - 1;
    key->time_ms = time_ms;
    key->input = SORT_NO_INPUT;
    key->origin_size = (uint8_t)(1 + size);
    key->origin[0] = OF_TIMER;
    if (size > 0) {
        memcpy(key->origin + 1, timer_key.data, size);
    }
}

bool sort_key_is_before(const struct sort_key *key, const struct sort_key *other)
{
    if (key->time_ms != other->time_ms) {
        return key->time_ms < other->time_ms;
    }
    int order = bytes_compare((struct bytes){key->origin, key->origin_size},
                              (struct bytes){other->origin, other->origin_size});
    return order != 0 ? order < 0 : key->input < other->input;
}

bool sort_key_source(const struct sort_key *key, struct sort_source *source)
{
    if (key->time_ms < 0 || key->origin_size != RECORD_ORIGIN_SIZE || key->origin[0] != OF_RECORD) {
        return false;
    }
    *source = (struct sort_source){get_u16(key->origin + 1), (int32_t)get_u32(key->origin + 3)};
    return true;
}

struct bytes sort_key_encode(const struct sort_key *key, struct arena *arena)
{
    if (key->time_ms < 0) {
        return (struct bytes){0};
    }
    size_t size = TIME_SIZE + (size_t)key->origin_size;
    uint8_t *encoded = arena_take(arena, size);
    put_u64(encoded, (uint64_t)key->time_ms);
    memcpy(encoded + TIME_SIZE, key->origin, key->origin_size);
    return (struct bytes){encoded, size};
}

void sort_key_decode(struct sort_key *key, struct bytes encoded)
{
    key->time_ms = -1;
    key->input = SORT_NO_INPUT;
    if (encoded.size > TIME_SIZE && encoded.size <= TIME_SIZE + SORT_ORIGIN_LIMIT) {
        key->time_ms = (int64_t)get_u64(encoded.data);
        key->origin_size = (uint8_t)(encoded.size - TIME_SIZE);
        memcpy(key->origin, (const uint8_t *)encoded.data + TIME_SIZE, key->origin_size);
    }
}
