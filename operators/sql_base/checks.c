/* SPDX-License-Identifier: Apache-2.0 */
#include "checks.h"

#include "functions/arguments.h"
#include "functions/arrays.h"
#include "record/extensions/sightings.h"
#include "record/extensions/wording.h"
#include "record/utf8.h"

#include <stdio.h>

void checks_prepare(struct node *check)
{
    if (check->operation == CHECK_ARGUMENT) {
        check->checked_kinds = KINDS_ANY & ~sql_argument_kinds(check->letter);
    } else {
        check->checked_kinds =
            check->operation >= CHECK_PATH ? 1 << KIND_NULL : KINDS_NUMBER | KINDS_TEXT;
    }
}

/* In ksqlDB, a->b is the field b of a. Here the arrow has given NULL. */
static bool examine_arrow(const struct node *arrow, struct sql_call *call)
{
    if (arrow->type != NODE_CALL || arrow->in_sqlite) {
        return true;
    }
    const struct sql_value *given = arrow->arguments + arrow->count;
    struct step step = token_last_step(arrow->children[1]->token);
    const struct sql_value name = sql_text(step.at, (size_t)step.size);
    struct sql_value document = given[0];
    return document.kind == KIND_NULL || !sql_argument_convert(call, 'j', &document) ||
           sql_json_child(leat_json_root(document.text), &name).kind == LEAT_JSON_ABSENT ||
           sql_call_mismatch(call, &given[1],
                             "stands after the arrow, since that name is read as a field; write "
                             "a.b for the field b of a, or a[b] for the field that b names");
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

static bool examine_part_of_state(struct node *check, struct database *database,
                                  struct sql_call *call)
{
    const struct node *field =
        database->row.state.data == NULL ? NULL : find_missing(check, database);
    return field == NULL ||
           sql_call_fail(
               call,
               "the field %s is absent or null, so that part of the state would be lost; "
               "give the field a default with coalesce, or leave such records out with %s",
               sql_quote(field->text).text,
               leat_words_either(database->row.ctx, "\"where\"", "WHERE"));
}

static bool examine_mixed(const struct node *check, struct database *database,
                          const struct sql_value *value)
{
    struct node *owner = check->partner;
    struct sql_value number = *value;
    if (check->operation == CHECK_MATCHED && value->kind == KIND_TEXT &&
        !sql_parse_text(&database->context, &number, KINDS_NUMBER)) {
        return true;
    }
    owner->seen = owner->seen_in_run == database->run ? owner->seen : 0;
    owner->seen_in_run = database->run;
    owner->seen |= value->kind == KIND_TEXT ? KINDS_TEXT : KINDS_NUMBER;
    return owner->seen != (KINDS_NUMBER | KINDS_TEXT) ||
           sql_call_mismatch(&(struct sql_call){&database->context, &owner->site}, value,
                             "is one of numbers and texts that are sorted, grouped or searched "
                             "together; cast them to one type");
}

bool checks_examine(struct node *check, struct database *database, struct sql_value *value)
{
    struct sql_call call = {&database->context, &check->site};
    struct sql_value converted = *value;
    switch (check->operation) {
    case CHECK_ARGUMENT:
        if (!sql_argument_convert(&call, check->letter, &converted)) {
            return sql_call_mismatch(&call, value, sql_argument_problem(check->letter, value));
        }
        /* SQLite converts the other kinds in the same way. */
        *value = value->kind == KIND_BOOLEAN ? converted : *value;
        return true;
    case CHECK_PATH:
        return examine_arrow(check->children[0], &call);
    case CHECK_PART_OF_STATE:
        return examine_part_of_state(check, database, &call);
    default:
        return examine_mixed(check, database, value);
    }
}

bool checks_numeral_in_key(struct node *carry, struct database *database,
                           const struct sql_value *number, leat_bytes digits)
{
    struct sql_call call = {&database->context, &carry->site};
    struct sql_value text = *number;
    int order = 0;
    return sql_make_text(call.context, &text) &&
           (!leat_json_compare(digits, text.text, &order) || order == 0 ||
            sql_call_fail(&call,
                          "the number %s would keep only 15 digits in this key; write x::text to "
                          "keep all of them, or round it",
                          leat_utf8_excerpt(digits.data, digits.size).text));
}

bool checks_form_of_key(struct sql_site *site, struct database *database, unsigned *seen,
                        const struct sql_value *value)
{
    leat_context *ctx = database->row.ctx;
    const struct leat_sightings *sightings = leat_extension(ctx, LEAT_SIGHTINGS);
    bool is_time = sql_is(value, KINDS_TIME);
    char id[256];
    (void)snprintf(id, sizeof id, "key_forms:%s", sql_quote(site->text).text);
    unsigned kinds = is_time ? KINDS_TIME : KINDS_NUMBER, own = 1U << value->kind;
    if (((sightings == NULL ? *seen : sightings->add(ctx, id, 0)) & kinds & ~own) == 0) {
        *seen |= sightings == NULL ? own : sightings->add(ctx, id, own) & own;
        return true;
    }
    return sql_call_mismatch(
        &(struct sql_call){&database->context, site}, value,
        is_time ? "has another form than an earlier key, and a time with an offset, "
                  "one without and a date are never one key; write (x)::timestamptz, "
                  "(x)::timestamp or (x)::date"
                : "has another form than an earlier key, and 21 and 21.0 would be two "
                  "keys; write (x)::int or (x)::double, or set the key with by");
}
