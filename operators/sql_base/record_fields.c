/* SPDX-License-Identifier: Apache-2.0 */
#include "record_fields.h"

#include "base/fields.h"
#include "base/scratch.h"
#include "record/extensions/wording.h"
#include "record/json/picks.h"
#include "record/utf8.h"

#include <stdlib.h>
#include <string.h>

/* The scanner refuses JSON that is nested as deeply as a path of so many steps. */
enum { STEP_LIMIT = 200 };

/* As in other operators, a member whose name is the whole text of the path comes first. */
struct field {
    enum field_source source;
    struct leat_json_pick *path, *member;
};

/* A field that is looked for in each record, until the matter is settled. */
struct watch {
    enum field_watch_kind kind;
    struct watch *next;
    struct field field;
    struct field_watch missing;
    uint64_t groups;   /* Each group has the bit of its number modulo 64. */
    uint64_t record;   /* the last record that was looked at */
    const char *table; /* A hidden field has the name of a column of this table. */
    char name[];       /* The name of a column is in double quotes, as JSON writes it. */
};

struct source {
    struct leat_picks own;
    const struct leat_picks *last; /* the tree of paths, own or shared, that was scanned last */
    bool has_fields;
};

struct record_fields {
    struct source sources[FIELD_SOURCES];
    struct leat_shared_picks *shared; /* may be NULL */
    bool has_twins, of_results;
    struct watch *watches;
    uint64_t group, record; /* the bit of the present group, and a count of records */
    char message[320];
    int count;
    struct field fields[FIELD_LIMIT];
};

struct record_fields *record_fields_create(struct leat_shared_picks *shared)
{
    struct record_fields *fields = calloc(1, sizeof *fields);
    if (fields != NULL) {
        fields->shared = shared;
        record_fields_begin_group(fields, 0);
    }
    return fields;
}

void record_fields_destroy(struct record_fields *fields)
{
    for (int i = 0; fields != NULL && i < FIELD_SOURCES; i++) {
        leat_picks_clear(&fields->sources[i].own);
    }
    while (fields != NULL && fields->watches != NULL) {
        struct watch *watch = fields->watches;
        fields->watches = watch->next;
        free(watch);
    }
    free(fields);
}

/* ---- Adding ---- */

static bool add_path(struct record_fields *fields, const char *name, bool exact,
                     struct field *field)
{
    struct leat_picks *picks = &fields->sources[field->source].own;
    struct leat_json_pick *pick = &picks->root;
    struct leat_path_step step = {.name = {name, strlen(name)}};
    field->path = field->member = leat_picks_step(picks, pick, &step);
    if (exact || !leat_path_is_valid(name)) {
        return field->member != NULL;
    }
    const char *at = name;
    for (int count = 0; pick != NULL && *at != 0 && count < STEP_LIMIT; count++) {
        at = leat_path_step(name, at, &step);
        pick = leat_picks_step(picks, pick, &step);
    }
    field->path = pick;
    return field->path != NULL && field->member != NULL;
}

static bool is_same(const struct field *a, const struct field *b)
{
    return a->path == b->path && a->member == b->member;
}

static bool add_watch(struct record_fields *fields, struct field field, enum field_watch_kind kind,
                      const char *table, const char *name)
{
    struct watch **last = &fields->watches;
    for (; *last != NULL; last = &(*last)->next) {
        if (is_same(&(*last)->field, &field) && (*last)->kind == kind) {
            (*last)->groups |= fields->group;
            return true;
        }
    }
    *last = calloc(1, sizeof **last + strlen(name) + 1);
    if (*last == NULL) {
        return false;
    }
    (*last)->kind = kind;
    (*last)->field = field;
    (*last)->missing.of_key = field.source == FIELD_OF_KEY;
    (*last)->missing.of_result = fields->of_results;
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

const char *record_fields_name(const struct record_fields *fields, leat_context *ctx, int field)
{
    leat_bytes name = fields->fields[field].member->name;
    return scratch_copy(ctx, name.data, name.size).data;
}

struct leat_json_pick *record_fields_pick(struct record_fields *fields, int field)
{
    return fields->fields[field].path;
}

struct leat_picks *record_fields_picks(struct record_fields *fields, int field)
{
    return &fields->sources[fields->fields[field].source].own;
}

void record_fields_begin_group(struct record_fields *fields, size_t group)
{
    fields->group = UINT64_C(1) << group % 64;
}

void record_fields_read_results(struct record_fields *fields)
{
    fields->of_results = true;
}

bool record_fields_expect(struct record_fields *fields, enum field_source source, const char *name,
                          const char *path)
{
    struct field field = {.source = source};
    return add_path(fields, path, false, &field) &&
           add_watch(fields, field, WATCH_MISSING, NULL, name);
}

bool record_fields_suspect(struct record_fields *fields, enum field_watch_kind kind,
                           const char *table, const char *column)
{
    struct field field = {.source = FIELD_OF_VALUE};
    char quoted[32];
    (void)snprintf(quoted, sizeof quoted, "\"%s\"", column);
    return add_path(fields, column, true, &field) && add_watch(fields, field, kind, table, quoted);
}

/* ---- Reading ---- */

void record_fields_forget(struct record_fields *fields)
{
    for (int i = 0; i < FIELD_SOURCES; i++) {
        fields->sources[i].own.scanned = NULL;
    }
    fields->record++;
}

/* Paths join the shared tree when they first meet the task's value, so a node that only sees what
 * other nodes have made does not slow that scan down. */
static bool may_share(struct record_fields *fields, const struct source *source, leat_bytes text)
{
    struct leat_shared_picks *shared = fields->shared;
    struct source *of_value = &fields->sources[FIELD_OF_VALUE];
    if (shared == NULL || source != of_value || text.data != shared->value.data ||
        text.size != shared->value.size) {
        return false;
    }
    fields->has_twins = fields->has_twins || leat_picks_share(&of_value->own, &shared->picks);
    return fields->has_twins;
}

/* Returns whether the text, which is not null, is JSON. */
static inline bool scan(struct record_fields *fields, struct source *source, leat_bytes text)
{
    struct leat_picks *picks =
        may_share(fields, source, text) ? &fields->shared->picks : &source->own;
    source->last = picks;
    return leat_picks_scan(picks, text);
}

static const struct leat_json_pick *find(const struct source *source, const struct field *field)
{
    bool own = source->last == &source->own;
    const struct leat_json_pick *member = own ? field->member : field->member->twin;
    const struct leat_json_pick *path = own ? field->path : field->path->twin;
    uint64_t number = source->last->root.scan;
    return member->scan == number ? member : path->scan == number ? path : NULL;
}

__attribute__((cold, noinline)) static const char *
describe_error(struct record_fields *fields, enum field_source of, leat_bytes text)
{
    static const char *const names[] = {"the value", "the key", "state", "before",
                                        "the key of the group"};
    const struct leat_picks *source = fields->sources[of].last;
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
    if (!scan(fields, source, text)) {
        return describe_error(fields, wanted->source, text);
    }
    *found = find(source, wanted);
    return NULL;
}

bool record_fields_is_compact_object(struct record_fields *fields, leat_bytes value)
{
    struct source *source = &fields->sources[FIELD_OF_VALUE];
    const char *text = value.data;
    return value.size > 0 && text[0] == '{' && text[value.size - 1] == '}' &&
           scan(fields, source, value) && !source->last->root.spaced;
}

/* ---- Warning. These functions return whether the matter is settled. ---- */

/* The side of an outer join that has no partner is null, which says nothing about its fields. */
static bool is_below_null(leat_bytes text, const char *name)
{
    char path[256];
    for (const char *dot = name; (dot = strchr(dot + 1, '.')) != NULL;) {
        (void)snprintf(path, sizeof path, "%.*s", (int)(dot - name), name);
        leat_json_field parent = {.name = path};
        if (leat_json_find(text, &parent, 1, &(size_t){0}) == NULL &&
            parent.kind == LEAT_JSON_NULL) {
            return true;
        }
    }
    return false;
}

static bool observe_expected(struct record_fields *fields, struct source *source, leat_context *ctx,
                             struct watch *watch, leat_bytes text)
{
    if (!scan(fields, source, text)) {
        return false;
    }
    const struct leat_json_pick *pick = find(source, &watch->field);
    bool is_of_side = strncmp(watch->name, "left.", strlen("left.")) == 0 ||
                      strncmp(watch->name, "right.", strlen("right.")) == 0;
    if (pick == NULL && is_of_side && is_below_null(text, watch->name)) {
        return false;
    }
    leat_json_field field = {.name = watch->name, .kind = pick == NULL ? 0 : pick->value.kind};
    fields_observe(ctx, &watch->missing, text, &field);
    return watch->missing.settled;
}

/* Most records never settle this. Unless fields need a scan anyway, a search for the name
   spares the record a scan. */
static bool observe_suspected(struct record_fields *fields, struct source *source,
                              leat_context *ctx, const struct watch *watch, leat_bytes text,
                              leat_status *status)
{
    size_t size = strlen(watch->name);
    if ((!source->has_fields && memmem(text.data, text.size, watch->name, size) == NULL) ||
        !scan(fields, source, text) || find(source, &watch->field) == NULL) {
        return false;
    }
    if (leat_is_view(ctx) || (watch->kind == WATCH_NULL_TEST &&
                              find(source, &watch->field)->value.kind != LEAT_JSON_NULL)) {
        return leat_is_view(ctx); /* A view names each declared column by its path. */
    }
    int name_size = (int)size - 2;
    const char *name = watch->name + 1;
    (void)snprintf(fields->message, sizeof fields->message,
                   "%.*s is both a column of %s and a field of the record; write "
                   "value.%.*s for the field, or %s.%.*s for the column",
                   name_size, name, watch->table, name_size, name, watch->table, name_size, name);
    if (watch->kind == WATCH_DOUBTFUL) {
        leat_warn_once(ctx, watch->name, "%s, which is read here", fields->message);
    } else {
        *status = leat_fail(ctx, LEAT_ERR_RECORD, "%s", fields->message);
    }
    return watch->kind == WATCH_DOUBTFUL;
}

static bool observe(struct record_fields *fields, leat_context *ctx, struct watch *watch,
                    const leat_record *record, leat_status *status)
{
    struct source *source = &fields->sources[watch->field.source];
    leat_bytes text = watch->field.source == FIELD_OF_KEY ? record->key : record->value;
    if (text.size == 0 || watch->record == fields->record) {
        return false;
    }
    watch->record = fields->record;
    return watch->kind == WATCH_MISSING
               ? observe_expected(fields, source, ctx, watch, text)
               : observe_suspected(fields, source, ctx, watch, text, status);
}

leat_status record_fields_observe(struct record_fields *fields, leat_context *ctx,
                                  const leat_record *record, size_t group)
{
    leat_status status = LEAT_OK;
    for (struct watch **link = &fields->watches; *link != NULL;) {
        struct watch *watch = *link;
        if ((watch->groups >> group % 64 & 1) != 0 &&
            observe(fields, ctx, watch, record, &status)) {
            *link = watch->next;
            free(watch);
        } else {
            link = &watch->next;
        }
    }
    return status;
}
