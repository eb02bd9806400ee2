/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/test/static_watch.h"

#include "base/bytes.h"
#include "base/try.h"
#include "plugin/statics.h"

void static_watch_init(struct static_watch *watch, const struct program *program)
{
    size_t count = program->config->operator_count;
    *watch = (struct static_watch){
        program, (struct statics **)memory_allocate((count + 1) * sizeof(struct statics *)), count};
    for (size_t i = 0; i < count; i++) {
        if (!plugin_is_shipped(program->plugins[i])) {
            watch->operators[i] = statics_create(program->plugins[i]);
        }
    }
}

void static_watch_finish(struct static_watch *watch)
{
    for (size_t i = 0; i < watch->count; i++) {
        statics_destroy(watch->operators[i]);
    }
    free((void *)watch->operators);
}

void static_watch_begin_step(const struct static_watch *watch)
{
    for (size_t i = 0; i < watch->count; i++) {
        if (watch->operators[i] != NULL) {
            statics_remember(watch->operators[i]);
        }
    }
}

void static_watch_end_step(const struct static_watch *watch)
{
    for (size_t i = 0; i < watch->count; i++) {
        const char *name =
            watch->operators[i] == NULL ? NULL : statics_find_changed(watch->operators[i]);
        if (name == NULL) {
            continue;
        }
        AUTO_FREE char *variable = *name == 0
                                       ? memory_text("a static variable")
                                       : memory_format("the static variable \"%.200s\"", name);
        warnings_once(watch->program->warnings, watch->program->config->operators[i].name,
                      "static_variable",
                      "its plugin has changed %s. A test keeps that value, but a real restart "
                      "loses it; keep what results depend on in the key's struct or in a store, "
                      "and make constant data in init, with leat_shared",
                      variable);
    }
}
