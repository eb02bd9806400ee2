/* SPDX-License-Identifier: Apache-2.0 */
#include "base/warnings.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/status.h"
#include "base/wording.h"
#include "record/extensions/sightings.h"
#include "record/name_index.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum warning_state { WARNING_OPEN, WARNING_MET, WARNING_RAISED };

struct warning {
    char *node, *id;
    char *text; /* NULL until one is given. It does not change once the warning is raised. */
    enum warning_state state;
    int observations;
    unsigned sightings;
};

struct warnings {
    pthread_mutex_t lock;
    struct warning *items;
    size_t count;
    struct leat_name_index by_id; /* A wide row has an id for each column that it lacks. */
    struct warnings *log;         /* See warnings_log_through. */
};

struct warnings *warnings_create(void)
{
    struct warnings *warnings = memory_allocate(sizeof *warnings);
    size_t slots = leat_name_index_slots(WARNINGS_ID_LIMIT + 1);
    warnings->by_id =
        leat_name_index_of(memory_allocate(slots * sizeof(uint32_t)), WARNINGS_ID_LIMIT + 1);
    ensure(pthread_mutex_init(&warnings->lock, NULL) == 0);
    return warnings;
}

void warnings_destroy(struct warnings *warnings)
{
    if (warnings == NULL) {
        return;
    }
    for (size_t i = 0; i < warnings->count; i++) {
        free(warnings->items[i].node);
        free(warnings->items[i].id);
        free(warnings->items[i].text);
    }
    free(warnings->items);
    free(warnings->by_id.slots);
    pthread_mutex_destroy(&warnings->lock);
    free(warnings);
}

void warnings_log_through(struct warnings *warnings, struct warnings *log)
{
    warnings->log = log;
}

static struct warning *find(struct warnings *warnings, const char *node, const char *id)
{
    size_t i = 0;
    for (uint32_t search = leat_name_hash((leat_bytes){id, strlen(id)});
         leat_name_index_next(warnings->by_id, &search, &i);) {
        struct warning *warning = &warnings->items[i];
        if (strcmp(warning->id, id) == 0 && strcmp(warning->node, node) == 0) {
            return warning;
        }
    }
    return NULL;
}

static struct warning *add(struct warnings *warnings, const char *node, const char *id)
{
    ensure(warnings->count <= WARNINGS_ID_LIMIT);
    leat_name_index_add(warnings->by_id, (leat_bytes){id, strlen(id)}, warnings->count);
    warnings->items =
        memory_resize(warnings->items, (warnings->count + 1) * sizeof *warnings->items);
    struct warning *warning = &warnings->items[warnings->count++];
    *warning = (struct warning){.node = memory_text(node), .id = memory_text(id)};
    return warning;
}

static void set_text(struct warning *warning, const char *text)
{
    free(warning->text);
    warning->text = memory_text(text);
}

static void raise_warning(const struct warnings *warnings, struct warning *warning)
{
    if (warning->text == NULL) {
        warning->text = memory_format("no record met the expectation \"%s\"", warning->id);
    }
    warning->state = WARNING_RAISED;
    log_clean(warning->text);
    if (warnings->log != NULL) {
        warnings_once(warnings->log, warning->node, warning->id, "%s", warning->text);
    } else {
        log_warn("node", "%s: %s", wording_node(warning->node).text, warning->text);
    }
}

/* Returns NULL if the warning is settled, or if there is no room for another. */
static struct warning *find_open(struct warnings *warnings, const char *node, const char *id)
{
    struct warning *warning = find(warnings, node, id);
    if (warning != NULL) {
        return warning->state == WARNING_OPEN ? warning : NULL;
    }
    if (warnings->count < WARNINGS_ID_LIMIT) {
        return add(warnings, node, id);
    }
    if (warnings->count == WARNINGS_ID_LIMIT) {
        warning = add(warnings, node, "too_many_ids");
        warning->text = memory_format("warnings have %d different ids, and further ones are not "
                                      "shown; an operator must not make ids of its data",
                                      WARNINGS_ID_LIMIT);
        raise_warning(warnings, warning);
    }
    return NULL;
}

void warnings_once(struct warnings *warnings, const char *node, const char *id, const char *format,
                   ...)
{
    pthread_mutex_lock(&warnings->lock);
    struct warning *warning = find_open(warnings, node, id);
    if (warning != NULL) {
        char text[1024];
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(text, sizeof text, format, arguments);
        va_end(arguments);
        set_text(warning, text);
        raise_warning(warnings, warning);
    }
    pthread_mutex_unlock(&warnings->lock);
}

bool warnings_expect(struct warnings *warnings, const char *node, const char *id, bool met)
{
    pthread_mutex_lock(&warnings->lock);
    struct warning *warning = find_open(warnings, node, id);
    if (warning != NULL && met) {
        warning->state = WARNING_MET;
    } else if (warning != NULL && ++warning->observations == WARNINGS_OBSERVATIONS) {
        raise_warning(warnings, warning);
    }
    bool open = warning != NULL && warning->state == WARNING_OPEN;
    pthread_mutex_unlock(&warnings->lock);
    return open;
}

void warnings_expect_text(struct warnings *warnings, const char *node, const char *id,
                          const char *text)
{
    pthread_mutex_lock(&warnings->lock);
    struct warning *warning = find_open(warnings, node, id);
    if (warning != NULL) {
        set_text(warning, text);
    }
    pthread_mutex_unlock(&warnings->lock);
}

unsigned warnings_sight(struct warnings *warnings, const char *node, const char *id, unsigned flags)
{
    pthread_mutex_lock(&warnings->lock);
    struct warning *warning = find_open(warnings, node, id);
    unsigned all = warning == NULL ? 0 : (warning->sightings |= flags);
    pthread_mutex_unlock(&warnings->lock);
    return all;
}

void warnings_end(struct warnings *warnings, bool is_complete)
{
    pthread_mutex_lock(&warnings->lock);
    for (size_t i = 0; i < warnings->count; i++) {
        struct warning *warning = &warnings->items[i];
        if (warning->state == WARNING_OPEN && warning->observations > 0 &&
            (is_complete || warning->sightings != LEAT_SIGHTED_WAITING)) {
            raise_warning(warnings, warning);
        }
    }
    pthread_mutex_unlock(&warnings->lock);
}

void warnings_each(struct warnings *warnings,
                   void (*visit)(void *opaque, const char *node, const char *id, const char *text),
                   void *opaque)
{
    pthread_mutex_lock(&warnings->lock);
    for (size_t i = 0; i < warnings->count; i++) {
        const struct warning *warning = &warnings->items[i];
        if (warning->state == WARNING_RAISED) {
            visit(opaque, warning->node, warning->id, warning->text);
        }
    }
    pthread_mutex_unlock(&warnings->lock);
}

const char *warnings_find(struct warnings *warnings, const char *node, const char *id)
{
    pthread_mutex_lock(&warnings->lock);
    const struct warning *warning = find(warnings, node, id);
    const char *text = warning != NULL && warning->state == WARNING_RAISED ? warning->text : NULL;
    pthread_mutex_unlock(&warnings->lock);
    return text;
}
