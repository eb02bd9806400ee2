/* SPDX-License-Identifier: Apache-2.0 */
#include "checks.h"

#include "functions/arguments.h"
#include "lost_kinds.h"
#include "record/extensions/sightings.h"
#include "record/utf8.h"

#include <string.h>

void checks_prepare(struct node *check)
{
    static const unsigned kinds[] = {
        [CHECK_BOOLEAN_AS_NUMBER] = KINDS_BOOLEAN,
        [CHECK_BOOLEAN_AS_WORD] = KINDS_BOOLEAN,
        [CHECK_DIVIDED] = KINDS_NUMBER,
        [CHECK_MIXED] = KINDS_NUMBER | KINDS_TEXT,
        [CHECK_PATH] = 1 << KIND_NULL,
        [CHECK_INDEX] = KINDS_ANY,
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

static void examine_divided(struct node *check, leat_context *ctx, const struct sql_value *value)
{
    struct sql_quotation field = sql_quote(check->text);
    char id[256];
    (void)snprintf(id, sizeof id, "divided:%s", field.text);
    check->checked_kinds &= ~(1U << value->kind);
    if (saw_both(ctx, id, KINDS_NUMBER & ~check->checked_kinds)) {
        leat_warn_once(ctx, id,
                       "the field %s stands in a division, and was INTEGER in one record and "
                       "REAL in another: whole numbers divide without a fraction, and 41.0 may "
                       "come as 41; write 1.0 * a / b to keep the fraction, or CAST(a / b AS "
                       "INTEGER) to drop it",
                       field.text);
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
        [CHECK_PATH] = "stands after the arrow, since that name is read as a field; write a.b for "
                       "the field b of a",
        [CHECK_INDEX] = "is an index that counts from 0; write [0] for the first item, or ->> in "
                        "place of the brackets",
        [CHECK_UNKNOWN_FUNCTION] = "comes from a function of SQLite whose arguments Leat does not "
                                   "check; use one that the manual lists",
    };
    struct sql_call call = {&database->context, &check->site};
    struct sql_value copy = *value;
    if (check->operation == CHECK_ARGUMENT) {
        if (!sql_argument_convert(&call, check->letter, &copy)) {
            sql_call_warn(&call, value, sql_argument_problem(check->letter, value));
        }
    } else if (check->operation == CHECK_BOOLEAN_AS_WORD) {
        (void)sql_argument_convert(&call, 'j', value);
    } else if (check->operation == CHECK_DIVIDED) {
        examine_divided(check, database->row.ctx, value);
    } else if (check->operation == CHECK_MIXED) {
        examine_mixed(check->partner, database, value);
    } else {
        sql_call_warn(&call, value, problems[check->operation]);
    }
}

/* A path costs a scan. So once it has long given no boolean, only some rows are tested. */
static leat_json_kind kind_of_watched(struct node *check, struct database *database)
{
    enum { ROWS_IN_FULL = 20, SAMPLE_DISTANCE = 251 };
    if (check->watched->type == NODE_FIELD) {
        (void)record_table_field(database, check->watched->field, &database->found);
        return database->found != NULL ? database->found->value.kind : LEAT_JSON_ABSENT;
    }
    bool is_tested = ++check->seen <= ROWS_IN_FULL || check->seen % SAMPLE_DISTANCE == 0;
    return is_tested ? lost_kinds_find(check->watched, database) : LEAT_JSON_ABSENT;
}

void checks_examine_row(struct node *checks, struct database *database)
{
    for (struct node *check = checks; check != NULL; check = check->next_check) {
        leat_json_kind kind = kind_of_watched(check, database);
        if (kind == LEAT_JSON_TRUE || kind == LEAT_JSON_FALSE) {
            database->result = sql_boolean(kind == LEAT_JSON_TRUE);
            check->seen = 0;
            checks_examine(check, database, &database->result);
        }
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
    comparison->site.warned = true;
    leat_warn_once(database->row.ctx, id,
                   "the field %s is the string \"%s\", which SQL compares as a text and not as a "
                   "number; write CAST(%s AS REAL)",
                   name.text,
                   leat_utf8_excerpt(field->value.text.data, field->value.text.size).text,
                   name.text);
}

void checks_form_of_key(struct sql_site *site, struct database *database, unsigned *seen,
                        const struct sql_value *number)
{
    char id[256];
    (void)snprintf(id, sizeof id, "key_forms:%s", sql_quote(site->text).text);
    *seen |= 1U << number->kind;
    if (saw_both(database->row.ctx, id, *seen)) {
        sql_call_warn(&(struct sql_call){&database->context, site}, number,
                      "has another form than an earlier key, and 21 and 21.0 are two keys; write "
                      "(x)::int or (x)::double");
    }
}
