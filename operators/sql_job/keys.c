/* SPDX-License-Identifier: Apache-2.0 */
/* The SQL that this file prints is a stored format: state is checked by it. */
#include "keys.h"

#include "nested.h"

#include <string.h>
#include <strings.h>

/* A DECIMAL may come as 21 or as 21.0, and an expression may give another kind than its type. */
static const char *canonical_sql(struct job *job, const struct key_field *field)
{
    const char *sql = field->sql, *cast = type_of_kind(field->type->kind)->cast;
    if (field->type->kind == TYPE_JSON) {
        return nested_key_sql(job, sql, field->type, field->at);
    }
    if (field->type->kind == TYPE_DECIMAL) {
        return tree_format(
            job->tree, "coalesce(CASE WHEN (%s) = trunc(%s) THEN try_cast(%s AS bigint) END, %s)",
            sql, sql, sql, sql);
    }
    size_t size = strlen(sql), cast_size = strlen(cast);
    bool is_column = strpbrk(sql, " (") == NULL && size >= cast_size &&
                     strcmp(sql + size - cast_size, cast) == 0;
    return exact_sql(
        job, is_column || cast_size == 0 ? sql : tree_format(job->tree, "(%s)%s", sql, cast),
        field->type);
}

bool key_has_field(struct key_fields fields, const char *name)
{
    bool found = false;
    for (int i = 0; i < fields.count; i++) {
        found |= strcasecmp(fields.items[i].name, name) == 0;
    }
    return found;
}

const char *key_sql(struct job *job, struct key_fields fields)
{
    if (fields.count == 0) {
        return "'all'";
    }
    struct text sql = {0};
    for (int i = 0; i < fields.count; i++) {
        text_format(job->tree, &sql, "%s%s, %s", i == 0 ? "json_build_object(" : ", ",
                    text_quoted(job->tree, fields.items[i].name, '\''),
                    canonical_sql(job, &fields.items[i]));
    }
    text_format(job->tree, &sql, ")");
    return text_string(&sql);
}
