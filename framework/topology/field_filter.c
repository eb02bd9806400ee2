/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/field_filter.h"

#include "base/arena.h"
#include "base/text.h"
#include "base/try.h"
#include "record/json/similar.h"
#include "record/utf8.h"

#include <stdlib.h>
#include <string.h>

/* A field that the source keeps, or an object on the way to one. */
struct kept_field {
    struct leat_json_pick *pick;
    struct bytes lead; /* This is its name as JSON, and a colon. */
    bool is_whole;     /* The list names it, so all of its value is kept. */
    struct kept_field *children, *next;
};

/* A name in `fields` that no record has had yet. */
struct awaited_field {
    const char *name;
    struct leat_similar similar;
    bool described; /* Its warning has a text. */
};

struct field_filter {
    const struct config_source *source;
    struct warnings *warnings;
    struct leat_picks *picks; /* It is shared, or else it is `own`. */
    struct leat_picks own;
    struct kept_field root;
    uint64_t clear_count; /* `root` belongs to the tree of picks that had this count, plus 1. */
    size_t lead_size;     /* See count_leads. */
    struct arena arena;   /* It holds the fields below `root`, and `awaited`. */
    struct awaited_field *awaited;
    size_t awaited_count;
    struct buffer value; /* This is the last result. */
};

struct field_filter *field_filter_create(const struct config_source *source,
                                         struct warnings *warnings, struct leat_picks *shared)
{
    ensure(source->field_count > 0);
    struct field_filter *filter = memory_allocate(sizeof *filter);
    filter->source = source;
    filter->warnings = warnings;
    filter->picks = shared != NULL ? shared : &filter->own;
    arena_init(&filter->arena, 0);
    return filter;
}

void field_filter_destroy(struct field_filter *filter)
{
    if (filter == NULL) {
        return;
    }
    leat_picks_clear(&filter->own);
    arena_finish(&filter->arena);
    buffer_finish(&filter->value);
    free(filter);
}

/* ---- The tree of kept fields ---- */

/* Returns the child for a step, which is added after the others if it is new. */
static struct kept_field *add_step(struct field_filter *filter, struct kept_field *parent,
                                   const struct leat_path_step *step)
{
    struct leat_json_pick *pick = leat_picks_step(filter->picks, parent->pick, step);
    ensure(pick != NULL);
    struct kept_field **place = &parent->children;
    while (*place != NULL && (*place)->pick != pick) {
        place = &(*place)->next;
    }
    if (*place == NULL) {
        AUTO(buffer_finish) struct buffer lead = {0};
        text_print_json(&lead, (struct bytes){pick->name.data, pick->name.size});
        buffer_append_text(&lead, ":");
        const struct kept_field added = {
            pick, {arena_copy(&filter->arena, lead.data, lead.size), lead.size}};
        *place = arena_copy(&filter->arena, &added, sizeof added);
    }
    return *place;
}

/* A name is kept both as a path and as one name, since readers take it either way. A path into an
   array keeps the whole array. */
static void add_name(struct field_filter *filter, const char *name)
{
    struct leat_path_step step = {.name = {name, strlen(name)}};
    add_step(filter, &filter->root, &step)->is_whole = true;
    struct kept_field *field = &filter->root;
    for (const char *at = leat_path_is_valid(name) ? name : ""; *at != 0;) {
        at = leat_path_step(name, at, &step);
        if (step.name.data == NULL) {
            break;
        }
        field = add_step(filter, field, &step);
    }
    field->is_whole = true;
}

static void make_tree(struct field_filter *filter)
{
    const struct config_source *source = filter->source;
    arena_reset(&filter->arena);
    filter->root = (struct kept_field){&filter->picks->root};
    filter->clear_count = filter->picks->clear_count + 1;
    filter->awaited = arena_take(&filter->arena, source->field_count * sizeof *filter->awaited);
    filter->awaited_count = source->field_count;
    for (size_t i = 0; i < source->field_count; i++) {
        add_name(filter, source->fields[i]);
        filter->awaited[i] = (struct awaited_field){source->fields[i]};
    }
}

/* ---- Names that no record has ---- */

/* Notes whether the value has the field. Returns false once a record had it, or it has warned. */
static bool observe(struct warnings *warnings, const char *node, struct awaited_field *awaited,
                    leat_bytes value)
{
    leat_json_field field = {.name = awaited->name, .path = true};
    AUTO_FREE char *id = memory_format("field:%s", awaited->name);
    (void)leat_json_find(value, &field, 1, &(size_t){0});
    bool found = field.kind != LEAT_JSON_ABSENT;
    if (!found &&
        (leat_json_similar(value, awaited->name, &awaited->similar) || !awaited->described)) {
        const char *similar = awaited->similar.path;
        AUTO_FREE char *text =
            memory_format("no record had the field \"%.200s\" of its \"fields\"%s%s", awaited->name,
                          similar[0] != 0 ? "; the most similar name is " : "", similar);
        warnings_expect_text(warnings, node, id, text);
        awaited->described = true;
    }
    return warnings_expect(warnings, node, id, found);
}

/* A misspelt name drops the field that was meant, and no later node can see that field any more. */
static void observe_awaited(struct field_filter *filter, leat_bytes value)
{
    size_t count = 0;
    for (size_t i = 0; i < filter->awaited_count; i++) {
        if (observe(filter->warnings, filter->source->name, &filter->awaited[i], value)) {
            filter->awaited[count++] = filter->awaited[i];
        }
    }
    filter->awaited_count = count;
}

/* ---- Writing ---- */

/* Writes the fields below `parent` that the scan has found, as an object. */
static char *write_object(char *to, const struct kept_field *parent, uint64_t scan)
{
    char *start = to;
    for (const struct kept_field *field = parent->children; field != NULL; field = field->next) {
        const leat_json_field *value = &field->pick->value;
        if (field->pick->scan != scan) {
            continue;
        }
        *to = ',';
        to = mempcpy(to + 1, field->lead.data, field->lead.size);
        if (!field->is_whole && value->kind == LEAT_JSON_OBJECT) {
            to = write_object(to, field, scan);
        } else if (value->kind == LEAT_JSON_STRING) {
            to = mempcpy(to, (const char *)value->text.data - 1, value->text.size + 2);
        } else {
            to = mempcpy(to, value->text.data, value->text.size);
        }
    }
    *start = '{';
    to += to == start;
    *to = '}';
    return to + 1;
}

/* Returns by how much the names can be longer than in a record, which may escape less. */
static size_t count_leads(const struct kept_field *parent)
{
    size_t size = 0;
    for (const struct kept_field *field = parent->children; field != NULL; field = field->next) {
        size += field->lead.size + count_leads(field);
    }
    return size;
}

enum status field_filter_apply(struct field_filter *filter, leat_bytes *value, struct error *error)
{
    struct leat_picks *picks = filter->picks;
    if (value->data == NULL) {
        return STATUS_OK;
    }
    if (filter->clear_count != picks->clear_count + 1) {
        make_tree(filter);
        filter->lead_size = count_leads(&filter->root);
    }
    bool is_json = leat_picks_scan(picks, *value);
    picks->scanned = NULL; /* The next value may lie where this one does. */
    if (!is_json || leat_json_root(*value).kind != LEAT_JSON_OBJECT) {
        return error_set(
            error, STATUS_BAD_RECORD, ERROR_OTHER,
            "\"fields\" needs a JSON object, but the value %s%s; it begins with \"%s\"",
            is_json ? "is other JSON" : "is not JSON: ", is_json ? "" : picks->wrong,
            leat_utf8_excerpt(value->data, value->size).text);
    }
    if (filter->awaited_count > 0) {
        observe_awaited(filter, *value);
    }
    filter->value.size = 0;
    char *start = (char *)buffer_extend(&filter->value, value->size + filter->lead_size);
    *value =
        (leat_bytes){start, (size_t)(write_object(start, &filter->root, picks->root.scan) - start)};
    return STATUS_OK;
}
