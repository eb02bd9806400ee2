/* SPDX-License-Identifier: Apache-2.0 */
#include "document.h"

#include "record/json/json_escape.h"

#include <inttypes.h>
#include <string.h>

struct entry *entry_find(const struct entry *object, const char *key)
{
    for (int i = 0; object != NULL && object->kind == ENTRY_OBJECT && i < object->children.count;
         i++) {
        if (strcmp(object->children.items[i]->key, key) == 0) {
            return object->children.items[i];
        }
    }
    return NULL;
}

struct entry *entry_member(struct tree *tree, struct entry *object, const char *key)
{
    struct entry *member = key == NULL ? NULL : entry_find(object, key);
    if (member == NULL) {
        member = tree_allocate(tree, sizeof *member);
        *member = (struct entry){ENTRY_OBJECT, key, .at = object->at};
        *list_add(tree, object->children) = member;
    }
    return member;
}

void entry_remove(struct entry *object, const char *key)
{
    int kept = 0;
    for (int i = 0; i < object->children.count; i++) {
        if (strcmp(object->children.items[i]->key, key) != 0) {
            object->children.items[kept++] = object->children.items[i];
        }
    }
    object->children.count = kept;
}

struct entry *entry_set_text(struct tree *tree, struct entry *object, const char *key,
                             const char *text)
{
    struct text escaped = {0};
    for (const char *variable; (variable = strstr(text, "${")) != NULL; text = variable + 2) {
        text_format(tree, &escaped, "%.*s$${", (int)(variable - text), text);
    }
    text_add(tree, &escaped, text, strlen(text));
    struct entry *member = entry_member(tree, object, key);
    member->kind = ENTRY_TEXT;
    member->text = text_string(&escaped);
    return member;
}

void entry_set_literal(struct tree *tree, struct entry *object, const char *key, const char *json)
{
    entry_set_text(tree, object, key, json)->kind = ENTRY_LITERAL;
}

void entry_set_duration(struct tree *tree, struct entry *object, const char *key, int64_t ms)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};
    size_t unit = 0;
    while (units[unit].ms > 1 && (ms == 0 || ms % units[unit].ms != 0)) {
        unit++;
    }
    (void)entry_set_text(tree, object, key,
                         tree_format(tree, "%" PRId64 "%s", ms / units[unit].ms, units[unit].name));
}

struct entry *entry_list(struct tree *tree, struct entry *object, const char *key)
{
    struct entry *list = entry_member(tree, object, key);
    list->kind = ENTRY_LIST;
    return list;
}

/* ---- Printing ---- */

static void add_string(struct tree *tree, struct text *line, const char *text)
{
    const leat_bytes bytes = {text, strlen(text)};
    char *escaped = tree_allocate(tree, leat_json_escaped_size(bytes) + 1);
    (void)leat_json_escape(bytes, escaped);
    text_format(tree, line, "\"%s\"", escaped);
}

static void print_entry(struct tree *tree, const struct entry *entry, int depth, bool is_last,
                        struct leat_sql_job *host)
{
    size_t offset = (size_t)(entry->at - tree->begin);
    const char *brackets = entry->kind == ENTRY_LIST ? "[]" : "{}";
    struct text line = {0};
    text_format(tree, &line, "%*s", 2 * depth, "");
    if (entry->key != NULL) {
        add_string(tree, &line, entry->key);
        text_format(tree, &line, ": ");
    }
    if (entry->kind == ENTRY_TEXT) {
        add_string(tree, &line, entry->text);
    } else if (entry->kind == ENTRY_LITERAL || entry->children.count == 0) {
        text_format(tree, &line, "%s", entry->kind == ENTRY_LITERAL ? entry->text : brackets);
    } else {
        text_add(tree, &line, brackets, 1);
        host->add_line(host, offset, entry->view, text_string(&line));
        for (int i = 0; i < entry->children.count; i++) {
            print_entry(tree, entry->children.items[i], depth + 1, i + 1 == entry->children.count,
                        host);
        }
        line = (struct text){0};
        text_format(tree, &line, "%*s%c", 2 * depth, "", brackets[1]);
    }
    text_add(tree, &line, ",", !is_last);
    host->add_line(host, offset, entry->view, text_string(&line));
}

void document_print(struct tree *tree, const struct entry *root, struct leat_sql_job *host)
{
    print_entry(tree, root, 0, true, host);
}
