/* SPDX-License-Identifier: Apache-2.0 */
/* Spawn: starts a program that inherits neither Leat's descriptors nor its blocked signals. */
#ifndef LEAT_BASE_SPAWN_H
#define LEAT_BASE_SPAWN_H

#include <sys/types.h>

/** The child joins the process group, or leads a new one if `group` is 0, so that one signal ends
 *  its children too. An `input` of -1 is /dev/null. Returns an errno. Any thread. */
int spawn_in_group(char *const *command, pid_t group, int input, int output, pid_t *child);

#endif
