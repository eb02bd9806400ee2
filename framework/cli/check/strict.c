/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/check/strict.h"

#include "base/try.h"
#include "base/wording.h"
#include "cli/check/describe.h"
#include "record/utf8.h"

#include <stdio.h>
#include <string.h>

enum { SHOWN_SIZE = 50 }; /* So many bytes follow the name of the node or topic. */

/* `node` is NULL for a note on the whole job. */
static void add_failure(json_t *failures, const char *node, const char *text)
{
    AUTO_FREE char *line =
        node == NULL ? memory_text(text) : memory_format("%s: %s", wording_node(node).text, text);
    (void)json_array_append_new(failures, describe_text(line));
}

static void add_warning(void *failures, const char *node, const char *id, const char *text)
{
    (void)id;
    add_failure(failures, node, text);
}

void strict_add_failures(const struct program *program, json_t *failures)
{
    warnings_each(program->warnings, add_warning, failures);
    for (size_t i = 0; i < program->plan->finding_count; i++) {
        const struct plan_finding *note = &program->plan->findings[i];
        if (note->level == PLAN_NOTE) {
            add_failure(failures,
                        note->node == GRAPH_NONE ? NULL : program->graph->nodes[note->node].name,
                        note->text);
        }
    }
}

void strict_print_failures(const json_t *failures)
{
    (void)fflush(stdout);
    for (size_t i = 0; i < json_array_size(failures); i++) {
        const char *text = json_string_value(json_array_get(failures, i));
        size_t name_size = strcspn(text, ":");
        size_t most = SHOWN_SIZE + (text[name_size] == 0 ? 0 : name_size);
        size_t size = leat_utf8_prefix(text, strnlen(text, most));
        (void)fprintf(stderr, "topology: --strict fails, because of: %.*s%s\n", (int)size, text,
                      text[size] == 0 ? "" : "...");
    }
}
