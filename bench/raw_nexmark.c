/* SPDX-License-Identifier: Apache-2.0 */
/*
 * raw_nexmark QUERY OPTIONS: q0, q4 or q9 of Nexmark by hand, as a limit for any engine.
 *
 * One process reads all partitions, so it needs no repartition. Its auctions are in a hash table,
 * and each keeps only its best bid. A bid waits if another partition has not yet brought its
 * auction. Each transaction writes the changed auctions to the changelog, from which the totals of
 * q4 follow too. The program restores nothing and forgets nothing.
 */
#include "raw_events.h"
#include "raw_loop.h"

#include <stdlib.h>
#include <string.h>

enum { BUCKETS = 1 << 18, CATEGORIES = 32, NUMBER_SIZE = 20 };

enum query { Q0, Q4, Q9 };

struct text {
    char *data;
    size_t size, capacity;
};

/* A waiting bid is followed by its `extra`. */
struct bid {
    int64_t price, time_ms, bidder;
    size_t extra_size;
};

struct auction {
    struct auction *next, *next_changed;
    bool is_changed;
    struct {
        int64_t id, category, time_ms, expires_ms; /* The times are 0 until the auction comes. */
        int64_t price, bid_time_ms;                /* These are 0 until it has a bid. */
    } stored;
    struct text rest; /* It has the waiting bids, and later the fields that q9 shows. */
};

struct job {
    struct loop loop;
    enum query query;
    struct auction *buckets[BUCKETS], *changed;
    struct {
        int64_t sum, count;
    } categories[CATEGORIES];
    struct text key, value;
};

/* ---- Texts ---- */

static void *must_have(void *memory)
{
    if (memory == NULL) {
        loop_fail("state", "no memory");
    }
    return memory;
}

static inline void add(struct text *text, const void *data, size_t size)
{
    if (text->data == NULL || text->size + size > text->capacity) {
        text->capacity = 2 * (text->size + size) + 1;
        text->data = must_have(realloc(text->data, text->capacity));
    }
    if (size > 0) {
        memcpy(text->data + text->size, data, size);
        text->size += size;
    }
}

static inline void add_words(struct text *text, const char *words)
{
    add(text, words, strlen(words));
}

/* The number is not negative. */
static inline void add_number(struct text *text, const char *before, int64_t number)
{
    char digits[NUMBER_SIZE];
    size_t first = NUMBER_SIZE;
    do {
        digits[--first] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    add_words(text, before);
    add(text, digits + first, NUMBER_SIZE - first);
}

/* Sends the key and the value, and empties them. */
static void send_texts(struct job *job, rd_kafka_topic_t *topic, int64_t partition)
{
    loop_send(&job->loop, topic, (int32_t)(partition % job->loop.partition_count),
              job->key.size > 0 ? job->key.data : NULL, job->key.size, job->value.data,
              job->value.size);
    job->key.size = job->value.size = 0;
}

/* ---- Results ---- */

static void send_bid(struct job *job, const struct event *bid, int32_t partition)
{
    add_number(&job->value, "{\"auction\":", bid->auction);
    add_number(&job->value, ",\"bidder\":", bid->bidder);
    add_number(&job->value, ",\"price\":", bid->price);
    add_number(&job->value, ",\"date_time\":", bid->time_ms);
    add_words(&job->value, ",\"extra\":");
    add(&job->value, bid->extra.data, bid->extra.size);
    add_words(&job->value, "}");
    send_texts(job, job->loop.output_topic, partition);
}

static void send_average(struct job *job, const struct auction *auction, int64_t price)
{
    int64_t category = auction->stored.category;
    int64_t sum = job->categories[category].sum += price - auction->stored.price;
    int64_t count = job->categories[category].count += auction->stored.bid_time_ms == 0;
    add_number(&job->key, "", category);
    add_number(&job->value, "{\"category\":", category);
    add_number(&job->value, ",\"average\":", sum / count);
    add_words(&job->value, "}");
    send_texts(job, job->loop.output_topic, category);
}

static void send_winner(struct job *job, const struct auction *auction, struct bid bid,
                        const char *extra)
{
    add_number(&job->key, "", auction->stored.id);
    add_words(&job->value, "{");
    add(&job->value, auction->rest.data, auction->rest.size);
    add_number(&job->value, ",\"auction\":", auction->stored.id);
    add_number(&job->value, ",\"bidder\":", bid.bidder);
    add_number(&job->value, ",\"price\":", bid.price);
    add_number(&job->value, ",\"bid_date_time\":", bid.time_ms);
    add_words(&job->value, ",\"bid_extra\":");
    add(&job->value, extra, bid.extra_size);
    add_words(&job->value, "}");
    send_texts(job, job->loop.output_topic, auction->stored.id);
}

/* ---- Auctions ---- */

/* The generator counts the ids up, so they need no hash. */
static struct auction *auction_of(struct job *job, int64_t id)
{
    struct auction **link = &job->buckets[id % BUCKETS];
    while (*link != NULL && (*link)->stored.id != id) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        *link = must_have(calloc(1, sizeof **link));
        (*link)->stored.id = id;
    }
    return *link;
}

static void note_change(struct job *job, struct auction *auction)
{
    if (!auction->is_changed) {
        auction->is_changed = true;
        auction->next_changed = job->changed;
        job->changed = auction;
    }
}

static void send_changelog(struct job *job)
{
    for (; job->changed != NULL; job->changed = job->changed->next_changed) {
        struct auction *auction = job->changed;
        auction->is_changed = false;
        add_number(&job->key, "", auction->stored.id);
        add(&job->value, &auction->stored, sizeof auction->stored);
        add(&job->value, auction->rest.data, auction->rest.size);
        send_texts(job, job->loop.changelog_topic, auction->stored.id);
    }
}

/* Of two equal bids, q9 shows the earlier one. */
static void offer(struct job *job, struct auction *auction, struct bid bid, const char *extra)
{
    bool is_better = bid.price > auction->stored.price ||
                     (job->query == Q9 && bid.price == auction->stored.price &&
                      bid.time_ms < auction->stored.bid_time_ms);
    if (!is_better || bid.time_ms < auction->stored.time_ms ||
        bid.time_ms > auction->stored.expires_ms) {
        return;
    }
    if (job->query == Q4) {
        send_average(job, auction, bid.price);
    } else {
        send_winner(job, auction, bid, extra);
    }
    auction->stored.price = bid.price;
    auction->stored.bid_time_ms = bid.time_ms;
    note_change(job, auction);
}

static void take_bid(struct job *job, const struct event *event)
{
    struct auction *auction = auction_of(job, event->auction);
    const struct bid bid = {event->price, event->time_ms, event->bidder,
                            job->query == Q9 ? event->extra.size : 0};
    if (auction->stored.time_ms > 0) {
        offer(job, auction, bid, event->extra.data);
    } else {
        add(&auction->rest, &bid, sizeof bid);
        add(&auction->rest, event->extra.data, bid.extra_size);
        note_change(job, auction);
    }
}

static void take_auction(struct job *job, const struct event *event)
{
    if (event->category >= CATEGORIES) {
        loop_fail("input", "an auction has an unknown category");
    }
    struct auction *auction = auction_of(job, event->auction);
    const struct text waiting = auction->rest;
    auction->rest = (struct text){0};
    auction->stored.category = event->category;
    auction->stored.time_ms = event->time_ms;
    auction->stored.expires_ms = event->expires_ms;
    if (job->query == Q9) {
        add(&auction->rest, event->fields.data, event->fields.size);
    }
    note_change(job, auction);
    struct bid bid;
    for (size_t at = 0; at < waiting.size; at += sizeof bid + bid.extra_size) {
        memcpy(&bid, waiting.data + at, sizeof bid);
        offer(job, auction, bid, waiting.data + at + sizeof bid);
    }
    free(waiting.data);
}

/* ---- The loop ---- */

static void take_record(struct job *job, const rd_kafka_message_t *record)
{
    const struct event event = event_read((struct span){record->payload, record->len});
    if (event.kind == EVENT_BID && job->query == Q0) {
        send_bid(job, &event, record->partition);
    } else if (event.kind == EVENT_BID) {
        take_bid(job, &event);
    } else if (event.kind == EVENT_AUCTION && job->query != Q0) {
        take_auction(job, &event);
    }
}

static enum query query_of(const char *name)
{
    static const char *const names[] = {[Q0] = "q0", [Q4] = "q4", [Q9] = "q9"};
    for (enum query query = Q0; query <= Q9; query++) {
        if (strcmp(name, names[query]) == 0) {
            return query;
        }
    }
    loop_fail("usage", "the first argument is q0, q4 or q9");
}

int main(int argc, char **argv)
{
    static struct job job;
    job.query = query_of(argc > 1 ? argv[1] : "");
    loop_open(&job.loop, argc - 1, argv + 1);
    if (job.loop.changelog == NULL) {
        loop_fail("usage", "--changelog is needed");
    }
    while (!loop_ended(&job.loop)) {
        rd_kafka_message_t *record = loop_take(&job.loop);
        if (record != NULL) {
            take_record(&job, record);
            rd_kafka_message_destroy(record);
        }
        if (loop_due(&job.loop)) {
            send_changelog(&job);
            loop_commit(&job.loop);
        }
    }
    loop_close(&job.loop);
    return 0;
}
