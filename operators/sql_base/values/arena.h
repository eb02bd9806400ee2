/* SPDX-License-Identifier: Apache-2.0 */
/* An arena: memory that is allocated in pieces and freed as a whole. */
#ifndef LEAT_SQL_ARENA_H
#define LEAT_SQL_ARENA_H

#include <stdbool.h>
#include <stddef.h>

/** It is all zero at first. */
struct sql_arena {
    struct sql_block *blocks;
    size_t used; /* So many bytes of the newest block are taken. */
};

/** Returns memory that is aligned to 8 bytes and not cleared, or NULL if memory is short. */
void *sql_arena_allocate(struct sql_arena *arena, size_t size);
bool sql_arena_holds(const struct sql_arena *arena, const void *data);
/** Frees all pieces, but keeps one small block for the next ones. */
void sql_arena_reset(struct sql_arena *arena);
void sql_arena_finish(struct sql_arena *arena);

#endif
