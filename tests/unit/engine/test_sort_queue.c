/* SPDX-License-Identifier: Apache-2.0 */
#include "task/time/sort_queue.h"

#include <criterion/criterion.h>

static struct sort_key key_at(int64_t time_ms)
{
    struct sort_key key = {0};
    sort_key_of_record(&key, time_ms, (struct sort_source){0, 0}, 0);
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

Test(sort_queue, a_key_stays_followed_across_restarts_until_another_is_released)
{
    const struct sort_key first = key_at(5);
    const struct sort_key second = key_at(6);
    struct sort_queue *queue = sort_queue_create("node");
    pass_item(queue, 5);
    queue = restart(queue);
    cr_assert_not(sort_queue_is_followed(queue, &first));

    sort_queue_follow_last(queue);
    queue = restart(queue);
    pass_item(queue, 5);
    cr_assert(sort_queue_is_followed(queue, &first));
    cr_assert_not(sort_queue_is_followed(queue, &second));

    pass_item(queue, 6);
    queue = restart(queue);
    cr_assert_not(sort_queue_is_followed(queue, &second));
    sort_queue_destroy(queue);
}
