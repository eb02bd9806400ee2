/* SPDX-License-Identifier: Apache-2.0 */
/* Each rewrite has a function that finds its expression by the types, and one that prints it. That
 * SQL is a stored format, like all that print.c gives. */
#include "dialect.h"

#include "sql_base/functions/user.h"

#include <string.h>
#include <strings.h>

bool dialect_is_option(const struct option *option)
{
    return option->path.count == 1 && strcasecmp(option->path.items[0], "dialect") == 0;
}

void dialect_set(struct job *job, const struct option *option)
{
    const char *name = option->value.kind == ENTRY_TEXT ? option->value.text : "";
    const char *wrong = job->host->expand(job->host, &name);
    if (wrong != NULL) {
        refuse(job->tree, option->at, "%s", wrong);
    }
    if (strcasecmp(name, "standard") != 0) {
        refuse(job->tree, option->at, "%s",
               strcasecmp(name, "leat") == 0
                   ? "the dialect 'leat' is gone; remove this SET, and see the upgrade to 0.7.0 in "
                     "CHANGELOG.md for the expressions that change"
                   : "there is only the dialect 'standard'; remove this SET");
    }
    job->is_standard = true;
}

/* ---- Operands ---- */

static enum type_kind kind_of(const struct scope *scope, const struct node *node, int child)
{
    return infer_type(scope, node->children[child])->kind;
}

static const char *sql_of(const struct scope *scope, const struct node *node, int child)
{
    return print_unchecked(scope, node->children[child]);
}

static bool is_literal(const struct node *node, enum token_kind kind)
{
    return node->type == NODE_LITERAL && node->token.kind == kind;
}

/* Returns the text of a string or of a keyword, or NULL. */
static const char *constant_text(const struct scope *scope, const struct node *node)
{
    if (node->type == NODE_CONSTANT && node->value.kind == KIND_TEXT) {
        return tree_format(scope->job->tree, "%.*s", (int)node->value.text.size,
                           (const char *)node->value.text.data);
    }
    return is_literal(node, TOKEN_STRING)
               ? tree_name(scope->job->tree, token_first_step(node->token))
               : NULL;
}

typedef const char *print_child(const struct scope *, const struct node *, int child);

static const char *print_call(const struct scope *scope, const char *name, const struct node *node,
                              print_child *print)
{
    struct job *job = scope->job;
    if (sql_user_find(job->functions, name, -1) != NULL) {
        refuse(job->tree, node->text.data,
               "a plugin has a function %s, and this expression needs the shipped one; rename it",
               name);
    }
    struct text sql = {0};
    for (int i = 0; i < node->count; i++) {
        text_format(job->tree, &sql, "%s%s", i == 0 ? "" : ", ", print(scope, node, i));
    }
    return tree_format(job->tree, "%s(%s)", name, text_string(&sql));
}

/* ---- Arrays and objects ---- */

static bool is_path(const struct scope *scope, const struct node *node)
{
    return node->type == NODE_NAME && node->token.kind == TOKEN_PATH && scope->ungrouped == NULL;
}

/* The index of JSON stays as it is written. */
static bool is_index(const struct scope *scope, const struct node *node)
{
    if (is_path(scope, node)) {
        return names_require(scope->job, scope->columns, node).from_one != NULL;
    }
    return node_calls(node, "#subscript") && kind_of(scope, node, 1) != TYPE_TEXT &&
           infer_type(scope, node->children[0])->counts_from_one;
}

static const char *print_index(const struct scope *scope, const struct node *node)
{
    if (node->type != NODE_NAME && !infer_type(scope, node->children[0])->is_map &&
        token_is(node->children[1]->token, "0") && node_is_constant(node->children[1])) {
        refuse(scope->job->tree, node->children[1]->text.data, ZERO_INDEX_PROBLEM);
    }
    const char *item = node->type == NODE_NAME
                           ? names_require(scope->job, scope->columns, node).from_one
                           : print_call(scope, "item_at", node, sql_of);
    return tree_format(scope->job->tree, "%s%s", item, infer_type(scope, node)->cast);
}

static bool is_json_boolean(const struct scope *scope, const struct node *node)
{
    for (int i = 0; node_calls(node, "json_array json_object") && i < node->count; i++) {
        if (node->children[i]->type != NODE_NAME && kind_of(scope, node, i) == TYPE_BOOLEAN) {
            return true;
        }
    }
    return false;
}

static const char *print_json_boolean(const struct scope *scope, const struct node *node)
{
    return print_call(scope,
                      node_calls(node, "json_array") ? "json_build_array" : "json_build_object",
                      node, sql_of);
}

/* ---- Texts ---- */

static bool is_like(const struct scope *scope, const struct node *node)
{
    const char *pattern = node_calls(node, "#like") ? constant_text(scope, node->children[1]) : "";
    while (pattern != NULL && *pattern != 0 && (unsigned)((*pattern | 0x20) - 'a') >= 26) {
        pattern++;
    }
    return pattern == NULL || *pattern != 0;
}

/* The parser has put a NOT around a negated call, but the word lies within the call's text. */
static const char *print_like(const struct scope *scope, const struct node *node)
{
    return tree_format(scope->job->tree, node->negated ? "(not %s)" : "%s",
                       print_call(scope, "like_with_case", node, sql_of));
}

static bool is_case(const struct scope *scope, const struct node *node)
{
    (void)scope;
    return node_calls(node, "upper lower");
}

static const char *print_case(const struct scope *scope, const struct node *node)
{
    return print_call(scope, node_calls(node, "upper") ? "ucase" : "lcase", node, sql_of);
}

static bool is_substring(const struct scope *scope, const struct node *node)
{
    if (!node_calls(node, "#substring") || kind_of(scope, node, 1) != TYPE_INTEGER) {
        return false;
    }
    const struct node *start = node->children[1];
    return start->negated || !node_is_constant(start);
}

static const char *print_substring(const struct scope *scope, const struct node *node)
{
    return print_call(scope, "substr", node, sql_of);
}

/* Flink has these functions too, but without flags. */
static bool is_pattern(const struct scope *scope, const struct node *node)
{
    if (!node_calls(node, "regexp_extract regexp_extract_all regexp_replace") || node->count < 2 ||
        node->count > 3) {
        return false;
    }
    const char *at = constant_text(scope, node->children[1]);
    if (at == NULL || strncmp(at, "(?-s)", 5) == 0 || strncmp(at, "(?s)", 4) == 0) {
        return at == NULL;
    }
    for (bool in_class = false; *at != 0; at += 1 + (*at == '\\' && at[1] != 0)) {
        in_class = *at == '[' || (in_class && *at != ']');
        if (!in_class && *at == '.') {
            return true;
        }
    }
    return node_calls(node, "regexp_extract");
}

static const char *sql_with_perl_pattern(const struct scope *scope, const struct node *node,
                                         int child)
{
    return tree_format(scope->job->tree, child == 1 ? "'(?-s)' || (%s)" : "%s",
                       sql_of(scope, node, child));
}

static const char *print_pattern(const struct scope *scope, const struct node *node)
{
    return print_call(scope, node->name, node, sql_with_perl_pattern);
}

/* ---- Conversions ---- */

static bool is_cast_to_text(const struct node *node)
{
    return node->type == NODE_CAST &&
           (node->cast->target == CAST_TEXT || node->cast->target == CAST_STRING);
}

static bool has_operand(const struct scope *scope, const struct node *node, enum type_kind kind)
{
    for (int i = 0; i < node->count; i++) {
        if (kind_of(scope, node, i) == kind) {
            return true;
        }
    }
    return false;
}

static bool is_time_as_text(const struct scope *scope, const struct node *node)
{
    return (is_cast_to_text(node) || node_calls(node, "|| concat concat_ws")) &&
           has_operand(scope, node, TYPE_TIMESTAMP);
}

static bool is_boolean_as_text(const struct scope *scope, const struct node *node)
{
    bool is_plain_cast =
        node->type == NODE_CAST && node->cast->target == CAST_TEXT && node->cast->is_plain;
    return (is_plain_cast || node_calls(node, "||")) && has_operand(scope, node, TYPE_BOOLEAN);
}

static bool makes_whole(const struct node *node)
{
    return node_calls(node, "round floor ceil ceiling trunc") && node->count == 1;
}

static bool is_double_as_text(const struct scope *scope, const struct node *node)
{
    return is_cast_to_text(node) && makes_whole(node->children[0]) &&
           has_operand(scope, node, TYPE_DOUBLE);
}

static const char *sql_as_text(const struct scope *scope, const struct node *node, int child)
{
    enum type_kind kind = kind_of(scope, node, child);
    return tree_format(scope->job->tree,
                       kind == TYPE_TIMESTAMP ? "replace((%s)::timestamp::text, 'T', ' ')"
                       : kind == TYPE_BOOLEAN ? "(%s)::boolean::text"
                       : kind == TYPE_DOUBLE  ? "(%s)::double::text"
                                              : "(%s)",
                       sql_of(scope, node, child));
}

static const char *print_as_text(const struct scope *scope, const struct node *node)
{
    if (node_calls(node, "||")) {
        return tree_format(scope->job->tree, "%s || %s", sql_as_text(scope, node, 0),
                           sql_as_text(scope, node, 1));
    }
    return node->type == NODE_CAST ? sql_as_text(scope, node, 0)
                                   : print_call(scope, node->name, node, sql_as_text);
}

/* The two engines write other items differently. */
static bool is_array_as_text(const struct scope *scope, const struct node *node)
{
    if (!is_cast_to_text(node) || !node->cast->is_plain) {
        return false;
    }
    const struct type *array = infer_type(scope, node->children[0]), *item = array->element;
    return item != NULL && !array->is_map &&
           (item->kind == TYPE_TEXT || item->kind == TYPE_INTEGER);
}

static const char *print_array_as_text(const struct scope *scope, const struct node *node)
{
    return tree_format(scope->job->tree, "('[' || array_join(%s, ', ', 'NULL') || ']')",
                       sql_of(scope, node, 0));
}

static bool is_cast_of_text(const struct scope *scope, const struct node *node)
{
    if (node->type != NODE_CAST || !node->cast->is_plain || kind_of(scope, node, 0) != TYPE_TEXT) {
        return false;
    }
    const struct type *type = type_of_cast(node->cast);
    return type_is_number(type) || type_is_time(type) || type->kind == TYPE_BOOLEAN;
}

static const char *print_cast_of_text(const struct scope *scope, const struct node *node)
{
    struct tree *tree = scope->job->tree;
    const struct sql_cast *cast = node->cast;
    const char *digits = cast->precision < 0 ? ""
                         : cast->target == CAST_DECIMAL
                             ? tree_format(tree, "(%d,%d)", cast->precision, cast->scale)
                             : tree_format(tree, "(%d)", cast->precision);
    return tree_format(tree, "(%s)%s%s", sql_of(scope, node, 0),
                       type_of_kind(type_of_cast(cast)->kind)->cast, digits);
}

/* ---- Numbers and times ---- */

static bool is_remainder(const struct scope *scope, const struct node *node)
{
    for (int i = 0; node->type == NODE_ARITHMETIC && node->operation == '%' && i < 2; i++) {
        enum type_kind kind = kind_of(scope, node, i);
        if (kind == TYPE_UNKNOWN ||
            ((kind == TYPE_DECIMAL || kind == TYPE_DOUBLE) && !makes_whole(node->children[i]))) {
            return true;
        }
    }
    return false;
}

static const char *print_remainder(const struct scope *scope, const struct node *node)
{
    return print_call(scope, "mod", node, sql_of);
}

static bool is_hex(const struct scope *scope, const struct node *node)
{
    return node_calls(node, "hex") && has_operand(scope, node, TYPE_INTEGER);
}

static const char *print_hex(const struct scope *scope, const struct node *node)
{
    const char *sql = sql_of(scope, node, 0);
    return tree_format(scope->job->tree, "case when (%s) is not null then printf('%%X', %s) end",
                       sql, sql);
}

static bool is_second(const struct scope *scope, const struct node *node)
{
    const char *unit = node_calls(node, "date_part datepart") && node->count == 2
                           ? constant_text(scope, node->children[0])
                           : NULL;
    return unit != NULL && (strcasecmp(unit, "second") == 0 || strcasecmp(unit, "seconds") == 0);
}

static const char *print_second(const struct scope *scope, const struct node *node)
{
    return tree_format(scope->job->tree, "trunc(extract(second from %s))::bigint",
                       sql_of(scope, node, 1));
}

/* ---- All rewrites ---- */

static const struct rule {
    bool (*applies)(const struct scope *, const struct node *);
    const char *(*print)(const struct scope *, const struct node *);
    enum changed_meaning change;
} rules[] = {
    {is_index, print_index, CHANGED_INDEX},
    {is_json_boolean, print_json_boolean, CHANGED_JSON_BOOLEAN},
    {is_like, print_like, CHANGED_LIKE},
    {is_case, print_case, CHANGED_CASE},
    {is_substring, print_substring, CHANGED_SUBSTRING},
    {is_pattern, print_pattern, CHANGED_PATTERN},
    {is_time_as_text, print_as_text, CHANGED_TIME_AS_TEXT},
    {is_boolean_as_text, print_as_text, CHANGED_BOOLEAN_AS_TEXT},
    {is_double_as_text, print_as_text, CHANGED_DOUBLE_AS_TEXT},
    {is_array_as_text, print_array_as_text, CHANGED_ARRAY_AS_TEXT},
    {is_cast_of_text, print_cast_of_text, CHANGED_CAST_OF_TEXT},
    {is_remainder, print_remainder, CHANGED_REMAINDER},
    {is_hex, print_hex, CHANGED_HEX},
    {is_second, print_second, CHANGED_SECOND},
};

static bool calls_plugin(const struct scope *scope, const struct node *node)
{
    return node->type == NODE_CALL && sql_user_find(scope->job->functions, node->name, -1) != NULL;
}

static const struct rule *find_rule(const struct scope *scope, const struct node *node)
{
    for (size_t i = 0; !calls_plugin(scope, node) && i < sizeof rules / sizeof *rules; i++) {
        if (rules[i].applies(scope, node)) {
            return &rules[i];
        }
    }
    return NULL;
}

/* The parser has made date('now') of CURRENT_DATE, and likewise of the other two keywords. */
bool dialect_reads_now(const struct scope *scope, const struct node *node)
{
    if (!node_calls(node, "now date time datetime julianday unixepoch strftime") ||
        calls_plugin(scope, node)) {
        return false;
    }
    int time = node_calls(node, "strftime");
    const char *text = node->count > time ? constant_text(scope, node->children[time]) : "now";
    return text != NULL && strcasecmp(text, "now") == 0;
}

bool dialect_rewrites(const struct scope *scope, const struct node *node)
{
    return find_rule(scope, node) != NULL;
}

void dialect_tell(struct job *job, const char *at, enum changed_meaning change, const char *sql)
{
    job->host->tell_changed_meaning(job->host, (size_t)(at - job->tree->begin),
                                    changed_meaning_describe(job->tree, change, sql));
}

/* Returns what has changed for a node without a rewrite since 0.6.0, or else CHANGED_COUNT. */
static enum changed_meaning find_other_change(const struct scope *scope, const struct node *node)
{
    bool is_json_index = is_path(scope, node)
                             ? names_require(scope->job, scope->columns, node).has_json_index
                             : node_calls(node, "#subscript") &&
                                   kind_of(scope, node, 1) != TYPE_TEXT && !is_index(scope, node);
    if (is_json_index && scope->job->is_standard) {
        return CHANGED_JSON_INDEX;
    }
    if (is_cast_to_text(node) && node->cast->target == CAST_TEXT && node->cast->is_plain &&
        !is_array_as_text(scope, node) &&
        (kind_of(scope, node, 0) == TYPE_JSON || kind_of(scope, node, 0) == TYPE_UNKNOWN)) {
        return CHANGED_JSON_AS_TEXT;
    }
    bool is_converted =
        node->parent != NULL && node->parent->type >= NODE_CAST && node->parent->type <= NODE_OR;
    return node_calls(node, "->> json_extract") && !is_converted && !calls_plugin(scope, node)
               ? CHANGED_JSON_BOOLEAN
               : CHANGED_COUNT;
}

/* The signatures that 0.6.0 has stored are hashes of the SQL without rewrites (base/outline.h). */
static const char *print_rewrite(const struct scope *scope, const struct node *node,
                                 const struct rule *rule)
{
    struct job *job = scope->job;
    const char *sql = rule->print(scope, node);
    job->prints_former = true;
    const char *former = print_unchecked(scope, node);
    job->prints_former = false;
    job->host->spell_former(job->host, sql, former);
    return sql;
}

const char *dialect_print(const struct scope *scope, const struct node *node)
{
    if (scope->job->prints_former) {
        return NULL;
    }
    const struct rule *rule = find_rule(scope, node);
    /* 0.6.0 made the rewrites only in a file that sets the dialect. */
    enum changed_meaning change =
        rule != NULL && !scope->job->is_standard ? rule->change : find_other_change(scope, node);
    if (change != CHANGED_COUNT) {
        dialect_tell(scope->job, node->text.data, change, sql_quote(node->text).text);
    }
    return rule != NULL ? print_rewrite(scope, node, rule) : NULL;
}

const struct type *dialect_type(const struct scope *scope, const struct node *call)
{
    if (node_calls(call, "item_at") || is_index(scope, call)) {
        const struct node *array = call->children[0];
        return node_calls(array, "split") && !calls_plugin(scope, array)
                   ? type_of_kind(TYPE_TEXT)
                   : infer_type(scope, array)->element;
    }
    return is_second(scope, call) ? type_of_kind(TYPE_INTEGER) : NULL;
}
