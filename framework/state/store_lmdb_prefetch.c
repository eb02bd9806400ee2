/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prefetching: asks the kernel for the leaves that a long scan or a merge will reach next.
 *
 * LMDB reads one page at a time, and a disk serves many reads at once in little more time than one.
 * Neighbouring leaves may lie anywhere in the file, and LMDB does not tell where. So their numbers
 * are taken from the branch pages of the last commit. A wrong number costs only a needless read.
 */
#include "base/lmdb_format.h"
#include "base/try.h"
#include "state/store_lmdb.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

enum { LOWER_BOUND_OFFSET = 12 };

struct leaf_search {
    int file;
    struct bytes from;
    struct lmdb_leaves *found;
};

/* Reads a node of a branch page. False: it lies outside of the page. */
static bool read_node(struct bytes page, size_t index, struct bytes *key, uint64_t *child)
{
    const uint8_t *bytes = page.data;
    uint16_t offset = 0;
    struct disk_node node;
    memcpy(&offset, bytes + PAGE_HEADER + index * sizeof offset, sizeof offset);
    if (offset + sizeof node > page.size) {
        return false;
    }
    memcpy(&node, bytes + offset, sizeof node);
    *key = (struct bytes){bytes + offset + sizeof node, node.key_size};
    *child = node_child(&node);
    return offset + sizeof node + node.key_size <= page.size;
}

/* Returns the number of nodes in a branch page, or 0 if it is none. */
static size_t read_branch(const struct leaf_search *search, uint64_t number, uint8_t *page)
{
    size_t size = search->found->page_size;
    if (pread(search->file, page, size, (off_t)(number * size)) != (ssize_t)size ||
        (page_flags(page) & PAGE_KINDS) != PAGE_BRANCH) {
        return 0;
    }
    uint16_t lower = 0;
    memcpy(&lower, page + LOWER_BOUND_OFFSET, sizeof lower);
    return lower < PAGE_HEADER || lower > size ? 0 : (size_t)(lower - PAGE_HEADER) / sizeof lower;
}

/* Adds the leaves below a page that may hold keys after `from`. Returns whether to go on. */
static bool find_leaves(const struct leaf_search *search, uint64_t number, int depth)
{
    if (depth == 1) {
        search->found->numbers[search->found->count++] = number;
        return search->found->count < PREFETCH_LEAVES;
    }
    AUTO_FREE uint8_t *page = memory_allocate(search->found->page_size);
    size_t count = read_branch(search, number, page);
    uint64_t child = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t previous = child;
        struct bytes first_key;
        if (!read_node((struct bytes){page, search->found->page_size}, i, &first_key, &child)) {
            return false;
        }
        if (i > 0 && bytes_compare(first_key, search->from) > 0 &&
            !find_leaves(search, previous, depth - 1)) {
            return false;
        }
    }
    return count > 0 && find_leaves(search, child, depth - 1);
}

/* Reads the table's entry in the main database, which LMDB changes only at a commit. */
static bool find_tree(const struct lmdb_table *table, MDB_txn *txn, struct disk_database *tree)
{
    MDB_dbi root = 0;
    MDB_val name = {strlen(table->name), table->name};
    MDB_val entry;
    if (mdb_dbi_open(txn, NULL, 0, &root) != 0 || mdb_get(txn, root, &name, &entry) != 0 ||
        entry.mv_size != sizeof *tree) {
        return false;
    }
    memcpy(tree, entry.mv_data, sizeof *tree);
    return tree->depth > 1 && tree->depth <= DEPTH_LIMIT;
}

/* A snapshot gets none, since only one thread of an environment may open a database. */
struct lmdb_leaves lmdb_leaves_from(struct lmdb_table *table, struct bytes from)
{
    struct lmdb_store *store = (struct lmdb_store *)table->base.store;
    struct lmdb_leaves found = {0};
    MDB_txn *txn = NULL;
    if (store->writer != NULL || lmdb_read_begin(store, &txn) != 0) {
        return found;
    }
    struct disk_database tree;
    MDB_stat stat;
    if (find_tree(table, txn, &tree) && mdb_stat(txn, table->dbi, &stat) == 0) {
        found.page_size = stat.ms_psize;
        (void)find_leaves(&(struct leaf_search){store->file, from, &found}, tree.root, tree.depth);
    }
    lmdb_read_end(store);
    return found;
}

/* Whether the thread has waited for a page since the last call for this table. */
static bool had_page_fault(struct lmdb_table *table)
{
    struct rusage usage;
    if (getrusage(RUSAGE_THREAD, &usage) != 0 || usage.ru_majflt == table->page_faults) {
        return false;
    }
    table->page_faults = usage.ru_majflt;
    return true;
}

/* Leaves that follow each other in the file share a request. */
bool lmdb_prefetch(struct lmdb_table *table, struct bytes from)
{
    if (!had_page_fault(table)) {
        return false;
    }
    const struct lmdb_store *store = (struct lmdb_store *)table->base.store;
    const struct lmdb_leaves leaves = lmdb_leaves_from(table, from);
    size_t first = 0;
    for (size_t end = 1; end <= leaves.count; end++) {
        if (end == leaves.count || leaves.numbers[end] != leaves.numbers[end - 1] + 1) {
            (void)posix_fadvise(store->file, (off_t)(leaves.numbers[first] * leaves.page_size),
                                (off_t)((end - first) * leaves.page_size), POSIX_FADV_WILLNEED);
            first = end;
        }
    }
    return true;
}
