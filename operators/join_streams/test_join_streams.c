/* SPDX-License-Identifier: Apache-2.0 */
#include "base/stored.h"
#include "blocks.h"
#include "record/extensions/write_buffer.h"
#include "test_joined.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- The operator with a limited index. It fails after it has held a value "0.0..." ---- */

static size_t room;
static leat_operator with_room;

static leat_status init_with_room(leat_context *ctx, void **self)
{
    const struct leat_write_buffers *buffers = leat_extension(ctx, LEAT_WRITE_BUFFER);
    *buffers->indexed(ctx) = BLOCKS_INDEX_LIMIT - room;
    return leat_operator_entry()->init(ctx, self);
}

static leat_status process_and_fail(void *self, leat_context *ctx, const leat_record *record)
{
    leat_status status = leat_operator_entry()->process(self, ctx, record);
    return status == LEAT_OK && record->value.size >= 3 && memcmp(record->value.data, "0.0", 3) == 0
               ? leat_fail(ctx, LEAT_ERR_RECORD, "it fails at last")
               : status;
}

static leat_driver *open_with_room(size_t records, const char *const *params)
{
    with_room = *leat_operator_entry();
    with_room.init = init_with_room;
    with_room.process = process_and_fail;
    room = records;
    leat_driver *driver = leat_driver_create(&with_room, params);
    cr_assert_str_empty(leat_driver_error(driver));
    return driver;
}

Test(join_streams, joins_what_lies_between_before_and_after)
{
    leat_driver *driver = open_driver(PARAMS("before", "10ms", "after", "20ms"));
    send_at(driver, "right", 989, "a", "1");
    send_at(driver, "right", 990, "a", "2");
    send_at(driver, "right", 990, "b", "3");
    send_at(driver, "left", 1000, "a", "{\"x\": 1}");
    expect_at(driver, 1000, "a", "{\"left\":{\"x\": 1},\"right\":2}");
    send_at(driver, "right", 1020, "a", "\"4\"");
    expect_at(driver, 1020, "a", "{\"left\":{\"x\": 1},\"right\":\"4\"}");
    send_at(driver, "right", 1021, "a", "5");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(join_streams, joins_with_all_held_in_order_of_time)
{
    leat_driver *driver = open_driver(PARAMS("before", "1s", "grace", "1s"));
    send_at(driver, "right", 1002, "a", "2");
    send_at(driver, "right", 1001, "a", "1");
    send_at(driver, "right", 1002, "a", "3");
    send_at(driver, "left", 1002, "a", "0");
    expect_at(driver, 1002, "a", "{\"left\":0,\"right\":1}");
    expect_at(driver, 1002, "a", "{\"left\":0,\"right\":2}");
    expect_at(driver, 1002, "a", "{\"left\":0,\"right\":3}");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

Test(join_streams, reports_those_without_a_partner_at_their_deadline)
{
    static const struct {
        const char *type;
        bool left, right;
    } types[] = {{"inner", false, false}, {"left", true, false}, {"outer", true, true}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        leat_driver *driver = open_driver(
            PARAMS("type", types[i].type, "before", "5ms", "after", "10ms", "grace", "3ms"));
        send_at(driver, "left", 1000, "a", "1");  /* until 1014 */
        send_at(driver, "right", 1000, "b", "2"); /* until 1009 */
        send_at(driver, "left", 1000, "c", "3");
        send_at(driver, "right", 1000, "c", "4");
        expect_at(driver, 1000, "c", "{\"left\":3,\"right\":4}");
        send_at(driver, "left", 1008, "z", "0");
        expect_nothing(driver);
        send_at(driver, "left", 1009, "z", "0");
        if (types[i].right) {
            expect_at(driver, 1000, "b", "{\"left\":null,\"right\":2}");
        }
        send_at(driver, "left", 1013, "z", "0");
        expect_nothing(driver);
        cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
        send_at(driver, "left", 1014, "z", "0");
        if (types[i].left) {
            expect_at(driver, 1000, "a", "{\"left\":1,\"right\":null}");
        }
        expect_nothing(driver);
        expect_count(driver, "left", 4);
        expect_count(driver, "right", 0);
        cr_assert_eq(leat_driver_timer_count(driver), 4);
        leat_driver_destroy(driver);
    }
}

Test(join_streams, sends_late_records_to_their_own_output)
{
    leat_driver *driver = open_driver(PARAMS("type", "outer", "before", "5ms", "after", "10ms"));
    send_at(driver, "left", 1000, "z", "0");
    send_marked(driver, "left", 989, "a", "late, so it is not read", "l");
    expect_from(driver, "late", 989, "a", "late, so it is not read", "l");
    send_at(driver, "right", 994, "a", "2");
    expect_from(driver, "late", 994, "a", "2", NULL);
    cr_assert_eq(leat_driver_counted(driver, "test", "late"), 2);
    send_at(driver, "left", 990, "a", "3");
    send_at(driver, "right", 995, "a", "4");
    expect_at(driver, 995, "a", "{\"left\":3,\"right\":4}");
    cr_assert_eq(leat_driver_counted(driver, "test", "late"), 2);
    leat_driver_destroy(driver);
}

Test(join_streams, takes_headers_from_the_left_and_the_later_time)
{
    leat_driver *driver = open_driver(PARAMS("type", "outer", "before", "9ms", "after", "9ms"));
    send_marked(driver, "left", 1005, "a", "1", "l");
    send_marked(driver, "right", 1000, "a", "2", "r");
    expect_from(driver, "out", 1005, "a", "{\"left\":1,\"right\":2}", "l");
    send_marked(driver, "right", 1007, "a", "3", "r");
    expect_from(driver, "out", 1007, "a", "{\"left\":1,\"right\":3}", "l");
    send_marked(driver, "right", 1008, "b", "4", "r");
    send_marked(driver, "left", 1009, "c", "5", "l");
    send_at(driver, "left", 2000, "z", "0");
    expect_from(driver, "out", 1008, "b", "{\"left\":null,\"right\":4}", "r");
    expect_from(driver, "out", 1009, "c", "{\"left\":5,\"right\":null}", "l");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}

/* The layout is on disk: the bytes are written out here. */
Test(join_streams, holds_records_by_key_time_and_number)
{
    char place[] = "a\0\0"
                   "\0\0\0\0\0\0\3\xe8"
                   "\0\0\0\0",
         *number = &place[14];
    leat_driver *driver = open_driver(PARAMS("type", "outer", "after", "1s"));
    leat_bytes found, key = {place, 15};
    send_at(driver, "left", 1000, "a", "1");
    send_marked(driver, "left", 1000, "a", "2", "l");
    cr_assert_eq(leat_driver_get(driver, "left", key, &found), LEAT_OK);
    cr_assert(found.size == 6 && memcmp(found.data,
                                        "\0"
                                        "\0\0\0\0"
                                        "1",
                                        6) == 0);
    send_at(driver, "right", 1000, "a", "3");
    *number = 1;
    cr_assert_eq(leat_driver_get(driver, "left", key, &found), LEAT_OK);
    cr_assert(found.size == 16 && memcmp(found.data,
                                         "\1"
                                         "\0\0\0\1"
                                         "from\0"
                                         "\0\0\0\1"
                                         "l"
                                         "2",
                                         16) == 0);
    *number = 0;
    cr_assert_eq(leat_driver_get(driver, "right", key, &found), LEAT_OK);
    cr_assert(found.size == 6 && memcmp(found.data,
                                        "\1"
                                        "\0\0\0\0"
                                        "3",
                                        6) == 0);
    leat_driver_destroy(driver);
}

Test(join_streams, holds_what_is_never_reported_in_blocks)
{
    static const char item[] = "\0\0\0\0\0\0\3\xe8"
                               "\1"
                               "\0\1"
                               "\0\5"
                               "a"
                               "\0\0\0\0"
                               "3";
    leat_driver *driver = open_driver(PARAMS("type", "left", "before", "1s"));
    leat_bytes found, key = {"\0\2\0\0\0\0\0\0\0\1", 10};
    send_at(driver, "right", 1000, "b", "1");
    send_at(driver, "left", 1000, "a", "2");
    send_at(driver, "right", 1000, "a", "3");
    cr_assert_eq(leat_driver_get(driver, "right", key, &found), LEAT_OK);
    cr_assert(found.size == sizeof item - 1 && memcmp(found.data, item, found.size) == 0);
    leat_driver_destroy(driver);
}

Test(join_streams, refuses_what_it_cannot_join)
{
    leat_driver *driver = open_driver(PARAMS("after", "0ms"));
    expect_bad(driver, "left", 1000, NULL, "x", "is not JSON");
    expect_bad(driver, "left", -1, "a", "1", "no timestamp");
    expect_bad(driver, "left", INT64_MAX, "a", "1", "too far in the future");
    leat_driver_destroy(driver);
    driver = open_driver(PARAMS("after", "0ms"));
    expect_bad(driver, "left", 1000, "a", NULL, "the value is null");
    expect_bad(driver, "right", 1000, "a", "{\"x\":}",
               "\"{\"x\":}\" is not JSON: expected a value");
    char *zeros = calloc(1, 64 * 1024);
    const leat_record record = {.key = {zeros, 64 * 1024}, .value = {"1", 1}, .timestamp_ms = 1000};
    cr_assert_eq(leat_driver_send(driver, "left", &record), LEAT_ERR_RECORD);
    cr_assert_not_null(strstr(leat_driver_error(driver), "a store takes 1 to"));
    free(zeros);
    leat_driver_destroy(driver);
}

/* ---- Against brute force ---- */

enum { RECORDS = 60, NONE = RECORDS };

/* A case at random: what was sent, in that order, and how often each pair must come and came. */
struct trial {
    int before, after, gap, grace, disorder;
    bool has_subkeys; /* They are the number of a record modulo `modulus`, which changes. */
    bool reported[2];
    struct {
        int side, time, key;
        int now;     /* the stream time when it came */
        int modulus; /* of the subkeys at that moment; 0 = none */
    } sent[RECORDS];
    int right[RECORDS + 1][RECORDS + 1], found[RECORDS + 1][RECORDS + 1]; /* by left and right */
    int late;
};

static int ahead(const struct trial *trial, int i)
{
    return trial->sent[i].side == 0 ? trial->after : trial->before;
}

static bool in_time(const struct trial *trial, int i, int now)
{
    return trial->sent[i].time + ahead(trial, i) + trial->grace >= now;
}

static bool partners(const struct trial *trial, int left, int right)
{
    int apart = trial->sent[right].time - trial->sent[left].time;
    int modulus = trial->sent[left > right ? left : right].modulus;
    return trial->sent[left].key == trial->sent[right].key && apart >= -trial->before &&
           apart <= trial->after && abs(apart) >= trial->gap &&
           (modulus == 0 || (left % modulus == right % modulus && left % modulus != 2));
}

static void work_out(struct trial *trial)
{
    bool joined[RECORDS] = {false}, late[RECORDS];
    for (int i = 0; i < RECORDS; i++) {
        late[i] = !in_time(trial, i, trial->sent[i].now);
        trial->late += late[i];
        for (int j = 0; j < i; j++) {
            int left = trial->sent[i].side == 0 ? i : j, right = left == i ? j : i;
            if (trial->sent[i].side != trial->sent[j].side && partners(trial, left, right) &&
                !late[i] && !late[j] && in_time(trial, j, trial->sent[i].now)) {
                trial->right[left][right] = joined[i] = joined[j] = 1;
            }
        }
    }
    for (int i = 0; i < RECORDS; i++) {
        if (!late[i] && !joined[i] && trial->reported[trial->sent[i].side]) {
            trial->right[trial->sent[i].side == 0 ? i : NONE][trial->sent[i].side == 0 ? NONE : i] =
                1;
        }
    }
}

static int side_of(const char *value, const char *name)
{
    const char *at = strstr(value, name) + strlen(name);
    return *at == 'n' ? NONE : (int)strtol(at, NULL, 10);
}

static void read_results(leat_driver *driver, struct trial *trial)
{
    leat_record record;
    while (leat_driver_read(driver, "out", &record)) {
        char value[64];
        (void)snprintf(value, sizeof value, "%.*s", (int)record.value.size,
                       (const char *)record.value.data);
        int left = side_of(value, "\"left\":"), right = side_of(value, "\"right\":");
        int left_time = left == NONE ? 0 : trial->sent[left].time;
        int right_time = right == NONE ? 0 : trial->sent[right].time;
        cr_assert_eq(record.timestamp_ms, left_time > right_time ? left_time : right_time);
        trial->found[left][right]++;
    }
}

/* Opens the driver, or gives it other subkeys. The two sides spell theirs differently. */
static leat_driver *set_trial(leat_driver *driver, const struct trial *trial, const char *type,
                              int modulus, size_t records_in_blocks)
{
    char before[16], after[16], gap[16], grace[16], left[64] = "", right[64] = "";
    (void)snprintf(before, sizeof before, "%dms", trial->before);
    (void)snprintf(after, sizeof after, "%dms", trial->after);
    (void)snprintf(gap, sizeof gap, "%dms", trial->gap);
    (void)snprintf(grace, sizeof grace, "%dms", trial->grace);
    if (modulus > 0) {
        (void)snprintf(left, sizeof left, "nullif(record.value::int %% %d, 2)", modulus);
        (void)snprintf(right, sizeof right, "nullif(record.value::int %% %d, 1 + 1)", modulus);
    }
    const char *const *params = PARAMS("type", type, "before", before, "after", after, "gap", gap,
                                       "grace", grace, "left_subkey", left, "right_subkey", right);
    if (driver == NULL) {
        return open_with_room(records_in_blocks, params);
    }
    cr_assert_eq(leat_driver_replace(driver, &with_room, params), LEAT_OK, "%s",
                 leat_driver_error(driver));
    return driver;
}

static void run_trial(struct trial *trial, const char *type, uint64_t seed, bool restarts)
{
    int modulus = 0;
    leat_driver *driver =
        set_trial(NULL, trial, type, modulus, trial->has_subkeys && seed % 3 == 0 ? 3 : 1000);
    int now = 0;
    for (int i = 0; i < RECORDS; i++) {
        int time = 100 + i + random_number(&seed, trial->disorder + 1) - trial->disorder;
        now = time > now ? time : now;
        if (trial->has_subkeys && random_number(&seed, 12) == 0) {
            modulus = random_number(&seed, 4);
            (void)set_trial(driver, trial, type, modulus, 0);
        }
        trial->sent[i].modulus = modulus;
        trial->sent[i].side = random_number(&seed, 2);
        trial->sent[i].key = random_number(&seed, 3);
        trial->sent[i].time = time;
        trial->sent[i].now = now;
        char key[] = {(char)('a' + trial->sent[i].key), 0}, value[16];
        (void)snprintf(value, sizeof value, "%d", i);
        send_at(driver, trial->sent[i].side == 0 ? "left" : "right", time, key, value);
        if (restarts) {
            cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
        }
    }
    send_at(driver, "left", 100000, "end", "0");
    read_results(driver, trial);
    work_out(trial);
    cr_assert_eq(leat_driver_counted(driver, "test", "late"), trial->late);
    expect_count(driver, "left", 1);
    expect_count(driver, "right", 0);
    cr_assert_eq(leat_driver_timer_count(driver), 1);
    if (!trial->has_subkeys) { /* A proof would repeat all records under the last subkeys. */
        expect_proved(driver, seed);
    }
    leat_driver_destroy(driver);
}

Test(join_streams, equals_brute_force_over_records_out_of_order)
{
    static const char *const types[] = {"inner", "left", "outer"};
    int late = 0, unmatched = 0;
    for (uint64_t seed = 1; seed <= 180; seed++) {
        uint64_t state = seed;
        int type = random_number(&state, 3);
        struct trial trial = {.before = random_number(&state, 8),
                              .after = random_number(&state, 8),
                              .grace = random_number(&state, 8),
                              .disorder = random_number(&state, 16),
                              .reported = {type > 0, type > 1}};
        trial.has_subkeys = seed > 140;
        if (seed > 120 && seed % 2 == 0) {
            *(seed % 4 == 0 ? &trial.before : &trial.after) = 0;
            trial.gap = random_number(&state, trial.before + trial.after + 1);
        }
        run_trial(&trial, types[type], state, seed % 10 == 0);
        late += trial.late;
        cr_assert(trial.late == 0 || trial.grace < trial.disorder);
        for (int left = 0; left <= RECORDS; left++) {
            for (int right = 0; right <= RECORDS; right++) {
                cr_assert_eq(trial.found[left][right], trial.right[left][right],
                             "seed %" PRIu64 ": left %d, right %d came %d times", seed, left, right,
                             trial.found[left][right]);
                unmatched += (left == NONE || right == NONE) && trial.found[left][right];
            }
        }
    }
    cr_assert(late > 100 && unmatched > 100, "late %d, unmatched %d", late, unmatched);
}

/* ---- Blocks against singles ---- */

/* Many records have equal keys and times. Some fail, some fill a third of a block, and some exceed
   one. The answer is a hash of all results in their order. */
static uint32_t hash_results(uint64_t seed, size_t records_in_blocks, int *count)
{
    static const size_t paddings[] = {0, 0, 0, 0, 0, 12000, 12000, 33000};
    static char value[33100];
    leat_driver *driver =
        open_with_room(records_in_blocks, PARAMS("type", seed % 3 == 0 ? "left" : "inner", "before",
                                                 "2ms", "after", "3ms", "grace", "1ms"));
    uint64_t state = seed;
    for (int i = 0; i < 80; i++) {
        bool fails = random_number(&state, 6) == 0;
        int padding = (int)paddings[random_number(&state, 8)];
        (void)snprintf(value, sizeof value, "%s%d%*s", fails ? "0.0" : "", i, padding, "");
        const char *side = random_number(&state, 2) == 0 ? "left" : "right";
        const char *key = random_number(&state, 2) == 0 ? "a" : "b";
        int64_t time = 100 + i / 8 + i / 40 * 20 - random_number(&state, 3);
        cr_assert_eq(leat_driver_send_text(driver, side, key, value, time),
                     fails ? LEAT_ERR_RECORD : LEAT_OK);
    }
    uint32_t hash = STORED_HASH_START;
    leat_record result;
    for (*count = 0; leat_driver_read(driver, "out", &result); ++*count) {
        const char *text = result.value.data;
        char pair[64];
        (void)snprintf(pair, sizeof pair, "%ld %ld %" PRId64, strtol(text + 8, NULL, 10),
                       strtol((const char *)memchr(text, ',', result.value.size) + 9, NULL, 10),
                       result.timestamp_ms);
        hash = stored_hash(hash, pair);
    }
    if (records_in_blocks > 0) {
        expect_proved(driver, 8 * seed + 7); /* Such seeds have the longest transactions. */
    }
    leat_driver_destroy(driver);
    return hash;
}

Test(join_streams, gives_the_same_rows_in_the_same_order_from_blocks_and_singles)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        int count = 0;
        uint32_t of_singles = hash_results(seed, 0, &count);
        cr_assert_gt(count, 100);
        cr_assert_eq(hash_results(seed, 6, &count), of_singles, "seed %" PRIu64, seed);
        cr_assert_eq(hash_results(seed, 1000, &count), of_singles, "seed %" PRIu64, seed);
    }
}

Test(join_streams, refuses_a_gap_without_one_side_and_a_single_subkey)
{
    const char *const *const wrong[] = {
        PARAMS("before", "1s", "after", "1s", "gap", "1s"), PARAMS("after", "0ms", "gap", "1s"),
        PARAMS("before", "1s", "gap", "2s"), PARAMS("after", "1s", "left_subkey", "id")};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        leat_driver *driver = leat_driver_create(leat_operator_entry(), wrong[i]);
        cr_assert_not_null(strstr(leat_driver_error(driver), i < 3 ? "give either" : "give both"));
        leat_driver_destroy(driver);
    }
}

Test(join_streams, compares_subkeys_whose_hashes_are_equal)
{
    cr_assert_eq(stored_hash_bytes(STORED_HASH_START, "costarring", 10),
                 stored_hash_bytes(STORED_HASH_START, "liquid", 6));
    leat_driver *driver =
        open_driver(PARAMS("after", "1s", "left_subkey", "a", "right_subkey", "b"));
    send_at(driver, "left", 1, "k", "{\"a\":\"costarring\"}");
    send_at(driver, "left", 2, "k", "{\"a\":\"liquid\"}");
    send_at(driver, "right", 3, "k", "{\"b\":\"liquid\"}");
    expect_at(driver, 3, "k", "{\"left\":{\"a\":\"liquid\"},\"right\":{\"b\":\"liquid\"}}");
    expect_nothing(driver);
    expect_proved(driver, 1);
    leat_driver_destroy(driver);
}

Test(join_streams, fails_a_record_whose_subkey_fails)
{
    leat_driver *driver =
        open_driver(PARAMS("after", "1s", "left_subkey", "a::int", "right_subkey", "b"));
    expect_bad(driver, "left", 2, "k", "{\"a\":\"y\"}", "left_subkey");
    leat_driver_destroy(driver);
}

Test(join_streams, reports_or_fails_a_record_with_a_null_or_empty_key)
{
    static const char *const types[] = {"inner", "left", "outer"};
    for (int type = 0; type < 3; type++) {
        leat_driver *driver = open_driver(PARAMS("type", types[type], "after", "1s"));
        for (int empty = 0; empty < 2; empty++) {
            const char *key = empty ? "" : NULL;
            const leat_record left = {.key = {key, 0}, .value = {"1", 1}, .timestamp_ms = 5};
            const leat_record right = {.key = {key, 0}, .value = {"2", 1}, .timestamp_ms = 5};
            cr_assert_eq(leat_driver_send(driver, "left", &left),
                         type > 0 ? LEAT_OK : LEAT_ERR_RECORD);
            cr_assert_eq(leat_driver_send(driver, "right", &right),
                         type > 1 ? LEAT_OK : LEAT_ERR_RECORD);
            if (type > 0) {
                expect_at(driver, 5, key, "{\"left\":1,\"right\":null}");
            }
            if (type > 1) {
                expect_at(driver, 5, key, "{\"left\":null,\"right\":2}");
            }
            expect_nothing(driver);
        }
        cr_assert_eq(leat_driver_counted(driver, "test", "keyless"), 2 * type);
        cr_assert_eq(leat_driver_timer_count(driver), 0);
        leat_driver_destroy(driver);
    }
}

Test(join_streams, warns_of_no_match_only_once_the_records_have_stopped_waiting)
{
    for (int matches = 0; matches < 2; matches++) {
        leat_driver *driver = open_driver(PARAMS("after", "1h"));
        for (int i = 0; i < 1100; i++) {
            send_at(driver, "left", 1 + i, i == 0 ? "7" : "8", "1");
        }
        send_at(driver, "right", 2000, matches ? "7" : "\"7\"", "2");
        expect_warning(driver, "no_match", NULL);
        send_at(driver, "right", INT64_C(2) * 3600 * 1000, "9", "2");
        expect_warning(driver, "no_match",
                       matches ? NULL : "a left key is '7', and a right key is '\"7\"'");
        leat_driver_destroy(driver);
    }
}

Test(join_streams, warns_of_no_match_at_the_end)
{
    leat_driver *driver = open_driver(PARAMS("after", "1h"));
    send_at(driver, "left", 1, "a", "1");
    send_at(driver, "right", 2, "A", "2");
    leat_driver_end(driver);
    expect_warning(driver, "no_match", "a left key is 'a', and a right key is 'A'");
    leat_driver_destroy(driver);
}

Test(join_streams, gives_late_records_by_their_side_too)
{
    leat_driver *driver = open_driver(PARAMS("after", "0ms"));
    leat_record more;
    send_at(driver, "left", 100, "a", "0");
    send_at(driver, "right", 100, "b", "0");
    send_at(driver, "left", 1, "a", "1");
    send_at(driver, "right", 2, "a", "2");
    expect_from(driver, "late", 1, "a", "1", NULL);
    expect_from(driver, "late", 2, "a", "2", NULL);
    expect_from(driver, "late_left", 1, "a", "1", NULL);
    expect_from(driver, "late_right", 2, "a", "2", NULL);
    cr_assert_not(leat_driver_read(driver, "late_left", &more));
    cr_assert_not(leat_driver_read(driver, "late_right", &more));
    cr_assert_eq(leat_driver_counted(driver, "test", "late"), 2);
    leat_driver_destroy(driver);
}

Test(join_streams, shares_a_timer_in_a_slice_and_keeps_each_deadline)
{
    leat_driver *driver = open_with_room(0, PARAMS("after", "80s")); /* slices of 8 s */
    for (int i = 0; i < 2500; i++) {
        send_at(driver, "left", 8000, "a", "1");
    }
    send_at(driver, "left", 8001, "a", "2");
    send_at(driver, "left", 16000, "a", "3");
    cr_assert_eq(leat_driver_timer_count(driver), 2);
    send_at(driver, "left", 88001, "z", "0"); /* The first ones are over, and still stored. */
    expect_count(driver, "left", 2503);
    cr_assert_eq(leat_driver_restart(driver), LEAT_OK);
    send_at(driver, "right", 88001, "a", "4");
    expect_at(driver, 88001, "a", "{\"left\":2,\"right\":4}");
    expect_at(driver, 88001, "a", "{\"left\":3,\"right\":4}");
    send_at(driver, "left", 96010, "z", "0");
    expect_nothing(driver);
    expect_count(driver, "left", 3);
    leat_driver_destroy(driver);
}

Test(join_streams, does_not_join_with_what_only_waits_for_its_slice)
{
    leat_driver *driver = open_driver(PARAMS("before", "80s", "after", "80s", "grace", "0ms"));
    send_at(driver, "left", 8000, "a", "1");
    send_at(driver, "left", 8001, "a", "2");
    send_at(driver, "left", 88001, "z", "0");
    send_at(driver, "right", 50000, "a", "3");
    expect_at(driver, 50000, "a", "{\"left\":2,\"right\":3}");
    expect_nothing(driver);
    leat_driver_destroy(driver);
}
