/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Making, locking and marking a folder. Moving its content aside is in directory_aside.c.
 */
#include "state/directory.h"

#include "base/bytes.h"
#include "base/file_system.h"
#include "base/try.h"
#include "state/directory_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MARKER_LIMIT = 128, HOLDER_SIZE = 64 };

static const char marker_pending[] = "boot.new";

enum status directory_failed(struct error *error, int code, const char *what, const char *path)
{
    ensure(code != 0);
    switch (code) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return error_set(error, STATUS_FATAL, ERROR_DISK_FULL,
                         "%s %s: %s; free some space on its file system", what, path,
                         strerror(code));
    case EACCES:
    case EPERM:
    case EROFS:
    case ELOOP:
        return error_set(error, STATUS_FATAL, ERROR_DENIED,
                         "%s %s: %s; it must be writable by this user and no symbolic link", what,
                         path, strerror(code));
    case EMFILE:
    case ENFILE:
        return error_set(error, STATUS_FATAL, ERROR_LIMIT, "%s %s: %s; raise ulimit -n", what, path,
                         strerror(code));
    default:
        return error_set(error, STATUS_FATAL, ERROR_IO, "%s %s: %s", what, path, strerror(code));
    }
}

/* mkdir with mode 0700 whatever the umask; an existing folder is left as it is. */
static enum status make_one(const char *path, struct error *error)
{
    ensure(path[0] != '\0');
    if (mkdir(path, 0700) == 0) {
        if (chmod(path, 0700) != 0) {
            return directory_failed(error, errno, "making folder", path);
        }
        return STATUS_OK;
    }
    int code = errno;
    struct stat found;
    if (code == EEXIST || code == EISDIR || code == EROFS) {
        if (stat(path, &found) != 0) {
            return directory_failed(error, code == EROFS ? code : errno, "making folder", path);
        }
        if (S_ISDIR(found.st_mode)) {
            return STATUS_OK;
        }
        code = ENOTDIR;
    }
    return directory_failed(error, code, "making folder", path);
}

enum status directory_make(const char *path, struct error *error)
{
    ensure(path != NULL && path[0] != '\0');
    if (strlen(path) >= PATH_MAX) {
        return directory_failed(error, ENAMETOOLONG, "making folder", path);
    }
    char *partial = memory_text(path);
    enum status status = STATUS_OK;
    for (char *at = partial + 1; status == STATUS_OK; at++) {
        if (*at == '/' && at[-1] != '/') {
            *at = '\0';
            status = make_one(partial, error);
            *at = '/';
        } else if (*at == '\0') {
            status = make_one(partial, error);
            break;
        }
    }
    free(partial);
    return status;
}

/* Identifies the pid namespace of this process; 0 if there is no /proc. */
static unsigned long long pid_namespace(void)
{
    struct stat facts;
    return stat("/proc/self/ns/pid", &facts) == 0 ? facts.st_ino : 0;
}

/* Returns the pid in the lock file if that process lives, and else 0, since a dead holder leaves
   its pid there. The pid of another namespace means nothing here, and may even be that of this
   process. */
static pid_t read_holder(int lock)
{
    static const char mark[] = "\nnamespace ";
    ensure(lock >= 0);
    char text[HOLDER_SIZE] = {0};
    if (pread(lock, text, sizeof text - 1, 0) <= 0) {
        return 0;
    }
    char *end = NULL;
    long pid = strtol(text, &end, 10);
    if (end == text || pid <= 0 || pid > INT_MAX || (kill((pid_t)pid, 0) != 0 && errno == ESRCH)) {
        return 0;
    }
    bool foreign = strncmp(end, mark, strlen(mark)) == 0 &&
                   strtoull(end + strlen(mark), NULL, 10) != pid_namespace();
    return foreign ? 0 : (pid_t)pid;
}

static enum status write_holder(int lock, const char *path, struct error *error)
{
    char text[HOLDER_SIZE];
    int size =
        snprintf(text, sizeof text, "%ld\nnamespace %llu\n", (long)getpid(), pid_namespace());
    ensure(size > 0 && (size_t)size < sizeof text);
    if (ftruncate(lock, 0) != 0) {
        return directory_failed(error, errno, "writing the lock of", path);
    }
    ssize_t written = pwrite(lock, text, (size_t)size, 0);
    if (written != size) {
        return directory_failed(error, written < 0 ? errno : ENOSPC, "writing the lock of", path);
    }
    return STATUS_OK;
}

/* Opens and locks the file `lock`; RETRY/LOCKED when held. The file may be deleted between open and
 * flock. Then the folder has another one or none, and we go again. */
static enum status take_lock(struct directory *directory, pid_t *holder, struct error *error)
{
    ensure(directory->folder >= 0 && directory->lock < 0);
    for (;;) {
        int lock = openat(directory->folder, DIRECTORY_LOCK,
                          O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
        if (lock < 0) {
            return directory_failed(error, errno, "opening the lock of", directory->path);
        }
        struct stat opened;
        struct stat named;
        if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
            int code = errno;
            pid_t pid = code == EWOULDBLOCK ? read_holder(lock) : 0;
            (void)close(lock);
            if (code != EWOULDBLOCK) {
                return directory_failed(error, code, "locking", directory->path);
            }
            if (holder != NULL) {
                *holder = pid;
            }
            if (pid == 0) {
                return error_set(error, STATUS_RETRY, ERROR_LOCKED,
                                 "%s is locked by another process, perhaps in another container; "
                                 "two instances may not share it",
                                 directory->path);
            }
            return error_set(error, STATUS_RETRY, ERROR_LOCKED,
                             "%s is locked by %s %ld; two instances may not share it",
                             directory->path, pid == getpid() ? "this process" : "process",
                             (long)pid);
        }
        if (fstat(lock, &opened) == 0 && S_ISREG(opened.st_mode) &&
            fstatat(directory->folder, DIRECTORY_LOCK, &named, AT_SYMLINK_NOFOLLOW) == 0 &&
            opened.st_ino == named.st_ino && opened.st_dev == named.st_dev) {
            directory->lock = lock;
            (void)fchmod(lock, 0600);
            return write_holder(lock, directory->path, error);
        }
        (void)close(lock);
        if (!S_ISREG(opened.st_mode)) {
            return directory_failed(error, ELOOP, "opening the lock of", directory->path);
        }
    }
}

static enum status make_and_lock(const char *path, struct directory **directory, pid_t *holder,
                                 struct error *error)
{
    TRY(directory_make(path, error));
    struct directory *made = memory_allocate(sizeof *made);
    made->path = memory_text(path);
    made->lock = -1;
    made->folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status status = STATUS_OK;
    if (made->folder < 0) {
        status = directory_failed(error, errno, "opening folder", path);
    }
    if (status == STATUS_OK) {
        status = file_system_check(path, "state.directory", true, error);
    }
    if (status == STATUS_OK) {
        status = take_lock(made, holder, error);
    }
    if (status != STATUS_OK) {
        directory_unlock(made);
        return status;
    }
    *directory = made;
    return STATUS_OK;
}

/* directory_remove may take the folder away between two steps. The second attempt makes it anew. */
enum status directory_lock(const char *path, struct directory **directory, pid_t *holder,
                           struct error *error)
{
    if (holder != NULL) {
        *holder = 0;
    }
    enum status status = make_and_lock(path, directory, holder, error);
    return status == STATUS_FATAL ? make_and_lock(path, directory, holder, error) : status;
}

char *directory_describe_holder(pid_t holder)
{
    return holder == 0 ? memory_text("another process")
                       : memory_format("process %ld", (long)holder);
}

void directory_unlock(struct directory *directory)
{
    if (directory == NULL) {
        return;
    }
    if (directory->lock >= 0) {
        /* A pid left in the file would name a wrong holder. */
        (void)!ftruncate(directory->lock, 0);
        (void)flock(directory->lock, LOCK_UN); /* A plugin's forked child has the file open too. */
        (void)close(directory->lock);
    }
    if (directory->folder >= 0) {
        (void)close(directory->folder);
    }
    free(directory->path);
    free(directory);
}

bool directory_is_locked(const char *path)
{
    char *name = memory_format("%s/%s", path, DIRECTORY_LOCK);
    int lock = open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    int code = errno;
    free(name);
    if (lock < 0) {
        return code != ENOENT;
    }
    bool locked = flock(lock, LOCK_SH | LOCK_NB) != 0;
    (void)close(lock);
    return locked;
}

bool directory_is_abandoned(const char *path)
{
    char *name = memory_format("%s/%s", path, DIRECTORY_LOCK);
    struct stat lock;
    bool names_holder = lstat(name, &lock) == 0 && lock.st_size > 0;
    free(name);
    return names_holder && !directory_is_locked(path);
}

const char *directory_path(const struct directory *directory)
{
    return directory->path;
}

/* Reads the one line of a small file, without the newline. Returns false if the file is missing or
   empty. */
static bool read_line(int folder, const char *name, char line[MARKER_LIMIT])
{
    ensure(strchr(name, '\n') == NULL);
    int file = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (file < 0) {
        return false;
    }
    ssize_t size = read(file, line, MARKER_LIMIT - 1);
    (void)close(file);
    if (size < 0) {
        return false;
    }
    line[size] = '\0';
    line[strcspn(line, "\n")] = '\0';
    return line[0] != '\0';
}

static bool read_boot(char line[MARKER_LIMIT])
{
    return read_line(AT_FDCWD, "/proc/sys/kernel/random/boot_id", line);
}

bool directory_boot_changed(const char *path)
{
    struct stat found;
    char marked[MARKER_LIMIT];
    char current[MARKER_LIMIT];
    char *marker = memory_format("%s/%s", path, DIRECTORY_MARKER);
    /* A boot marker that cannot be read proves nothing, so it counts as another boot's. */
    bool changed =
        lstat(marker, &found) == 0 && (!read_line(AT_FDCWD, marker, marked) ||
                                       !read_boot(current) || strcmp(marked, current) != 0);
    free(marker);
    return changed;
}

/* The marker's file is complete on disk before it has its name, and has its name before this
   function returns. */
static int write_marker(int folder, const char *line)
{
    ensure(folder >= 0 && line[0] != '\0');
    int file =
        openat(folder, marker_pending, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file < 0) {
        return errno;
    }
    int code = 0;
    size_t size = strlen(line);
    ssize_t written = write(file, line, size);
    if (written < 0 || (size_t)written != size) {
        code = written < 0 ? errno : ENOSPC;
    } else if (fchmod(file, 0600) != 0 || fsync(file) != 0) {
        code = errno;
    }
    (void)close(file);
    if (code == 0 &&
        (renameat(folder, marker_pending, folder, DIRECTORY_MARKER) != 0 || fsync(folder) != 0)) {
        code = errno;
    }
    if (code != 0) {
        (void)unlinkat(folder, marker_pending, 0);
    }
    return code;
}

enum status directory_mark_boot(struct directory *directory, struct error *error)
{
    ensure(directory != NULL && directory->lock >= 0);
    char current[MARKER_LIMIT];
    if (!read_boot(current)) {
        return error_set(error, STATUS_FATAL, ERROR_IO,
                         "the kernel's boot id cannot be read, which state.durability \"fast\" "
                         "needs; set it to \"durable\"");
    }
    char marked[MARKER_LIMIT];
    if (read_line(directory->folder, DIRECTORY_MARKER, marked) && strcmp(marked, current) == 0) {
        return STATUS_OK;
    }
    char line[MARKER_LIMIT + 1];
    (void)snprintf(line, sizeof line, "%s\n", current);
    int code = write_marker(directory->folder, line);
    return code == 0 ? STATUS_OK
                     : directory_failed(error, code, "writing the boot marker of", directory->path);
}

enum status directory_clear_boot(struct directory *directory, struct error *error)
{
    ensure(directory != NULL && directory->lock >= 0);
    if (unlinkat(directory->folder, DIRECTORY_MARKER, 0) != 0) {
        return errno == ENOENT
                   ? STATUS_OK
                   : directory_failed(error, errno, "removing the boot marker of", directory->path);
    }
    return fsync(directory->folder) == 0
               ? STATUS_OK
               : directory_failed(error, errno, "syncing folder", directory->path);
}
