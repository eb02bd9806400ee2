/* SPDX-License-Identifier: Apache-2.0 */
#include "base/random.h"
#include "state/sorted_load.h"
#include "store_model.h"
#include "tests/unit/support/test_folder.h"

#include <criterion/criterion.h>
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

enum { TABLES = 3 };

static struct error error;
static char *folder;
static struct sorted_load *load;

#define ok(call) cr_assert((call) == STATUS_OK, "%s", error.text)

static void setup(void)
{
    folder = test_folder_make();
}

static void teardown(void)
{
    sorted_load_destroy(load);
    test_folder_remove(folder);
}

TestSuite(sorted_load, .init = setup, .fini = teardown);

static size_t files_in(const char *path)
{
    size_t count = 0;
    DIR *open = opendir(path);
    cr_assert(open != NULL);
    for (struct dirent *entry; (entry = readdir(open)) != NULL;) {
        count += entry->d_name[0] != '.' ? 1 : 0;
    }
    (void)closedir(open);
    return count;
}

/* A key that is often a prefix of another one, or the same. */
static struct bytes random_key(struct random *random, char *memory, size_t size)
{
    static const char *const begins[] = {"", "customer/", "customer/0000"};
    (void)snprintf(memory, size, "%s%c%llu", begins[random_below(random, 3)],
                   (char)random_below(random, 256),
                   (unsigned long long)random_below(random, random_below(random, 2) ? 9 : 900));
    return (struct bytes){memory, 1 + random_below(random, strlen(memory) + 1)};
}

static void compare_with(const struct store_model *models)
{
    struct bytes key;
    struct bytes value;
    uint32_t found;
    for (int i = 0; i < 100; i++) {
        enum status status = sorted_load_next(load, &found, &key, &value, &error);
        cr_assert(status == STATUS_OK || status == STATUS_NOT_FOUND);
    }
    sorted_load_back(load);
    for (uint32_t table = 0; table < TABLES; table++) {
        bool again = false;
        for (size_t i = 0; i < models[table].count; i++) {
            const struct model_entry *entry = models[table].items[i];
            ok(sorted_load_next(load, &found, &key, &value, &error));
            cr_assert_eq(found, table);
            cr_assert(bytes_equal(key, entry->key));
            cr_assert(bytes_equal(value, entry->value));
            if (i == 20 && !again) {
                sorted_load_mark(load);
            } else if (i == 40 && !again) {
                sorted_load_back(load);
                again = true;
                i = 20;
            }
        }
    }
    cr_assert_eq(sorted_load_next(load, &found, &key, &value, &error), STATUS_NOT_FOUND);
    cr_assert_eq(sorted_load_next(load, &found, &key, &value, &error), STATUS_NOT_FOUND);
}

Test(sorted_load, gives_what_a_map_holds)
{
    struct random random;
    for (uint64_t seed = 0; seed < 200; seed++) {
        random_init(&random, seed);
        struct store_model models[TABLES] = {0};
        size_t memory = 1 + random_below(&random, random_below(&random, 2) ? 300 : 100000);
        load = sorted_load_create(folder, memory);
        uint64_t only = random_below(&random, 2) ? TABLES : 1;
        for (uint64_t left = random_below(&random, 3000); left > 0; left--) {
            char text[64];
            char value[200];
            struct bytes key = random_key(&random, text, sizeof text);
            uint32_t table = (uint32_t)random_below(&random, only);
            memset(value, (int)left, sizeof value);
            struct bytes data = {value, random_below(&random, sizeof value)};
            if (random_below(&random, 3) == 0) {
                data = (struct bytes){0};
                model_remove(&models[table], key);
            } else {
                model_put(&models[table], key, data);
            }
            ok(sorted_load_add(load, table, key, data, &error));
        }
        cr_assert_eq(files_in(folder), 0, "a death would leave a file behind");
        compare_with(models);
        for (int i = 0; i < TABLES; i++) {
            model_finish(&models[i]);
        }
        sorted_load_destroy(load);
        load = NULL;
    }
}

Test(sorted_load, a_change_may_be_larger_than_the_memory)
{
    static char large[3 << 20];
    struct store_model models[TABLES] = {0};
    load = sorted_load_create(folder, 1000);
    for (int i = 0; i < 5; i++) {
        struct bytes value = {large, sizeof large - (size_t)i};
        memset(large, 'a' + i, sizeof large);
        ok(sorted_load_add(load, 1, bytes_of(i % 2 ? "odd" : "even"), value, &error));
        model_put(&models[1], bytes_of(i % 2 ? "odd" : "even"), value);
    }
    compare_with(models);
    model_finish(&models[1]);
}

Test(sorted_load, takes_over_the_file_of_a_load_that_died_early)
{
    struct store_model models[TABLES] = {0};
    char *path = memory_format("%s/sorting", folder);
    FILE *file = fopen(path, "w");
    cr_assert(file != NULL && fputs("old", file) >= 0 && fclose(file) == 0);
    free(path);
    load = sorted_load_create(folder, 1000);
    ok(sorted_load_add(load, 0, bytes_of("key"), bytes_of("value"), &error));
    model_put(&models[0], bytes_of("key"), bytes_of("value"));
    compare_with(models);
    cr_assert_eq(files_in(folder), 0);
    model_finish(&models[0]);
}

Test(sorted_load, a_full_disk_is_named)
{
    struct rlimit limit = {100000, 100000};
    (void)signal(SIGXFSZ, SIG_IGN);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    load = sorted_load_create(folder, 30000);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < 100000 && status == STATUS_OK; i++) {
        status = sorted_load_add(load, 0, (struct bytes){&i, sizeof i}, bytes_of("value"), &error);
    }
    cr_assert_eq(status, STATUS_FATAL);
    cr_assert_eq(error.code, ERROR_DISK_FULL);
    cr_assert(strstr(error.text, folder) != NULL && strstr(error.text, "free some space") != NULL);
}

Test(sorted_load, a_folder_that_is_gone_is_named)
{
    load = sorted_load_create("/nonexistent/folder", 1);
    ok(sorted_load_add(load, 0, bytes_of("a"), bytes_of("b"), &error));
    cr_assert_eq(sorted_load_add(load, 0, bytes_of("b"), bytes_of("c"), &error), STATUS_FATAL);
    cr_assert(strstr(error.text, "/nonexistent/folder/sorting") != NULL);
}

Test(sorted_load, views_outlive_the_pages_that_are_dropped)
{
    enum { COUNT = 4000 };
    static char filler[1 << 19];
    static struct bytes values[COUNT];
    load = sorted_load_create(folder, 3 << 20);
    sorted_load_avoid_cache(load);
    for (uint32_t i = 0; i < COUNT; i++) {
        uint8_t key[4];
        uint32_t number = i * 7 % COUNT;
        struct bytes value = {filler, number % 1000 == 0 ? sizeof filler : number};
        put_u32(key, number);
        memset(filler, (int)number, value.size);
        ok(sorted_load_add(load, 0, (struct bytes){key, sizeof key}, value, &error));
    }
    uint32_t table = 0;
    struct bytes key;
    for (uint32_t number = 0; number < COUNT; number++) {
        ok(sorted_load_next(load, &table, &key, &values[number], &error));
        cr_assert_eq(get_u32(key.data), number);
    }
    cr_assert_eq(sorted_load_next(load, &table, &key, &key, &error), STATUS_NOT_FOUND);
    for (uint32_t number = 0; number < COUNT; number++) {
        struct bytes value = {filler, number % 1000 == 0 ? sizeof filler : number};
        memset(filler, (int)number, value.size);
        cr_assert(bytes_equal(values[number], value));
    }
}
