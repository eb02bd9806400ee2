/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/sort_queue.h"

#include <criterion/criterion.h>

static struct sort_key key_at(int64_t time_ms)
{
    struct sort_key key = {0};
    sort_key_of_record(&key, time_ms, (struct sort_source){0, 0}, 0, 0);
    return key;
}

static void pass_item(struct sort_queue *queue, int64_t time_ms)
{
    struct arena arena = {0};
    const struct sort_item item = {.key = key_at(time_ms)};
    sort_queue_add(queue, sort_item_encode(&item, &arena));
    sort_queue_pop(queue);
    arena_finish(&arena);
}

static enum status load(void *queue, struct bytes key, struct bytes value, struct error *error)
{
    (void)error;
    cr_assert(sort_queue_load(queue, key, value));
    return STATUS_OK;
}

static struct sort_queue *restart(struct sort_queue *queue)
{
    struct error error = {0};
    struct sort_queue *loaded = sort_queue_create("node");
    cr_assert_eq(sort_queue_save(queue, (struct sort_writer){load, loaded}, &error), STATUS_OK);
    sort_queue_destroy(queue);
    return loaded;
}

Test(sort_queue, the_last_released_key_outlasts_a_restart)
{
    const struct sort_key before = key_at(4);
    const struct sort_key same = key_at(5);
    struct sort_queue *queue = sort_queue_create("node");
    pass_item(queue, 5);
    queue = restart(queue);
    cr_assert(sort_queue_has_passed(queue, &before));
    cr_assert_not(sort_queue_has_passed(queue, &same));
    sort_queue_destroy(queue);
}

Test(sort_key, keys_of_one_time_sort_as_their_records_and_timers_run)
{
    const struct sort_timer timers[] = {
        {.due_ms = 10, .rank = 1, .id = 1, .key = {"y", 1}},
        {.due_ms = 10, .rank = 1, .id = 1, .key = {"z", 1}},
        {.due_ms = 10, .rank = 1, .id = 256, .key = {"b", 1}},
        {.due_ms = 10, .rank = 1, .is_tick = true},
        {.due_ms = 10, .rank = 2, .key = {"a", 1}},
    };
    const struct bytes timer_of_0_3_0 = {"\0\0\0\0\0\0\0\11\1z", 10};
    struct sort_key keys[9] = {{.time_ms = -1}, key_at(9), [8] = key_at(10)};
    sort_key_decode(&keys[2], timer_of_0_3_0, 0);
    for (size_t i = 0; i < 5; i++) {
        sort_key_of_timer(&keys[3 + i], &timers[i]);
    }
    for (size_t i = 0; i < 9; i++) {
        for (size_t j = 0; j < 9; j++) {
            cr_expect_eq(sort_key_is_before(&keys[i], &keys[j]), i < j, "%zu and %zu", i, j);
        }
    }
}
