/* SPDX-License-Identifier: Apache-2.0 */
/* Config values: lists of texts, feeds, inputs of operators, parameters. See config/read.h. */
#include "base/try.h"
#include "topology/config/read.h"

#include <string.h>

static void write_list(const struct config_key *key, void *base, void *items, size_t count)
{
    ensure(key->width == sizeof items && key->count_offset != 0);
    memcpy((uint8_t *)base + key->offset, &items, sizeof items);
    memcpy((uint8_t *)base + key->count_offset, &count, sizeof count);
}

/* The texts of a list, or the one that stands alone; up to the first that is refused. */
static enum status read_items(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, const char ***texts, size_t *count,
                              struct error *error)
{
    bool list = node->kind == NODE_LIST && key->type != KEY_TOPIC;
    enum status status = STATUS_OK;
    *texts = config_take(reader->arena, (list ? node->count : 1) * sizeof **texts);
    *count = 0;
    for (const struct config_node *item = list ? node->first : node; item != NULL;
         item = list ? item->next : NULL) {
        status = config_read_text(reader, item, key, &(*texts)[*count], error);
        if (status != STATUS_OK) {
            return status;
        }
        ++*count;
    }
    return status;
}

enum status config_read_texts(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, void *base, struct error *error)
{
    bool topics = key->type == KEY_TOPICS;
    enum status status = STATUS_OK;
    if (topics || key->type == KEY_PATHS || key->type == KEY_USES) {
        status = config_expect(reader, node, NODE_LIST,
                               topics ? "a list of topics" : "a list of paths", error);
    }
    bool is_true = node->kind == NODE_BOOLEAN
                       ? node->boolean
                       : node->kind == NODE_TEXT && node->loose && strcmp(node->text, "true") == 0;
    if (key->takes_true && (is_true || node->kind == NODE_BOOLEAN)) {
        static const char *all[] = {"*"};
        write_list(key, base, all, is_true);
        return STATUS_OK;
    }
    if (key->type == KEY_STRINGS) {
        status = config_expect(reader, node, NODE_LIST,
                               key->takes_true ? "a list of strings, or true" : "a list of strings",
                               error);
    }
    if (status == STATUS_OK && topics && node->count == 0) {
        status = config_node_error(reader, node, error, "expected at least one topic, found none");
    }
    const char **texts;
    size_t count;
    if (status == STATUS_OK) {
        status = read_items(reader, node, key, &texts, &count, error);
    }
    if (status == STATUS_OK) {
        write_list(key, base, texts, count);
    }
    return status;
}

enum status config_read_feeds(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, struct config_feeds *feeds,
                              struct error *error)
{
    bool list = node->kind == NODE_LIST;
    ensure(feeds->count == 0);
    feeds->place = config_place(reader, node);
    if (node->kind != NODE_TEXT && !list) {
        return config_node_error(reader, node, error,
                                 "expected the name of a node or a list of names, found %s",
                                 config_node_found(reader->arena, node));
    }
    if (list && node->count == 0) {
        return config_node_error(reader, node, error, "expected at least one name, found none");
    }
    enum status status = read_items(reader, node, key, &feeds->names, &feeds->count, error);
    ensure(status != STATUS_OK || feeds->count == (list ? node->count : 1));
    feeds->places = config_take(reader->arena, (feeds->count + 1) * sizeof *feeds->places);
    const struct config_node *item = list ? node->first : node;
    for (size_t i = 0; i < feeds->count; i++, item = item->next) {
        feeds->places[i] = config_place(reader, item);
    }
    return status;
}

enum status config_read_inputs(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, void *base, struct error *error)
{
    bool ports = node->kind == NODE_OBJECT;
    size_t count = ports ? node->count : 1;
    if (count == 0) {
        return config_node_error(reader, node, error, "expected at least one input, found none");
    }
    struct config_input *inputs = config_take(reader->arena, count * sizeof *inputs);
    ensure(inputs != NULL);
    write_list(key, base, inputs, count);
    if (!ports) {
        return config_read_feeds(reader, node, key, &inputs[0].from, error);
    }
    enum status status = STATUS_OK;
    for (const struct config_node *child = node->first; child != NULL && status == STATUS_OK;
         child = child->next, inputs++) {
        inputs->port = child->key;
        status = config_read_feeds(reader, child, key, &inputs->from, error);
    }
    return status;
}

static bool names_sql_file(const struct config_node *from)
{
    const char *dot = from->kind == NODE_TEXT ? strrchr(from->text, '.') : NULL;
    return strcmp(from->key, "file") == 0 && dot != NULL && strcmp(dot, ".sql") == 0;
}

static enum status read_param(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, struct named_value *param,
                              struct error *error)
{
    static const enum value_kind kinds[] = {[NODE_LIST] = VALUE_LIST,
                                            [NODE_TEXT] = VALUE_STRING,
                                            [NODE_INTEGER] = VALUE_INTEGER,
                                            [NODE_REAL] = VALUE_REAL,
                                            [NODE_BOOLEAN] = VALUE_BOOLEAN};
    struct value *value = &param->value;
    bool object = node->kind == NODE_OBJECT;
    bool secret = object && node->count > 0 &&
                  (strcmp(node->first->key, "env") == 0 || strcmp(node->first->key, "file") == 0);
    /* Most HTTP clients take headers as an object, which here would be a secret. */
    if (object && !secret && node->count > 0 && strcmp(node->key, "headers") == 0) {
        return config_node_error(reader, node, error,
                                 "expected a list such as [\"Name: value\"], found an object");
    }
    if (object && !secret && node->count > 0 && strcmp(node->key, "args") == 0) {
        return config_node_error(reader, node, error,
                                 "expected a list such as [\"name=text\"], found an object");
    }
    if (secret || (object && node->count == 1)) { /* One other key may be a misspelt one. */
        param->secret = true;
        value->kind = VALUE_STRING;
        enum status status = config_read_secret(reader, node, &value->text, error);
        if (status != STATUS_OK && names_sql_file(node->first)) {
            return config_node_error(reader, node, error,
                                     "expected SQL in a string or as a list of its lines, found a "
                                     "file; {\"file\": ...} is for secrets");
        }
        param->file = status == STATUS_OK ? config_secret_file(reader, node) : NULL;
        return status;
    }
    if (node->kind == NODE_NULL || object) {
        return config_node_error(reader, node, error,
                                 "expected a string, a number, true, false or a list of strings, "
                                 "found %s",
                                 config_node_found(reader->arena, node));
    }
    *value = (struct value){.kind = kinds[node->kind],
                            .text = node->text,
                            .integer = node->integer,
                            .real = node->real,
                            .boolean = node->boolean};
    return node->kind != NODE_LIST
               ? STATUS_OK
               : read_items(reader, node, key, &value->items, &value->item_count, error);
}

enum status config_read_params(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, void *base, struct error *error)
{
    write_list(key, base, NULL, 1); /* so it stays when they are refused */
    TRY(config_expect(reader, node, NODE_OBJECT, "an object", error));
    struct named_value *params = config_take(reader->arena, node->count * sizeof *params);
    size_t count = 0;
    for (const struct config_node *child = node->first; child != NULL; child = child->next) {
        struct named_value *param = &params[count++];
        param->name = child->key;
        param->place = config_place(reader, child);
        TRY(read_param(reader, child, key, param, error));
    }
    ensure(count == node->count);
    write_list(key, base, params, count);
    return STATUS_OK;
}
