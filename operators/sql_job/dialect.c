/* SPDX-License-Identifier: Apache-2.0 */
/* Each difference has a function that finds it by the types, and one that prints the standard
 * meaning. That SQL is a stored format, like all that print.c gives. */
#include "dialect.h"

#include "messages.h"
#include "sql_base/compile/changed_meanings.h"
#include "sql_base/functions/user.h"

#include <string.h>
#include <strings.h>

/* An UNLIKELY difference is rewritten, but gives no warning. */
enum difference { NONE, UNLIKELY, LIKELY };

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
    job->has_dialect = true;
    job->is_standard = strcasecmp(name, "standard") == 0;
    if (!job->is_standard && strcasecmp(name, "leat") != 0) {
        refuse(job->tree, option->at,
               "there is no such dialect; write 'standard' for the meanings that Flink and DuckDB "
               "share, or 'leat'");
    }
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
               "a plugin has a function %s, and the standard dialect needs the shipped one here; "
               "rename it",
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

static enum difference find_number_as_key(const struct scope *scope, const struct node *node)
{
    bool found = is_path(scope, node)
                     ? names_require(scope->job, scope->columns, node).has_index_of_map
                     : node_calls(node, "#subscript") && kind_of(scope, node, 1) == TYPE_INTEGER &&
                           infer_type(scope, node->children[0])->is_map;
    return found ? LIKELY : NONE;
}

/* An index of 0 and a difference show that the author counts from 0. */
static enum difference find_index(const struct scope *scope, const struct node *node)
{
    if (is_path(scope, node)) {
        const struct reference field = names_require(scope->job, scope->columns, node);
        return field.has_positive_index ? LIKELY : field.from_one != NULL ? UNLIKELY : NONE;
    }
    if (!node_calls(node, "#subscript") || kind_of(scope, node, 1) == TYPE_TEXT) {
        return NONE;
    }
    const struct node *index = node->children[1];
    bool counts_from_zero =
        is_literal(index, TOKEN_NUMBER)
            ? index->negated || token_is(index->token, "0")
            : index->type == NODE_ARITHMETIC && strchr("-%", index->operation) != NULL;
    return counts_from_zero ? UNLIKELY : LIKELY;
}

static const char *print_index(const struct scope *scope, const struct node *node)
{
    const char *item = node->type == NODE_NAME
                           ? names_require(scope->job, scope->columns, node).from_one
                           : print_call(scope, "item_at", node, sql_of);
    return tree_format(scope->job->tree, "%s%s", item, infer_type(scope, node)->cast);
}

static enum difference find_json_boolean(const struct scope *scope, const struct node *node)
{
    for (int i = 0; node_calls(node, "json_array json_object") && i < node->count; i++) {
        if (node->children[i]->type != NODE_NAME && kind_of(scope, node, i) == TYPE_BOOLEAN) {
            return LIKELY;
        }
    }
    return NONE;
}

static const char *print_json_boolean(const struct scope *scope, const struct node *node)
{
    return print_call(scope,
                      node_calls(node, "json_array") ? "json_build_array" : "json_build_object",
                      node, sql_of);
}

/* ---- Texts ---- */

static enum difference find_like(const struct scope *scope, const struct node *node)
{
    const char *pattern = node_calls(node, "#like") ? constant_text(scope, node->children[1]) : "";
    while (pattern != NULL && *pattern != 0 && (unsigned)((*pattern | 0x20) - 'a') >= 26) {
        pattern++;
    }
    return pattern == NULL || *pattern != 0 ? LIKELY : NONE;
}

/* The parser has put a NOT around a negated call, but the word lies within the call's text. */
static const char *print_like(const struct scope *scope, const struct node *node)
{
    return tree_format(scope->job->tree, node->negated ? "(not %s)" : "%s",
                       print_call(scope, "like_with_case", node, sql_of));
}

static enum difference find_case(const struct scope *scope, const struct node *node)
{
    (void)scope;
    return node_calls(node, "upper lower") ? LIKELY : NONE;
}

static const char *print_case(const struct scope *scope, const struct node *node)
{
    return print_call(scope, node_calls(node, "upper") ? "ucase" : "lcase", node, sql_of);
}

static enum difference find_substring(const struct scope *scope, const struct node *node)
{
    if (!node_calls(node, "#substring") || kind_of(scope, node, 1) != TYPE_INTEGER) {
        return NONE;
    }
    const struct node *start = node->children[1];
    return start->negated || node_calls(start, "-") ? LIKELY
           : node_is_constant(start)                ? NONE
                                                    : UNLIKELY;
}

static const char *print_substring(const struct scope *scope, const struct node *node)
{
    return print_call(scope, "substr", node, sql_of);
}

/* Flink has these functions too, but without flags. */
static enum difference find_pattern(const struct scope *scope, const struct node *node)
{
    if (!node_calls(node, "regexp_extract regexp_extract_all regexp_replace") || node->count < 2 ||
        node->count > 3) {
        return NONE;
    }
    const char *at = constant_text(scope, node->children[1]);
    if (at == NULL || strncmp(at, "(?-s)", 5) == 0 || strncmp(at, "(?s)", 4) == 0) {
        return at == NULL ? UNLIKELY : NONE;
    }
    for (bool in_class = false; *at != 0; at += 1 + (*at == '\\' && at[1] != 0)) {
        in_class = *at == '[' || (in_class && *at != ']');
        if (!in_class && (*at == '.' || (*at == '|' && node_calls(node, "regexp_extract")))) {
            return LIKELY;
        }
    }
    return node_calls(node, "regexp_extract") ? UNLIKELY : NONE;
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

static enum difference find_operand(const struct scope *scope, const struct node *node,
                                    enum type_kind kind)
{
    for (int i = 0; i < node->count; i++) {
        if (kind_of(scope, node, i) == kind) {
            return LIKELY;
        }
    }
    return NONE;
}

static enum difference find_time_as_text(const struct scope *scope, const struct node *node)
{
    return is_cast_to_text(node) || node_calls(node, "|| concat concat_ws")
               ? find_operand(scope, node, TYPE_TIMESTAMP)
               : NONE;
}

static enum difference find_boolean_as_text(const struct scope *scope, const struct node *node)
{
    bool is_lenient_cast =
        node->type == NODE_CAST && node->cast->target == CAST_TEXT && node->site.lenient;
    return is_lenient_cast || node_calls(node, "||") ? find_operand(scope, node, TYPE_BOOLEAN)
                                                     : NONE;
}

static bool makes_whole(const struct node *node)
{
    return node_calls(node, "round floor ceil ceiling trunc") && node->count == 1;
}

static enum difference find_double_as_text(const struct scope *scope, const struct node *node)
{
    return is_cast_to_text(node) && makes_whole(node->children[0])
               ? find_operand(scope, node, TYPE_DOUBLE)
               : NONE;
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
static enum difference find_array_as_text(const struct scope *scope, const struct node *node)
{
    if (!is_cast_to_text(node) || !node->site.lenient) {
        return NONE;
    }
    const struct type *array = infer_type(scope, node->children[0]), *item = array->element;
    return item != NULL && !array->is_map && (item->kind == TYPE_TEXT || item->kind == TYPE_INTEGER)
               ? LIKELY
               : NONE;
}

static const char *print_array_as_text(const struct scope *scope, const struct node *node)
{
    return tree_format(scope->job->tree, "('[' || array_join(%s, ', ', 'NULL') || ']')",
                       sql_of(scope, node, 0));
}

static enum difference find_cast_of_text(const struct scope *scope, const struct node *node)
{
    if (node->type != NODE_CAST || !node->site.lenient || kind_of(scope, node, 0) != TYPE_TEXT) {
        return NONE;
    }
    const struct type *type = type_of_cast(node->cast);
    if (!type_is_number(type) && !type_is_time(type) && type->kind != TYPE_BOOLEAN) {
        return NONE;
    }
    return node_is_constant(node->children[0]) ? UNLIKELY : LIKELY;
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

static enum difference find_remainder(const struct scope *scope, const struct node *node)
{
    enum difference difference = NONE;
    for (int i = 0; node->type == NODE_ARITHMETIC && node->operation == '%' && i < 2; i++) {
        enum type_kind kind = kind_of(scope, node, i);
        if ((kind == TYPE_DECIMAL || kind == TYPE_DOUBLE) && !makes_whole(node->children[i])) {
            return LIKELY;
        }
        difference = kind == TYPE_UNKNOWN ? UNLIKELY : difference;
    }
    return difference;
}

static const char *print_remainder(const struct scope *scope, const struct node *node)
{
    return print_call(scope, "mod", node, sql_of);
}

static enum difference find_hex(const struct scope *scope, const struct node *node)
{
    return node_calls(node, "hex") ? find_operand(scope, node, TYPE_INTEGER) : NONE;
}

static const char *print_hex(const struct scope *scope, const struct node *node)
{
    const char *sql = sql_of(scope, node, 0);
    return tree_format(scope->job->tree, "case when (%s) is not null then printf('%%X', %s) end",
                       sql, sql);
}

static enum difference find_second(const struct scope *scope, const struct node *node)
{
    const char *unit = node_calls(node, "date_part datepart") && node->count == 2
                           ? constant_text(scope, node->children[0])
                           : NULL;
    return unit != NULL && (strcasecmp(unit, "second") == 0 || strcasecmp(unit, "seconds") == 0)
               ? LIKELY
               : NONE;
}

static const char *print_second(const struct scope *scope, const struct node *node)
{
    return tree_format(scope->job->tree, "trunc(extract(second from %s))::bigint",
                       sql_of(scope, node, 1));
}

/* ---- All differences ---- */

static const struct rule {
    enum difference (*find)(const struct scope *, const struct node *);
    const char *(*print)(const struct scope *, const struct node *);
    enum changed_meaning change;
    const char *meaning, *fix;
} rules[] = {
    {find_number_as_key, print_index, CHANGED_KEY_OF_MAP, "a number finds no key of a MAP",
     "item_at(map, n)"},
    {find_index, print_index, CHANGED_INDEX, "the index counts from 0",
     "item_at(array, n) to count from 1"},
    {find_json_boolean, print_json_boolean, CHANGED_JSON_BOOLEAN,
     "a computed boolean becomes 1 or 0", "json_build_array or json_build_object"},
    {find_like, print_like, CHANGED_LIKE, "LIKE ignores case",
     "ILIKE to ignore case, GLOB or like_with_case(text, pattern) to respect it"},
    {find_case, print_case, CHANGED_CASE, "only the letters of ASCII change their case",
     "ucase or lcase"},
    {find_substring, print_substring, CHANGED_SUBSTRING,
     "a negative start does not count from the end", "substr(text, start, count)"},
    {find_pattern, print_pattern, CHANGED_PATTERN,
     "a dot matches a line break or may take one byte, and | may take the longest match",
     "(?-s) at the start of the pattern"},
    {find_time_as_text, print_as_text, CHANGED_TIME_AS_TEXT,
     "the text of a TIMESTAMP has a T in place of the space",
     "date_format(time, 'yyyy-MM-dd HH:mm:ss')"},
    {find_boolean_as_text, print_as_text, CHANGED_BOOLEAN_AS_TEXT,
     "the text of a BOOLEAN is 1 or 0", "x::text"},
    {find_double_as_text, print_as_text, CHANGED_DOUBLE_AS_TEXT,
     "the text of a rounded DOUBLE lacks .0", "x::double::text"},
    {find_array_as_text, print_array_as_text, CHANGED_ARRAY_AS_TEXT, "an ARRAY stays JSON",
     "array_join(array, ', '), x::text for its JSON"},
    {find_cast_of_text, print_cast_of_text, CHANGED_CAST_OF_TEXT,
     "a text that does not convert gives a value such as 0",
     "x::type to fail the record, TRY_CAST for NULL"},
    {find_remainder, print_remainder, CHANGED_REMAINDER, "% drops the fractions of its operands",
     "mod(x, y)"},
    {find_hex, print_hex, CHANGED_HEX, "hex encodes the decimal digits of a number",
     "printf('%X', n)"},
    {find_second, print_second, CHANGED_SECOND, "the second has its fraction", "second(time)"},
};

static bool calls_plugin(const struct scope *scope, const struct node *node)
{
    return node->type == NODE_CALL && sql_user_find(scope->job->functions, node->name, -1) != NULL;
}

static const struct rule *find_rule(const struct scope *scope, const struct node *node,
                                    enum difference least)
{
    for (size_t i = 0; !calls_plugin(scope, node) && i < sizeof rules / sizeof *rules; i++) {
        if (rules[i].find(scope, node) >= least) {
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

bool dialect_is_dayofweek(const struct scope *scope, const struct node *node)
{
    return node_calls(node, "dayofweek") && node->count == 1 && !node->is_window &&
           !calls_plugin(scope, node);
}

bool dialect_rewrites(const struct scope *scope, const struct node *node)
{
    return scope->job->is_standard && find_rule(scope, node, UNLIKELY) != NULL;
}

/* 0.6.0 made these rewrites only in a file that sets the dialect. */
static void tell_changed_meaning(const struct scope *scope, const struct node *node)
{
    struct job *job = scope->job;
    const struct rule *rule = job->is_standard ? NULL : find_rule(scope, node, UNLIKELY);
    if (rule != NULL) {
        job->host->tell_changed_meaning(
            job->host, (size_t)((const char *)node->text.data - job->tree->begin),
            changed_meaning_describe(job->tree, rule->change, sql_quote(node->text).text));
    }
}

const char *dialect_print(const struct scope *scope, const struct node *node)
{
    struct job *job = scope->job;
    if (dialect_is_dayofweek(scope, node)) {
        job_warn(job, node->text.data,
                 "DAYOFWEEK gives 1 for Sunday as in Flink, and not 0 as in DuckDB; write "
                 "EXTRACT(DOW FROM time) + 1 if that is meant");
        return tree_format(job->tree, "(extract(dow from %s) + 1)", sql_of(scope, node, 0));
    }
    tell_changed_meaning(scope, node);
    if (job->has_dialect && !job->is_standard) {
        return NULL;
    }
    if (dialect_reads_now(scope,
                          node)) { /* No dialect reads the clock, since a replay must agree. */
        job_warn(job, node->text.data,
                 "%s%s is the time of the row itself and not of the clock, so no row is older than "
                 "it; write a constant time, "
                 "a window such as HOP for recent rows, or the time column if you mean that",
                 sql_quote(node->text).text, node_calls(node, "now") ? "" : ", like now(),");
    }
    const struct rule *rule = find_rule(scope, node, job->is_standard ? UNLIKELY : LIKELY);
    if (rule != NULL && !job->is_standard) {
        job_warn(job, node->text.data,
                 "in %s, %s, unlike in Flink and DuckDB; write %s, or SET dialect = 'standard'",
                 sql_quote(node->text).text, rule->meaning, rule->fix);
    }
    return rule != NULL && job->is_standard ? rule->print(scope, node) : NULL;
}

const struct type *dialect_type(const struct scope *scope, const struct node *call)
{
    bool is_standard = scope->job->is_standard;
    if (node_calls(call, "item_at") || (is_standard && find_index(scope, call) != NONE)) {
        const struct node *array = call->children[0];
        return node_calls(array, "split") && !calls_plugin(scope, array)
                   ? type_of_kind(TYPE_TEXT)
                   : infer_type(scope, array)->element;
    }
    return is_standard && find_second(scope, call) != NONE ? type_of_kind(TYPE_INTEGER) : NULL;
}
