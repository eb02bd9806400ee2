/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Expressions of SQL over one record, with fields by name as README.md describes them. Each is
 * computed when it is asked for, and all of them share one scan of the record.
 */
#ifndef LEAT_OPERATORS_EXPRESSIONS_H
#define LEAT_OPERATORS_EXPRESSIONS_H

#include "group.h"
#include "leat/json.h"
#include "uses.h"

/** What an expression gives. NULL gives null data. */
enum expression_form {
    /* The compact JSON text that it has as a member of the value. A field alone keeps its text, and
     * gives null data if it is absent or null. A BLOB or an infinite number is a bad record. */
    EXPRESSION_JSON,
    EXPRESSION_KEY,   /* The bytes that it gives `AS key`. */
    EXPRESSION_TRUTH, /* Data that is not null if WHERE would let the record pass. */
    EXPRESSION_ITEM,  /* As JSON, but in a key: a REAL that has lost digits is a bad record. */
    EXPRESSION_COPY,  /* As JSON, but a boolean of the record, and its value, keep their kinds. */
    /* As JSON, over the columns of a group alone. `/` keeps the fraction, and a boolean is true or
     * false. The first of a list says so for all. */
    EXPRESSION_FORMULA,
    /* The next two are no SQL. They join the scan, and are read by expressions_field. */
    EXPRESSION_FIELD, /* a name as leat_json_find takes it */
    EXPRESSION_MEMBER /* the member of exactly this name */
};

struct expression {
    const char *label; /* Messages begin with it, as in "where: ...". */
    const char *text;
    enum expression_form form;
    bool numeric_value; /* The values are plain numbers. A list's first item sets these three. */
    bool dry_run;       /* The expression is compiled only to see if it is valid. */
    bool of_results;    /* The records are the node's own results. */
    /* The records are results of this group, or NULL. The first item sets it. */
    const struct group *group;
    bool reads_output;      /* The operator tests its own output. The first item sets it. */
    bool has_plain_numbers; /* The caller writes 21.0 in a key as 21. */
    bool has_all_digits;    /* A double is written as all_digits writes it. */
};

struct expressions;
struct node;

/** In init. Copies the list and its texts. A mistake is LEAT_ERR_FATAL with the label and the place
 *  in the text; so is an aggregate or window function outside a subquery. Then `*made` is NULL. */
leat_status expressions_compile(leat_context *ctx, const struct expression *list, size_t count,
                                struct expressions **made);
/** Takes NULL. */
void expressions_free(struct expressions *expressions);

/** Sets the record, once in each callback that computes something. It must outlive these calls. */
void expressions_bind(struct expressions *expressions, leat_context *ctx,
                      const leat_record *record);
/** Computes one expression of the list. The result is valid until the callback returns. The node
 *  warns of a field that no record had for which the expression was computed. After a failure
 *  the result is not null if there was one, but JSON cannot hold it. */
leat_status expressions_get(struct expressions *expressions, size_t index, leat_bytes *result);
/** Whether the last key that the expression gave was a text or a time. */
bool expressions_gave_text(const struct expressions *expressions, size_t index);
/** Reads a field or member, of which the node does not warn. `*field` is valid until the next
 *  record is set; its kind is LEAT_JSON_ABSENT if the value is null or lacks it. A value that is no
 *  JSON is a bad record. */
leat_status expressions_field(struct expressions *expressions, size_t index,
                              const leat_json_field **field);

/** Whether the first `count` expressions give what they gave for the last row of the record's key,
 *  since all that they read of the value is unchanged (base/unchanged.h). */
bool expressions_are_unchanged(struct expressions *expressions, size_t count);
/** How many unchanged columns one expression reads, or -1 if it reads more than those and keys. */
int expressions_count_unchanged(const struct expressions *expressions, size_t index);
/** The tree of one expression, which is no field or member. */
const struct node *expressions_node(const struct expressions *expressions, size_t index);
/** The flags of `enum uses` for one expression. A field or member has none. */
unsigned expressions_uses(const struct expressions *expressions, size_t index);
/** Whether the result depends on the kind with which an item of the group is read from its key. */
bool expressions_write_group(const struct expressions *expressions, size_t index);
/** Whether a condition is a field, or is never true for a tombstone. */
bool expressions_drop_tombstones(const struct expressions *expressions, size_t index);
/** Whether the expression reads nothing of the record but its key, such as `key` or `key.id`. */
bool expressions_read_key_only(const struct expressions *expressions, size_t index);
/** Whether the text has the syntax of one expression, whatever names and functions it uses. */
bool expressions_is_sql(const char *text);
/** The size of the first item of a list: up to the first comma outside brackets, quotes and
 *  comments, or else all of the text. */
size_t expressions_item_size(const char *text);

#endif
