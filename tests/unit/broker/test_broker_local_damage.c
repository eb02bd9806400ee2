/* SPDX-License-Identifier: Apache-2.0 */
/* Directories of the local broker that must not be trusted: each ends in an error that names the
 * directory and the remedy, never in a signal or an assert, which would end this program. */
#include "base/lmdb_check.h"
#include "base/lmdb_format.h"
#include "base/log.h"
#include "broker/local/log.h"
#include "broker/local/opening.h"
#include "broker_steps.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { PATIENCE_MS = 60000, PAGE = 4096 };

static char *folder, *file;
static struct error error;

static struct broker_settings settings_of(void)
{
    return (struct broker_settings){
        .directory = folder,
        .connect_timeout_ms = 1000,
        .session_timeout_ms = 10000,
        .transaction_timeout_ms = 10000,
        .callback_timeout_ms = 10000,
        .prefetch_size = 1 << 20,
    };
}

static enum status try_open(struct broker **broker)
{
    struct broker_settings settings = settings_of();
    memset(&error, 0, sizeof error);
    return broker_local_open(&settings, broker, &error);
}

static void setup(void)
{
    struct broker *broker = NULL;
    folder = test_folder_make();
    file = memory_format("%s/%s", folder, LMDB_FILE);
    cr_assert_eq(try_open(&broker), STATUS_OK, "%s", error.text);
    step_topic(broker, "t", 1);
    struct producer *producer = step_producer(broker, "id", PATIENCE_MS);
    for (int i = 0; i < 5; i++) {
        cr_assert_eq(producer_begin(producer, &error), STATUS_OK);
        step_send(producer, "t", 0, NULL, "some value");
        step_commit(producer, PATIENCE_MS);
    }
    producer_close(producer);
    broker_close(broker);
}

static void teardown(void)
{
    free(file);
    test_folder_remove(folder);
}

TestSuite(broker_local_damage, .init = setup, .fini = teardown);

/* What a writer says, and a reader before him, who takes no lock. */
static enum status judge(struct broker **broker)
{
    struct broker_settings settings = settings_of();
    settings.read_only = true;
    enum status reader = broker_local_open(&settings, broker, &error);
    broker_close(*broker);
    cr_assert_eq(try_open(broker), reader, "%s", error.text);
    return reader;
}

static void expect_refusal(void)
{
    struct broker *broker = NULL;
    cr_assert_eq(judge(&broker), STATUS_FATAL);
    cr_assert_eq(error.code, ERROR_CORRUPT, "%s", error.text);
    cr_assert_not_null(strstr(error.text, folder), "%s", error.text);
    cr_assert_not_null(strstr(error.text, "delete it"), "%s", error.text);
}

static off_t file_size(void)
{
    struct stat facts;
    cr_assert_eq(stat(file, &facts), 0);
    return facts.st_size;
}

Test(broker_local_damage, a_file_that_was_cut_is_refused_with_the_remedy)
{
    off_t size = file_size();
    for (off_t cut = size - PAGE; cut > 0; cut -= PAGE + 100) {
        cr_assert_eq(truncate(file, cut), 0);
        struct broker *broker = NULL;
        if (judge(&broker) == STATUS_OK) { /* what was cut off was not in use */
            broker_close(broker);
            cr_assert_gt(cut, size / 2, "half of it was cut off and nothing was missed");
        } else {
            expect_refusal();
        }
    }
}

Test(broker_local_damage, a_file_of_something_else_is_refused_with_the_remedy)
{
    int garbage = open(file, O_WRONLY | O_TRUNC);
    cr_assert(garbage >= 0);
    char line[PAGE];
    memset(line, 'x', sizeof line);
    for (int i = 0; i < 20; i++) {
        cr_assert_eq(write(garbage, line, sizeof line), (ssize_t)sizeof line);
    }
    (void)close(garbage);
    expect_refusal();
}

Test(broker_local_damage, a_page_of_zeros_is_refused_or_was_not_in_use)
{
    off_t size = file_size();
    char zeros[PAGE] = {0};
    char old[PAGE];
    int refused = 0;
    for (off_t at = 0; at + PAGE <= size; at += PAGE) {
        int data = open(file, O_RDWR);
        cr_assert_eq(pread(data, old, PAGE, at), PAGE);
        cr_assert_eq(pwrite(data, zeros, PAGE, at), PAGE);
        struct broker *broker = NULL;
        if (judge(&broker) == STATUS_OK) {
            broker_close(broker);
        } else {
            expect_refusal();
            refused++;
        }
        cr_assert_eq(pwrite(data, old, PAGE, at), PAGE);
        (void)close(data);
    }
    cr_assert_geq(refused, 5);
}

/* LMDB would read the other meta page, and so lose the last commit. */
Test(broker_local_damage, a_newest_transaction_in_the_wrong_meta_page_is_refused)
{
    struct disk_meta metas[2];
    const ssize_t size = sizeof metas[0];
    int data = open(file, O_RDWR);
    cr_assert_eq(pread(data, &metas[0], sizeof metas[0], PAGE_HEADER), size);
    cr_assert_eq(pread(data, &metas[1], sizeof metas[1], PAGE + PAGE_HEADER), size);
    off_t newest = metas[1].transaction > metas[0].transaction ? 1 : 0;
    metas[newest].transaction++;
    cr_assert_eq(pwrite(data, &metas[newest], sizeof metas[0], newest * PAGE + PAGE_HEADER), size);
    (void)close(data);
    expect_refusal();
}

static struct disk_meta read_newest_meta(int data)
{
    struct disk_meta metas[2];
    const ssize_t size = sizeof metas[0];
    cr_assert_eq(pread(data, &metas[0], sizeof metas[0], PAGE_HEADER), size);
    cr_assert_eq(pread(data, &metas[1], sizeof metas[1], PAGE + PAGE_HEADER), size);
    return metas[metas[1].transaction > metas[0].transaction ? 1 : 0];
}

/* Returns where the key of a database's first entry is in the file. */
static off_t find_first_key(int data, const struct disk_database *database)
{
    uint16_t offset = 0;
    off_t page = (off_t)database->root * PAGE;
    cr_assert_eq(database->depth, 1);
    cr_assert_eq(pread(data, &offset, sizeof offset, page + PAGE_HEADER), (ssize_t)sizeof offset);
    return page + offset + NODE_HEADER;
}

static void expect_refusal_of_number(int data, off_t at, uint64_t number)
{
    uint64_t old = 0;
    struct broker *broker = NULL;
    const ssize_t size = sizeof old;
    cr_assert_eq(pread(data, &old, sizeof old, at), size);
    cr_assert_eq(pwrite(data, &number, sizeof number, at), size);
    expect_refusal();
    cr_assert_eq(pwrite(data, &old, sizeof old, at), size);
    cr_assert_eq(judge(&broker), STATUS_OK, "%s", error.text);
    broker_close(broker);
}

/* The next commit would write to that page. An entry holds a count, and then falling numbers. */
Test(broker_local_damage, a_free_list_with_a_page_that_is_not_free_is_refused)
{
    int data = open(file, O_RDWR);
    const struct disk_meta meta = read_newest_meta(data);
    const off_t word = sizeof(uint64_t);
    off_t count_at = find_first_key(data, &meta.databases[0]) + word;
    uint64_t count = 0, first = 0;
    cr_assert_eq(pread(data, &count, sizeof count, count_at), word);
    cr_assert_eq(pread(data, &first, sizeof first, count_at + word), word);
    cr_assert_geq(count, 2);
    expect_refusal_of_number(data, count_at + (off_t)count * word, 1);
    expect_refusal_of_number(data, count_at + word, meta.last_page + 1);
    expect_refusal_of_number(data, count_at + 2 * word, first);
    expect_refusal_of_number(data, count_at, PAGE);
    count = 1;
    cr_assert_eq(pwrite(data, &count, sizeof count, count_at), word);
    expect_refusal_of_number(data, count_at + word, meta.databases[1].root);
    (void)close(data);
}

/* A writer would create the database again, without its rows. */
Test(broker_local_damage, a_database_with_a_damaged_name_is_refused)
{
    int data = open(file, O_RDWR);
    const struct disk_meta meta = read_newest_meta(data);
    cr_assert_eq(pwrite(data, "e", 1, find_first_key(data, &meta.databases[1])), 1);
    (void)close(data);
    expect_refusal();
}

/* ---- Rows that no version can have written ---- */

static enum status put_row(struct local_environment *environment, MDB_txn *txn, void *argument,
                           struct error *own)
{
    (void)argument;
    (void)own;
    struct local_topic topic;
    struct local_partition row = {.start = 3, .end = 2};
    uint8_t key[8] = {0};
    cr_assert_eq(local_topic_find(environment, txn, "t", &topic, own), STATUS_OK);
    put_u32(key, topic.id);
    MDB_val at = local_val(key, sizeof key);
    MDB_val value = local_val(&row, sizeof row);
    cr_assert_eq(mdb_put(txn, environment->partitions, &at, &value, 0), 0);
    topic.partition_count = 0;
    at = local_val("t", 1);
    value = local_val(&topic, sizeof topic);
    cr_assert_eq(mdb_put(txn, environment->topics, &at, &value, 0), 0);
    return STATUS_OK;
}

Test(broker_local_damage, rows_that_cannot_be_are_corrupt_and_not_an_assert)
{
    struct broker *broker = NULL;
    struct local_environment *environment = NULL;
    struct broker_topic topic;
    struct local_partition row;
    MDB_txn *txn = NULL;
    char **names = NULL;
    size_t count = 0;
    cr_assert_eq(try_open(&broker), STATUS_OK);
    cr_assert_eq(local_environment_open(folder, false, &environment, &error), STATUS_OK);
    cr_assert_eq(local_write(environment, PATIENCE_MS, put_row, NULL, &error), STATUS_OK);
    cr_expect_eq(broker_topic_get(broker, "t", &topic, &error), STATUS_FATAL);
    cr_expect_eq(error.code, ERROR_CORRUPT, "%s", error.text);
    cr_expect_eq(broker_topic_list(broker, &names, &count, &error), STATUS_FATAL);
    cr_expect_eq(error.code, ERROR_CORRUPT, "%s", error.text);
    cr_assert_eq(local_read_begin(environment, &txn, &error), STATUS_OK);
    cr_expect_eq(local_partition_get(environment, txn, 1, 0, &row, &error), STATUS_FATAL);
    cr_expect_eq(error.code, ERROR_CORRUPT, "%s", error.text);
    local_read_end(environment, txn);
    local_environment_close(environment);
    broker_close(broker);
}

/* ---- Shared volumes ---- */

Test(broker_local_damage, a_process_with_the_same_pid_is_a_lock)
{
    struct broker *broker = NULL;
    struct broker_settings settings = settings_of();
    char *path = memory_format("%s/lock.mdb", folder);
    int other = open(path, O_RDWR);
    struct flock byte = {.l_type = F_WRLCK, .l_start = getpid(), .l_len = 1};
    cr_assert_eq(fcntl(other, F_OFD_SETLK, &byte), 0);
    settings.read_only = true;
    cr_assert_eq(broker_local_open(&settings, &broker, &error), STATUS_FATAL);
    cr_assert_eq(error.code, ERROR_LOCKED, "%s", error.text);
    cr_assert_not_null(strstr(error.text, "the same pid"), "%s", error.text);
    (void)close(other);
    free(path);
}

static long mounted_type;

/* Replaces the C library's, because a test cannot mount NFS. */
int statfs(const char *path, struct statfs *facts)
{
    (void)path;
    *facts = (struct statfs){.f_type = mounted_type};
    return 0;
}

static void keep_line(void *lines, const char *line)
{
    buffer_format(lines, "%s\n", line);
}

static void expect_opened_with_warning(const char *part)
{
    struct broker *broker = NULL;
    struct buffer lines = {0};
    log_set_sink(keep_line, &lines);
    cr_assert_eq(try_open(&broker), STATUS_OK, "%s", error.text);
    broker_close(broker);
    log_set_sink(NULL, NULL);
    cr_assert_not_null(strstr(buffer_text(&lines), part), "%s", buffer_text(&lines));
    buffer_finish(&lines);
}

Test(broker_local_damage, nfs_is_refused_for_a_new_log_and_warned_of_for_an_old_one)
{
    struct broker *broker = NULL;
    mounted_type = 0x6969;
    expect_opened_with_warning("(NFS)");
    cr_assert_eq(unlink(file), 0);
    cr_assert_eq(try_open(&broker), STATUS_FATAL);
    cr_assert_not_null(strstr(error.text, "set broker.directory to a local disk"), "%s",
                       error.text);
}

Test(broker_local_damage, fuse_is_warned_of)
{
    mounted_type = 0x65735546;
    cr_assert_eq(unlink(file), 0);
    expect_opened_with_warning("(FUSE)");
}
