/* SPDX-License-Identifier: Apache-2.0 */
#include "record/json/picks.h"

#include <stdlib.h>
#include <string.h>

static struct leat_json_pick *find_step(const struct leat_json_pick *parent,
                                        const struct leat_path_step *step)
{
    if (step->name.data != NULL) {
        return leat_json_pick_child(parent, step->name, step->escaped);
    }
    struct leat_json_pick *child = parent->children;
    while (child != NULL && (child->name.data != NULL || child->index != step->index)) {
        child = child->next;
    }
    return child;
}

struct leat_json_pick *leat_picks_step(struct leat_picks *picks, struct leat_json_pick *parent,
                                       const struct leat_path_step *step)
{
    struct leat_json_pick *known = find_step(parent, step);
    if (known != NULL) {
        return known;
    }
    struct leat_json_pick *made = calloc(1, sizeof *made + step->name.size);
    if (made == NULL) {
        return NULL;
    }
    char *name = (char *)(made + 1);
    made->index = step->index;
    if (step->escaped) {
        made->name = (leat_bytes){name, leat_json_unescape(step->name, name)};
    } else if (step->name.data != NULL) {
        made->name = (leat_bytes){memcpy(name, step->name.data, step->name.size), step->name.size};
    }
    leat_json_pick_add(parent, made);
    leat_json_layouts_clear(&picks->layouts);
    picks->scanned = NULL;
    return made;
}

static void free_children(struct leat_json_pick *parent)
{
    while (parent->children != NULL) {
        struct leat_json_pick *child = parent->children;
        parent->children = child->next;
        free_children(child);
        free(child);
    }
}

void leat_picks_clear(struct leat_picks *picks)
{
    leat_json_layouts_clear(&picks->layouts);
    free_children(&picks->root);
    picks->root.by_name = NULL;
    picks->root.child_count = 0;
    picks->scanned = NULL;
    picks->clear_count += 1;
}

/* Adds a path of names, which is all of `name` unless it is split at its dots. */
static const struct leat_json_pick *add_names(struct leat_picks *picks, const char *name,
                                              bool splits)
{
    struct leat_json_pick *pick = &picks->root;
    for (const char *at = name; pick != NULL; at++) {
        const struct leat_path_step step = {.name = {at, strcspn(at, splits ? "." : "")}};
        pick = step.name.size == 0 ? NULL : leat_picks_step(picks, pick, &step);
        at += step.name.size;
        if (*at == 0) {
            break;
        }
    }
    return pick;
}

static void add_field(struct leat_picks *picks, struct leat_picked_field *picked,
                      const leat_json_field *field)
{
    *picked = (struct leat_picked_field){.clear_count = picks->clear_count + 1};
    if (strpbrk(field->name, "[\"$") != NULL) {
        return;
    }
    picked->picks[0] = add_names(picks, field->name, field->path);
    if (picked->picks[0] != NULL && strchr(field->name, '.') != NULL) {
        picked->picks[1] = add_names(picks, field->name, !field->path);
    }
}

bool leat_picks_find(struct leat_picks *picks, struct leat_picked_field *picked, leat_bytes text,
                     leat_json_field *field)
{
    if (picked->clear_count != picks->clear_count + 1) {
        add_field(picks, picked, field);
    }
    for (size_t i = 0; i < 2 && picked->picks[i] != NULL && leat_picks_scan(picks, text); i++) {
        const struct leat_json_pick *pick = picked->picks[i];
        if (pick->scan == picks->root.scan) {
            field->kind = pick->value.kind;
            field->text = pick->value.text;
            field->escaped = pick->value.escaped;
            return true;
        }
    }
    /* A name without a dot has no other reading, so the scan of an object proves its absence. */
    if (picked->picks[0] == NULL || picks->wrong != NULL || strchr(field->name, '.') != NULL ||
        leat_json_root(text).kind != LEAT_JSON_OBJECT) {
        return false;
    }
    field->kind = LEAT_JSON_ABSENT;
    field->text = (leat_bytes){0};
    field->escaped = false;
    return true;
}

static bool add_twins(const struct leat_json_pick *own, struct leat_picks *shared,
                      struct leat_json_pick *parent)
{
    for (struct leat_json_pick *child = own->children; child != NULL; child = child->next) {
        const struct leat_path_step step = {.name = child->name, .index = child->index};
        struct leat_json_pick *twin = leat_picks_step(shared, parent, &step);
        child->twin = twin;
        if (twin == NULL || !add_twins(child, shared, twin)) {
            return false;
        }
    }
    return true;
}

bool leat_picks_share(struct leat_picks *own, struct leat_picks *shared)
{
    return add_twins(&own->root, shared, &shared->root);
}
