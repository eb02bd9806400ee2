/* SPDX-License-Identifier: Apache-2.0 */
/* The age of a listed store, with a broker and a clock that say what the test wants, and the
 * snapshots of a real store. */
#include "engine/stores/open_stores.h"
#include "task/task.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <unistd.h>

static struct {
    int64_t now_us, end, sequence;
    bool away;
} world;

static int64_t read_clock(struct clock *clock)
{
    (void)clock;
    return world.now_us;
}

static enum status tell_ends(struct broker *broker, const struct broker_partition *partitions,
                             size_t count, int64_t *ends, struct error *error)
{
    (void)broker, (void)partitions, (void)count;
    *ends = world.end;
    return world.away ? error_set(error, STATUS_RETRY, ERROR_TIMED_OUT, "away") : STATUS_OK;
}

static enum status tell_offsets(struct broker *broker, const char *group,
                                struct broker_offset *offsets, size_t count, int64_t timeout_ms,
                                struct error *error)
{
    (void)broker, (void)group, (void)count, (void)timeout_ms, (void)error;
    metadata_write(offsets->metadata, "app/b/0", world.sequence, -1, -1);
    return STATUS_OK;
}

static char *folder;
static struct task task;
static struct open_stores *stores;
static struct error error;

static void set_up(void)
{
    static uint32_t input;
    static struct config config = {.application = "app"};
    static struct graph_topic topic = {.name = "in"};
    static struct graph_sub_topology sub = {.stateful = true, .inputs = &input, .input_count = 1};
    static struct graph graph = {
        .config = &config, .topics = &topic, .sub_topologies = &sub, .sub_topology_count = 1};
    static struct clock clock = {.monotonic_us = read_clock};
    static const struct broker_ops ops = {.stable_ends = tell_ends,
                                          .committed_unstable = tell_offsets};
    static struct broker broker = {&ops};
    stores = open_stores_create(&(struct program){.graph = &graph}, &clock);
    open_stores_start(stores, &broker, &(struct topic_facts){.partition_count = 1});
    folder = test_folder_make();
    cr_assert_eq(store_lmdb_open(folder, &(struct store_options){0}, &task.store, &error),
                 STATUS_OK);
}

static void tear_down(void)
{
    store_close(task.store);
    open_stores_destroy(stores);
    test_folder_remove(folder);
}

TestSuite(open_stores, .init = set_up, .fini = tear_down);

static int64_t age_ms(void)
{
    struct open_store found;
    open_stores_find(stores, 0, 0, &found);
    return found.age_ms;
}

/* Returns the age after a second in which the broker has come so far. */
static int64_t sample(int64_t sequence, int64_t end)
{
    world.now_us += 1000000;
    world.sequence = sequence;
    world.end = end;
    open_stores_sample(stores);
    return age_ms();
}

Test(open_stores, a_store_is_as_old_as_the_last_sample_that_it_has_reached)
{
    open_stores_note(stores, &task, 1, 10);
    cr_expect_eq(sample(2, 20), OPEN_STORES_NO_AGE);
    cr_expect_eq(sample(3, 30), OPEN_STORES_NO_AGE);
    open_stores_note(stores, &task, 2, 20);
    cr_expect_eq(age_ms(), 1000);
    open_stores_note(stores, &task, 3, 30);
    cr_expect_eq(age_ms(), 0);
    world.away = true;
    cr_expect_eq(sample(3, 30), 1000);
    cr_expect_eq(sample(3, 30), 2000);
}

Test(open_stores, control_records_and_aborted_records_are_no_changes)
{
    open_stores_note(stores, &task, 1, 10);
    cr_expect_eq(sample(1, 11), 0);
    cr_expect_eq(sample(1, 50), 1000, "the offsets may only lag behind a commit");
    cr_expect_eq(sample(1, 50), 0);
    cr_expect_eq(sample(2, 50), 1000, "a commit that an open transaction hides is missing too");
}

Test(open_stores, a_long_lag_never_makes_a_store_look_younger)
{
    open_stores_note(stores, &task, 0, 0);
    for (int64_t i = 1; i <= 200; i++) {
        (void)sample(i, 10 * i);
    }
    for (int64_t i = 1; i <= 200; i++) {
        open_stores_note(stores, &task, (uint64_t)i, 10 * i);
        cr_assert_geq(age_ms(), (200 - i) * 1000);
    }
    cr_expect_eq(age_ms(), 0);
}

Test(open_stores, a_closed_store_leaves_the_list_and_its_owner_stays_known)
{
    struct open_store found;
    struct store *snapshot = NULL;
    open_stores_note(stores, &task, 1, 10);
    cr_assert_eq(sample(1, 10), 0);
    store_close(task.store);
    task.store = NULL;
    cr_expect_eq(open_stores_snapshot(stores, 0, 0, &found, &snapshot, &error), STATUS_NOT_FOUND);
    cr_expect_str_eq(found.owner, "b");
}

static struct store *take_snapshot(void)
{
    struct open_store found;
    struct store *snapshot = NULL;
    cr_assert_eq(open_stores_snapshot(stores, 0, 0, &found, &snapshot, &error), STATUS_OK);
    return snapshot;
}

static void put(const char *value)
{
    struct store_table *table = NULL;
    cr_assert_eq(store_table_open(task.store, "n/s", &table, &error), STATUS_OK);
    cr_assert_eq(store_begin(task.store, &error), STATUS_OK);
    cr_assert_eq(store_put(table, bytes_of("k"), bytes_of(value), &error), STATUS_OK);
}

static bool has(struct store *snapshot, const char *value)
{
    struct store_table *table = NULL;
    struct bytes found;
    return store_table_open(snapshot, "n/s", &table, &error) == STATUS_OK &&
           store_get(table, bytes_of("k"), &found, &error) == STATUS_OK &&
           bytes_equal(found, bytes_of(value));
}

static void *grow(void *grown)
{
    struct error failure;
    atomic_store((atomic_bool *)grown, store_grow(task.store, &failure) == STATUS_OK);
    return NULL;
}

Test(open_stores, a_snapshot_stays_one_commit_and_only_growth_waits_for_it)
{
    open_stores_note(stores, &task, 0, 0);
    open_stores_note_current(stores, &task, 0);
    store_close(take_snapshot()); /* The next one must know the table that is made after it. */
    put("first");
    cr_assert_eq(store_commit(task.store, &error), STATUS_OK);
    put("second");
    struct store *snapshot = take_snapshot();
    cr_assert_eq(store_commit(task.store, &error), STATUS_OK);

    pthread_t thread;
    atomic_bool grown = false;
    cr_assert_eq(pthread_create(&thread, NULL, grow, &grown), 0);
    (void)usleep(20000); /* If this is too short, the test proves less, but still passes. */
    cr_expect(has(snapshot, "first") && !atomic_load(&grown));
    store_close(snapshot);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    snapshot = take_snapshot();
    cr_expect(has(snapshot, "second") && atomic_load(&grown));
    store_close(snapshot);
}

static void *note_commit(void *unused)
{
    open_stores_note(stores, &task, 2, 20);
    return unused;
}

/* A real store makes a snapshot wait while its holder maps it anew. */
static enum status let_a_worker_commit(struct store *store, struct store **snapshot,
                                       struct error *failure)
{
    (void)store, (void)snapshot, (void)failure;
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, note_commit, NULL), 0);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    return STATUS_OK;
}

Test(open_stores, a_reader_that_waits_for_a_store_holds_up_no_commit, .timeout = 10)
{
    const struct store_ops *real = task.store->ops;
    open_stores_note(stores, &task, 1, 10);
    open_stores_note_current(stores, &task, 0);
    task.store->ops = &(const struct store_ops){.snapshot = let_a_worker_commit};
    cr_expect_null(take_snapshot());
    task.store->ops = real;
}
