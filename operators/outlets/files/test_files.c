/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The suite `s3` runs against a mock, or against the server at $LEAT_SERVER, which keeps the mock
 * honest. The suite `mock` needs answers that a real server does not give on demand.
 */
#include "outlets/testing_trial.h"

#include "outlets/files/testing_s3.h"
#include "outlets/files/testing_store.h"
#include "record/extensions/sink_revision.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BASE "orders-3-00000000000000000042-1700000000999.jsonl"
#define NAME BASE ".gz"
#define TEN "xxxxxxxxxx"
#define FIFTY TEN TEN TEN TEN TEN
#define LONG FIFTY FIFTY FIFTY FIFTY FIFTY /* 250 bytes */

enum { HOUR_MS = 3600000, END = 42 };
#define NOON INT64_C(1709208000000) /* 2024-02-29T12:00Z */

struct given {
    const char *key, *value;
    int64_t after_ms; /* NOON */
};

static const char *origin; /* NULL for a directory */
static struct store_of_files store;
static struct trial trial;
static leat_record records[TRIAL_MOST];
static leat_batch batch;
static struct buffer rejected, dumped;

/* ---- The system calls of a folder, which the linker leads here ---- */

static bool traced;
static struct buffer calls;
static int sync_error;       /* of the next fsync */
static bool loses_temporary; /* before the next link */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): The linker names them. */
int __real_link(const char *from, const char *to);
int __wrap_link(const char *from, const char *to);
int __wrap_fsync(int file);

int __wrap_link(const char *from, const char *to)
{
    if (traced) {
        buffer_append_text(&calls, "link\n");
    }
    if (loses_temporary) {
        loses_temporary = false;
        (void)unlink(from);
    }
    return __real_link(from, to);
}

int __wrap_fsync(int file)
{
    if (!traced) {
        return 0;
    }
    char name[64], path[512] = "";
    (void)snprintf(name, sizeof name, "/proc/self/fd/%d", file);
    cr_assert_gt(readlink(name, path, sizeof path - 1), 0);
    const char *inside = strstr(path, "leat-files.") + strlen("leat-files.XXXXXX");
    const char *hidden = strstr(inside, "/." NAME ".");
    buffer_format(&calls, "sync .%.*s%s\n",
                  (int)(hidden ? (size_t)(hidden - inside) : strlen(inside)), inside,
                  hidden != NULL ? "/TEMPORARY" : "");
    errno = sync_error;
    sync_error = 0;
    return errno == 0 ? 0 : -1;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- Batches ---- */

static void close_sink(void)
{
    if (trial.plugin != NULL) {
        trial_close(&trial);
    }
    warnings_destroy(trial.warnings);
    trial = (struct trial){.usual = store.params, .timeout_ms = trial.timeout_ms};
}

static void open_sink(const char *const *params)
{
    close_sink();
    trial.warnings = warnings_create();
    cr_assert_eq(trial_open(&trial, params), STATUS_OK, "%s", trial.error.text);
}

static void use_folder(void)
{
    files_open(&store, origin);
    trial.usual = store.params;
}

static void use_mock(void)
{
    origin = s3_start();
    use_folder();
}

static void use_s3(void)
{
    origin = getenv("LEAT_SERVER") != NULL ? getenv("LEAT_SERVER") : s3_start();
    use_folder();
}

static void clean_up(void)
{
    close_sink();
    files_close(&store);
    s3_stop();
    buffer_finish(&rejected);
    buffer_finish(&dumped);
    buffer_finish(&calls);
}
TestSuite(folder, .init = use_folder, .fini = clean_up);
TestSuite(s3, .init = use_s3, .fini = clean_up);
TestSuite(mock, .init = use_mock, .fini = clean_up);

static leat_bytes text_of(const char *text)
{
    return (leat_bytes){text, text == NULL ? 0 : strlen(text)};
}

/* The list ends with a record that has neither key nor value. */
static void make_batch(const struct given *given)
{
    batch = (leat_batch){.from = {"orders", 3, .offset = LEAT_NOT_KEPT},
                         .to = {"orders", 3, .offset = END},
                         .records = records,
                         .version = INT64_C(1700000000999)};
    for (; given->key != NULL || given->value != NULL; given++, batch.count++) {
        records[batch.count] = (leat_record){.key = text_of(given->key),
                                             .value = text_of(given->value),
                                             .timestamp_ms = NOON + given->after_ms,
                                             .topic = "orders",
                                             .partition = 3,
                                             .offset = (int64_t)batch.count};
    }
}

static enum status reject(void *stops, size_t index, const char *text, struct error *error)
{
    buffer_format(&rejected, "%zu: %.60s\n", index, text);
    return stops == NULL ? STATUS_OK : error_set(error, STATUS_FATAL, ERROR_OTHER, "%s", text);
}

static void write_batch(enum status expected)
{
    const struct outlet_rejecter rejecter = {reject, NULL};
    rejected.size = 0;
    cr_assert_eq(outlet_write_intent(trial.outlet, &batch, rejecter, &trial.error), expected, "%s",
                 trial.error.text);
}

static const char *dump(void)
{
    dumped.size = 0;
    files_dump(&store, &dumped);
    return buffer_text(&dumped);
}

static bool has_warned(const char *id)
{
    return warnings_find(trial.warnings, "accounts", id) != NULL;
}

static const struct given three[] = {{"b", "1"}, {"c", "2"}, {"a", "3"}, {0}};
#define THREE_FILES "# a/" NAME "\n3\n# b/" NAME "\n1\n# c/" NAME "\n2\n"

/* ---- The table, for each destination ---- */

static const struct row {
    const char *params[7];
    struct given records[10];
    const char *files, *rejected;
} table[] = {
    {{NULL},
     {{"a", "{\"n\":\r\n1.50,\"s\":\"\\n\"}\n"},
      {"b", NULL},
      {"c", "1\n2"},
      {NULL, "[]"},
      {"e", ""}},
     "# " NAME "\n{\"n\":  1.50,\"s\":\"\\n\"} \n[]\n",
     "1: the record is a tombstone\n2: the value is not JSON: \n4: the value is not JSON: \n"},
    {{"tombstones", "skip"}, {{"a", NULL}}, "", ""},
    {{"lines", "record", "compression", "none"},
     {{"\xff", "two\nlines"}, {"b", NULL, -NOON - 1}},
     "# " BASE
     "\n{\"topic\":\"orders\",\"partition\":3,\"offset\":0,\"timestamp_ms\":1709208000000,"
     "\"key_base64\":\"/w==\",\"value\":\"two\\nlines\",\"headers\":[]}\n"
     "{\"topic\":\"orders\",\"partition\":3,\"offset\":1,\"timestamp_ms\":null,\"key\":\"b\","
     "\"value\":null,\"headers\":[]}\n",
     ""},
    {{"path", "day=%Y-%m-%d/c=:value.c"},
     {{"a", "{\"c\":1}", 11 * HOUR_MS},
      {"b", "{\"c\":1}", 12 * HOUR_MS},
      {"c", "{\"c\":\"1\"}"},
      {"d", "{\"c\":null}"},
      {"e", "{}"},
      {"f", "7"},
      {"g", "{\"c\":1}", -NOON - 1},
      {"h", "{\"c\":1} {}"},
      {"i", "{\"c\": 1}", 11 * HOUR_MS}},
     "# day=2024-02-29/c=1/" NAME "\n{\"c\":1}\n{\"c\":\"1\"}\n{\"c\": 1}\n"
     "# day=2024-02-29/c=__HIVE_DEFAULT_PARTITION__/" NAME "\n{\"c\":null}\n{}\n"
     "# day=2024-03-01/c=1/" NAME "\n{\"c\":1}\n",
     "5: the value is not a JSON object\n6: \"path\" has a % code, but\n7: the value is not a\n"},
    {{"path", ":key"},
     {{"..", "1"},
      {"../../x", "2"},
      {"/etc", "3"},
      {"_a.b-c_~", "4"},
      {"%2F:key%Y", "5"},
      {"\xc3\xa9 +?#\\\n", "6"},
      {"", "7"},
      {"A", "8"},
      {"a", "9"}},
     "# %252F%3Akey%25Y/" NAME "\n5\n# %2E.%2F..%2Fx/" NAME "\n2\n# %2E./" NAME "\n1\n"
     "# %2Fetc/" NAME "\n3\n# %5Fa.b-c_%7E/" NAME "\n4\n"
     "# A/" NAME "\n8\n# a/" NAME "\n9\n# \xc3\xa9%20%2B%3F%23%5C%0A/" NAME "\n6\n",
     "6: \"path\" gives an empty segment\n"},
    {{"path", "a b/..:key"},
     {{"", "1"}, {LONG "xxx", "2"}, {LONG "xxxx", "3"}, {LONG "x/", "4"}},
     "# a b/.." LONG "xxx/" NAME "\n2\n",
     "0: \"path\" gives a segment \".\" or \"..\"\n2: \"path\" gives a segment of more than 255\n"
     "3: \"path\" gives a segment of more than 255\n"},
    {{"path", ":key/:key/:key/:key"},
     {{LONG, "1"}, {"k", "2"}},
     "# k/k/k/k/" NAME "\n2\n",
     "0: \"path\" gives a name of more than 1,024 bytes\n"},
};

/* Each line of `beginnings` begins the same line of `text`. */
static void expect_lines(const char *text, const char *beginnings)
{
    const char *at = text;
    for (const char *line = beginnings; *line != 0; line = strchr(line, '\n') + 1) {
        cr_assert_eq(strncmp(at, line, strcspn(line, "\n")), 0, "%s\nis not\n%s", text, beginnings);
        at = strchr(at, '\n') + 1;
    }
    cr_assert_str_empty(at);
}

static void run_table(void)
{
    for (const struct row *row = table; row < table + sizeof table / sizeof *table; row++) {
        files_close(&store);
        files_open(&store, origin);
        open_sink(row->params);
        make_batch(row->records);
        write_batch(STATUS_OK);
        cr_assert_str_eq(dump(), row->files);
        expect_lines(buffer_text(&rejected), row->rejected);
        /* A repetition that has lost its first record replaces nothing. */
        batch.records += batch.count > 1 ? 1 : 0;
        batch.count -= batch.count > 1 ? 1 : 0;
        batch.repeated = true;
        batch.progress = 0;
        write_batch(STATUS_OK);
        cr_assert_str_eq(dump(), row->files);
    }
}

static void stops_for_the_file_of_another_sink(void)
{
    open_sink(PARAMS("path", "a"));
    make_batch(three);
    write_batch(STATUS_OK);
    for (int repeated = 0; repeated < 3; repeated++) {
        make_batch(three + 1);
        batch.repeated = repeated > 0;
        write_batch(STATUS_FATAL);
        trial_expect_text(&trial, "a file of a new batch exists already");
    }
    open_sink(PARAMS("path", "b"));
    write_batch(STATUS_OK);
    cr_assert_eq(batch.progress, 1);
}

Test(folder, the_file_of_another_sink_stops_each_try_until_the_path_is_changed)
{
    stops_for_the_file_of_another_sink();
}

Test(folder, a_batch_has_the_names_of_the_release_that_fixed_it)
{
    static const struct given odd[] = {{"\xc3\xbc\xff\xc3\xa4\xc3", "{}"}, {"", "{\"a\":1}"}, {0}};
    static const char *const files[] = {
        [LEAT_REVISION_0_3] = "# 1/k=/_" NAME "\n{\"a\":1}\n"
                              "# __HIVE_DEFAULT_PARTITION__/k=%C3%BC%FF%C3%A4%C3/_" NAME "\n{}\n",
        [LEAT_REVISION_CURRENT] =
            "# %5F_HIVE_DEFAULT_PARTITION__/k=\xc3\xbc%FF\xc3\xa4%C3/%5F" NAME "\n{}\n"
            "# 1/k=__HIVE_DEFAULT_PARTITION__/%5F" NAME "\n{\"a\":1}\n"};
    for (int revision = 0; revision <= LEAT_REVISION_CURRENT; revision++) {
        files_close(&store);
        files_open(&store, origin);
        open_sink(PARAMS("path", ":value.a/k=:key"));
        make_batch(odd);
        batch.to.topic = "_orders";
        outlet_set_revision(trial.outlet, revision);
        write_batch(STATUS_OK);
        cr_assert_str_eq(dump(), files[revision]);
    }
}

static void read_rows(void *opaque, leat_rows *rows)
{
    (void)opaque;
    for (const char *line = dump(); *line != 0; line = strchr(line, '\n') + 1) {
        if (*line != '#') {
            leat_rows_add(rows, (leat_bytes){0}, (leat_bytes){line, strcspn(line, "\n")});
        }
    }
}

static void prove(void)
{
    const char *params[11] = {"path", ":key"};
    memcpy(params + 2, store.params, sizeof store.params);
    const leat_record bad = {.key = text_of("k"), .value = text_of("no JSON")};
    const leat_outlet_trial proof = {.outlet = leat_outlet_entry(),
                                     .params = params,
                                     .read = read_rows,
                                     .bad = &bad,
                                     .values_only = true};
    char text[1024];
    cr_assert(leat_outlet_prove(&proof, text, sizeof text), "%s", text);
}

Test(folder, holds_what_the_table_says)
{
    run_table();
}

Test(s3, holds_what_the_table_says)
{
    run_table();
}

Test(folder, keeps_the_promises_of_intents)
{
    prove();
}

Test(s3, keeps_the_promises_of_intents)
{
    prove();
}

/* ---- S3 ---- */

Test(s3, takes_a_file_so_large_that_curl_asks_before_it_sends)
{
    enum { SIZE = 1300000 };
    char *value = memory_allocate(SIZE + 1);
    for (uint32_t i = 0, random = 1; i < SIZE; i++, random = random * 1664525 + 1013904223) {
        value[i] = (char)(i == 0 || i == SIZE - 1 ? '"' : '#' + (random >> 16) % 57);
    }
    const char *const compressions[] = {"none", "gzip"};
    for (int i = 0; i < 4; i++) {
        open_sink(PARAMS("compression", compressions[i / 2]));
        make_batch((const struct given[]){{"a", "1"}, {"b", value}, {"c", "2"}, {0}});
        write_batch(STATUS_OK);
    }
    char *expected = memory_format("# " BASE "\n1\n%s\n2\n# " NAME "\n1\n%s\n2\n", value, value);
    cr_assert(strcmp(dump(), expected) == 0);
    free(expected);
    free(value);
}

Test(s3, the_file_of_another_sink_stops_each_try_until_the_path_is_changed)
{
    stops_for_the_file_of_another_sink();
}

Test(s3, stops_the_run_for_a_key_that_it_does_not_know)
{
    open_sink(PARAMS("user", "nobody"));
    make_batch(three);
    write_batch(STATUS_FATAL);
    trial_expect_text(&trial, "HTTP status 403 (check \"user\", \"password\"");
}

/* The mock computes no signatures, so only a real server shows that those above are checked. */
Test(s3, stops_the_run_for_a_wrong_secret)
{
    if (getenv("LEAT_SERVER") == NULL) {
        s3_refuse(0, 403);
    }
    open_sink(PARAMS("password", "not-the-secret"));
    make_batch(three);
    write_batch(STATUS_FATAL);
    trial_expect_text(&trial, "HTTP status 403");
    cr_assert_str_empty(dump());
}

Test(mock, gets_one_put_for_each_file_in_byte_order_of_the_names)
{
    char url[64];
    (void)snprintf(url, sizeof url, "%s/leat/a=b%%20c//", origin);
    open_sink(PARAMS("url", url, "path", "k=:key", "session_token", "token"));
    make_batch((const struct given[]){{"a", "1"}, {"a-b", "2"}, {"a/", "3"}, {"a", "4"}, {0}});
    write_batch(STATUS_OK);
    cr_assert_str_eq(s3_puts(), "/leat/a%3Db%20c/k%3Da%252F/" NAME " application/gzip token 200\n"
                                "/leat/a%3Db%20c/k%3Da-b/" NAME " application/gzip token 200\n"
                                "/leat/a%3Db%20c/k%3Da/" NAME " application/gzip token 200\n");
}

Test(mock, no_status_makes_a_record_fail_and_a_further_try_goes_on_where_one_ended)
{
    static const unsigned statuses[] = {307, 408, 409, 429, 500, 503, 0, 301, 400, 404, 413, 501};
    enum status expected = STATUS_RETRY;
    open_sink(PARAMS("path", ":key"));
    make_batch(three);
    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++) {
        if (statuses[i] == 0) {
            expected = STATUS_FATAL;
            continue;
        }
        s3_refuse(i == 0 ? 1 : 0, statuses[i]);
        write_batch(expected);
        cr_assert(batch.progress == 1 && batch.retry_after_ms == 2000 && rejected.size == 0);
        batch.repeated = true;
    }
    write_batch(STATUS_OK);
    cr_assert_null(strstr(s3_puts(), " 412\n"));
    cr_assert_str_eq(dump(), THREE_FILES);
}

Test(mock, gets_no_further_file_once_half_of_the_timeout_has_passed)
{
    trial.timeout_ms = 600;
    s3_delay(301);
    open_sink(PARAMS("path", ":key"));
    make_batch(three);
    write_batch(STATUS_RETRY);
    cr_assert_leq(batch.progress, 1);
}

Test(mock, parameters_that_cannot_work_are_refused)
{
    trial_expect_refused(&trial, PARAMS("folder", "out"), "give either \"url\"");
    trial_expect_refused(&trial, PARAMS("url", ""), "give either \"url\"");
    trial_expect_refused(&trial, PARAMS("url", "", "folder", "out"), "belongs to \"url\"");
    trial_expect_refused(&trial, PARAMS("url", "s3://shop"), "begins with https://");
    trial_expect_refused(&trial, PARAMS("url", "http://127.0.0.1/leat?a=1"), "has a query");
    trial_expect_refused(&trial, PARAMS("url", "http://a:b@127.0.0.1/leat"), "holds a user");
    trial_expect_refused(&trial, PARAMS("path", "/a"), "\"path\" has a leading \"/\"");
    trial_expect_refused(&trial, PARAMS("path", "a/../:key"), "a segment \".\" or \"..\"");
    trial_expect_refused(&trial, PARAMS("path", "."), "a segment \".\" or \"..\"");
    trial_expect_refused(&trial, PARAMS("path", "a//b"), "an empty segment");
    trial_expect_refused(&trial, PARAMS("path", LONG TEN), "more than 255 bytes");
    trial_expect_refused(&trial, PARAMS("path", LONG "/" LONG "/" LONG "/" LONG), "at most 1,024");
    trial_expect_refused(&trial, PARAMS("path", "%M"), "there are %Y");
}

/* ---- A directory ---- */

static const char *inside(const char *name)
{
    static char path[256];
    (void)snprintf(path, sizeof path, "%s/%s", store.name, name);
    return path;
}

static void touch(const char *name)
{
    cr_assert_eq(close(creat(inside(name), 0600)), 0);
}

Test(folder, syncs_a_file_before_it_appears_and_its_directories_also_if_it_existed)
{
    traced = true;
    char *folder = memory_format("%s", inside("new/out"));
    open_sink(PARAMS("folder", folder, "path", "a/b"));
    cr_assert_str_eq(buffer_text(&calls), "sync .\nsync ./new\n");
    for (int i = 0; i < 2; i++) {
        calls.size = 0;
        make_batch(three);
        write_batch(STATUS_OK);
        cr_assert_str_eq(buffer_text(&calls),
                         "sync ./new/out/a/b/TEMPORARY\nlink\n"
                         "sync ./new/out/a/b\nsync ./new/out/a\nsync ./new/out\n");
    }
    close_sink();
    free(folder);
}

Test(folder, a_full_disk_and_a_lost_temporary_file_are_tried_again_and_leave_nothing)
{
    traced = true;
    open_sink(PARAMS("path", ":key"));
    make_batch(three);
    const int errors[] = {ENOSPC, EDQUOT, EIO, 0};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        sync_error = errors[i];
        loses_temporary = errors[i] == 0;
        write_batch(errors[i] == EIO ? STATUS_FATAL : STATUS_RETRY);
        cr_assert_str_empty(dump());
    }
    write_batch(STATUS_OK);
    cr_assert_str_eq(dump(), THREE_FILES);
}

Test(folder, a_repetition_removes_the_temporary_files_of_its_own_names)
{
    cr_assert_eq(mkdir(inside("c"), 0700), 0);
    touch("c/." NAME ".1");
    touch("c/." NAME ".2");
    touch("c/.other.1");
    open_sink(PARAMS("path", ":key"));
    make_batch(three);
    batch.repeated = true;
    write_batch(STATUS_OK);
    cr_assert_str_eq(dump(), "# a/" NAME "\n3\n# b/" NAME "\n1\n# c/.other.1\n# c/" NAME "\n2\n");
}

Test(folder, a_failed_record_that_stops_the_run_is_found_before_the_first_file)
{
    open_sink(PARAMS("path", ":key"));
    make_batch((const struct given[]){{"a", "1"}, {"b", "{"}, {0}});
    const struct outlet_rejecter stopping = {reject, &trial};
    cr_assert_eq(outlet_write_intent(trial.outlet, &batch, stopping, &trial.error), STATUS_FATAL);
    cr_assert_str_empty(dump());
}

Test(folder, a_file_in_the_place_of_a_directory_stops_the_run)
{
    touch("a");
    trial_expect_refused(&trial, PARAMS("folder", inside("a")), "Not a directory");
    trial_expect_refused(&trial, PARAMS("folder", "s3://shop"), "give a bucket as \"url\"");
    open_sink(PARAMS("path", ":key"));
    make_batch(three);
    write_batch(STATUS_FATAL);
    trial_expect_text(&trial, "Not a directory");
}

Test(folder, more_than_1000_files_in_a_batch_cause_a_warning)
{
    enum { MANY = 1001 };
    leat_record *many = memory_allocate(MANY * sizeof *many);
    for (int i = 0; i < MANY; i++) {
        many[i] = (leat_record){.value = text_of("1"), .topic = "orders", .offset = i};
    }
    open_sink(PARAMS("path", ":offset"));
    make_batch(three);
    batch.records = many;
    for (batch.count = MANY - 1; batch.count <= MANY; batch.count++) {
        batch.progress = MANY - 2; /* That saves the time of the other files. */
        write_batch(STATUS_OK);
        cr_assert_eq(has_warned("many_files"), batch.count == MANY);
    }
    free(many);
}
