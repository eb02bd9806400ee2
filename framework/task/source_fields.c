/* SPDX-License-Identifier: Apache-2.0 */
#include "task/source_fields.h"

#include "base/text.h"
#include "base/try.h"
#include "record/json/similar.h"
#include "record/utf8.h"
#include "task/work.h"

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

struct source_reader {
    struct leat_picked_field time;
    struct kept_field root;
    uint64_t clear_count; /* `root` belongs to the shared tree that had this count, plus 1. */
    size_t lead_size;     /* See count_leads. */
    struct arena arena;   /* It holds the fields below `root`, and `awaited`. */
    struct awaited_field *awaited;
    size_t awaited_count;
};

struct source_fields {
    struct buffer value;            /* This is the last reduced value. */
    struct source_reader readers[]; /* by index of config->sources */
};

static const struct config_source *source_of(const struct task *task, uint32_t node)
{
    return &task->program->config->sources[task->program->graph->nodes[node].config_index];
}

static struct source_reader *reader_of(struct task *task, uint32_t node)
{
    size_t count = task->program->config->source_count;
    if (task->source_fields == NULL) {
        task->source_fields =
            memory_allocate(sizeof *task->source_fields + count * sizeof(struct source_reader));
        for (size_t i = 0; i < count; i++) {
            arena_init(&task->source_fields->readers[i].arena, 0);
        }
    }
    return &task->source_fields->readers[task->program->graph->nodes[node].config_index];
}

void source_fields_destroy(struct task *task)
{
    if (task->source_fields == NULL) {
        return;
    }
    for (size_t i = 0; i < task->program->config->source_count; i++) {
        arena_finish(&task->source_fields->readers[i].arena);
    }
    buffer_finish(&task->source_fields->value);
    free(task->source_fields);
}

bool source_fields_find_time(struct task *task, uint32_t node, leat_bytes value,
                             leat_json_field *field)
{
    *field = (leat_json_field){.name = source_of(task, node)->timestamp, .path = true};
    if (field->name == NULL || value.data == NULL) {
        return false;
    }
    task->shared.picks.scanned = NULL;
    task->has_scan = true;
    return leat_picks_find(&task->shared.picks, &reader_of(task, node)->time, value, field);
}

/* ---- The tree of kept fields ---- */

/* Returns the child for a step, which is added after the others if it is new. */
static struct kept_field *add_step(struct source_reader *reader, struct leat_picks *picks,
                                   struct kept_field *parent, const struct leat_path_step *step)
{
    struct leat_json_pick *pick = leat_picks_step(picks, parent->pick, step);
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
            pick, {arena_copy(&reader->arena, lead.data, lead.size), lead.size}};
        *place = arena_copy(&reader->arena, &added, sizeof added);
    }
    return *place;
}

/* A name is kept both as a path and as one name, since readers take it either way. A path into an
   array keeps the whole array. */
static void add_name(struct source_reader *reader, struct leat_picks *picks, const char *name)
{
    struct leat_path_step step = {.name = {name, strlen(name)}};
    add_step(reader, picks, &reader->root, &step)->is_whole = true;
    struct kept_field *field = &reader->root;
    for (const char *at = leat_path_is_valid(name) ? name : ""; *at != 0;) {
        at = leat_path_step(name, at, &step);
        if (step.name.data == NULL) {
            break;
        }
        field = add_step(reader, picks, field, &step);
    }
    field->is_whole = true;
}

static void make_tree(struct source_reader *reader, struct leat_picks *picks,
                      const struct config_source *source)
{
    arena_reset(&reader->arena);
    reader->root = (struct kept_field){&picks->root};
    reader->clear_count = picks->clear_count + 1;
    reader->awaited = arena_take(&reader->arena, source->field_count * sizeof *reader->awaited);
    reader->awaited_count = source->field_count;
    for (size_t i = 0; i < source->field_count; i++) {
        add_name(reader, picks, source->fields[i]);
        reader->awaited[i] = (struct awaited_field){source->fields[i]};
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
static void observe_awaited(struct task *task, uint32_t node, struct source_reader *reader,
                            leat_bytes value)
{
    size_t count = 0;
    for (size_t i = 0; i < reader->awaited_count; i++) {
        if (observe(task->program->warnings, source_of(task, node)->name, &reader->awaited[i],
                    value)) {
            reader->awaited[count++] = reader->awaited[i];
        }
    }
    reader->awaited_count = count;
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

const leat_record *source_fields_reduce(struct task *task, uint32_t node, const leat_record *record,
                                        leat_record *reduced)
{
    struct leat_picks *picks = &task->shared.picks;
    struct source_reader *reader = reader_of(task, node);
    if (record->value.data == NULL) {
        return record;
    }
    if (reader->clear_count != picks->clear_count + 1) {
        make_tree(reader, picks, source_of(task, node));
        reader->lead_size = count_leads(&reader->root);
    }
    if (!leat_picks_scan(picks, record->value) ||
        leat_json_root(record->value).kind != LEAT_JSON_OBJECT) {
        (void)task_fail(task, node, STATUS_BAD_RECORD, ERROR_OTHER,
                        "\"fields\" needs a JSON object, but the value %s%s; it begins with \"%s\"",
                        picks->wrong == NULL ? "is other JSON" : "is not JSON: ",
                        picks->wrong == NULL ? "" : picks->wrong,
                        leat_utf8_excerpt(record->value.data, record->value.size).text);
        return NULL;
    }
    if (reader->awaited_count > 0) {
        observe_awaited(task, node, reader, record->value);
    }
    struct buffer *value = &task->source_fields->value;
    value->size = 0;
    char *start = (char *)buffer_extend(value, record->value.size + reader->lead_size);
    *reduced = *record;
    reduced->value =
        (leat_bytes){start, (size_t)(write_object(start, &reader->root, picks->root.scan) - start)};
    task->shared.value = reduced->value;
    picks->scanned = NULL;
    return reduced;
}
