/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moving a folder's content aside, and deleting what was moved.
 *
 * Invariant: the boot marker moves last. So a crash in between never leaves a store without the
 * marker that says not to trust it.
 */
#include "base/bytes.h"
#include "base/try.h"
#include "state/directory_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ASIDE_LIMIT = 10000 };

struct names {
    struct dirent **items;
    int count;
};

static void names_finish(struct names *names)
{
    for (int i = 0; i < names->count; i++) {
        free(names->items[i]);
    }
    free(names->items);
}

static int is_content(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

/* Lists all names in a folder, and returns 0 or an errno. Call it before anything is renamed, since
   a folder that changes under readdir may show a name twice or not at all. */
static int names_read(const char *path, struct names *names)
{
    *names = (struct names){0};
    int count = scandir(path, &names->items, is_content, NULL);
    names->count = count < 0 ? 0 : count;
    return count < 0 ? errno : 0;
}

/* Returns the path without trailing slashes, with which the names of NAME.aside-N and NAME.kept
   begin. */
static char *path_base(const char *path)
{
    char *base = memory_text(path);
    size_t size = strlen(base);
    while (size > 1 && base[size - 1] == '/') {
        base[--size] = '\0';
    }
    ensure(size > 0);
    return base;
}

/* Makes the first free NAME.aside-N and gives its path. Returns 0 or an errno. */
static int make_aside(const char *path, char **aside)
{
    ensure(path[0] != '\0');
    char *base = path_base(path);
    int code = EEXIST;
    *aside = NULL;
    for (int i = 1; i < ASIDE_LIMIT && code == EEXIST; i++) {
        free(*aside);
        *aside = memory_format("%s.aside-%d", base, i);
        code = mkdir(*aside, 0700) == 0 ? 0 : errno;
    }
    if (code == 0 && chmod(*aside, 0700) != 0) {
        code = errno;
    }
    free(base);
    return code;
}

/* Makes NAME.kept and gives its path. An older NAME.kept becomes a NAME.aside-N. Returns 0 or an
   errno. */
static int make_kept(const char *path, char **kept)
{
    char *base = path_base(path);
    char *aside = NULL;
    *kept = memory_format("%s" DIRECTORY_KEPT, base);
    int code = mkdir(*kept, 0700) == 0 ? 0 : errno;
    if (code == EEXIST) {
        code = make_aside(path, &aside);
        code = code == 0 && rename(*kept, aside) != 0 ? errno : code;
        code = code == 0 && mkdir(*kept, 0700) != 0 ? errno : code;
    }
    if (code == 0 && chmod(*kept, 0700) != 0) {
        code = errno;
    }
    ensure(code >= 0);
    free(aside);
    free(base);
    return code;
}

static int move_all(const struct directory *directory, const char *aside, const struct names *names)
{
    ensure(directory->folder >= 0 && directory->lock >= 0);
    int target = open(aside, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (target < 0) {
        return errno;
    }
    int code = 0;
    for (int last = 0; last < 2; last++) {
        for (int i = 0; i < names->count && code == 0; i++) {
            const char *name = names->items[i]->d_name;
            bool marker = strcmp(name, DIRECTORY_MARKER) == 0;
            if (strcmp(name, DIRECTORY_LOCK) != 0 && marker == (last == 1) &&
                renameat(directory->folder, name, target, name) != 0) {
                code = errno;
            }
        }
        if (code == 0 && fsync(directory->folder) != 0) {
            code = errno;
        }
    }
    (void)close(target);
    return code;
}

static enum status move_to(struct directory *directory, int (*make)(const char *, char **),
                           struct error *error)
{
    ensure(directory != NULL && directory->lock >= 0);
    struct names names;
    char *aside = NULL;
    int code = names_read(directory->path, &names);
    if (code == 0) {
        code = make(directory->path, &aside);
    }
    if (code == 0) {
        code = move_all(directory, aside, &names);
    }
    names_finish(&names);
    free(aside);
    return code == 0 ? STATUS_OK
                     : directory_failed(error, code, "moving aside the files of", directory->path);
}

enum status directory_move_aside(struct directory *directory, struct error *error)
{
    return move_to(directory, make_aside, error);
}

enum status directory_keep(struct directory *directory, struct error *error)
{
    return move_to(directory, make_kept, error);
}

char *directory_kept(const struct directory *directory)
{
    char *base = path_base(directory->path);
    char *kept = memory_format("%s" DIRECTORY_KEPT, base);
    free(base);
    if (access(kept, F_OK) != 0) {
        free(kept);
        kept = NULL;
    }
    return kept;
}

/* Deletes what is in the folder, except its lock and the file `kept`. Returns 0 or an errno. */
static int empty_folder(const struct directory *directory, const char *kept)
{
    ensure(directory->folder >= 0);
    struct names names;
    int code = names_read(directory->path, &names);
    for (int i = 0; i < names.count && code == 0; i++) {
        const char *name = names.items[i]->d_name;
        if (strcmp(name, DIRECTORY_LOCK) != 0 && strcmp(name, kept) != 0 &&
            unlinkat(directory->folder, name, 0) != 0) {
            code = errno;
        }
    }
    names_finish(&names);
    return code;
}

enum status directory_empty(struct directory *directory, struct error *error)
{
    ensure(directory != NULL && directory->lock >= 0);
    /* A loss of power may bring the store back, and then its boot marker must be there. */
    int code = empty_folder(directory, DIRECTORY_MARKER);
    return code == 0 ? STATUS_OK
                     : directory_failed(error, code, "deleting the files of", directory->path);
}

/* Once the lock file is gone, another thread may make a new one. The folder then stays. */
enum status directory_remove(struct directory *directory, struct error *error)
{
    TRY(directory_empty(directory, error));
    TRY(directory_clear_boot(directory, error));
    if (unlinkat(directory->folder, DIRECTORY_LOCK, 0) != 0 ||
        (rmdir(directory->path) != 0 && errno != ENOTEMPTY)) {
        return directory_failed(error, errno, "deleting", directory->path);
    }
    return STATUS_OK;
}

static int remove_entry(const char *path, const struct stat *facts, int kind, struct FTW *walk)
{
    (void)facts, (void)kind, (void)walk;
    return remove(path) == 0 ? 0 : errno;
}

enum status directory_remove_tree(const struct directory *directory, struct error *error)
{
    enum { OPEN_FOLDERS = 8 };
    int code = nftw(directory->path, remove_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS);
    return code == 0
               ? STATUS_OK
               : directory_failed(error, code < 0 ? errno : code, "deleting", directory->path);
}

enum status directory_take_back(struct directory *directory, struct error *error)
{
    char *kept = directory_kept(directory);
    ensure(kept != NULL);
    struct names names = {0};
    int code = empty_folder(directory, "");
    code = code == 0 ? names_read(kept, &names) : code;
    for (int i = 0; i < names.count && code == 0; i++) {
        char *file = memory_format("%s/%s", kept, names.items[i]->d_name);
        if (renameat(AT_FDCWD, file, directory->folder, names.items[i]->d_name) != 0) {
            code = errno;
        }
        free(file);
    }
    if (code == 0 && (rmdir(kept) != 0 || fsync(directory->folder) != 0)) {
        code = errno;
    }
    names_finish(&names);
    free(kept);
    return code == 0 ? STATUS_OK
                     : directory_failed(error, code, "taking back the files of", directory->path);
}

/* Whether `name` is `base`.aside-N or `base`.kept. */
static bool is_aside(const char *name, const char *base)
{
    ensure(base[0] != '\0');
    size_t size = strlen(base);
    if (strncmp(name, base, size) != 0) {
        return false;
    }
    if (strncmp(name + size, ".aside-", 7) != 0) {
        return strcmp(name + size, DIRECTORY_KEPT) == 0;
    }
    const char *number = name + size + 7;
    return number[0] != '\0' && number[strspn(number, "0123456789")] == '\0';
}

/* Deletes a folder of plain files. Returns 0 or an errno. */
static int delete_folder(const char *path)
{
    ensure(strstr(path, ".aside-") != NULL || strstr(path, DIRECTORY_KEPT) != NULL);
    struct names names;
    int code = names_read(path, &names);
    for (int i = 0; i < names.count && code == 0; i++) {
        char *file = memory_format("%s/%s", path, names.items[i]->d_name);
        code = unlink(file) == 0 ? 0 : errno;
        free(file);
    }
    names_finish(&names);
    if (code == 0 && rmdir(path) != 0) {
        code = errno;
    }
    return code;
}

enum status directory_delete_aside(struct directory *directory, struct error *error)
{
    ensure(directory != NULL && directory->lock >= 0);
    char *path = path_base(directory->path);
    char *slash = strrchr(path, '/');
    char *parent = slash == NULL   ? memory_text(".")
                   : slash == path ? memory_text("/")
                                   : strndup(path, (size_t)(slash - path));
    ensure(parent != NULL);
    const char *base = slash == NULL ? path : slash + 1;
    struct names names;
    enum status status = STATUS_OK;
    int code = names_read(parent, &names);
    if (code != 0) {
        status = directory_failed(error, code, "reading folder", parent);
    }
    for (int i = 0; i < names.count && status == STATUS_OK; i++) {
        if (is_aside(names.items[i]->d_name, base)) {
            char *aside = memory_format("%s/%s", parent, names.items[i]->d_name);
            code = delete_folder(aside);
            if (code != 0) {
                status = directory_failed(error, code, "deleting", aside);
            }
            free(aside);
        }
    }
    names_finish(&names);
    free(parent);
    free(path);
    return status;
}
