/* SPDX-License-Identifier: Apache-2.0 */
#include "key_form.h"

#include "base/plain_number.h"
#include "base/scratch.h"
#include "record/bytes.h"
#include "record/json/json.h"
#include "record/json/json_escape.h"
#include "sql_base/syntax/tree.h"

#include <stdlib.h>
#include <string.h>

/* ---- The form of an expression ---- */

static const struct node *without_wrappers(const struct node *node)
{
    while (node->type == NODE_CARRY || node->type == NODE_CHECK) {
        node = node->children[0];
    }
    return node;
}

static bool builds_object(const struct node *node)
{
    return node_calls(node, "json_object json_build_object");
}

static bool builds_json(const struct node *node)
{
    return builds_object(node) || node_calls(node, "json_array json_build_array");
}

static bool is_whole_key(const struct node *node)
{
    return node->type == NODE_PART && node->operation == PART_KEY;
}

static char letter_of(const struct node *node, bool is_view)
{
    if (builds_json(node)) {
        return is_view ? FORM_KEPT : FORM_NUMBERS;
    }
    if (is_view && node->kinds == KINDS_TEXT && node_contains(node, is_whole_key)) {
        return FORM_BARE_KEY;
    }
    bool is_open = is_view ? (node->kinds & KINDS_FIELD) == KINDS_FIELD
                           : (node->kinds & (KINDS_REAL | KINDS_JSON)) != 0;
    return is_open && !node_calls(node, "json to_json json_quote canonical all_digits") ? FORM_ALL
                                                                                        : FORM_KEPT;
}

void key_form_of(const struct node *item, bool is_view, char form[KEY_FORM_ITEM_SIZE])
{
    item = without_wrappers(item);
    int step = builds_object(item) ? 2 : 1;
    char *to = form;
    if (builds_json(item) && item->count / step <= KEY_FORM_ITEM_SIZE - (int)sizeof "()") {
        *to++ = '(';
        for (int i = step - 1; i < item->count; i += step) {
            *to++ = letter_of(without_wrappers(item->children[i]), is_view);
        }
        *to++ = ')';
    } else {
        *to++ = letter_of(item, is_view);
    }
    *to = 0;
    if (strspn(form, "(k)") == strlen(form)) {
        memcpy(form, "k", sizeof "k");
    }
}

/* ---- The plain form ---- */

struct output {
    char *data;
    size_t size, room;
    bool has_failed;
};

/* Returns room for so many more bytes, or NULL if memory is short. */
static char *reserve(struct output *output, size_t size)
{
    if (!output->has_failed && output->size + size > output->room) {
        char *data = realloc(output->data, 2 * (output->size + size));
        output->has_failed = data == NULL;
        output->data = data == NULL ? output->data : data;
        output->room = 2 * (output->size + size);
    }
    return output->has_failed ? NULL : output->data + output->size;
}

static void add(struct output *output, const void *bytes, size_t size)
{
    char *to = size == 0 ? NULL : reserve(output, size);
    if (to != NULL) {
        memcpy(to, bytes, size);
        output->size += size;
    }
}

static void add_number(struct output *output, leat_bytes number)
{
    char *to = reserve(output, number.size + PLAIN_NUMBER_GROWTH);
    output->size += to == NULL ? 0 : plain_number_write(number, to);
}

/* A string gets the escapes that list_key gives it, which are never longer. */
static void add_string(struct output *output, leat_bytes escaped)
{
    char *to = reserve(output, 2 * escaped.size + 2);
    if (to != NULL) {
        char *plain = to + escaped.size + 2;
        size_t size =
            leat_json_escape((leat_bytes){plain, leat_json_unescape(escaped, plain)}, to + 1);
        to[0] = to[size + 1] = '"';
        output->size += size + 2;
    }
}

struct member {
    leat_json_field name, value;
};

static int compare_members(const void *one, const void *other)
{
    return leat_bytes_compare(((const struct member *)one)->name.text,
                              ((const struct member *)other)->name.text);
}

/* Returns NULL if memory is short. */
static struct member *list_members(leat_bytes container, size_t *count)
{
    struct member member;
    for (size_t at = 0; leat_json_next(container, &at, &member.name, &member.value);) {
        ++*count;
    }
    struct member *members = calloc(*count + 1, sizeof *members);
    for (size_t at = 0, i = 0; members != NULL && i < *count; i++) {
        (void)leat_json_next(container, &at, &members[i].name, &members[i].value);
    }
    return members;
}

/* The scanner has limited the depth of the JSON. */
/* NOLINTBEGIN(misc-no-recursion) */
static void add_value(struct output *output, const leat_json_field *value, const char *form);

static void add_container(struct output *output, const leat_json_field *value, const char *form)
{
    bool is_object = value->kind == LEAT_JSON_OBJECT;
    size_t count = 0;
    struct member *members = list_members(value->text, &count);
    if (members == NULL) {
        output->has_failed = true;
        return;
    }
    if (is_object && *form == FORM_ALL) {
        qsort(members, count, sizeof *members, compare_members);
    }
    add(output, is_object ? "{" : "[", 1);
    const char *inner = form + (*form == '(');
    for (size_t i = 0; i < count; i++, inner += *form == '(' && *inner != ')') {
        add(output, ",", i > 0);
        if (is_object) {
            add_string(output, members[i].name.text);
            add(output, ":", 1);
        }
        add_value(output, &members[i].value, inner);
    }
    add(output, is_object ? "}" : "]", 1);
    free(members);
}

static void add_value(struct output *output, const leat_json_field *value, const char *form)
{
    bool is_kept = *form != '(' && *form != FORM_ALL && *form != FORM_NUMBERS;
    if (!is_kept && (value->kind == LEAT_JSON_OBJECT || value->kind == LEAT_JSON_ARRAY)) {
        add_container(output, value, form);
    } else if (!is_kept && value->kind == LEAT_JSON_NUMBER) {
        add_number(output, value->text);
    } else if (!is_kept && value->kind == LEAT_JSON_STRING) {
        add_string(output, value->text);
    } else {
        size_t quote = value->kind == LEAT_JSON_STRING;
        add(output, (const char *)value->text.data - quote, value->text.size + 2 * quote);
    }
}
/* NOLINTEND(misc-no-recursion) */

leat_status key_form_apply(leat_context *ctx, const char *form, leat_bytes *json)
{
    leat_json_field value;
    struct output output = {0};
    if (leat_json_check(*json, &value, &(size_t){0}) == NULL) {
        add_value(&output, &value, form);
        *json = output.has_failed ? *json : scratch_copy(ctx, output.data, output.size);
    }
    free(output.data);
    return output.has_failed ? leat_fail(ctx, LEAT_ERR_FATAL, "out of memory") : LEAT_OK;
}

/* ---- Keys of 0.6.0 ---- */

static bool has_quotes(const leat_json_field *value)
{
    const char *text = value->text.data;
    return value->kind == LEAT_JSON_STRING && value->text.size >= 2 * strlen("\\\"") &&
           memcmp(text, "\\\"", 2) == 0 && memcmp(text + value->text.size - 2, "\\\"", 2) == 0;
}

static enum leat_stored_key examine_item(const char *form, const leat_json_field *item)
{
    leat_json_field name, value;
    const char *inner = form + 1;
    for (size_t at = 0; *form == '(' && item->kind == LEAT_JSON_OBJECT && *inner != ')' &&
                        leat_json_next(item->text, &at, &name, &value);) {
        if (*inner++ == FORM_BARE_KEY && has_quotes(&value)) {
            return LEAT_STORED_KEY_QUOTED;
        }
    }
    struct output output = {0};
    if (item->kind != LEAT_JSON_STRING) {
        add_value(&output, item, form);
    }
    bool differs = output.size > 0 && !output.has_failed &&
                   !leat_bytes_equal(item->text, (leat_bytes){output.data, output.size});
    char *room = differs ? reserve(&output, item->text.size) : NULL;
    bool is_spaced = room != NULL && leat_json_compact(item->text, room) < item->text.size;
    free(output.data);
    return is_spaced ? LEAT_STORED_KEY_SPACED
           : differs ? LEAT_STORED_KEY_OTHER
                     : LEAT_STORED_KEY_PLAIN;
}

static const char *next_form(const char *form)
{
    return *form == '(' ? strchr(form, ')') + 1 : form + 1;
}

enum leat_stored_key key_form_examine(const char *form, leat_bytes key)
{
    leat_json_field root, name, item;
    enum leat_stored_key found = LEAT_STORED_KEY_PLAIN;
    if (key.size == 0 || leat_json_check(key, &root, &(size_t){0}) != NULL) {
        return found;
    }
    if (*next_form(form) == 0) {
        return examine_item(form, &root);
    }
    for (size_t at = 0;
         root.kind == LEAT_JSON_ARRAY && *form != 0 && found == LEAT_STORED_KEY_PLAIN &&
         leat_json_next(root.text, &at, &name, &item);
         form = next_form(form)) {
        found = examine_item(form, &item);
    }
    return found;
}
