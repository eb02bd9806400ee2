/* SPDX-License-Identifier: Apache-2.0 */
#include "raw_events.h"

#include "raw_loop.h"

#include <string.h>

struct reader {
    const char *at, *end;
};

static void expect_event(bool condition)
{
    if (!condition) {
        loop_fail("input", "a record is not an event of the generator");
    }
}

/* Skips the byte if it comes next, and a space after it. */
static bool take(struct reader *reader, char byte)
{
    if (reader->at == reader->end || *reader->at != byte) {
        return false;
    }
    reader->at++;
    reader->at += reader->at < reader->end && *reader->at == ' ';
    return true;
}

/* The result includes the quotes. */
static struct span take_string(struct reader *reader)
{
    const char *start = reader->at;
    expect_event(start < reader->end && *start == '"');
    const char *quote = memchr(start + 1, '"', (size_t)(reader->end - start - 1));
    expect_event(quote != NULL && quote[-1] != '\\');
    reader->at = quote + 1;
    return (struct span){start, (size_t)(reader->at - start)};
}

static int64_t take_number(struct reader *reader)
{
    int64_t number = 0;
    for (; reader->at < reader->end && *reader->at >= '0' && *reader->at <= '9'; reader->at++) {
        number = 10 * number + (*reader->at - '0');
    }
    return number;
}

static inline bool is_name(struct span quoted, const char *name)
{
    return quoted.size == strlen(name) + 2 && memcmp(quoted.data + 1, name, strlen(name)) == 0;
}

static void take_field(struct reader *reader, struct event *event)
{
    const struct span name = take_string(reader);
    expect_event(take(reader, ':') && reader->at < reader->end);
    if (*reader->at == '"') {
        const struct span text = take_string(reader);
        event->extra = is_name(name, "extra") ? text : event->extra;
        return;
    }
    int64_t number = take_number(reader);
    if (is_name(name, "auction") || is_name(name, "id")) {
        event->auction = number;
    } else if (is_name(name, "bidder")) {
        event->bidder = number;
    } else if (is_name(name, "price")) {
        event->price = number;
    } else if (is_name(name, "date_time")) {
        event->time_ms = number;
    } else if (is_name(name, "expires")) {
        event->expires_ms = number;
    } else if (is_name(name, "category")) {
        event->category = number;
    }
}

struct event event_read(struct span json)
{
    struct reader reader = {json.data, json.data + json.size};
    expect_event(take(&reader, '{'));
    struct event event = {.kind = (enum event_kind)take_string(&reader).data[1]};
    if (event.kind == EVENT_PERSON) {
        return event;
    }
    expect_event(take(&reader, ':') && take(&reader, '{'));
    event.fields.data = reader.at;
    do {
        take_field(&reader, &event);
    } while (take(&reader, ','));
    event.fields.size = (size_t)(reader.at - event.fields.data);
    expect_event(take(&reader, '}'));
    expect_event(take(&reader, '}') && event.extra.data != NULL);
    return event;
}
