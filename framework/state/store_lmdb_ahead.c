/* SPDX-License-Identifier: Apache-2.0 */
/* Read-ahead: a store is mapped with MDB_NORDAHEAD, so each page that is not in the cache costs a
 * read of its own. Before a long replay it is quicker to read the whole file in order. */
#include "state/store_lmdb.h"

#include "base/bounds.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PAGES_PER_WRITE = 16, /* One read at a random place takes as long as so many reads in order. */
    REQUEST_SIZE = 128 << 10, /* Linux cuts a request to the device's read-ahead, often this. */
    PART_SIZE = 8 << 20
};

/* The number after `label` at the begin of a line of the file, or `otherwise`. */
static int64_t number_in(const char *path, const char *label, int64_t otherwise)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return otherwise;
    }
    char line[128];
    int64_t found = otherwise;
    while (fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, label, strlen(label)) == 0) {
            char *end = NULL;
            int64_t number = strtoll(line + strlen(label), &end, 10);
            found = end == line + strlen(label) ? otherwise : number;
            break;
        }
    }
    (void)fclose(file);
    return found;
}

/* In a container the cache counts towards its limit, which the machine's figure ignores. */
static int64_t free_memory_size(void)
{
    int64_t limit = number_in("/sys/fs/cgroup/memory.max", "", INT64_MAX);
    return smaller(number_in("/proc/meminfo", "MemAvailable:", 0) * 1024,
                   limit - number_in("/sys/fs/cgroup/memory.stat", "anon ", 0));
}

int64_t lmdb_read_ahead(struct store *store, int64_t writes, size_t stores, int64_t from)
{
    const struct lmdb_store *lmdb = (const struct lmdb_store *)store;
    MDB_envinfo info;
    MDB_stat stat;
    ensure(mdb_env_info(lmdb->env, &info) == 0 && mdb_env_stat(lmdb->env, &stat) == 0);
    int64_t pages = (int64_t)info.me_last_pgno + 1, size = pages * stat.ms_psize;
    if (from >= size || (from == 0 && (writes <= pages / PAGES_PER_WRITE ||
                                       size > free_memory_size() / 2 / (int64_t)stores))) {
        return STORE_READ_AHEAD_DONE;
    }
    for (int64_t end = smaller(from + PART_SIZE, size); from < end; from += REQUEST_SIZE) {
        (void)posix_fadvise(lmdb->file, from, REQUEST_SIZE, POSIX_FADV_WILLNEED);
    }
    return from;
}
