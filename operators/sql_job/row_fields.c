/* SPDX-License-Identifier: Apache-2.0 */
#include "row_fields.h"

#include "record/sql_lexer.h"

#include <string.h>

struct row_writer {
    struct entry *node;
    struct column column;
    struct names kept; /* These are the paths for `keep`. */
};

/* ---- Notes ---- */

void row_fields_note_use(struct job *job, struct lineage *lineage, const char *steps)
{
    if (lineage == NULL || names_have(lineage->row.used, steps)) {
        return;
    }
    *list_add(job->tree, lineage->row.used) = steps;
    for (int i = 0; lineage->is_copy && i < lineage->inputs.count; i++) {
        row_fields_note_use(job, lineage->inputs.items[i], steps);
    }
}

void row_fields_note_whole(struct job *job, struct columns columns)
{
    for (int i = 0; i < columns.count; i++) {
        row_fields_note_use(job, columns.items[i].lineage, "");
    }
}

void row_fields_note_text(struct job *job, struct columns columns)
{
    for (int i = 0; i < columns.count; i++) {
        struct lineage *lineage = columns.items[i].lineage;
        if (lineage != NULL && !lineage->is_carried) {
            row_fields_note_use(job, lineage, "");
        }
    }
}

void row_fields_note_outputs(struct job *job)
{
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *view = &job->definitions.items[i];
        if (view->statement->kind == STATEMENT_VIEW &&
            (view->output != NULL || !view->is_queried)) {
            row_fields_note_whole(job, view->relation.columns);
        }
    }
}

static void note_join(struct lineage *lineage)
{
    if (lineage == NULL || lineage->row.is_joined) {
        return;
    }
    lineage->row.is_joined = true;
    for (int i = 0; lineage->is_copy && i < lineage->inputs.count; i++) {
        note_join(lineage->inputs.items[i]);
    }
}

void row_fields_note_join(struct columns columns)
{
    for (int i = 0; i < columns.count; i++) {
        note_join(columns.items[i].lineage);
    }
}

void row_fields_note_writer(struct job *job, struct entry *node, const struct column *column)
{
    if (column->type->fields.count > 0 && column->lineage != NULL) {
        *list_add(job->tree, job->row_writers) = (struct row_writer){node, *column};
    }
}

/* ---- Questions ---- */

bool row_fields_are_used(const struct lineage *lineage, const char *steps, bool or_within)
{
    size_t size = strlen(steps);
    for (int i = 0; i < lineage->row.used.count; i++) {
        const char *used = lineage->row.used.items[i];
        if (strncmp(used, steps, size) == 0 &&
            (used[size] == 0 || (or_within && (used[size] == '.' || used[size] == '[')))) {
            return true;
        }
    }
    return false;
}

/* Adds what is trimmed upstream, once for each lineage, since unions may share their inputs. */
static struct names list_trimmed(struct job *job, struct lineage *lineage)
{
    for (int i = 0; lineage->is_copy && !lineage->row.has_upstream && i < lineage->inputs.count;
         i++) {
        const struct names more = list_trimmed(job, lineage->inputs.items[i]);
        for (int j = 0; j < more.count; j++) {
            if (!names_have(lineage->row.trimmed, more.items[j])) {
                *list_add(job->tree, lineage->row.trimmed) = more.items[j];
            }
        }
    }
    lineage->row.has_upstream = true;
    return lineage->row.trimmed;
}

bool row_fields_are_trimmed(struct job *job, struct lineage *lineage, const char *steps)
{
    return names_have(list_trimmed(job, lineage), steps);
}

/* ---- Trimming ---- */

/* A SET may give a generated node SQL or a reader that the compiler does not look into. */
static bool has_unknown_reader(const struct job *job)
{
    for (int i = 0; i < job->definitions.count; i++) {
        const struct job_statement *statement = job->definitions.items[i].statement;
        const struct option *option = statement->options.items;
        for (int step = 2; statement->kind == STATEMENT_SET && step < option->path.count; step++) {
            const char *key = option->path.items[step];
            if (leat_sql_is_among(key, "use from where by having select columns key keep")) {
                return true;
            }
        }
    }
    return false;
}

/* The answer is kept, since unions may share their inputs. */
static bool is_dropped(struct lineage *lineage)
{
    struct row_use *use = &lineage->row;
    if (use->used.count == 0 && !use->knows_if_dropped) {
        use->is_dropped = lineage->is_optional;
        for (int i = 0; lineage->is_copy && i < lineage->inputs.count; i++) {
            use->is_dropped |= is_dropped(lineage->inputs.items[i]);
        }
        use->knows_if_dropped = true;
    }
    return use->is_dropped;
}

bool row_fields_are_dropped(const struct job *job, struct lineage *lineage)
{
    return is_dropped(lineage) && !has_unknown_reader(job);
}

/* SQL and the paths of `keep` write these characters in different ways. */
static bool has_plain_name(const char *name)
{
    for (const char *at = name; *at != 0; at++) {
        if (*at == '"' || *at == '\\' || (unsigned char)*at < ' ') {
            return false;
        }
    }
    return name[0] != 0;
}

static void list_kept(struct job *job, struct row_writer *writer, const struct type *type,
                      const char *steps, int depth)
{
    enum { DEPTH_LIMIT = 16 };
    struct lineage *lineage = writer->column.lineage;
    bool trims = type->fields.count > 0 && depth < DEPTH_LIMIT &&
                 !row_fields_are_used(lineage, steps, false);
    for (int i = 0; i < type->fields.count; i++) {
        trims &= has_plain_name(type->fields.items[i].name);
    }
    if (trims) {
        *list_add(job->tree, lineage->row.trimmed) = steps;
    } else if (depth > 0) {
        *list_add(job->tree, writer->kept) =
            tree_format(job->tree, "%s%s", path_step(job, writer->column.name) + 1, steps);
    }
    for (int i = 0; trims && i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];
        list_kept(job, writer, field->type,
                  tree_format(job->tree, "%s%s", steps, path_step(job, field->name)), depth + 1);
    }
}

static void write_kept(struct job *job, const struct row_writer *writer)
{
    struct lineage *lineage = writer->column.lineage;
    if ((lineage->is_optional && row_fields_are_dropped(job, lineage)) ||
        (lineage->is_copy && lineage->inputs.count == 1 &&
         row_fields_are_trimmed(job, lineage->inputs.items[0], ""))) {
        return;
    }
    struct entry *params = entry_find(writer->node, "params"), *keep = entry_find(params, "keep");
    for (int i = 0; i < writer->kept.count; i++) {
        keep = keep != NULL ? keep : entry_list(job->tree, params, "keep");
        (void)entry_set_text(job->tree, keep, NULL, writer->kept.items[i]);
    }
}

void row_fields_trim(struct job *job)
{
    if (job->has_dead_letters || job->reads_port_of_view || has_unknown_reader(job)) {
        return;
    }
    for (int i = 0; i < job->row_writers.count; i++) {
        struct row_writer *writer = &job->row_writers.items[i];
        const struct row_use *use = &writer->column.lineage->row;
        if (use->is_joined && use->trimmed.count == 0 && has_plain_name(writer->column.name)) {
            list_kept(job, writer, writer->column.type, "", 0);
        }
    }
    for (int i = 0; i < job->row_writers.count; i++) {
        write_kept(job, &job->row_writers.items[i]);
    }
}

/* ---- Keeping only what is read ---- */

/* Returns the end of the step at `at`, or NULL if `keep` cannot take that step as SQL writes it. */
static const char *skip_name(const char *at)
{
    if (at[0] != '.') {
        return NULL;
    }
    if (at[1] != '"') {
        return at + 1 + strcspn(at + 1, ".[");
    }
    const char *end = at + 2;
    while (*end != '"' && *end != '\\' && (unsigned char)*end >= ' ') {
        end++;
    }
    return end > at + 2 && end[0] == '"' && end[1] != '"' ? end + 1 : NULL;
}

/* Returns the first of the steps, as far as `keep` can take them. */
static const char *cut_steps(struct job *job, const char *steps)
{
    enum { STEP_LIMIT = 30 };
    const char *end = steps;
    for (int count = 0; count < STEP_LIMIT && skip_name(end) != NULL; count++) {
        end = skip_name(end);
    }
    return tree_format(job->tree, "%.*s", (int)(end - steps), steps);
}

static bool is_within(const char *inner, const char *outer)
{
    size_t size = strlen(outer);
    return strncmp(inner, outer, size) == 0 && (inner[size] == 0 || inner[size] == '.');
}

/* Notes each declared part that `kept` does not have whole. */
static void note_trimmed(struct job *job, struct lineage *lineage, struct names kept,
                         const struct type *type, const char *steps)
{
    for (int i = 0; i < kept.count; i++) {
        if (is_within(steps, kept.items[i])) {
            return;
        }
    }
    *list_add(job->tree, lineage->row.trimmed) = steps;
    for (int i = 0; i < type->fields.count; i++) {
        const struct row_field *field = &type->fields.items[i];
        note_trimmed(job, lineage, kept, field->type,
                     tree_format(job->tree, "%s%s", steps, path_step(job, field->name)));
    }
}

void row_fields_keep_used(struct job *job, const struct column *column, struct names *kept)
{
    struct lineage *lineage = column->lineage;
    const char *path = column->path + strlen("value"), *plain = cut_steps(job, path);
    if (row_fields_are_dropped(job, lineage)) {
        return;
    }
    struct names parts = {0};
    if (strcmp(plain, path) != 0 || row_fields_are_used(lineage, "", false) ||
        has_unknown_reader(job)) {
        *list_add(job->tree, *kept) = plain + 1;
        return;
    }
    for (int i = 0; i < lineage->row.used.count; i++) {
        const char *steps = cut_steps(job, lineage->row.used.items[i]);
        *list_add(job->tree, parts) = steps;
        *list_add(job->tree, *kept) = tree_format(job->tree, "%s%s", plain + 1, steps);
    }
    note_trimmed(job, lineage, parts, column->type, "");
}
