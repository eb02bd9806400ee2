/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Member file: notes in the state directory which member id a static member has.
 *
 * A static member stays in its group after its process has ended, and looks like one that runs.
 * The lock of the instance's directory shows that the process has ended. The id shows that the
 * member is this process's, and not that of another with the same name on another machine.
 */
#ifndef LEAT_BROKER_MEMBER_FILE_H
#define LEAT_BROKER_MEMBER_FILE_H

#include <stdbool.h>

/** The path for a member of a group, in the directory of its instance. Free it. */
char *member_file_path(const char *state_directory, const char *application, const char *group,
                       const char *instance_id);
/** `path` may be NULL. A failure is no error, since the member then expires by itself. */
void member_file_write(const char *path, const char *member_id);
bool member_file_holds(const char *path, const char *member_id);

#endif
