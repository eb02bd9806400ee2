/* SPDX-License-Identifier: Apache-2.0 */
#include "table_keys.h"

#include "record/extensions/parts.h"
#include "sql_base/expressions.h"

#include <string.h>

/* The key of a source with one part may be an object or the bare value. */
struct key_field table_key_part(struct job *job, const struct relation *table, int index,
                                const char *name)
{
    const struct key_part *part = &table->key.items[index];
    struct column field = column_of_field(job, "key", part->name, part->type);
    if (!table->has_own_key && table->key.count == 1) {
        field.before = "(CASE WHEN substr(record.key, 1, 1) = '{' AND json_valid(record.key) THEN ";
        field.after = tree_format(job->tree, EXPRESSION_OR_BARE_KEY "%s", part->type->cast);
    }
    return (struct key_field){name, column_sql(job, &field), part->type};
}

const char *table_key_of_parts(struct job *job, struct key_fields fields)
{
    return tree_format(job->tree, LEAT_SAME_KEY " %s", key_sql(job, fields));
}

const char *table_key_sql(struct job *job, const struct relation *table)
{
    struct key_fields fields = {0};
    for (int i = 0; i < table->key.count; i++) {
        *list_add(job->tree, fields) = table_key_part(job, table, i, table->key.items[i].name);
    }
    return table->has_own_key ? "key" : table_key_of_parts(job, fields);
}

static void change_key(struct job *job, struct relation *table, const char *key, const char *name,
                       const char *at)
{
    const char *filter = table->filter;
    table->filter = NULL;
    struct entry *node = relation_select(
        job, table, job_free_name(job, tree_format(job->tree, "%s__keys", name)), "*", "", at);
    (void)entry_set_text(job->tree, node, "by", key);
    table->filter = filter;
    table->has_own_key = true;
}

void table_key_respell(struct job *job, struct relation *table, const char *name, const char *at)
{
    if (!table->has_own_key && table->key.count > 0) {
        change_key(job, table, table_key_sql(job, table), name, at);
    }
}

/* Returns the name of a column that shows the part, or NULL. The part's own name comes first. */
static const char *find_shown(const struct relation *view, int index)
{
    const char *name = NULL;
    for (int i = 0; i < view->columns.count; i++) {
        const struct column *column = &view->columns.items[i];
        if (column->meaning.key_part == index + 1 &&
            (name == NULL || strcmp(column->name, view->key.items[index].name) == 0)) {
            name = column->name;
        }
    }
    return name;
}

/* Later views keep the old names, since their state has the keys of their input. */
const char *table_key_rename(struct job *job, struct relation view, const char *at)
{
    struct key_fields fields = {0};
    bool is_renamed = false;
    for (int i = 0; i < view.key.count; i++) {
        const char *name = find_shown(&view, i);
        is_renamed |= name != NULL && strcmp(name, view.key.items[i].name) != 0;
        *list_add(job->tree, fields) = table_key_part(job, &view, i, name == NULL ? "" : name);
    }
    if (!is_renamed) {
        return view.from;
    }
    for (int i = 0; i < fields.count; i++) {
        const char *name = view.key.items[i].name;
        for (int number = i + 1; fields.items[i].name[0] == 0; number++) {
            fields.items[i].name = key_has_field(fields, name) ? "" : name;
            name = tree_format(job->tree, "key_%d", number);
        }
    }
    change_key(job, &view, table_key_of_parts(job, fields), view.from, at);
    return view.from;
}
