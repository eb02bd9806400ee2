/* SPDX-License-Identifier: Apache-2.0 */
/* Sorted runs at their real sizes: when a table gets them, what they save, and who sees them. */
#include "base/hash.h"
#include "base/try.h"
#include "state/store_lmdb_runs.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/stat.h>

enum { KEY_SIZE = 36, FIRST_KEYS = 50000, COMMIT_PUTS = 200 };

static char *folder;
static struct store *store;
static struct store_table *table;
static struct error error;
static uint64_t key_count;

static void require(enum status status)
{
    if (status != STATUS_OK) { /* An assertion that holds is slow too. */
        cr_assert_fail("status %d: %s", status, error.text);
    }
}

static void open_store(const char *path, bool read_only)
{
    require(store_lmdb_open(path, &(struct store_options){.read_only = read_only}, &store, &error));
    require(store_table_open(store, "once/seen", &table, &error));
}

static struct bytes key_of(uint64_t number, bool scattered)
{
    static uint8_t key[KEY_SIZE];
    put_u64(key, scattered ? hash_table(&number, sizeof number) : UINT64_MAX);
    put_u64(key + 8, number);
    return (struct bytes){key, sizeof key};
}

/* Commits so many new keys, each with its number as the value. */
static void add_keys(int count, bool scattered)
{
    require(store_begin(store, &error));
    for (int i = 0; i < count; i++, key_count++) {
        require(
            store_put(table, key_of(key_count, scattered), (struct bytes){&key_count, 8}, &error));
    }
    require(store_commit(store, &error));
}

static void set_up(void)
{
    folder = test_folder_make();
    open_store(folder, false);
    add_keys(FIRST_KEYS, true);
}

static void tear_down(void)
{
    store_close(store);
    test_folder_remove(folder);
}

TestSuite(store_lmdb_runs, .init = set_up, .fini = tear_down);

static bool has_runs(void)
{
    return ((struct lmdb_table *)table)->runs != NULL;
}

static void make_runs(void)
{
    for (int i = 0; i < 20; i++) {
        add_keys(COMMIT_PUTS, true);
    }
    cr_assert(has_runs());
}

static void expect_all_keys(void)
{
    uint64_t count = 0;
    require(store_count(table, &count, &error));
    cr_assert_eq(count, key_count);
    uint64_t wrong = 0;
    for (uint64_t number = FIRST_KEYS - 1000; number < key_count; number++) {
        struct bytes value;
        require(store_get(table, key_of(number, true), &value, &error));
        wrong += !bytes_equal(value, (struct bytes){&number, 8});
    }
    cr_assert_eq(wrong, 0);
}

static uint64_t bytes_written(void)
{
    char text[256] = {0};
    FILE *file = fopen("/proc/self/io", "re");
    cr_assert(file != NULL && fread(text, 1, sizeof text - 1, file) > 0 && fclose(file) == 0);
    return strtoull(strstr(text, "wchar:") + strlen("wchar:"), NULL, 10);
}

static uint64_t stored_size_row(void)
{
    struct lmdb_store *lmdb = (struct lmdb_store *)store;
    MDB_txn *txn = NULL;
    MDB_val name = {sizeof LMDB_SIZE - 1, LMDB_SIZE};
    MDB_val value;
    cr_assert_eq(lmdb_read_begin(lmdb, &txn), 0);
    cr_assert_eq(mdb_get(txn, lmdb->metadata, &name, &value), 0);
    uint64_t size = get_u64(value.mv_data);
    lmdb_read_end(lmdb);
    return size;
}

static off_t file_size(const char *path)
{
    AUTO_FREE char *name = memory_format("%s/%s", path, LMDB_FILE);
    struct stat file;
    cr_assert_eq(stat(name, &file), 0);
    return file.st_size;
}

Test(store_lmdb_runs, a_random_key_writes_less_than_1000_bytes_with_all_merges)
{
    uint64_t before = bytes_written();
    while (key_count < 2 * (uint64_t)FIRST_KEYS) {
        add_keys(COMMIT_PUTS, true);
    }
    uint64_t each = (bytes_written() - before) / FIRST_KEYS;
    uint64_t in_tree = 0;
    cr_assert_lt(each, 1000, "%d bytes", (int)each);
    require(lmdb_tree_count(table, &in_tree, &error));
    cr_assert_gt(in_tree, key_count / 3 * 2);
    const struct key_filter *filter = &((struct lmdb_table *)table)->runs->tree_filter;
    int excluded = 0;
    for (uint64_t number = key_count; number < key_count + 1000; number++) {
        excluded += key_filter_excludes(filter, bloom_key_of(key_of(number, true)));
    }
    cr_assert_gt(excluded, 900, "new keys are searched in the tree");
    expect_all_keys();
}

Test(store_lmdb_runs, keys_in_order_and_dense_transactions_get_none)
{
    for (int i = 0; i < 300; i++) {
        add_keys(1, false);
    }
    add_keys(FIRST_KEYS / 5, true);
    cr_assert_not(lmdb_has_levels((struct lmdb_store *)store));
}

Test(store_lmdb_runs, the_full_pages_of_a_restored_table_do_not_all_split_in_one_transaction)
{
    require(store_table_open(store, "restored", &table, &error));
    require(store_begin(store, &error));
    for (uint64_t i = 0; i < FIRST_KEYS; i++) {
        uint8_t key[KEY_SIZE] = {0};
        put_u64(key, UINT64_MAX / FIRST_KEYS * i);
        require(
            store_append(table, (struct bytes){key, sizeof key}, (struct bytes){&i, 8}, &error));
    }
    require(store_commit(store, &error));
    store_close(store);
    open_store(folder, false);
    require(store_table_open(store, "restored", &table, &error));
    off_t before = file_size(folder);
    add_keys(FIRST_KEYS / 28, true);
    cr_assert_lt(file_size(folder) - before, FIRST_KEYS * (KEY_SIZE + 8) / 10 * 6);
}

Test(store_lmdb_runs, a_table_that_is_scanned_for_each_put_loses_them)
{
    make_runs();
    for (int commit = 0; commit < 20; commit++) {
        for (int i = 0; i < COMMIT_PUTS; i++) {
            struct store_cursor *cursor = NULL;
            require(store_scan(table, (struct bytes){0}, (struct bytes){0}, 0, &cursor, &error));
            store_cursor_close(cursor);
        }
        add_keys(COMMIT_PUTS, true);
    }
    cr_assert_not(has_runs());
    cr_assert_leq(stored_size_row(), (uint64_t)file_size(folder));
    expect_all_keys();
}

Test(store_lmdb_runs, a_reader_and_a_copy_have_their_entries)
{
    make_runs();
    store_release_pages(store);
    add_keys(COMMIT_PUTS, true);
    store_close(store);
    open_store(folder, true);
    expect_all_keys();
    char *copy = test_folder_make();
    require(store_copy(store, copy, &error));
    store_close(store);
    test_folder_remove(folder);
    folder = copy;
    open_store(copy, false);
    cr_assert_gt(stored_size_row(), (uint64_t)file_size(copy), "an older release would open it");
    expect_all_keys();
}

Test(store_lmdb_runs, a_copy_of_an_emptied_store_is_small)
{
    make_runs();
    require(store_begin(store, &error));
    for (uint64_t number = 3; number < key_count; number++) {
        require(store_remove(table, key_of(number, true), &error));
    }
    require(store_commit(store, &error));
    key_count = 3;
    store_close(store);
    open_store(folder, true);
    char *copy = test_folder_make();
    require(store_copy(store, copy, &error));
    cr_assert_lt(file_size(copy), file_size(folder) / 4);
    store_close(store);
    test_folder_remove(folder);
    folder = copy;
    open_store(copy, false);
    expect_all_keys();
}

Test(store_lmdb_runs, a_cut_manifest_is_damage)
{
    make_runs();
    struct lmdb_store *lmdb = (struct lmdb_store *)store;
    MDB_txn *txn = NULL;
    MDB_val name = {strlen("=runs"), "=runs"};
    MDB_val value;
    cr_assert_eq(mdb_txn_begin(lmdb->env, NULL, 0, &txn), 0);
    cr_assert_eq(mdb_get(txn, lmdb->metadata, &name, &value), 0);
    value.mv_size--;
    cr_assert_eq(mdb_put(txn, lmdb->metadata, &name, &value, 0), 0);
    cr_assert_eq(mdb_txn_commit(txn), 0);
    store_close(store);
    open_store(folder, false);
    cr_assert_eq(store_begin(store, &error), STATUS_FATAL);
    cr_assert_eq(error.code, ERROR_CORRUPT);
}

/* Outside a write transaction values lie in the map, so their addresses tell their pages. */
Test(store_lmdb_runs, the_prefetched_leaves_are_those_that_a_scan_reads_next)
{
    for (uint64_t number = 0; number < 8; number++) {
        const struct bytes from = key_of(number, true);
        const struct lmdb_leaves leaves = lmdb_leaves_from((struct lmdb_table *)table, from);
        struct store_cursor *cursor = NULL;
        struct bytes key;
        struct bytes value;
        require(store_scan(table, from, (struct bytes){0}, 0, &cursor, &error));
        require(store_next(cursor, &key, &value, &error));
        uintptr_t first_page = (uintptr_t)value.data / leaves.page_size - leaves.numbers[0];
        size_t seen = 1;
        while (seen < PREFETCH_LEAVES && store_next(cursor, &key, &value, &error) == STATUS_OK) {
            uint64_t page = (uintptr_t)value.data / leaves.page_size - first_page;
            if (page != leaves.numbers[seen - 1]) {
                cr_assert_eq(page, leaves.numbers[seen]);
                seen++;
            }
        }
        store_cursor_close(cursor);
        cr_assert_eq(seen, leaves.count);
    }
}
