/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Windows against brute force: random records, with ties and disorder, in random windows. The model
 * knows all records of a run, and looks for those of each window anew. All windows of a run are
 * closed at its end. The driver restarts now and then.
 */
#include "test_expect.h"

#include <inttypes.h>
#include <stdlib.h>

enum { RUNS = 40, RECORDS = 150, KEYS = 4, RESULTS = 8192, TEXT = 1024, END = 1000000 };

struct sample {
    int key, value;
    int64_t time, now; /* `now`: stream time when it came */
    bool late, closed;
};

struct result {
    int64_t close, end;
    int key;
    char text[TEXT];
};

struct run {
    uint64_t random;
    int64_t size, advance, offset, gap, grace;
    bool cumulates;
    struct sample samples[RECORDS];
    int count;
    struct result results[RESULTS];
    int result_count;
};

static int64_t below(struct run *run, int64_t limit)
{
    run->random ^= run->random << 13;
    run->random ^= run->random >> 7;
    run->random ^= run->random << 17;
    return (int64_t)(run->random % (uint64_t)limit);
}

/* ---- The model ---- */

static void add_result(struct run *run, int key, int64_t start, int64_t end, int64_t close,
                       const struct sample *const *in, int count)
{
    const struct sample *first = in[0], *last = in[0];
    int sum = 0, least = in[0]->value, most = in[0]->value;
    char list[TEXT] = "";
    for (int i = 0; i < count; i++) {
        const struct sample *sample = in[i];
        /* Samples lie in the array as they came. */
        bool before = sample->time < first->time || (sample->time == first->time && sample < first);
        bool behind = sample->time > last->time || (sample->time == last->time && sample > last);
        first = before ? sample : first;
        last = behind ? sample : last;
        sum += sample->value;
        least = sample->value < least ? sample->value : least;
        most = sample->value > most ? sample->value : most;
        size_t size = strlen(list);
        (void)snprintf(list + size, sizeof list - size, "%s%d", i == 0 ? "" : ",", sample->value);
    }
    cr_assert_lt(run->result_count, RESULTS);
    struct result *result = &run->results[run->result_count++];
    *result = (struct result){.close = close, .end = end, .key = key};
    int size = snprintf(result->text, TEXT,
                        "{\"window_start\":%" PRId64 ",\"window_end\":%" PRId64
                        ",\"n\":%d,\"sum\":%d,\"min\":%d,\"max\":%d,\"first\":%d,\"last\":%d",
                        start, end, count, sum, least, most, first->value, last->value);
    if (run->gap == 0) { /* the list of a session shows how it grew together */
        size += snprintf(result->text + size, TEXT - (size_t)size, ",\"list\":[%s]", list);
    }
    (void)snprintf(result->text + size, TEXT - (size_t)size, "}");
}

static int64_t start_of(const struct run *run, int64_t end)
{
    int64_t start = end - run->size;
    while (run->cumulates && (start - run->offset) % run->size != 0) {
        start += run->advance;
    }
    return start;
}

/* The window of a key that ends at `end`: pane after pane, for that is the order of its list. */
static void model_window(struct run *run, int key, int64_t end)
{
    const struct sample *in[RECORDS];
    int count = 0;
    for (int64_t pane = start_of(run, end); pane < end; pane += run->advance) {
        for (int i = 0; i < run->count; i++) {
            const struct sample *sample = &run->samples[i];
            /* A cumulating window lists a record whose pane has closed with the first open one. */
            int64_t open = sample->now - run->grace;
            int64_t time = run->cumulates && sample->time < open ? open : sample->time;
            if (sample->key == key && time >= pane && time < pane + run->advance &&
                sample->time >= start_of(run, end) && end + run->grace > sample->now) {
                in[count++] = sample;
            }
        }
    }
    if (count > 0) {
        add_result(run, key, start_of(run, end), end, end + run->grace, in, count);
    }
}

static void model_windows(struct run *run)
{
    int64_t first = run->offset % run->advance;
    for (int i = 0; i < run->count; i++) {
        int64_t end = first; /* of the last window that has it */
        while (start_of(run, end + run->advance) <= run->samples[i].time) {
            end += run->advance;
        }
        run->samples[i].late = end + run->grace <= run->samples[i].now;
    }
    for (int64_t end = first; end <= run->samples[run->count - 1].now + run->size;
         end += run->advance) {
        for (int key = 0; key < KEYS; key++) {
            model_window(run, key, end);
        }
    }
}

/* Those of the first `count` samples that are in one session with `of`. */
static int model_session(const struct run *run, int count, const struct sample *of,
                         const struct sample **in, int64_t *start, int64_t *last)
{
    int before = -1, found = 0;
    *start = *last = of->time;
    while (before != found) {
        before = found;
        found = 0;
        for (int i = 0; i < count; i++) {
            const struct sample *sample = &run->samples[i];
            if (sample->key == of->key && !sample->closed && !sample->late &&
                sample->time >= *start - run->gap && sample->time <= *last + run->gap) {
                *start = sample->time < *start ? sample->time : *start;
                *last = sample->time > *last ? sample->time : *last;
                in[found++] = sample;
            }
        }
    }
    return found;
}

/* Reports the sessions of the first `count` samples that are over at `now`. */
static void model_close(struct run *run, int count, int64_t now)
{
    const struct sample *in[RECORDS];
    int64_t start = 0, last = 0;
    for (int i = 0; i < count; i++) {
        if (run->samples[i].closed || run->samples[i].late) {
            continue;
        }
        int found = model_session(run, count, &run->samples[i], in, &start, &last);
        int64_t close = last + 1 + run->gap + run->grace;
        if (close <= now) {
            add_result(run, run->samples[i].key, start, last + 1, close, in, found);
            for (int j = 0; j < found; j++) {
                run->samples[in[j] - run->samples].closed = true;
            }
        }
    }
}

static void model_sessions(struct run *run)
{
    const struct sample *in[RECORDS];
    int64_t start = 0, last = 0;
    for (int i = 0; i < run->count; i++) {
        struct sample *sample = &run->samples[i];
        model_close(run, i, sample->now);
        (void)model_session(run, i + 1, sample, in, &start, &last);
        sample->late = last + 1 + run->gap + run->grace <= sample->now;
    }
    model_close(run, run->count, END);
}

/* In order of time, then of key. */
static int compare(const void *a, const void *b)
{
    const struct result *left = a, *right = b;
    return left->close != right->close ? (left->close < right->close ? -1 : 1)
                                       : left->key - right->key;
}

/* ---- The driver ---- */

static leat_driver *open_run(const struct run *run)
{
    char size[24], advance[24], offset[24], gap[24], grace[24];
    (void)snprintf(size, sizeof size, "%" PRId64, run->size);
    (void)snprintf(advance, sizeof advance, "%" PRId64, run->advance);
    (void)snprintf(offset, sizeof offset, "%" PRId64, run->offset);
    (void)snprintf(gap, sizeof gap, "%" PRId64, run->gap);
    (void)snprintf(grace, sizeof grace, "%" PRId64, run->grace);
#define ALL                                                                                        \
    "count() AS n,sum(v) AS sum,min(v) AS min,max(v) AS max,first(v) AS first,last(v) AS last"
    if (run->gap > 0) {
        return open_driver(PARAMS("columns", ALL, "window", "session", "gap", gap, "grace", grace));
    }
    if (run->size == run->advance) {
        return open_driver(PARAMS("columns", ALL ",list(v) AS list", "window", "tumbling", "size",
                                  size, "offset", offset, "grace", grace));
    }
    return open_driver(PARAMS("columns", ALL ",list(v) AS list", "window",
                              run->cumulates ? "cumulating" : "hopping", "size", size, "advance",
                              advance, "offset", offset, "grace", grace));
}

static void send_samples(struct run *run, leat_driver *driver)
{
    for (int i = 0; i < run->count; i++) {
        const struct sample *sample = &run->samples[i];
        char key[2] = {(char)('a' + sample->key), 0}, value[32];
        (void)snprintf(value, sizeof value, "{\"v\":%d}", sample->value);
        cr_assert_eq(leat_driver_send_text(driver, NULL, key, value, sample->time), LEAT_OK, "%s",
                     leat_driver_error(driver));
        if (below(run, 20) == 0) {
            cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
        }
    }
    cr_assert_eq(leat_driver_send_text(driver, NULL, "end", "{}", END), LEAT_OK);
}

static void check_run(struct run *run, uint64_t seed)
{
    leat_driver *driver = open_run(run);
    leat_record record;
    send_samples(run, driver);
    qsort(run->results, (size_t)run->result_count, sizeof *run->results, compare);
    for (int i = 0; i < run->result_count; i++) {
        const struct result *wanted = &run->results[i];
        cr_assert(leat_driver_read(driver, NULL, &record), "seed %" PRIu64 ": nothing, expected %s",
                  seed, wanted->text);
        cr_assert(record.value.size == strlen(wanted->text) &&
                      memcmp(record.value.data, wanted->text, record.value.size) == 0 &&
                      *(const char *)record.key.data == 'a' + wanted->key,
                  "seed %" PRIu64 ": expected %c %s, found %.*s %.*s", seed, 'a' + wanted->key,
                  wanted->text, (int)record.key.size, (const char *)record.key.data,
                  (int)record.value.size, (const char *)record.value.data);
        cr_assert(record.timestamp_ms == wanted->end - 1 || wanted->end == 1);
    }
    expect_nothing(driver);
    for (int i = 0; i < run->count; i++) {
        const struct sample *sample = &run->samples[i];
        cr_assert(!sample->late || (leat_driver_read(driver, "late", &record) &&
                                    record.timestamp_ms == sample->time),
                  "seed %" PRIu64 ": record %d is late", seed, i);
    }
    cr_assert_not(leat_driver_read(driver, "late", &record), "seed %" PRIu64, seed);
    cr_assert_eq(leat_driver_count(driver, "windows"), 1, "seed %" PRIu64, seed);
    cr_assert_eq(leat_driver_count(driver, "panes"), run->gap == 0, "seed %" PRIu64, seed);
    cr_assert_eq(leat_driver_timer_count(driver), 1, "seed %" PRIu64, seed);
    expect_proved(driver, seed);
    leat_driver_destroy(driver);
}

static void make_samples(struct run *run)
{
    int64_t disorder = 1 + below(run, 40), step = 1 + below(run, 12), clock = 0, now = 0;
    run->count = RECORDS;
    for (int i = 0; i < run->count; i++) {
        clock += below(run, step);
        int64_t time = clock - below(run, disorder);
        time = time < 0 ? 0 : time;
        now = time > now ? time : now;
        run->samples[i] = (struct sample){.key = (int)below(run, KEYS),
                                          .value = (int)below(run, 21) - 10,
                                          .time = time,
                                          .now = now};
    }
}

static void check(bool sessions, bool cumulates)
{
    for (uint64_t seed = 1; seed <= RUNS; seed++) {
        struct run *run = calloc(1, sizeof *run);
        run->random = seed * UINT64_C(0x9e3779b97f4a7c15);
        run->grace = below(run, 2) * below(run, 30);
        run->cumulates = cumulates;
        if (sessions) {
            run->gap = 1 + below(run, 15);
        } else {
            run->advance = 1 + below(run, 20);
            run->size = run->advance * (1 + below(run, 2) * below(run, 6));
            run->offset = below(run, 2) * below(run, 30);
        }
        make_samples(run);
        (sessions ? model_sessions : model_windows)(run);
        check_run(run, seed);
        free(run);
    }
}

Test(window_model, tumbling_and_hopping)
{
    check(false, false);
}

Test(window_model, cumulating)
{
    check(false, true);
}

Test(window_model, sessions)
{
    check(true, false);
}
