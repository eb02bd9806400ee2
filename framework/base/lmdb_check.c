/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Everything is read with pread and bounds-checked. Usual depth: both meta pages, the tree of
 * databases, some of these whole, of the others the root page, and LMDB's own free list. Deep:
 * every page that can be reached, overflow pages included. No page may be found twice.
 */
#include "base/lmdb_check.h"

#include "base/lmdb_format.h"
#include "base/try.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { META_TRIES = 5 };

static const uint32_t meta_magic = 0xBEEFC0DE;
static const uint32_t meta_version = 1;
static const uint64_t no_page = UINT64_MAX;

struct check {
    const struct lmdb_file *file;
    struct error *error;
    uint32_t page_size;
    uint64_t last_page, file_size;
    uint8_t *found; /* One bit for each page of the file. */
    bool (*whole)(struct bytes name);
    uint64_t stored_size;
};

/* Where in the file a walk is. */
enum level { LEVEL_MAIN, LEVEL_METADATA, LEVEL_TABLE, LEVEL_FREE_LIST, LEVEL_ROOT };

static enum status refuse(const struct check *check, const char *what, uint64_t page)
{
    return error_set(check->error, STATUS_FATAL, ERROR_CORRUPT,
                     "%s %s cannot be trusted: %s (page %llu of %llu)", check->file->kind,
                     check->file->path, what, (unsigned long long)page,
                     (unsigned long long)check->last_page + 1);
}

/* Reads exactly `size` bytes; false if the file ends before, or cannot be read. */
static bool read_exactly(int file, void *data, size_t size, uint64_t offset)
{
    ensure(file >= 0 && size > 0);
    size_t done = 0;
    while (done < size) {
        ssize_t got = pread(file, (uint8_t *)data + done, size - done, (off_t)(offset + done));
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got <= 0) {
            return false;
        }
        done += (size_t)got;
    }
    return true;
}

static bool page_size_sound(uint32_t size)
{
    return size >= PAGE_SIZE_LEAST && size <= PAGE_SIZE_MOST && (size & (size - 1)) == 0;
}

static bool database_sound(const struct disk_database *database, uint64_t last_page)
{
    ensure(last_page >= 1);
    return database->depth <= DEPTH_LIMIT &&
           (database->root == no_page
                ? database->entries == 0
                : database->root >= 2 && database->root <= last_page && database->depth > 0);
}

static bool meta_sound(const uint8_t *page, const struct disk_meta *meta)
{
    return (page_flags(page) & PAGE_META) != 0 && meta->magic == meta_magic &&
           meta->version == meta_version && page_size_sound(meta->databases[0].pad) &&
           meta->last_page >= 1 && meta->last_page < meta->map_size / meta->databases[0].pad &&
           meta->map_size <= (UINT64_MAX >> 2) &&
           database_sound(&meta->databases[0], meta->last_page) &&
           database_sound(&meta->databases[1], meta->last_page);
}

static bool read_meta(int file, uint64_t offset, struct disk_meta *meta)
{
    uint8_t page[PAGE_HEADER + sizeof *meta];
    if (!read_exactly(file, page, sizeof page, offset)) {
        return false;
    }
    memcpy(meta, page + PAGE_HEADER, sizeof *meta);
    return meta_sound(page, meta);
}

static bool read_newest(int file, struct disk_meta *meta)
{
    struct disk_meta second;
    if (!read_meta(file, 0, meta) || !read_meta(file, meta->databases[0].pad, &second) ||
        second.databases[0].pad != meta->databases[0].pad) {
        return false;
    }
    bool second_is_newer = second.transaction > meta->transaction;
    if (second_is_newer) {
        *meta = second;
    }
    /* LMDB finds a transaction's meta page by its parity. With the wrong one, it would read the
       older tree, which is not checked and lacks the last commit. */
    return (meta->transaction % 2 == 1) == second_is_newer;
}

/* Reads the newer of the two. Both must be sound, since LMDB refuses the file otherwise. If one is
 * not, reads again: a writer in another process may have been writing it. */
static bool newest_meta(int file, struct disk_meta *meta)
{
    for (int i = 0; i < META_TRIES; i++) {
        if (read_newest(file, meta)) {
            return true;
        }
    }
    return false;
}

enum status lmdb_check_meta(const struct lmdb_file *file, struct lmdb_facts *facts,
                            struct error *error)
{
    struct stat stat;
    struct disk_meta meta;
    ensure(file->file >= 0 && facts != NULL);
    if (fstat(file->file, &stat) == 0 && S_ISREG(stat.st_mode) && stat.st_size == 0) {
        return STATUS_NOT_FOUND;
    }
    /* The size again: a living writer makes the file longer before a meta page says so. */
    if (!newest_meta(file->file, &meta) || fstat(file->file, &stat) != 0) {
        return error_set(error, STATUS_FATAL, ERROR_CORRUPT,
                         "%s %s cannot be trusted: %s is not an LMDB 0.9 file or is damaged at its "
                         "begin",
                         file->kind, file->path, LMDB_FILE);
    }
    facts->page_size = meta.databases[0].pad;
    facts->claimed_size = (meta.last_page + 1) * facts->page_size;
    facts->file_size = (uint64_t)stat.st_size;
    return STATUS_OK;
}

/* Notes that a tree or the free list has this page. Returns false if no such page exists, or if it
   was found before. A free page may lie beyond the end of the file. */
static bool note_page(struct check *check, uint64_t number)
{
    if (number < 2 || number > check->last_page) {
        return false;
    }
    if (number >= check->file_size / check->page_size) {
        return true;
    }
    uint8_t bit = (uint8_t)(1U << number % CHAR_BIT);
    bool is_new = (check->found[number / CHAR_BIT] & bit) == 0;
    check->found[number / CHAR_BIT] |= bit;
    return is_new;
}

static enum status check_database(struct check *check, const struct disk_database *database,
                                  enum level level);

/* A value that lies in overflow pages of its own. */
static enum status check_overflow(struct check *check, uint64_t number, uint64_t size)
{
    ensure(page_size_sound(check->page_size));
    uint8_t header[PAGE_HEADER];
    if (number < 2 || number > check->last_page ||
        !read_exactly(check->file->file, header, sizeof header, number * check->page_size)) {
        return refuse(check, "a large value lies beyond the end of the file", number);
    }
    uint64_t own;
    uint32_t pages;
    memcpy(&own, header, sizeof own);
    memcpy(&pages, header + 12, sizeof pages);
    uint64_t needed = (PAGE_HEADER + size + check->page_size - 1) / check->page_size;
    if (own != number || (page_flags(header) & PAGE_OVERFLOW) == 0 || pages < needed ||
        number + pages - 1 > check->last_page ||
        (number + pages) * check->page_size > check->file_size) {
        return refuse(check, "a large value is damaged", number);
    }
    for (uint32_t i = 0; i < pages; i++) {
        if (!note_page(check, number + i)) {
            return refuse(check, "a large value is damaged", number);
        }
    }
    return STATUS_OK;
}

/* Checks a value of the free list, which is at `offset` in the file: a count, and then that many
   page numbers in falling order. The next commits write to those pages without any check. */
static enum status check_free_pages(struct check *check, uint64_t offset, uint64_t size,
                                    uint64_t page)
{
    if (size < sizeof(uint64_t)) {
        return refuse(check, "the list of free pages is damaged", page);
    }
    AUTO_FREE uint64_t *numbers = memory_allocate(size);
    bool sound = read_exactly(check->file->file, numbers, size, offset) &&
                 numbers[0] < size / sizeof *numbers;
    for (uint64_t i = 1; sound && i <= numbers[0]; i++) {
        sound = (i == 1 || numbers[i] < numbers[i - 1]) && note_page(check, numbers[i]);
    }
    return sound ? STATUS_OK : refuse(check, "the list of free pages is damaged", page);
}

/* Into a named database. Its value is not aligned. */
static enum status check_named(struct check *check, struct bytes key, const uint8_t *data,
                               uint64_t size, uint64_t page)
{
    ensure(key.size > 0 && data != NULL);
    struct disk_database database;
    if (size != sizeof database) {
        return refuse(check, "a table's entry is damaged", page);
    }
    memcpy(&database, data, sizeof database);
    if (!database_sound(&database, check->last_page)) {
        return refuse(check, "a table's entry is damaged", page);
    }
    bool whole = check->whole == NULL || check->whole(key);
    bool metadata = bytes_equal(key, bytes_of(LMDB_METADATA));
    return check_database(check, &database,
                          !whole     ? LEVEL_ROOT
                          : metadata ? LEVEL_METADATA
                                     : LEVEL_TABLE);
}

static enum status check_leaf_node(struct check *check, const uint8_t *page, size_t offset,
                                   enum level level, uint64_t number)
{
    ensure(offset + NODE_HEADER <= check->page_size);
    struct disk_node node;
    memcpy(&node, page + offset, sizeof node);
    uint64_t size = node_data_size(&node);
    bool big = (node.flags & NODE_BIG) != 0;
    size_t begin = offset + NODE_HEADER + node.key_size;
    if (begin + (big ? sizeof(uint64_t) : size) > check->page_size || node.key_size == 0 ||
        (node.flags & ~(NODE_BIG | NODE_DATABASE)) != 0 ||
        ((node.flags & NODE_DATABASE) != 0) != (level == LEVEL_MAIN)) {
        return refuse(check, "an entry is damaged", number);
    }
    struct bytes key = {page + offset + NODE_HEADER, node.key_size};
    if (big) {
        uint64_t first;
        memcpy(&first, page + begin, sizeof first);
        TRY(check_overflow(check, first, size));
        return level == LEVEL_FREE_LIST
                   ? check_free_pages(check, first * check->page_size + PAGE_HEADER, size, number)
                   : STATUS_OK;
    }
    if (level == LEVEL_FREE_LIST) {
        return check_free_pages(check, number * check->page_size + begin, size, number);
    }
    if (level == LEVEL_MAIN) {
        return check_named(check, key, page + begin, size, number);
    }
    if (level == LEVEL_METADATA && bytes_equal(key, bytes_of(LMDB_SIZE)) &&
        size == sizeof(uint64_t)) {
        check->stored_size = get_u64(page + begin) & ~LMDB_SIZE_HAS_RUNS;
    }
    return STATUS_OK;
}

static enum status check_page(struct check *check, uint64_t number, unsigned depth,
                              enum level level);

static enum status check_branch_node(struct check *check, const uint8_t *page, size_t offset,
                                     unsigned depth, enum level level, uint64_t number)
{
    ensure(depth > 1 && offset + NODE_HEADER <= check->page_size);
    struct disk_node node;
    memcpy(&node, page + offset, sizeof node);
    if (offset + NODE_HEADER + node.key_size > check->page_size) {
        return refuse(check, "a branch is damaged", number);
    }
    return check_page(check, node_child(&node), depth - 1, level);
}

/* The header of a tree page: where it is, what it is, where its entries are. */
static bool page_sound(const struct check *check, const uint8_t *page, uint64_t number,
                       unsigned depth, size_t *count)
{
    ensure(depth >= 1);
    uint64_t own;
    uint16_t lower;
    uint16_t upper;
    memcpy(&own, page, sizeof own);
    memcpy(&lower, page + 12, sizeof lower);
    memcpy(&upper, page + 14, sizeof upper);
    unsigned kind = (unsigned)page_flags(page) & PAGE_KINDS;
    *count = (size_t)(lower - PAGE_HEADER) / sizeof(uint16_t);
    return own == number && kind == (unsigned)(depth > 1 ? PAGE_BRANCH : PAGE_LEAF) &&
           lower >= PAGE_HEADER && lower % 2 == 0 && lower <= upper && upper <= check->page_size &&
           *count >= (depth > 1 ? 2 : 1); /* LMDB reads the first without asking */
}

/* Page `number`, a leaf if depth is 1. */
static enum status check_page(struct check *check, uint64_t number, unsigned depth,
                              enum level level)
{
    ensure(depth >= 1 && depth <= DEPTH_LIMIT);
    if (!note_page(check, number)) {
        return refuse(check, "a page number is wrong", number);
    }
    uint8_t *page = memory_allocate(check->page_size);
    enum status status = STATUS_OK;
    size_t count = 0;
    if (!read_exactly(check->file->file, page, check->page_size, number * check->page_size)) {
        status = refuse(check, "a page lies beyond the end of the file", number);
    } else if (!page_sound(check, page, number, depth, &count)) {
        status = refuse(check, "a page is damaged", number);
    }
    for (size_t i = 0; i < count && status == STATUS_OK && level != LEVEL_ROOT; i++) {
        uint16_t offset;
        memcpy(&offset, page + PAGE_HEADER + i * sizeof offset, sizeof offset);
        if (offset < PAGE_HEADER || (uint32_t)offset + NODE_HEADER > check->page_size) {
            status = refuse(check, "an entry lies outside of its page", number);
        } else if (depth == 1) {
            status = check_leaf_node(check, page, offset, level, number);
        } else {
            status = check_branch_node(check, page, offset, depth, level, number);
        }
    }
    free(page);
    return status;
}

static enum status check_database(struct check *check, const struct disk_database *database,
                                  enum level level)
{
    ensure(database->depth <= DEPTH_LIMIT);
    if (database->root == no_page) {
        return STATUS_OK;
    }
    return check_page(check, database->root, database->depth, level);
}

enum status lmdb_check_tree(const struct lmdb_file *file, bool (*whole)(struct bytes name),
                            struct lmdb_facts *facts, struct error *error)
{
    ensure(file->file >= 0 && facts != NULL);
    struct disk_meta meta;
    struct stat stat;
    struct check check = {.file = file, .error = error, .whole = whole};
    if (!newest_meta(file->file, &meta) || fstat(file->file, &stat) != 0) {
        return refuse(&check, "the meta pages are damaged", 0);
    }
    check.page_size = meta.databases[0].pad;
    check.last_page = meta.last_page;
    check.file_size = (uint64_t)stat.st_size;
    AUTO_FREE uint8_t *found = memory_allocate(check.file_size / check.page_size / CHAR_BIT + 1);
    check.found = found;
    TRY(check_database(&check, &meta.databases[1], LEVEL_MAIN));
    TRY(check_database(&check, &meta.databases[0], LEVEL_FREE_LIST));
    /* The size again, after the pages: a writer that lives makes the file longer, never shorter. */
    if (fstat(file->file, &stat) != 0) {
        return refuse(&check, "its size cannot be read", 0);
    }
    facts->file_size = (uint64_t)stat.st_size;
    facts->claimed_size = (meta.last_page + 1) * check.page_size;
    facts->stored_size = check.stored_size;
    return STATUS_OK;
}
