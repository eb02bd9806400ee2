/* SPDX-License-Identifier: Apache-2.0 */
#include "base/spawn.h"

#include "base/status.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <unistd.h>

int spawn_in_group(char *const *command, pid_t group, int input, int output, pid_t *child)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t signals;
    ensure(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&attributes) == 0);
    ensure(posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) == 0);
    if (input < 0) {
        ensure(posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0) ==
               0);
    } else {
        ensure(posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO) == 0);
    }
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 34 /* LMDB opens its data without O_CLOEXEC. */
    ensure(posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) == 0);
#endif
    ensure(sigemptyset(&signals) == 0 && posix_spawnattr_setsigmask(&attributes, &signals) == 0);
    ensure(sigfillset(&signals) == 0 && posix_spawnattr_setsigdefault(&attributes, &signals) == 0);
    ensure(posix_spawnattr_setpgroup(&attributes, group) == 0);
    ensure(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK |
                                                     POSIX_SPAWN_SETSIGDEF) == 0);
    int code = posix_spawn(child, command[0], &files, &attributes, command, environ);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&files);
    return code;
}
