/* SPDX-License-Identifier: Apache-2.0 */
/* Implements leat_secret_read and leat_secret_run, for operators and for sink plugins. */
#ifndef LEAT_PLUGIN_SECRET_CALLS_H
#define LEAT_PLUGIN_SECRET_CALLS_H

#include "plugin/plugin.h"

/** Both put `*text` into the scratch memory of `context`. `file` is NULL if the secret has
 *  none. */
leat_status secret_calls_read(leat_context *context, const char *file, const char **text);
leat_status secret_calls_run(leat_context *context, const char *directory, const char *command,
                             const char **text);

/** The shipped plugins of 0.4.0 get their secrets from this extension, and their binaries must keep
 *  working. `read` and `run` are secret_source_file and secret_source_shell. */
#define RELEASED_SECRETS "leat.secrets/1"
struct released_secrets {
    const char *(*file)(leat_context *context, const char *name);
    const char *(*directory)(leat_context *context);
    bool (*read)(const char *path, char **text);
    bool (*run)(const char *directory, const char *command, char **text);
};

#endif
