/* SPDX-License-Identifier: Apache-2.0 */
#include "checks.h"

#include "functions/arguments.h"
#include "functions/arrays.h"
#include "record/extensions/sightings.h"
#include "record/extensions/wording.h"
#include "record/utf8.h"

#include <string.h>

void checks_prepare(struct node *check)
{
    static const unsigned kinds[] = {
        [CHECK_BOOLEAN_AS_NUMBER] = KINDS_BOOLEAN,
        [CHECK_BOOLEAN_AS_WORD] = KINDS_BOOLEAN,
        [CHECK_DIVIDED] = KINDS_NUMBER,
        [CHECK_FLOORED] = KINDS_NUMBER,
        [CHECK_MIXED] = KINDS_NUMBER | KINDS_TEXT,
        [CHECK_PATH] = 1 << KIND_NULL,
        [CHECK_INDEX] = KINDS_INTEGER,
        [CHECK_PART_OF_STATE] = 1 << KIND_NULL,
        [CHECK_UNKNOWN_FUNCTION] = KINDS_ANY,
    };
    check->checked_kinds = check->operation == CHECK_ARGUMENT
                               ? KINDS_ANY & ~sql_argument_safe_kinds(check->letter)
                               : kinds[check->operation];
}

/* Returns whether the tasks of this process have seen both an INTEGER and a REAL. */
static bool saw_both(leat_context *ctx, const char *id, unsigned own)
{
    const struct leat_sightings *sightings = leat_extension(ctx, LEAT_SIGHTINGS);
    return (sightings == NULL ? own : sightings->add(ctx, id, own)) == KINDS_NUMBER;
}

void checks_warn_of_division(leat_context *ctx, const struct sql_site *site)
{
    struct sql_quotation sql = sql_quote(site->text);
    bool is_whole = strlen(sql.text) == site->text.size &&
                    memcmp(sql.text, site->text.data, site->text.size) == 0;
    char id[512];
    (void)snprintf(id, sizeof id, "division:%.300s:%s", site->label, sql.text);
    const struct sql_quotation written = sql_quote_written(ctx, site->text);
    const char *example = is_whole ? written.text : "a / b";
    leat_warn_once(
        ctx, id,
        "%sin the division %s, whole numbers divide without a fraction, and 41.0 may come as 41; "
        "write 1.0 * %s to keep the fraction, or CAST(%s AS INTEGER) to drop it",
        sql_label(ctx, site->label).text, written.text, example, example);
}

static bool has_dropped_remainder(const struct node *check, struct sql_call *call)
{
    const struct node *division = check->children[0];
    if (division->type != NODE_ARITHMETIC) {
        return false;
    }
    struct sql_value a = division->children[0]->value, b = division->children[1]->value;
    if (!sql_argument_convert(call, 'i', &a) || !sql_argument_convert(call, 'i', &b) ||
        b.integer == 0 || b.integer == -1 || a.integer % b.integer == 0) {
        return false;
    }
    return check->operation != CHECK_FLOORED || (a.integer < 0) != (b.integer < 0);
}

/* In `seen`, INTEGER stands for a dropped remainder, and REAL for a sign that it was wanted. */
static void examine_divided(struct node *check, struct sql_call *call,
                            const struct sql_value *value)
{
    leat_context *ctx = call->context->row->ctx;
    if (value->kind == KIND_INTEGER && !has_dropped_remainder(check, call)) {
        return;
    }
    char id[512];
    (void)snprintf(id, sizeof id, "divided:%.300s:%s", check->site.label,
                   sql_quote(check->text).text);
    check->seen |= 1U << value->kind;
    check->checked_kinds &= ~check->seen;
    if (saw_both(ctx, id, check->seen)) {
        checks_warn_of_division(ctx, &check->site);
    }
}

/* In ksqlDB, a->b is the field b of a. Here the arrow has given NULL. */
static void examine_arrow(const struct node *arrow, struct sql_call *call)
{
    if (arrow->type != NODE_CALL || arrow->in_sqlite) {
        return;
    }
    const struct sql_value *given = arrow->arguments + arrow->count;
    struct step step = token_last_step(arrow->children[1]->token);
    const struct sql_value name = sql_text(step.at, (size_t)step.size);
    struct sql_value document = given[0];
    if (given[1].kind == KIND_NULL ||
        (document.kind != KIND_NULL && sql_argument_convert(call, 'j', &document) &&
         sql_json_child(leat_json_root(document.text), &name).kind != LEAT_JSON_ABSENT)) {
        sql_call_warn(call, &given[1],
                      "stands after the arrow, since that name is read as a field; write a.b for "
                      "the field b of a");
    }
}

/* Returns a field of the record that the node reads and the record lacks, or NULL. */
static const struct node *find_missing(struct node *node, struct database *database)
{
    const struct node *missing = NULL;
    if (node->type == NODE_FIELD && node->operation <= FIELD_OF_KEY) {
        const struct leat_json_pick *found = NULL;
        (void)record_table_field(database, node->field, &found);
        return found == NULL ? node : NULL;
    }
    if (node->type == NODE_CALL && node_reads_field(node)) {
        struct sql_value value;
        return node->evaluate(node, database, &value) && value.kind == KIND_NULL ? node : NULL;
    }
    /* Of an operand that SQLite has computed, only the result is at hand. */
    for (int i = 0; missing == NULL && !node->in_sqlite && i < node->count; i++) {
        missing = find_missing(node->children[i], database);
    }
    return missing;
}

static void examine_part_of_state(struct node *check, struct database *database)
{
    const struct node *field =
        database->row.state.data == NULL ? NULL : find_missing(check, database);
    if (field != NULL) {
        leat_count(database->row.ctx, "sql_mismatches", 1);
        leat_warn_once(database->row.ctx, "null_state",
                       "state: %s gave NULL for a record, since the field %s is absent or null, "
                       "and that part of the state was lost; give the field a default with "
                       "coalesce, or leave such records out with %s",
                       sql_quote(check->text).text, sql_quote(field->text).text,
                       leat_words_either(database->row.ctx, "\"where\"", "WHERE"));
    }
}

static void examine_mixed(struct node *owner, struct database *database,
                          const struct sql_value *value)
{
    const unsigned both = KINDS_NUMBER | KINDS_TEXT;
    unsigned before = owner->seen_in_run == database->run ? owner->seen : 0;
    owner->seen_in_run = database->run;
    owner->seen = before | (value->kind == KIND_TEXT ? KINDS_TEXT : KINDS_NUMBER);
    if (owner->seen == both && before != both) {
        sql_call_warn(&(struct sql_call){&database->context, &owner->site}, value,
                      "is one of numbers and texts that are sorted, grouped or searched together, "
                      "where no text equals a number; CAST them to one type");
    }
}

void checks_examine(struct node *check, struct database *database, struct sql_value *value)
{
    static const char *const problems[] = {
        [CHECK_BOOLEAN_AS_NUMBER] = BOOLEAN_PROBLEM,
        [CHECK_INDEX] = ("is an index that counts from 0; write [0] for the first item, [n - 1] to "
                         "count from 1, or ->> in place of the brackets"),
        [CHECK_UNKNOWN_FUNCTION] = ("comes from a function of SQLite whose arguments Leat does not "
                                    "check; use one that the manual lists"),
    };
    struct sql_call call = {&database->context, &check->site};
    struct sql_value copy = *value;
    if (check->operation == CHECK_ARGUMENT) {
        if (!sql_argument_convert(&call, check->letter, &copy)) {
            sql_call_warn(&call, value, sql_argument_problem(check->letter, value));
        }
    } else if (check->operation == CHECK_BOOLEAN_AS_WORD) {
        (void)sql_argument_convert(&call, 'j', value);
    } else if (check->operation == CHECK_DIVIDED || check->operation == CHECK_FLOORED) {
        examine_divided(check, &call, value);
    } else if (check->operation == CHECK_PATH) {
        examine_arrow(check->children[0], &call);
    } else if (check->operation == CHECK_PART_OF_STATE) {
        examine_part_of_state(check, database);
    } else if (check->operation == CHECK_MIXED) {
        examine_mixed(check->partner, database, value);
    } else if (check->operation != CHECK_INDEX || value->integer > 0) {
        sql_call_warn(&call, value, problems[check->operation]);
    }
}

void checks_order_of_texts(struct node *comparison, struct database *database, const struct node *a,
                           const struct node *b)
{
    struct sql_value x = a->value, y = b->value;
    if (!sql_parse_text(&database->context, &x, KINDS_NUMBER) ||
        !sql_parse_text(&database->context, &y, KINDS_NUMBER) ||
        (!node_reads_field(a) && !node_reads_field(b))) {
        return;
    }
    const struct node *field = node_reads_field(a) ? a : b;
    struct sql_quotation name = sql_quote(field->text);
    char id[256];
    (void)snprintf(id, sizeof id, "string:%s", name.text);
    name = sql_quote_written(database->row.ctx, field->text);
    comparison->site.warned = true;
    leat_warn_once(database->row.ctx, id,
                   "the field %s is the string \"%s\", which SQL compares as a text and not as a "
                   "number; write CAST(%s AS REAL)",
                   name.text,
                   leat_utf8_excerpt(field->value.text.data, field->value.text.size).text,
                   name.text);
}

void checks_boolean_in_key(struct node *carry, struct database *database,
                           const struct sql_value *boolean)
{
    if (carry->operation == CARRY_NUMBER_OF_KEY) {
        sql_call_warn(&(struct sql_call){&database->context, &carry->site}, boolean,
                      "becomes 1 or 0 in a key; write (x)::text for true and false, or (x)::int");
    }
}

void checks_numeral_in_key(struct node *carry, struct database *database,
                           const struct sql_value *number, leat_bytes digits)
{
    struct sql_call call = {&database->context, &carry->site};
    struct sql_value text = *number;
    int order = 0;
    if (!sql_make_text(call.context, &text)) {
        return;
    }
    bool is_changed = carry->operation == CARRY_TEXT_OF_KEY
                          ? !leat_json_same(digits, false, text.text, false)
                          : leat_json_compare(digits, text.text, &order) && order != 0;
    if (is_changed) {
        char problem[384];
        (void)snprintf(
            problem, sizeof problem,
            "was written as %s, but this key keeps neither a final zero nor more than 15 digits; "
            "%s",
            leat_utf8_excerpt(digits.data, digits.size).text,
            leat_is_view(database->row.ctx)
                ? "let the producer write it as a JSON string, or declare the column as DECIMAL if "
                  "such numbers are equal"
                : "use the field alone as the key, or compute the text in a node before");
        sql_call_warn(&call, number, problem);
    }
}

void checks_form_of_key(struct sql_site *site, struct database *database, unsigned *seen,
                        const struct sql_value *value)
{
    leat_context *ctx = database->row.ctx;
    const struct leat_sightings *sightings = leat_extension(ctx, LEAT_SIGHTINGS);
    bool is_time = sql_is(value, KINDS_TIME);
    char id[256];
    (void)snprintf(id, sizeof id, "key_forms:%s", sql_quote(site->text).text);
    *seen |= 1U << value->kind;
    unsigned forms = sightings == NULL ? *seen : sightings->add(ctx, id, *seen);
    if (__builtin_popcount(forms & (is_time ? KINDS_TIME : KINDS_NUMBER)) > 1) {
        sql_call_warn(&(struct sql_call){&database->context, site}, value,
                      is_time ? "has another form than an earlier key, and a time with an offset, "
                                "one without and a date are never one key; write (x)::timestamptz, "
                                "(x)::timestamp or (x)::date"
                              : "has another form than an earlier key, and 21 and 21.0 are two "
                                "keys; write (x)::int or (x)::double");
    }
}
