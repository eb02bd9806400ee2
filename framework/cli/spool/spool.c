/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spool/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { WRITE_SIZE = 64 << 10, READ_SIZE = 32 << 10 };

struct spool {
    int file; /* -1 until it is needed */
    uint64_t written;
    struct buffer tail; /* It follows the written bytes. */
};

const char *temporary_directory(void)
{
    const char *directory = getenv("TMPDIR");
    return directory != NULL && *directory != 0 ? directory : "/tmp";
}

static enum status failed(const char *verb, struct error *error)
{
    return error_set(error, STATUS_FATAL, ERROR_IO,
                     "cannot %s a temporary file in %s: %s; TMPDIR names the place", verb,
                     temporary_directory(), strerror(errno));
}

enum status temporary_file_open(int *file, struct error *error)
{
    AUTO_FREE char *path = memory_format("%s/topology-XXXXXX", temporary_directory());
    *file = mkostemp(path, O_CLOEXEC);
    return *file >= 0 && unlink(path) == 0 ? STATUS_OK : failed("make", error);
}

struct spool *spool_create(void)
{
    return memory_copy(&(struct spool){.file = -1}, sizeof(struct spool));
}

void spool_destroy(struct spool *spool)
{
    if (spool == NULL) {
        return;
    }
    if (spool->file >= 0) {
        (void)close(spool->file);
    }
    buffer_finish(&spool->tail);
    free(spool);
}

uint64_t spool_size(const struct spool *spool)
{
    return spool->written + spool->tail.size;
}

void spool_cut(struct spool *spool, uint64_t size)
{
    ensure(size <= spool_size(spool));
    spool->written = size < spool->written ? size : spool->written;
    spool->tail.size = (size_t)(size - spool->written);
}

static enum status write_tail(struct spool *spool, struct error *error)
{
    TRY(spool->file < 0 ? temporary_file_open(&spool->file, error) : STATUS_OK);
    for (size_t at = 0; at < spool->tail.size;) {
        ssize_t count = pwrite(spool->file, spool->tail.data + at, spool->tail.size - at,
                               (off_t)(spool->written + at));
        if (count < 0 && errno != EINTR) {
            return failed("write", error);
        }
        at += count > 0 ? (size_t)count : 0;
    }
    spool->written += spool->tail.size;
    spool->tail.size = 0;
    return STATUS_OK;
}

enum status spool_append(struct spool *spool, struct bytes data, struct error *error)
{
    buffer_append(&spool->tail, data.data, data.size);
    return spool->tail.size < WRITE_SIZE ? STATUS_OK : write_tail(spool, error);
}

enum status spool_read(const struct spool *spool, uint64_t at, void *data, size_t size,
                       struct error *error)
{
    ensure(at + size <= spool_size(spool));
    uint8_t *to = data;
    while (size > 0 && at < spool->written) {
        size_t wanted = size < spool->written - at ? size : (size_t)(spool->written - at);
        ssize_t count = pread(spool->file, to, wanted, (off_t)at);
        if (count == 0 || (count < 0 && errno != EINTR)) {
            errno = count == 0 ? EIO : errno;
            return failed("read", error);
        }
        size_t got = count > 0 ? (size_t)count : 0;
        to += got;
        at += got;
        size -= got;
    }
    if (size > 0) {
        memcpy(to, spool->tail.data + (at - spool->written), size);
    }
    return STATUS_OK;
}

/* ---- Items ---- */

enum status spool_append_item(struct spool *spool, struct bytes item, struct error *error)
{
    ensure(item.size <= UINT32_MAX);
    put_u32(buffer_extend(&spool->tail, sizeof(uint32_t)), (uint32_t)item.size);
    return spool_append(spool, item, error);
}

/* Makes sure that so many unused bytes have been read. */
static enum status fill(struct spool_cursor *cursor, size_t size, struct error *error)
{
    size_t kept = cursor->read.size - cursor->used;
    if (kept >= size) {
        return STATUS_OK;
    }
    if (kept > 0) {
        memmove(cursor->read.data, cursor->read.data + cursor->used, kept);
    }
    cursor->read.size = kept;
    cursor->used = 0;
    size_t wanted = (size > READ_SIZE ? size : READ_SIZE) - kept;
    wanted = wanted < cursor->end - cursor->at ? wanted : (size_t)(cursor->end - cursor->at);
    ensure(kept + wanted >= size);
    TRY(spool_read(cursor->spool, cursor->at, buffer_extend(&cursor->read, wanted), wanted, error));
    cursor->at += wanted;
    return STATUS_OK;
}

enum status spool_cursor_next(struct spool_cursor *cursor, struct bytes *item, struct error *error)
{
    if (cursor->at == cursor->end && cursor->used == cursor->read.size) {
        return STATUS_NOT_FOUND;
    }
    TRY(fill(cursor, sizeof(uint32_t), error));
    size_t size = get_u32(cursor->read.data + cursor->used);
    cursor->used += sizeof(uint32_t);
    TRY(fill(cursor, size, error));
    *item = (struct bytes){cursor->read.data + cursor->used, size};
    cursor->used += size;
    return STATUS_OK;
}

void spool_cursor_finish(struct spool_cursor *cursor)
{
    buffer_finish(&cursor->read);
}
