/* SPDX-License-Identifier: Apache-2.0 */
#include "arrows.h"

#include "arrays.h"
#include "record/json/path.h"
#include "results.h"
#include "sql_base/values/carried.h"

#include <string.h>

static bool is_path(leat_bytes step)
{
    const char *text = step.data;
    return text[0] == '[' ||
           (text[0] == '$' && (step.size == 1 || text[1] == '.' || text[1] == '['));
}

static bool is_doubtful(const struct sql_value *step)
{
    if (step->kind != KIND_TEXT || step->text.size == 0) {
        return step->kind == KIND_INTEGER && step->integer < 0;
    }
    leat_bytes text = step->text;
    return !is_path(text) &&
           (strchr("$-0123456789", *(const char *)text.data) != NULL ||
            memchr(text.data, '.', text.size) != NULL ||
            memchr(text.data, '[', text.size) != NULL || memchr(text.data, '"', text.size) != NULL);
}

/* A field of that very name comes first. Without one, 'a.b' is a path. A text ends with a NUL here.
 * Returns false if only SQLite can read the document or the path, as with '$[#-1]'. */
static bool find(const struct sql_value *document, const struct sql_value *step,
                 leat_json_field *found)
{
    leat_json_field root;
    size_t wrong_at;
    bool is_text = step->kind == KIND_TEXT && step->text.size > 0;
    if ((!is_text && step->kind != KIND_INTEGER) || !sql_is(document, KINDS_TEXT | KINDS_JSON) ||
        leat_json_check(document->text, &root, &wrong_at) != NULL) {
        return false;
    }
    const char *path = is_text && leat_path_is_valid(step->text.data) ? step->text.data : NULL;
    bool is_name = !is_text || !is_path(step->text);
    if (!is_name && (path == NULL || *path != '$' || path[1] == 0)) {
        return false;
    }
    *found = is_name ? sql_json_child(root, step) : (leat_json_field){0};
    if (found->kind == LEAT_JSON_ABSENT && path != NULL) {
        *found = (leat_json_field){.name = path, .path = true};
        (void)leat_json_find(document->text, found, 1, &wrong_at);
    }
    return true;
}

static bool follow(struct sql_call *call, bool gives_json)
{
    struct sql_value *step = &call->arguments[1];
    leat_json_field found;
    if (step->kind == KIND_TEXT && !sql_copy(call->context, KIND_TEXT, step->text, step)) {
        return false;
    }
    if (!find(call->given, step, &found)) {
        if (!sql_return_from_sqlite(call)) {
            return false;
        }
        if (gives_json && call->result->kind == KIND_TEXT) {
            call->result->kind = KIND_JSON;
        }
        return true;
    }
    bool is_container = found.kind == LEAT_JSON_OBJECT || found.kind == LEAT_JSON_ARRAY;
    if (gives_json && !is_container && found.kind != LEAT_JSON_ABSENT) {
        return sql_return(call, (struct sql_value){KIND_JSON, .text = sql_json_text_of(found)});
    }
    if (!is_container) {
        return sql_carried_of_json(call->context, &found, sql_call_keeps_digits(call),
                                   call->result);
    }
    if (!sql_value_of_json(call->context, &found, true, call->result)) {
        return false;
    }
    call->result->kind = gives_json ? KIND_JSON : KIND_TEXT;
    return true;
}

static bool call_arrow(struct sql_call *call)
{
    return follow(call, true);
}

static bool call_double_arrow(struct sql_call *call)
{
    return follow(call, false);
}

const struct sql_function *sql_arrow_choose(const struct sql_function *arrow,
                                            const struct sql_value *step)
{
    static const struct sql_function rows[] = {
        {"->", "xx", KINDS_JSON, 0, call_arrow},
        {"->>", "xx", KINDS_NUMBER | KINDS_TEXT | KINDS_BOOLEAN, 0, call_double_arrow}};
    return step != NULL && !is_doubtful(step) ? arrow : &rows[strcmp(arrow->names, "->>") == 0];
}
