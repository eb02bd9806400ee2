/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/files/folder.h"

#include "base/scratch.h"
#include "base/try.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RANDOM_DIGITS = 12 };

/* Tells of `errno`. */
static leat_status fail(leat_context *ctx, const char *action, const char *path)
{
    int number = errno;
    bool full = number == ENOSPC || number == EDQUOT;
    return leat_fail(ctx, full ? LEAT_ERR_RETRY : LEAT_ERR_FATAL, "cannot %s: %s (%s): %s", action,
                     strerror(number), full ? "make room" : "check \"folder\"", path);
}

static char *join(leat_context *ctx, const char *folder, const char *name)
{
    char *path = leat_scratch(ctx, strlen(folder) + strlen(name) + 2);
    (void)stpcpy(stpcpy(stpcpy(path, folder), "/"), name);
    return path;
}

/* ---- Directories ---- */

/* The directory that holds the first `size` bytes of a path. */
static const char *parent_of(leat_context *ctx, const char *path, size_t size)
{
    const char *slash = memrchr(path, '/', size);
    return slash == NULL ? "." : scratch_copy(ctx, path, (size_t)(slash - path) + 1).data;
}

static leat_status sync_directory(leat_context *ctx, const char *path)
{
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) { /* A reader may have taken the file, and removed its directory. */
        return errno == ENOENT ? LEAT_OK : fail(ctx, "open a directory", path);
    }
    leat_status status = fsync(directory) == 0 ? LEAT_OK : fail(ctx, "sync a directory", path);
    (void)close(directory);
    return status;
}

/* Makes each directory of a file's path. Those below the folder are synced with the file. */
static leat_status make_parents(const char *folder, leat_context *ctx, const char *path)
{
    for (const char *end = path; (end = strchr(end + 1, '/')) != NULL;) {
        size_t size = (size_t)(end - path);
        const char *directory = scratch_copy(ctx, path, size).data;
        if (mkdir(directory, 0777) != 0) {
            if (errno != EEXIST) {
                TRY(fail(ctx, "make a directory", directory));
            }
        } else if (size <= strlen(folder)) {
            TRY(sync_directory(ctx, parent_of(ctx, path, size)));
        }
    }
    return LEAT_OK;
}

/* Syncs each directory from the file's up to the folder, also one that existed: the writer that
   made it, or linked the file, may have died before its own sync. */
static leat_status sync_parents(const char *folder, leat_context *ctx, const char *path)
{
    leat_status status = LEAT_OK;
    for (size_t size = strlen(path); status == LEAT_OK && size > strlen(folder);) {
        const char *parent = parent_of(ctx, path, size);
        status = sync_directory(ctx, parent);
        size = strlen(parent) - 1;
    }
    return status;
}

leat_status folder_create(const char *folder, leat_context *ctx)
{
    const char *inside = join(ctx, folder, ".");
    leat_status status = make_parents(folder, ctx, inside);
    return status != LEAT_OK || access(inside, X_OK) == 0 ? status
                                                          : fail(ctx, "enter the folder", folder);
}

/* ---- Temporary files ---- */

/* DIRECTORY/.NAME. for DIRECTORY/NAME, with room for the random digits. */
static char *temporary_prefix(leat_context *ctx, const char *path)
{
    const char *base = strrchr(path, '/') + 1;
    char *prefix = leat_scratch(ctx, strlen(path) + RANDOM_DIGITS + 3);
    (void)stpcpy(stpcpy(stpcpy(mempcpy(prefix, path, (size_t)(base - path)), "."), base), ".");
    return prefix;
}

leat_status folder_sweep(const char *folder, leat_context *ctx, const char *name)
{
    const char *path = join(ctx, folder, name);
    const char *parent = parent_of(ctx, path, strlen(path));
    DIR *directory = opendir(parent);
    if (directory == NULL) {
        return errno == ENOENT ? LEAT_OK : fail(ctx, "list a directory", parent);
    }
    const char *prefix = temporary_prefix(ctx, path) + strlen(parent);
    leat_status status = LEAT_OK;
    for (const struct dirent *entry; status == LEAT_OK && (entry = readdir(directory)) != NULL;) {
        if (strncmp(entry->d_name, prefix, strlen(prefix)) == 0 &&
            unlinkat(dirfd(directory), entry->d_name, 0) != 0 && errno != ENOENT) {
            status = fail(ctx, "remove a temporary file in a directory", parent);
        }
    }
    (void)closedir(directory);
    return status;
}

static leat_status create_temporary(const char *folder, leat_context *ctx, char *prefix, int *file)
{
    uint64_t random = 0;
    if (getentropy(&random, sizeof random) != 0) {
        return fail(ctx, "get a random name", prefix);
    }
    (void)snprintf(prefix + strlen(prefix), RANDOM_DIGITS + 1, "%0*" PRIx64, RANDOM_DIGITS,
                   random >> (64 - 4 * RANDOM_DIGITS));
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    *file = open(prefix, flags, 0666);
    if (*file < 0 && errno == ENOENT) {
        TRY(make_parents(folder, ctx, prefix));
        *file = open(prefix, flags, 0666);
    }
    return *file < 0 ? fail(ctx, "create a file", prefix) : LEAT_OK;
}

/* Closes the file in any case. */
static leat_status fill(int file, leat_context *ctx, const char *path, leat_bytes bytes)
{
    size_t done = 0;
    while (done < bytes.size) {
        ssize_t written = write(file, (const char *)bytes.data + done, bytes.size - done);
        if (written < 0 && errno != EINTR) {
            break;
        }
        done += written > 0 ? (size_t)written : 0;
    }
    bool good = done == bytes.size && fsync(file) == 0;
    leat_status status = good ? LEAT_OK : fail(ctx, "write a file", path);
    return close(file) == 0 || !good ? status : fail(ctx, "write a file", path);
}

/* ---- A file ---- */

/* Unlike rename, link replaces nothing. A repetition may lack records that the log has lost. */
static leat_status publish(leat_context *ctx, const char *temporary, const char *path,
                           bool *existed)
{
    int result = link(temporary, path);
    *existed = result != 0 && errno == EEXIST;
    if (result == 0 || *existed) {
        return LEAT_OK;
    }
    if (errno == ENOENT) {
        return leat_fail(ctx, LEAT_ERR_RETRY, "another writer has removed the temporary file %s",
                         temporary);
    }
    return fail(ctx, "make a hard link", path);
}

leat_status folder_put(const char *folder, leat_context *ctx, const char *name, leat_bytes bytes,
                       bool *existed)
{
    const char *path = join(ctx, folder, name);
    char *temporary = temporary_prefix(ctx, path);
    int file = -1;
    TRY(create_temporary(folder, ctx, temporary, &file));
    leat_status status = fill(file, ctx, temporary, bytes);
    status = status == LEAT_OK ? publish(ctx, temporary, path, existed) : status;
    if (unlink(temporary) != 0 && errno != ENOENT && status == LEAT_OK) {
        return fail(ctx, "remove a temporary file", temporary);
    }
    return status == LEAT_OK ? sync_parents(folder, ctx, path) : status;
}

bool folder_holds(const char *folder, leat_context *ctx, const char *name, leat_bytes bytes)
{
    FILE *file = fopen(join(ctx, folder, name), "rbe");
    if (file == NULL) {
        return false;
    }
    char *found = leat_scratch(ctx, bytes.size + 1);
    size_t size = fread(found, 1, bytes.size + 1, file);
    (void)fclose(file);
    return size == bytes.size && memcmp(found, bytes.data, size) == 0;
}
