/* SPDX-License-Identifier: Apache-2.0 */
#include "broker/member_file.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "broker/broker.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

enum { MOST_ID_SIZE = 1024 };

char *member_file_path(const char *state_directory, const char *application, const char *group,
                       const char *instance_id)
{
    struct bytes instance = broker_member_instance(&(struct broker_member){instance_id});
    /* The name of a group may be long and have slashes, so its hash stands for it. */
    return memory_format("%s/%s/%.*s/.member%s-%08" PRIx32, state_directory, application,
                         (int)instance.size, instance_id, instance_id + instance.size,
                         hash_crc32c(0, group, strlen(group)));
}

void member_file_write(const char *path, const char *member_id)
{
    if (path == NULL || member_file_holds(path, member_id)) {
        return;
    }
    int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file >= 0) {
        ssize_t written = write(file, member_id, strlen(member_id));
        (void)written; /* A part of an id equals no member's. */
        (void)close(file);
    }
}

bool member_file_holds(const char *path, const char *member_id)
{
    char stored[MOST_ID_SIZE];
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (file < 0) {
        return false;
    }
    ssize_t size = read(file, stored, sizeof stored);
    (void)close(file);
    return size > 0 && bytes_equal((struct bytes){stored, (size_t)size}, bytes_of(member_id));
}
