/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/secret_calls.h"

#include "base/secret_source.h"

#include <stdlib.h>
#include <string.h>

/* Frees `text`. */
static const char *move_to_scratch(leat_context *context, char *text)
{
    size_t size = strlen(text) + 1;
    const char *copy = memcpy(leat_scratch(context, size), text, size);
    free(text);
    return copy;
}

leat_status secret_calls_read(leat_context *context, const char *file, const char **text)
{
    if (file == NULL) {
        *text = "";
        return LEAT_NOT_FOUND;
    }
    char *found = NULL;
    bool is_read = secret_source_file(file, &found);
    *text = move_to_scratch(context, found);
    if (is_read && **text == 0) {
        *text = "the file is empty";
        return LEAT_ERR_RETRY;
    }
    return is_read ? LEAT_OK : LEAT_ERR_RETRY;
}

leat_status secret_calls_run(leat_context *context, const char *directory, const char *command,
                             const char **text)
{
    char *found = NULL;
    bool has_run = secret_source_shell(directory, command, &found);
    *text = move_to_scratch(context, found);
    return has_run ? LEAT_OK : LEAT_ERR_RETRY;
}
