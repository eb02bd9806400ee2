/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The program's calloc, which lets the kernel clear large blocks.
 *
 * LMDB asks for a cleared list of 2 MiB for each store, and uses a few KiB of it. If the C library
 * takes such a block from memory that was in use, it writes the zeros itself, so that all of it
 * becomes resident: 96 MiB for 48 stores. Pages that were given back to the kernel read as zeros
 * too, and take no memory until they are written.
 */
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { LARGE_SIZE = 1 << 20 };

static void clear_large(char *block, size_t size)
{
    size_t page_size = (size_t)sysconf(_SC_PAGESIZE);
    size_t head = -(uintptr_t)block % page_size;
    size_t middle = (size - head) / page_size * page_size;
    if (madvise(block + head, middle, MADV_DONTNEED) != 0) { /* Locked memory refuses it. */
        middle = 0;
    }
    memset(block, 0, head);
    memset(block + head + middle, 0, size - head - middle);
}

__attribute__((visibility("default"))) void *calloc(size_t nmemb, size_t size)
{
    size_t total = 0;
    if (__builtin_mul_overflow(nmemb, size, &total)) {
        errno = ENOMEM;
        return NULL;
    }
    char *block = malloc(total);
    if (block != NULL && total >= LARGE_SIZE) {
        clear_large(block, total);
    } else if (block != NULL) {
        memset(block, 0, total);
    }
    return block;
}
