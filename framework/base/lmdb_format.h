/* SPDX-License-Identifier: Apache-2.0 */
/* The pages of an LMDB file, in data version 1 and the machine's own byte order. */
#ifndef LEAT_BASE_LMDB_FORMAT_H
#define LEAT_BASE_LMDB_FORMAT_H

#include <stdint.h>
#include <string.h>

enum {
    PAGE_HEADER = 16,
    NODE_HEADER = 8,
    PAGE_BRANCH = 0x01,
    PAGE_LEAF = 0x02,
    PAGE_OVERFLOW = 0x04,
    PAGE_META = 0x08,
    PAGE_KINDS = PAGE_BRANCH | PAGE_LEAF | PAGE_OVERFLOW | PAGE_META | 0x60,
    NODE_BIG = 0x01,
    NODE_DATABASE = 0x02,
    DEPTH_LIMIT = 32, /* LMDB's CURSOR_STACK */
    PAGE_SIZE_LEAST = 256,
    PAGE_SIZE_MOST = 65536
};

struct disk_database {
    uint32_t pad; /* page size, in the first database of a meta page */
    uint16_t flags, depth;
    uint64_t branch_pages, leaf_pages, overflow_pages, entries, root;
};
struct disk_meta {
    uint32_t magic, version;
    uint64_t address, map_size;
    struct disk_database databases[2]; /* free list, main */
    uint64_t last_page, transaction;
};
struct disk_node {
    uint16_t low, high, flags, key_size;
};
_Static_assert(sizeof(struct disk_database) == 48, "LMDB's MDB_db");
_Static_assert(sizeof(struct disk_meta) == 136, "LMDB's MDB_meta");
_Static_assert(sizeof(size_t) == 8, "the file format of 64-bit machines");

static inline uint16_t page_flags(const uint8_t *page)
{
    uint16_t flags;
    memcpy(&flags, page + 10, sizeof flags);
    return flags;
}

static inline uint64_t node_data_size(const struct disk_node *node)
{
    return (uint64_t)node->low | (uint64_t)node->high << 16;
}

/** The page to which a node of a branch leads. */
static inline uint64_t node_child(const struct disk_node *node)
{
    return node_data_size(node) | (uint64_t)node->flags << 32;
}

#endif
