/* SPDX-License-Identifier: Apache-2.0 */
#include "record_fields.h"

#include "../base/fields.h"
#include "record/path.h"
#include "record/utf8.h"

#include <stdlib.h>
#include <string.h>

struct pick {
    struct leat_json_pick pick;
    struct pick *older; /* All picks form one list, by which they are freed. */
    char name[];
};

/* As in other operators, a member whose name is the whole text of the path comes first. */
struct field {
    enum field_source source;
    const struct leat_json_pick *path, *member;
};

/* A warning that is not settled yet. */
struct watch {
    struct watch *next;
    struct field field;
    struct field_watch missing;
    uint64_t groups;   /* Each has the bit of its number modulo 64. */
    uint64_t record;   /* the last one that was looked at */
    const char *table; /* NULL if the field is expected. Else it has the name of a column. */
    char name[];       /* The name of a column is in double quotes, as JSON writes it. */
};

struct source {
    struct leat_json_pick root;
    const void *scanned; /* the text of the last scan, or NULL */
    const char *wrong;
    size_t wrong_at;
    bool has_fields;
};

struct record_fields {
    struct source sources[FIELD_SOURCES];
    struct pick *picks;
    struct watch *watches;
    uint64_t group, record; /* the bit of the present group, and a count of records */
    char message[320];
    int count;
    struct field fields[FIELD_LIMIT];
};

struct record_fields *record_fields_create(void)
{
    struct record_fields *fields = calloc(1, sizeof *fields);
    if (fields != NULL) {
        record_fields_begin_group(fields, 0);
    }
    return fields;
}

void record_fields_destroy(struct record_fields *fields)
{
    while (fields != NULL && fields->picks != NULL) {
        struct pick *pick = fields->picks;
        fields->picks = pick->older;
        free(pick);
    }
    while (fields != NULL && fields->watches != NULL) {
        struct watch *watch = fields->watches;
        fields->watches = watch->next;
        free(watch);
    }
    free(fields);
}

/* ---- Adding ---- */

static bool is_pick_of(const struct leat_json_pick *pick, const struct leat_path_step *step)
{
    if (pick->name.data == NULL || step->name.data == NULL) {
        return pick->name.data == step->name.data && pick->index == step->index;
    }
    return leat_json_same(pick->name, false, step->name, step->escaped);
}

static struct leat_json_pick *add_step(struct record_fields *fields, struct leat_json_pick *parent,
                                       const struct leat_path_step *step)
{
    for (struct leat_json_pick *child = parent->children; child != NULL; child = child->next) {
        if (is_pick_of(child, step)) {
            return child;
        }
    }
    struct pick *made = calloc(1, sizeof *made + step->name.size);
    if (made == NULL) {
        return NULL;
    }
    made->pick.index = step->index;
    if (step->escaped) {
        made->pick.name = (leat_bytes){made->name, leat_json_unescape(step->name, made->name)};
    } else if (step->name.data != NULL) {
        memcpy(made->name, step->name.data, step->name.size);
        made->pick.name = (leat_bytes){made->name, step->name.size};
    }
    made->older = fields->picks;
    fields->picks = made;
    leat_json_pick_add(parent, &made->pick);
    return &made->pick;
}

static bool add_path(struct record_fields *fields, const char *name, bool exact,
                     struct field *field)
{
    struct leat_json_pick *root = &fields->sources[field->source].root, *pick = root;
    struct leat_path_step step = {.name = {name, strlen(name)}};
    field->path = field->member = add_step(fields, root, &step);
    if (exact || !leat_path_is_valid(name)) {
        return field->member != NULL;
    }
    for (const char *at = name; pick != NULL && *at != 0;) {
        at = leat_path_step(name, at, &step);
        pick = add_step(fields, pick, &step);
    }
    field->path = pick;
    return field->path != NULL && field->member != NULL;
}

static bool is_same(const struct field *a, const struct field *b)
{
    return a->path == b->path && a->member == b->member;
}

static bool add_watch(struct record_fields *fields, struct field field, const char *table,
                      const char *name)
{
    struct watch **last = &fields->watches;
    for (; *last != NULL; last = &(*last)->next) {
        if (is_same(&(*last)->field, &field) && ((*last)->table == NULL) == (table == NULL)) {
            (*last)->groups |= fields->group;
            return true;
        }
    }
    *last = calloc(1, sizeof **last + strlen(name) + 1);
    if (*last == NULL) {
        return false;
    }
    (*last)->field = field;
    (*last)->missing.of_key = field.source == FIELD_OF_KEY;
    (*last)->table = table;
    (*last)->groups = fields->group;
    memcpy((*last)->name, name, strlen(name) + 1);
    return true;
}

int record_fields_add(struct record_fields *fields, enum field_source source, const char *name,
                      bool exact)
{
    struct field field = {.source = source};
    if (!add_path(fields, name, exact, &field)) {
        return FIELD_NO_MEMORY;
    }
    for (int i = 0; i < fields->count; i++) {
        if (is_same(&fields->fields[i], &field)) {
            return i;
        }
    }
    if (fields->count == FIELD_LIMIT) {
        return FIELD_TOO_MANY;
    }
    fields->sources[source].has_fields = true;
    fields->fields[fields->count] = field;
    return fields->count++;
}

enum field_source record_fields_source(const struct record_fields *fields, int field)
{
    return field >= 0 && field < fields->count ? fields->fields[field].source : FIELD_SOURCES;
}

void record_fields_begin_group(struct record_fields *fields, size_t group)
{
    fields->group = UINT64_C(1) << group % 64;
}

bool record_fields_expect(struct record_fields *fields, enum field_source source, const char *name)
{
    struct field field = {.source = source};
    return add_path(fields, name, false, &field) && add_watch(fields, field, NULL, name);
}

bool record_fields_suspect(struct record_fields *fields, const char *table, const char *column)
{
    struct field field = {.source = FIELD_OF_VALUE};
    char quoted[32];
    (void)snprintf(quoted, sizeof quoted, "\"%s\"", column);
    return add_path(fields, column, true, &field) && add_watch(fields, field, table, quoted);
}

/* ---- Reading ---- */

void record_fields_forget(struct record_fields *fields)
{
    for (int i = 0; i < FIELD_SOURCES; i++) {
        fields->sources[i].scanned = NULL;
    }
    fields->record++;
}

/* Returns whether the text, which is not null, is JSON. */
static bool scan(struct source *source, leat_bytes text)
{
    if (source->scanned != text.data) {
        source->scanned = text.data;
        source->wrong = leat_json_pick(text, &source->root, &source->wrong_at);
    }
    return source->wrong == NULL;
}

static const struct leat_json_pick *find(const struct source *source, const struct field *field)
{
    if (field->member->scan == source->root.scan) {
        return field->member;
    }
    return field->path->scan == source->root.scan ? field->path : NULL;
}

__attribute__((cold, noinline)) static const char *
describe_error(struct record_fields *fields, enum field_source of, leat_bytes text)
{
    static const char *const names[] = {"the value", "the key", "state", "before"};
    const struct source *source = &fields->sources[of];
    (void)snprintf(fields->message, sizeof fields->message,
                   "%s is not JSON: %s at byte %zu; it %s%s", names[of], source->wrong,
                   source->wrong_at, text.size == 0 ? "is empty" : "begins with ",
                   leat_utf8_excerpt(text.data, text.size).text);
    return fields->message;
}

const char *record_fields_read(struct record_fields *fields, int field, leat_bytes text,
                               const struct leat_json_pick **found)
{
    const struct field *wanted = &fields->fields[field];
    struct source *source = &fields->sources[wanted->source];
    *found = NULL;
    if (text.data == NULL) {
        return NULL;
    }
    if (!scan(source, text)) {
        return describe_error(fields, wanted->source, text);
    }
    *found = find(source, wanted);
    return NULL;
}

/* ---- Warning. These functions return whether the matter is settled. ---- */

static bool observe_expected(struct source *source, leat_context *ctx, struct watch *watch,
                             leat_bytes text)
{
    if (!scan(source, text)) {
        return false;
    }
    const struct leat_json_pick *pick = find(source, &watch->field);
    leat_json_field field = {.name = watch->name, .kind = pick == NULL ? 0 : pick->value.kind};
    fields_observe(ctx, &watch->missing, text, &field);
    return watch->missing.settled;
}

/* Most records never settle this. Unless fields need a scan anyway, a search for the name spares
 * them that. */
static bool observe_suspected(struct source *source, leat_context *ctx, const struct watch *watch,
                              leat_bytes text)
{
    size_t size = strlen(watch->name);
    if ((!source->has_fields && memmem(text.data, text.size, watch->name, size) == NULL) ||
        !scan(source, text) || find(source, &watch->field) == NULL) {
        return false;
    }
    char id[48];
    int name_size = (int)size - 2;
    const char *name = watch->name + 1;
    (void)snprintf(id, sizeof id, "column:%.*s", name_size, name);
    leat_warn_once(ctx, id,
                   "%.*s is read as the column of %s, but a record has a field of that name; write "
                   "value.%.*s for the field, or %s.%.*s for the column",
                   name_size, name, watch->table, name_size, name, watch->table, name_size, name);
    return true;
}

static bool observe(struct record_fields *fields, leat_context *ctx, struct watch *watch,
                    const leat_record *record)
{
    struct source *source = &fields->sources[watch->field.source];
    leat_bytes text = watch->field.source == FIELD_OF_KEY ? record->key : record->value;
    if (text.size == 0 || watch->record == fields->record) {
        return false;
    }
    watch->record = fields->record;
    return watch->table == NULL ? observe_expected(source, ctx, watch, text)
                                : observe_suspected(source, ctx, watch, text);
}

void record_fields_observe(struct record_fields *fields, leat_context *ctx,
                           const leat_record *record, size_t group)
{
    for (struct watch **link = &fields->watches; *link != NULL;) {
        struct watch *watch = *link;
        if ((watch->groups >> group % 64 & 1) != 0 && observe(fields, ctx, watch, record)) {
            *link = watch->next;
            free(watch);
        } else {
            link = &watch->next;
        }
    }
}
