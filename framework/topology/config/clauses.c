/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Config clauses: reads the keys `where`, `by`, `having`, `select`, `table` and `order` of an
 * operator node. What only the node's plugin can tell is left to the plan. See config/read.h.
 */
#include "topology/config/read.h"

#include "base/try.h"

#include <string.h>

/* ---- Reading ---- */

static enum status read_expression(const struct config_reader *reader,
                                   const struct config_node *node, const char *expected,
                                   const char **text, struct error *error)
{
    if (node->kind != NODE_TEXT || node->text[strspn(node->text, " \t\r\n")] == 0) {
        return config_node_error(reader, node, error, "expected %s, found %s", expected,
                                 config_node_found(reader->arena, node));
    }
    *text = node->text;
    return STATUS_OK;
}

/* Reads a condition that is written as the list of its lines. */
static enum status read_lines(const struct config_reader *reader, const struct config_node *node,
                              const char **text, struct error *error)
{
    AUTO(buffer_finish) struct buffer lines = {0};
    for (const struct config_node *line = node->first; line != NULL; line = line->next) {
        if (line->kind != NODE_TEXT) {
            return config_node_error(reader, line, error, "expected a line in a string, found %s",
                                     config_node_found(reader->arena, line));
        }
        buffer_format(&lines, "%s%s", line == node->first ? "" : "\n", line->text);
    }
    *text = config_format(reader->arena, "%s", buffer_text(&lines));
    if ((*text)[strspn(*text, " \t\r\n")] == 0) {
        return config_node_error(reader, node, error, "expected an expression, found no text");
    }
    return STATUS_OK;
}

static enum status read_clause(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, struct named_value *clause,
                               struct error *error)
{
    *clause = (struct named_value){.name = key->name, .place = config_place(reader, node)};
    struct value *value = &clause->value;
    if (!key->takes_list) {
        value->kind = VALUE_STRING;
        return node->kind == NODE_LIST ? read_lines(reader, node, &value->text, error)
                                       : read_expression(reader, node, "an expression in a string",
                                                         &value->text, error);
    }
    bool list = node->kind == NODE_LIST;
    if (list && node->count == 0) {
        return config_node_error(reader, node, error,
                                 "expected at least one expression, found none");
    }
    value->kind = VALUE_LIST;
    value->item_count = list ? node->count : 1;
    value->items = config_take(reader->arena, value->item_count * sizeof *value->items);
    const struct config_node *item = list ? node->first : node;
    for (size_t i = 0; i < value->item_count; i++, item = item->next) {
        TRY(read_expression(reader, item,
                            list ? "an expression in a string" : "an expression or a list of them",
                            &value->items[i], error));
    }
    return STATUS_OK;
}

enum status config_read_clauses(const struct config_reader *reader, const struct config_node *node,
                                const struct config_key *key, void *base, struct error *error)
{
    bool ports = key->takes_ports && node->kind == NODE_OBJECT;
    struct config_clauses clauses = {.count = ports ? node->count : 1};
    if (clauses.count == 0) {
        return config_node_error(reader, node, error, "expected at least one input, found none");
    }
    struct config_clause *items = config_take(reader->arena, clauses.count * sizeof *items);
    const struct config_node *child = ports ? node->first : node;
    for (size_t i = 0; i < clauses.count; i++, child = child->next) {
        items[i].port = ports ? child->key : NULL;
        TRY(read_clause(reader, child, key, &items[i].given, error));
    }
    clauses.items = items;
    memcpy((uint8_t *)base + key->offset, &clauses, sizeof clauses);
    return STATUS_OK;
}

enum status config_read_order(const struct config_reader *reader, const struct config_node *node,
                              const struct config_key *key, void *base, struct error *error)
{
    const char *text = node->kind == NODE_TEXT ? node->text : "";
    struct config_order order = {.kind = CONFIG_ORDER_TIME, .place = config_place(reader, node)};
    if (strcmp(text, "arrival") == 0) {
        order.kind = CONFIG_ORDER_ARRIVAL;
    } else if (node->kind == NODE_INTEGER) {
        order.ms = node->integer;
    } else if (strcmp(text, "time") != 0 && !value_parse_duration(text, &order.ms)) {
        order.ms = -1;
    }
    if (order.ms < 0 || order.ms > key->maximum) {
        static const char *const words[] = {"time", "arrival"};
        char most[32];
        config_key_format(KEY_DURATION, key->maximum, most, sizeof most);
        return config_node_error(
            reader, node, error,
            "expected \"time\", \"arrival\" or a duration up to %s, such as \"5s\", found %s%s",
            most, config_node_found(reader->arena, node), value_hint(text, words, 2).text);
    }
    memcpy((uint8_t *)base + key->offset, &order, sizeof order);
    return STATUS_OK;
}

/* ---- Parameters ---- */

const struct named_value *config_find_param(const struct config_operator *node, const char *name)
{
    for (size_t i = 0; node->params != NULL && i < node->param_count; i++) {
        if (strcmp(node->params[i].name, name) == 0) {
            return &node->params[i];
        }
    }
    return NULL;
}

void config_add_param(const struct config *config, struct config_operator *node,
                      const struct named_value *param)
{
    if (param == NULL || (node->params == NULL && node->param_count > 0)) {
        return;
    }
    struct named_value *params =
        config_take(config->arena, (node->param_count + 1) * sizeof *params);
    for (size_t i = 0; i < node->param_count; i++) {
        params[i] = node->params[i];
    }
    params[node->param_count++] = *param;
    node->params = params;
}

enum status config_hand_over(const struct config *config, struct config_operator *node,
                             const struct named_value *key, struct error *error)
{
    if (key != NULL && config_find_param(node, key->name) != NULL) {
        return place_error(key->place, error, "expected \"%s\" once, found it in \"params\" too",
                           key->name);
    }
    config_add_param(config, node, key);
    return STATUS_OK;
}

/* ---- Rules ---- */

static enum status check_ports(struct arena *arena, const struct config_operator *node,
                               const struct config_clauses *clauses, struct error *error)
{
    const char **ports = config_take(arena, node->input_count * sizeof *ports);
    size_t count = node->inputs[0].port == NULL ? 0 : node->input_count;
    for (size_t i = 0; i < count; i++) {
        ports[i] = node->inputs[i].port == NULL ? "" : node->inputs[i].port;
    }
    for (size_t c = 0; c < clauses->count; c++) {
        const struct config_clause *clause = &clauses->items[c];
        if (clause->port == NULL && count > 1) {
            return place_error(clause->given.place, error,
                               "expected an object with an entry for some or all inputs, as in "
                               "{\"%.60s\": ...}, since the node has several; found no object",
                               ports[0]);
        }
        size_t i = 0;
        while (clause->port != NULL && i < count && strcmp(ports[i], clause->port) != 0) {
            i++;
        }
        if (clause->port != NULL && i == count) {
            return place_error(clause->given.place, error,
                               "expected an input that \"from\" names, found \"%.60s\"%s",
                               clause->port,
                               count == 0 ? "; on a node with one input, write no object"
                                          : value_hint(clause->port, ports, count).text);
        }
    }
    return STATUS_OK;
}

/* The place of what has the name already, or NULL. */
static const struct place *find_name(const struct config_reader *reader,
                                     const struct config *config, const char *name)
{
    static const char *const sections[] = {"sources", "operators", "sinks", "repartitions"};
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
        const struct config_node *node =
            config_node_child(config_node_child(reader->root, sections[i]), name);
        if (node != NULL) {
            return config_place(reader, node);
        }
    }
    for (size_t i = 0; i < config->operator_count; i++) {
        const struct config_clauses *by = &config->operators[i].by;
        for (size_t c = 0; c < by->count; c++) {
            if (by->items[c].repartition != NULL && strcmp(by->items[c].repartition, name) == 0) {
                return by->items[c].given.place;
            }
        }
    }
    return NULL;
}

static enum status name_repartition(const struct config_reader *reader, const struct config *config,
                                    const char *node, struct config_clause *by, struct error *error)
{
    const char *name = config_format(reader->arena, "%s_%s", node, by->port ? by->port : "by");
    const struct place *taken = find_name(reader, config, name);
    if (taken != NULL) {
        return place_error(by->given.place, error,
                           "expected the name \"%.120s\" to be free for its repartition, found it "
                           "at %s on line %d; rename one of the nodes",
                           name, taken->path, taken->line);
    }
    if (strlen(name) > CONFIG_NAME_SIZE) {
        return place_error(by->given.place, error,
                           "expected at most %d characters in the name of its repartition, found "
                           "\"%.120s\"; give the node a shorter name",
                           CONFIG_NAME_SIZE, name);
    }
    by->repartition = name;
    by->topic = config_format(reader->arena, "%s-%s-repartition",
                              config->application ? config->application : "", name);
    return STATUS_OK;
}

static enum status check_node(const struct config_reader *reader, const struct config *config,
                              struct config_operator *node, const struct config_node *written,
                              struct error *error)
{
    const struct config_node *partitions = config_node_child(written, "partitions");
    const struct config_node *table = config_node_child(written, "table");
    if (partitions != NULL && config_node_child(written, "by") == NULL) {
        return config_node_error(reader, partitions, error,
                                 "expected it with \"by\" alone, found no \"by\"");
    }
    TRY(check_ports(reader->arena, node, &node->where, error));
    TRY(check_ports(reader->arena, node, &node->by, error));
    if (table != NULL) {
        const struct named_value param = {.name = "table",
                                          .value = {.kind = VALUE_BOOLEAN, .boolean = node->table},
                                          .place = config_place(reader, table)};
        TRY(config_hand_over(config, node, &param, error));
    }
    for (size_t i = 0; i < node->by.count; i++) {
        TRY(name_repartition(reader, config, node->name, &node->by.items[i], error));
    }
    return STATUS_OK;
}

enum status config_check_clauses(const struct config_reader *reader, struct config *config,
                                 struct error *error)
{
    const struct config_node *section = config_node_child(reader->root, "operators");
    const struct config_node *written = config->operator_count == 0 ? NULL : section->first;
    for (size_t i = 0; i < config->operator_count; i++, written = written->next) {
        struct config_operator *node = &config->operators[i];
        enum status status =
            node->input_count == 0 ? STATUS_OK : check_node(reader, config, node, written, error);
        if (status != STATUS_OK || node->input_count == 0) {
            node->where = node->by = node->carry = node->having = node->select =
                (struct config_clauses){0};
        }
        TRY(error_collect(reader->mistakes, status, error));
    }
    return STATUS_OK;
}
