/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A library for LD_PRELOAD that counts what a process writes to the files in the directory
 * BENCH_WRITES_UNDER. It keeps `struct counts` in the existing file BENCH_WRITES_FILE, where
 * another process can read them at any time. /proc/PID/io would include sockets and the embedded
 * broker.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

static struct counts {
    _Atomic int64_t bytes, writes, syncs;
} * counts;
static const char *directory;

__attribute__((constructor)) static void map_counts(void)
{
    const char *path = getenv("BENCH_WRITES_FILE");
    directory = getenv("BENCH_WRITES_UNDER");
    int file = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
    void *map = mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (directory == NULL || map == MAP_FAILED) {
        (void)fputs("count_writes: set BENCH_WRITES_FILE and BENCH_WRITES_UNDER\n", stderr);
        _exit(2);
    }
    counts = map;
    (void)close(file);
}

static bool is_counted(int file)
{
    char link[32];
    char path[PATH_MAX];
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return counts != NULL && readlink(link, path, sizeof path) > (ssize_t)strlen(directory) &&
           memcmp(path, directory, strlen(directory)) == 0;
}

static ssize_t count_write(int file, long written)
{
    if (written > 0 && is_counted(file)) {
        counts->bytes += written;
        counts->writes += 1;
    }
    return written;
}

static int count_sync(int file, long result)
{
    if (result == 0 && is_counted(file)) {
        counts->syncs += 1;
    }
    return (int)result;
}

/* The parameters have the names that the C library gives them. */

EXPORTED ssize_t write(int fd, const void *buf, size_t n)
{
    return count_write(fd, syscall(SYS_write, fd, buf, n));
}

EXPORTED ssize_t writev(int fd, const struct iovec *iovec, int count)
{
    return count_write(fd, syscall(SYS_writev, fd, iovec, count));
}

EXPORTED ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
    return count_write(fd, syscall(SYS_pwrite64, fd, buf, n, offset));
}

EXPORTED ssize_t pwrite64(int fd, const void *buf, size_t n, off64_t offset)
{
    return count_write(fd, syscall(SYS_pwrite64, fd, buf, n, offset));
}

EXPORTED ssize_t pwritev(int fd, const struct iovec *iovec, int count, off_t offset)
{
    return count_write(fd, syscall(SYS_pwritev, fd, iovec, count, offset, 0L));
}

EXPORTED int fsync(int fd)
{
    return count_sync(fd, syscall(SYS_fsync, fd));
}

EXPORTED int fdatasync(int fildes)
{
    return count_sync(fildes, syscall(SYS_fdatasync, fildes));
}
