/* SPDX-License-Identifier: Apache-2.0 */
#include "arena.h"

#include <stdint.h>
#include <stdlib.h>

enum { BLOCK_SIZE = 4000, ALIGNMENT = 8 };

struct sql_block {
    struct sql_block *older;
    size_t size;
    char data[];
};

void *sql_arena_allocate(struct sql_arena *arena, size_t size)
{
    size = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if (arena->blocks == NULL || size > arena->blocks->size - arena->used) {
        size_t block_size = size > BLOCK_SIZE ? size : BLOCK_SIZE;
        struct sql_block *block = malloc(sizeof *block + block_size);
        if (block == NULL) {
            return NULL;
        }
        block->older = arena->blocks;
        block->size = block_size;
        *arena = (struct sql_arena){block};
    }
    arena->used += size;
    return arena->blocks->data + arena->used - size;
}

bool sql_arena_holds(const struct sql_arena *arena, const void *data)
{
    const struct sql_block *block = arena->blocks;
    while (block != NULL && (uintptr_t)data - (uintptr_t)block->data >= block->size) {
        block = block->older;
    }
    return block != NULL;
}

void sql_arena_reset(struct sql_arena *arena)
{
    struct sql_block *block = arena->blocks;
    while (block != NULL && (block->older != NULL || block->size > BLOCK_SIZE)) {
        struct sql_block *older = block->older;
        free(block);
        block = older;
    }
    *arena = (struct sql_arena){block};
}

void sql_arena_finish(struct sql_arena *arena)
{
    sql_arena_reset(arena);
    free(arena->blocks);
    arena->blocks = NULL;
}
