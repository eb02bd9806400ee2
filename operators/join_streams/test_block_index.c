/* SPDX-License-Identifier: Apache-2.0 */
#include "index.h"

#include "test_joined.h"

enum { HASHES = 50, ENTRIES_LIMIT = 20000, ENTRY_SIZE = 16 };

/* What the index must hold, in the order of arrival. */
struct model {
    struct {
        uint32_t hash;
        struct index_place place;
    } entries[ENTRIES_LIMIT];
    size_t count;
};

static uint32_t hash_at(int number)
{
    return (uint32_t)number * UINT32_C(2654435761);
}

static void expect_hash(const struct index *index, const struct model *model, uint32_t hash)
{
    uint32_t cursor = 0;
    struct index_place place;
    bool same = true;
    for (size_t i = model->count; same && i-- > 0;) {
        same = model->entries[i].hash != hash || (index_next(index, hash, &cursor, &place) &&
                                                  place.block == model->entries[i].place.block &&
                                                  place.offset == model->entries[i].place.offset);
    }
    cr_assert(same && !index_next(index, hash, &cursor, &place));
}

static void add_block(struct index *index, struct model *model, uint64_t *seed)
{
    uint64_t block = index_next_block(index);
    for (uint32_t offset = 1 + (uint32_t)random_number(seed, 100); offset-- > 0; model->count++) {
        model->entries[model->count].hash = hash_at(random_number(seed, HASHES));
        model->entries[model->count].place = (struct index_place){block, offset};
        cr_assert(index_add(index, model->entries[model->count].hash,
                            model->entries[model->count].place));
    }
}

static void remove_block(struct index *index, struct model *model, uint64_t block)
{
    size_t kept = 0;
    index_remove_block(index, block);
    for (size_t i = 0; i < model->count; i++) {
        if (model->entries[i].place.block != block) {
            model->entries[kept++] = model->entries[i];
        }
    }
    model->count = kept;
}

Test(block_index, equals_a_list_while_it_grows_shrinks_and_is_undone)
{
    static struct model model, settled;
    size_t total = 0, most = 0;
    struct index index = {.task_total = &total};
    uint64_t seed = 1;
    for (int step = 0; step < 400; step++) {
        for (int changes = 1 + random_number(&seed, 3); changes > 0; changes--) {
            if (model.count == 0 || random_number(&seed, 5) < (step % 200 < 80 ? 4 : 1)) {
                add_block(&index, &model, &seed);
            } else {
                remove_block(&index, &model,
                             model.entries[random_number(&seed, (int)model.count)].place.block);
            }
        }
        expect_hash(&index, &model, hash_at(step % HASHES));
        bool keep = random_number(&seed, 4) > 0;
        index_settle(&index, keep);
        *(keep ? &settled : &model) = keep ? model : settled;
        expect_hash(&index, &model, hash_at(random_number(&seed, HASHES)));
        cr_assert_eq(total, model.count);
        cr_assert_eq(index_next_block(&index),
                     total == 0 ? 0 : model.entries[total - 1].place.block + 1);
        size_t size = index.capacity * (size_t)ENTRY_SIZE + index.head_count * sizeof(uint32_t);
        cr_assert(size <= 32 * total || size <= 5120, "%zu bytes for %zu", size, total);
        most = total > most ? total : most;
    }
    cr_assert_gt(most, 2000);
    index_free(&index);
    cr_assert_eq(total, 0);
}
