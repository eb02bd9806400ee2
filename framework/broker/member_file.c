/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/member_file.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "broker/broker.h"
#include "broker/local/assign.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { MOST_TEXT_SIZE = 1024 };

char *member_file_path(const char *state_directory, const char *application, const char *group,
                       const char *instance_id)
{
    struct bytes instance = broker_member_instance(&(struct broker_member){instance_id});
    /* The name of a group may be long and have slashes, so its hash stands for it. */
    return memory_format("%s/%s/%.*s/.member%s-%08" PRIx32, state_directory, application,
                         (int)instance.size, instance_id, instance_id + instance.size,
                         hash_crc32c(0, group, strlen(group)));
}

/* Returns what the open file holds for a member, or NULL. It names the file itself, so that a copy
   of the directory, whose lock no process holds, proves nothing. Free it. */
static char *text_for(int file, const char *member_id)
{
    struct stat facts;
    if (fstat(file, &facts) != 0) {
        return NULL;
    }
    return memory_format("%" PRIx64 " %jx %jx %s\n", local_boot(), (uintmax_t)facts.st_dev,
                         (uintmax_t)facts.st_ino, member_id);
}

void member_file_write(const char *path, const char *member_id)
{
    if (path == NULL || member_file_holds(path, member_id)) {
        return;
    }
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file < 0) {
        return;
    }
    AUTO_FREE char *text = text_for(file, member_id);
    if (text != NULL) {
        ssize_t written = write(file, text, strlen(text));
        (void)written; /* A part of the text fits no member. */
    }
    (void)close(file);
}

bool member_file_holds(const char *path, const char *member_id)
{
    char stored[MOST_TEXT_SIZE];
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (file < 0) {
        return false;
    }
    ssize_t size = read(file, stored, sizeof stored);
    AUTO_FREE char *text = text_for(file, member_id);
    (void)close(file);
    return size > 0 && text != NULL &&
           bytes_equal((struct bytes){stored, (size_t)size}, bytes_of(text));
}
