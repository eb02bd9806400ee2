/* SPDX-License-Identifier: Apache-2.0 */
#include "state/write_behind.h"

#include <errno.h>
#include <fcntl.h>

enum {
    STEP_SIZE = 2 << 20,
    WRITE_AND_WAIT =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER
};

/* The disk writes the newest step while the caller fills the next. Earlier steps are dropped. */
int write_behind(int file, size_t old_size, size_t size)
{
    off_t from = (off_t)(old_size / STEP_SIZE * STEP_SIZE);
    off_t to = (off_t)(size / STEP_SIZE * STEP_SIZE);
    if (from == to || from == 0) {
        return 0;
    }
    if (sync_file_range(file, from, to - from, SYNC_FILE_RANGE_WRITE) != 0 ||
        sync_file_range(file, 0, from, WRITE_AND_WAIT) != 0) {
        /* Some sandboxes lack the call. The pages then stay. */
        return errno == ENOSYS || errno == EPERM ? 0 : errno;
    }
    (void)posix_fadvise(file, 0, from, POSIX_FADV_DONTNEED);
    return 0;
}
