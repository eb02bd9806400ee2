/* SPDX-License-Identifier: Apache-2.0 */
#include "task/stores/kept_signatures.h"

#include "base/try.h"

#include <inttypes.h>

static char *key_of(const char *node, uint32_t signature)
{
    return memory_format("=kept/%s/%08" PRIx32, node, signature);
}

enum status kept_signatures_add(struct task *task, const char *node, uint32_t signature,
                                struct error *error)
{
    AUTO_FREE char *key = key_of(node, signature);
    return task_put(task, FORMAT_TABLE, bytes_of(key), bytes_of("1"), error);
}

bool kept_signatures_have(struct task *task, const char *node, uint32_t signature)
{
    AUTO_FREE char *key = key_of(node, signature);
    struct bytes value;
    return task->tables[FORMAT_TABLE].table != NULL &&
           task_read(task, FORMAT_TABLE, bytes_of(key), &value) == STATUS_OK;
}
