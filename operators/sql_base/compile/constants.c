/* SPDX-License-Identifier: Apache-2.0 */
#include "constants.h"

#include "sql_base/evaluate.h"
#include "sql_base/functions/arguments.h"
#include "sql_base/functions/arithmetic.h"
#include "sql_base/functions/compare.h"

#include <string.h>

_Noreturn static void refuse(struct tree *tree, const struct sql_context *context,
                             const struct node *node)
{
    char *what = tree_format(tree, "%s", context->error), *fix = strrchr(what, ';');
    if (fix != NULL && fix[1] == ' ') {
        *fix = 0;
        tree_refuse(tree, node->text.data, what, fix + strlen("; "));
    }
    tree_refuse(tree, node->text.data, what, NULL);
}

static void check_call(struct tree *tree, struct sql_context *context, struct node *node)
{
    struct sql_value result = {KIND_NULL}, *given = node->arguments + node->count;
    struct sql_call call = {context, &node->site, node->count, node->arguments, given, &result};
    for (int i = 0; i < node->count; i++) {
        const struct node *child = node->children[i];
        struct sql_value *value = &call.arguments[i];
        *value = given[i] = node_is_constant(child) ? child->value : result;
        const char *problem = sql_argument_problem(child->letter, value);
        if (value->kind != KIND_NULL && !sql_argument_convert(&call, child->letter, value)) {
            (void)sql_call_mismatch(&call, value, problem);
            refuse(tree, context, child);
        }
        if (child->kinds != 0 && (child->kinds & sql_argument_possible_kinds(child->letter)) == 0) {
            (void)sql_call_fail(&call, "%s %s", sql_quote(child->text).text, problem);
            refuse(tree, context, child);
        }
    }
    if (node->site.function->check != NULL && !node->site.function->check(&call)) {
        refuse(tree, context, node);
    }
}

/* Gives a *sample*, which is a value of that kind that the node may have. A kind without a text
   needs only one sample. */
static bool find_sample(const struct node *node, enum value_kind kind, struct sql_value *sample)
{
    *sample = node_is_constant(node) ? node->value : (struct sql_value){kind, .interval = {0}};
    return (node->kinds >> kind & 1) != 0;
}

static bool has_samples(const struct node *node)
{
    return node->kinds != 0 &&
           (node_is_constant(node) || (node->kinds & (KINDS_TEXT | KINDS_JSON | KINDS_BYTES)) == 0);
}

static bool takes_samples(struct sql_call *call, const struct node *node, const struct node *second)
{
    int order;
    if (node->type == NODE_CAST) {
        return sql_cast(call, node->cast);
    }
    return node->type == NODE_ARITHMETIC ? sql_arithmetic(call, node->operation)
                                         : sql_compare(call, &call->given[0], &call->given[1],
                                                       second->compare_options, &order);
}

/* The user has never seen a sample, so the error names its operand instead. */
static void replace_sample(struct sql_context *context, const struct node *operand,
                           const struct sql_value *sample)
{
    struct sql_description shown = sql_describe(sample);
    char error[sizeof context->error];
    memcpy(error, context->error, sizeof error);
    const char *at = node_is_constant(operand) ? NULL : strstr(error, shown.text);
    if (at != NULL) {
        (void)sql_fail(context, "%.*s%s%s", (int)(at - error), error, sql_quote(operand->text).text,
                       at + strlen(shown.text));
    }
}

static void check_operands(struct tree *tree, struct sql_context *context, struct node *node,
                           const struct node *second)
{
    struct sql_value samples[2], tried[2] = {0}, result;
    struct sql_call call = {
        context, &node->site, 2, samples, samples, &result, node->children[0]->digits};
    if (!has_samples(node->children[0]) || !has_samples(second)) {
        return;
    }
    for (enum value_kind a = KIND_INTEGER; a <= KIND_INTERVAL; a++) {
        for (enum value_kind b = KIND_INTEGER; b <= KIND_INTERVAL; b++) {
            if (!find_sample(node->children[0], a, &samples[0]) ||
                !find_sample(second, b, &samples[1])) {
                continue;
            }
            memcpy(tried, samples, sizeof tried);
            if (takes_samples(&call, node, second)) {
                return;
            }
        }
    }
    replace_sample(context, node->children[0], &tried[0]);
    replace_sample(context, second, &tried[1]);
    refuse(tree, context, node);
}

static void fold(struct tree *tree, struct database *database, struct node *node)
{
    enum { SIZE_LIMIT = 4096 }; /* Each task keeps its own constants. */
    struct sql_value value;
    if (!evaluate(node, database, &value)) {
        refuse(tree, &database->context, node);
    }
    bool has_text = sql_is(&value, KINDS_TEXT | KINDS_JSON | KINDS_BYTES);
    if (has_text && value.text.size > SIZE_LIMIT) {
        return;
    }
    if (has_text) {
        value.text.data =
            memcpy(tree_allocate(tree, value.text.size + 1), value.text.data, value.text.size);
    }
    if (sql_is_long_decimal(&value)) {
        value.digits = tree_format(tree, "%s", value.digits);
    }
    node->type = NODE_CONSTANT;
    node->count = 0;
    node->value = value;
    node->kinds = 1U << value.kind & KINDS_ANY;
    evaluate_prepare(tree, node);
}

void constants_fold(struct tree *tree, struct database *database, struct node *node)
{
    bool is_constant = node->type >= NODE_CALL && node->type != NODE_CHECK &&
                       node->type != NODE_MATCH &&
                       !node_has_trait(node, FUNCTION_READS_RECORD | FUNCTION_SQLITE_DATE);
    bool is_operator = node->type >= NODE_CAST && node->type <= NODE_MATCH;
    for (int i = 0; i < node->count; i++) {
        is_constant = is_constant && node_is_constant(node->children[i]);
        if (is_operator && (i > 0 || node->type == NODE_CAST)) {
            check_operands(tree, &database->context, node, node->children[i]);
        }
    }
    if (node->type == NODE_CALL) {
        check_call(tree, &database->context, node);
    }
    if (is_constant) {
        fold(tree, database, node);
    }
    sql_arena_reset(&database->context.arena);
}
