/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/keys.h"

#include "base/try.h"
#include "record/extensions/replaced_rows.h"

#include <ctype.h>
#include <string.h>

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

bool keys_are_alike(leat_bytes one, leat_bytes other)
{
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

/* ---- The note ---- */

/* A note holds while its offset is above 0. */
static const leat_position no_note = {.topic = "leat.other_keys", .partition = -1, .offset = -1};

static bool has_tombstone(const leat_batch *batch)
{
    bool found = false;
    for (size_t i = 0; i < batch->count && !found; i++) {
        found = batch->records[i].value.data == NULL;
    }
    return found;
}

static leat_status store_note(const leat_outlet *calls, void *self, leat_context *ctx,
                              leat_position note)
{
    leat_batch change = {.from = note, .to = note};
    change.to.offset = 1;
    TRY(calls->position(self, ctx, &change.from));
    leat_status status = change.from.offset > 0 ? LEAT_OK : calls->write(self, ctx, &change);
    return status == LEAT_MOVED ? LEAT_OK : status; /* Another writer has just stored it. */
}

static leat_status ask_for_known_rows(struct keys_seen *seen, const leat_outlet *calls, void *self,
                                      leat_context *ctx, const leat_batch *batch)
{
    const leat_position *from = &batch->from;
    leat_position note = {.topic = "leat.known_rows", .partition = from->partition, .offset = -1};
    bool is_first = from->offset <= 0 &&
                    leat_header_find(&batch->records[0], LEAT_REPLACES_HEADER).data != NULL;
    TRY(is_first ? store_note(calls, self, ctx, note) : calls->position(self, ctx, &note));
    seen->knows_all_rows = is_first || note.offset > 0;
    return LEAT_OK;
}

leat_status keys_write(struct keys_seen *seen, const leat_outlet *calls, void *self,
                       leat_context *ctx, leat_batch *batch)
{
    if (seen->gets_old_rows && batch->count > 0 && batch->from.offset != LEAT_NOT_KEPT) {
        TRY(ask_for_known_rows(seen, calls, self, ctx, batch));
    }
    if (seen->is_watched && (seen->has_note || has_tombstone(batch))) {
        leat_position note = no_note;
        leat_status status = calls->position(self, ctx, &note);
        /* A sink that may not use the table of positions cannot have stored a note. */
        TRY(status == LEAT_ERR_FATAL && batch->from.offset == LEAT_NOT_KEPT ? LEAT_OK : status);
        seen->has_note = note.offset > 0;
    }
    seen->needs_note = false;
    leat_status status = calls->write(self, ctx, batch);
    if (!seen->needs_note) {
        return status;
    }
    batch->bad = batch->count;
    TRY(store_note(calls, self, ctx, no_note));
    seen->has_note = true;
    return calls->write(self, ctx, batch);
}
