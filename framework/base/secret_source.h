/* SPDX-License-Identifier: Apache-2.0 */
/* Secret source: a file or a command that gives a secret while a job runs. Any thread may ask. */
#ifndef LEAT_BASE_SECRET_SOURCE_H
#define LEAT_BASE_SECRET_SOURCE_H

#include "base/bytes.h"
#include "base/status.h"

/** Both append at most 64 KiB to `text`, and take at most 15 s. No error quotes the secret. */
enum status secret_source_read(const char *path, struct buffer *text, struct error *error);
/** `command` is a program and its arguments, ended by NULL. */
enum status secret_source_run(char *const *command, struct buffer *text, struct error *error);

/** The same with texts. They set `*text` to the secret without a last newline, or return false and
 *  set it to the reason. Free it. */
bool secret_source_file(const char *path, char **text);
bool secret_source_shell(const char *directory, const char *command, char **text);

#endif
