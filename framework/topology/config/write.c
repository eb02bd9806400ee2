/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the tree of a topology file, after --set and --broker. See config/read.h. */
#include "base/text.h"
#include "base/try.h"
#include "leat/json.h"
#include "topology/config/keys.h"
#include "topology/config/read.h"

#include <inttypes.h>
#include <string.h>

/* A value of the command line is a text that may stand for a number, and has no variables. */
static void write_text(struct buffer *json, const struct config_node *node,
                       enum config_key_type type)
{
    const char *text = node->text;
    if (node->loose &&
        (type == KEY_INTEGER || type == KEY_SIZE || type == KEY_BOOLEAN || type == KEY_CHOICE ||
         type == KEY_PARAMS) &&
        (strcmp(text, "true") == 0 || strcmp(text, "false") == 0 ||
         leat_json_is_number((leat_bytes){text, strlen(text)}))) {
        buffer_append_text(json, text);
        return;
    }
    AUTO(buffer_finish) struct buffer escaped = {0};
    for (const char *at; node->line == 0 && (at = strstr(text, "${")) != NULL; text = at + 2) {
        buffer_format(&escaped, "%.*s$${", (int)(at - text), text);
    }
    buffer_append_text(&escaped, text);
    text_print_json(json, bytes_of(buffer_text(&escaped)));
}

static struct config_key key_of_child(struct config_key key, const char *name)
{
    if (key.type == KEY_OBJECT && name != NULL) {
        const struct config_key *found = config_key_find(key.keys, name);
        return found != NULL ? *found : (struct config_key){0};
    }
    key.type = key.type == KEY_ENTRIES ? KEY_OBJECT : key.type;
    return key;
}

static void write_node(struct buffer *json, const struct config_node *node, struct config_key key,
                       int indent)
{
    if (node->kind == NODE_TEXT) {
        write_text(json, node, key.type);
    } else if (node->kind == NODE_INTEGER) {
        buffer_format(json, "%" PRId64, node->integer);
    } else if (node->kind == NODE_REAL) {
        buffer_format(json, "%.17g", node->real);
    } else if (node->kind == NODE_BOOLEAN || node->kind == NODE_NULL) {
        buffer_append_text(json, node->kind == NODE_NULL ? "null"
                                 : node->boolean         ? "true"
                                                         : "false");
    } else {
        buffer_append_text(json, node->kind == NODE_LIST ? "[" : "{");
        for (const struct config_node *child = node->first; child != NULL; child = child->next) {
            buffer_format(json, "%s\n%*s", child == node->first ? "" : ",", indent + 2, "");
            if (child->key != NULL) {
                text_print_json(json, bytes_of(child->key));
                buffer_append_text(json, ": ");
            }
            write_node(json, child, key_of_child(key, child->key), indent + 2);
        }
        buffer_format(json, "\n%*s%s", indent, "", node->kind == NODE_LIST ? "]" : "}");
    }
}

char *config_write(const struct config_node *root)
{
    AUTO(buffer_finish) struct buffer json = {0};
    write_node(&json, root, (struct config_key){.type = KEY_OBJECT, .keys = config_keys}, 0);
    return memory_format("%s\n", buffer_text(&json));
}
