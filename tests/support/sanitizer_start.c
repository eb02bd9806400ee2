/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Under ASan the tests start thousands of processes, whose time goes mostly into page faults. This
 * file is linked into them to avoid faults that check nothing.
 */
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

__attribute__((visibility("default"))) const char *__asan_default_options(void);

extern char edata[], end[]; /* The zeroed data lie between these; see end(3). */

/*
 * LMDB allocates 3 MiB for each store that it opens. By default ASan clears the shadow of so large
 * a block by unmapping it, and faults it in again when the block is freed.
 */
const char *__asan_default_options(void)
{
    return "clear_shadow_mmap_threshold=16777216";
}

/* The leak check reads 9 MiB of ASan's own empty tables. One call maps them all. */
__attribute__((constructor)) static void map_zeroed_data(void)
{
    uintptr_t start = (uintptr_t)edata & ~((uintptr_t)sysconf(_SC_PAGESIZE) - 1);
    (void)madvise((void *)start, (uintptr_t)end - start, MADV_POPULATE_READ);
}
