/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/keys.h"

#include "record/bytes.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

enum { UUID_DIGITS = 32, DATE_SIZE = 10 };

/* ---- Values ---- */

/* Leaves out the blanks, the plus sign and the zeros that a database ignores around a number. */
static leat_bytes bare_number(leat_bytes value)
{
    const char *at = value.data;
    const char *end = at + value.size;
    while (end - at > 1 &&
           (*at == ' ' || *at == '+' || (*at == '0' && isdigit((unsigned char)at[1])))) {
        at++;
    }
    while (end > at && end[-1] == ' ') {
        end--;
    }
    return (leat_bytes){at, (size_t)(end - at)};
}

static bool read_uuid(leat_bytes value, char digits[UUID_DIGITS])
{
    size_t count = 0;
    for (size_t i = 0; i < value.size; i++) {
        unsigned char c = ((const unsigned char *)value.data)[i];
        if (isxdigit(c) && count < UUID_DIGITS) {
            digits[count++] = (char)tolower(c);
        } else if (c != '-' && c != '{' && c != '}') {
            return false;
        }
    }
    return count == UUID_DIGITS;
}

/* A date without a zone counts as UTC. */
static bool read_time(leat_bytes value, int64_t *ms)
{
    static const leat_time_options options = {0};
    char text[64];
    leat_time_result result = leat_time_parse(value, &options, ms);
    if (result == LEAT_TIME_NEEDS_ZONE && value.size < sizeof text / 2) {
        char *end = mempcpy(text, value.data, value.size);
        end = stpcpy(end, value.size == DATE_SIZE ? "T00:00Z" : "Z");
        result = leat_time_parse((leat_bytes){text, (size_t)(end - text)}, &options, ms);
    }
    return result == LEAT_TIME_DATE;
}

bool keys_are_alike(leat_bytes one, leat_bytes other, bool folds)
{
    if (one.size == other.size && (folds ? strncasecmp(one.data, other.data, one.size)
                                         : memcmp(one.data, other.data, one.size)) == 0) {
        return true;
    }
    int order = 0;
    if (leat_json_compare(bare_number(one), bare_number(other), &order)) {
        return order == 0;
    }
    char uuids[2][UUID_DIGITS];
    if (read_uuid(one, uuids[0]) && read_uuid(other, uuids[1])) {
        return memcmp(uuids[0], uuids[1], UUID_DIGITS) == 0;
    }
    int64_t times[2];
    return read_time(one, &times[0]) && read_time(other, &times[1]) && times[0] == times[1];
}

bool keys_lose_digits(leat_bytes value, int places)
{
    const char *at = value.data;
    const char *end = at + value.size;
    if (places < 0) {
        for (at += value.size < DATE_SIZE ? value.size : DATE_SIZE;
             at < end && *at != 0 && strchr("T :.0", *at) != NULL; at++) {
        }
        return at < end && isdigit((unsigned char)*at) &&
               memchr(value.data, ':', value.size) != NULL;
    }
    int64_t whole = 0;
    bool exact = true;
    if (leat_json_integer(value, places, &whole, &exact)) {
        return !exact;
    }
    at = memchr(at, '.', value.size);
    for (int place = 1; at != NULL && ++at < end && isdigit((unsigned char)*at); place++) {
        if (place > places && *at != '0') {
            return true;
        }
    }
    return false;
}

/* ---- Foreign records ---- */

uint64_t keys_hash(uint64_t hash, leat_bytes value)
{
    hash = leat_bytes_fnv(hash, value);
    return (hash + value.size + 1) * UINT64_C(0x9e3779b97f4a7c15) | 1; /* 0 is an empty slot. */
}

/* The slot that has the hash, or else the empty one where it belongs. */
static size_t find_slot(const struct keys_seen *seen, uint64_t hash)
{
    size_t slot = (size_t)(hash >> 32) % KEYS_SLOTS;
    while (seen->hashes[slot] != 0 && seen->hashes[slot] != hash) {
        slot = (slot + 1) % KEYS_SLOTS;
    }
    return slot;
}

void keys_note_foreign(struct keys_seen *seen, uint64_t by_key, uint64_t by_value)
{
    const uint64_t rows[] = {by_key, by_value};
    seen->foreign++;
    for (size_t i = 0; i < 2; i++) {
        uint64_t *slot = &seen->hashes[find_slot(seen, rows[i])];
        seen->hash_count += *slot == 0;
        *slot = rows[i];
    }
}

bool keys_doubt(const struct keys_seen *seen, uint64_t row)
{
    return seen->foreign > seen->agreeing || keys_are_settled(seen) ||
           seen->hashes[find_slot(seen, row)] != 0;
}
