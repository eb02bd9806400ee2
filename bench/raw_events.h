/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the events of Nexmark for raw_nexmark.c. It takes only what the generator writes: an object
 * within an object, whose fields are whole numbers and strings without escapes.
 */
#ifndef LEAT_BENCH_RAW_EVENTS_H
#define LEAT_BENCH_RAW_EVENTS_H

#include <stddef.h>
#include <stdint.h>

enum event_kind { EVENT_AUCTION = 'A', EVENT_BID = 'B', EVENT_PERSON = 'P' };

struct span {
    const char *data;
    size_t size;
};

struct event {
    enum event_kind kind;
    int64_t auction; /* This is the id of an auction, or the auction of a bid. */
    int64_t time_ms, expires_ms, category, bidder, price;
    struct span fields; /* These are all fields of the inner object, without its braces. */
    struct span extra;  /* It includes the quotes. */
};

/** The spans point into the JSON. Of a person it reads only the kind. Bad JSON ends the program. */
struct event event_read(struct span json);

#endif
