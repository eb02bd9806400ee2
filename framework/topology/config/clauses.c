/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Config clauses: reads the keys `where`, `by`, `having` and `select` of an operator node, and
 * expands them into parts (config.h). What only the node's plugin can tell is left to
 * task/node_parts.h. See config/read.h.
 */
#include "topology/config/read.h"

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

static enum status read_clause(const struct config_reader *reader, const struct config_node *node,
                               const struct config_key *key, struct named_value *clause,
                               struct error *error)
{
    *clause = (struct named_value){.name = key->name, .place = config_place(reader, node)};
    struct value *value = &clause->value;
    if (!key->takes_list) {
        value->kind = VALUE_STRING;
        return read_expression(reader, node, "an expression in a string", &value->text, error);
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
        enum status status = read_expression(
            reader, item, list ? "an expression in a string" : "an expression or a list of them",
            &value->items[i], error);
        if (status != STATUS_OK) {
            return status;
        }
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
        enum status status = read_clause(reader, child, key, &items[i].given, error);
        if (status != STATUS_OK) {
            return status;
        }
    }
    clauses.items = items;
    memcpy((uint8_t *)base + key->offset, &clauses, sizeof clauses);
    return STATUS_OK;
}

/* ---- Parameters ---- */

static const struct named_value *find_param(const struct config_operator *node, const char *name)
{
    for (size_t i = 0; node->params != NULL && i < node->param_count; i++) {
        if (strcmp(node->params[i].name, name) == 0) {
            return &node->params[i];
        }
    }
    return NULL;
}

/* Takes NULL for `param`. Parameters that were refused stay refused. */
static void add_param(struct arena *arena, struct config_operator *node,
                      const struct named_value *param)
{
    if (param == NULL || (node->params == NULL && node->param_count > 0)) {
        return;
    }
    struct named_value *params = config_take(arena, (node->param_count + 1) * sizeof *params);
    for (size_t i = 0; i < node->param_count; i++) {
        params[i] = node->params[i];
    }
    params[node->param_count++] = *param;
    node->params = params;
}

static void add_flag(struct arena *arena, struct config_operator *node, const char *name)
{
    const struct named_value flag = {
        .name = name, .value = {.kind = VALUE_BOOLEAN, .boolean = true}, .place = node->place};
    add_param(arena, node, &flag);
}

/* Makes a key that stands beside `use` a parameter of the operator. Takes NULL for `key`. */
static enum status hand_over(struct arena *arena, struct config_operator *node,
                             const struct named_value *key, struct error *error)
{
    if (key != NULL && find_param(node, key->name) != NULL) {
        return place_error(key->place, error, "expected \"%s\" once, found it in \"params\" too",
                           key->name);
    }
    add_param(arena, node, key);
    return STATUS_OK;
}

bool config_uses_aggregate(const struct config_operator *node)
{
    const char *slash = node->use == NULL ? NULL : strrchr(node->use, '/');
    return slash != NULL ? strcmp(slash, "/aggregate.so") == 0
                         : node->use != NULL && strcmp(node->use, "aggregate") == 0;
}

static bool aggregates_table(const struct config_operator *node)
{
    const struct named_value *table = find_param(node, "table");
    if (table == NULL || !config_uses_aggregate(node)) {
        return false;
    }
    return table->value.kind == VALUE_STRING ? strcmp(table->value.text, "true") == 0
                                             : table->value.boolean;
}

/* ---- Which input a clause is for ---- */

static const struct config_clause *clause_for(const struct config_clauses *clauses,
                                              const char *input)
{
    for (size_t i = 0; i < clauses->count; i++) {
        const char *port = clauses->items[i].port;
        if (port == NULL || (input != NULL && strcmp(port, input) == 0)) {
            return &clauses->items[i];
        }
    }
    return NULL;
}

static const struct named_value *given_of(const struct config_clause *clause)
{
    return clause == NULL ? NULL : &clause->given;
}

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

/* ---- Parts ---- */

struct expansion {
    const struct config_reader *reader;
    struct config *config;
    struct error *error;
};

static struct config_operator *add_part(struct config *config, const struct config_operator *owner,
                                        enum config_part kind)
{
    struct config_operator *part = &config->operators[config->operator_count++];
    *part = (struct config_operator){
        .name = owner->name,
        .use = kind == CONFIG_PART_ROWS      ? "part_rows"
               : kind == CONFIG_PART_COMBINE ? "part_combine"
                                             : "part_clause",
        .on_error = owner->on_error,
        .retries = owner->retries,
        .backoff_ms = owner->backoff_ms,
        .per_partition = owner->per_partition,
        .place = owner->place,
        .part = kind,
        .owner = owner,
    };
    return part;
}

/* The place of what has the name already, or NULL. */
static const struct place *find_name(const struct expansion *expansion, const char *name)
{
    static const char *const sections[] = {"sources", "operators", "sinks"};
    const struct config_reader *reader = expansion->reader;
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
        const struct config_node *node =
            config_node_child(config_node_child(reader->root, sections[i]), name);
        if (node != NULL) {
            return config_place(reader, node);
        }
    }
    for (size_t i = 0; i < expansion->config->repartition_count; i++) {
        if (strcmp(expansion->config->repartitions[i].name, name) == 0) {
            return expansion->config->repartitions[i].place;
        }
    }
    return NULL;
}

static enum status add_repartition(const struct expansion *expansion,
                                   const struct config_operator *owner, struct config_input *input,
                                   const struct config_clause *by)
{
    struct config *config = expansion->config;
    struct arena *arena = expansion->reader->arena;
    const char *name = config_format(arena, "%s_%s", owner->name, by->port ? by->port : "by");
    const char *topic = config_format(arena, "%s-%s-repartition",
                                      config->application ? config->application : "", name);
    const struct place *taken = find_name(expansion, name);
    if (taken != NULL) {
        return place_error(by->given.place, expansion->error,
                           "expected the name \"%.120s\" to be free for its repartition, found it "
                           "at %s on line %d; rename one of the nodes",
                           name, taken->path, taken->line);
    }
    if (strlen(name) > CONFIG_NAME_SIZE) {
        return place_error(by->given.place, expansion->error,
                           "expected at most %d characters in the name of its repartition, found "
                           "\"%.120s\"; give the node a shorter name",
                           CONFIG_NAME_SIZE, name);
    }
    struct config_repartition *repartition = &config->repartitions[config->repartition_count++];
    *repartition = (struct config_repartition){.name = name,
                                               .topic = topic,
                                               .partitions = owner->partitions,
                                               .partition = CONFIG_PARTITION_KEY,
                                               .partitioner = LEAT_PARTITIONER_MURMUR2,
                                               .place = by->given.place,
                                               .owner = owner};
    input->repartition = repartition;
    return STATUS_OK;
}

/* ---- Whether an aggregate can do without whole records ---- */

/* Whether a feed names the node's output `late`, or with `results` any output. */
static bool feeds_take(const struct config_feeds *feeds, const char *node, bool results)
{
    size_t size = strlen(node);
    for (size_t i = 0; i < feeds->count; i++) {
        const char *name = feeds->names[i];
        if (strncmp(name, node, size) == 0 &&
            (results ? name[size] == 0 || name[size] == '.' : strcmp(name + size, ".late") == 0)) {
            return true;
        }
    }
    return false;
}

static bool has_text(const struct config_operator *node, const char *name, const char *text)
{
    const struct named_value *param = find_param(node, name);
    return param != NULL && param->value.kind == VALUE_STRING &&
           strcmp(param->value.text, text) == 0;
}

/* The output `late` passes a record on. And where each record gives a result, whatever fails behind
   the node makes that record a dead letter, be it after `on_error` was changed for it. */
static bool needs_whole_records(const struct config *config, const struct config_operator *node)
{
    bool updates = find_param(node, "window") == NULL || has_text(node, "window", "none") ||
                   has_text(node, "emit", "update");
    bool needs = updates &&
                 (config->dead_letter != NULL || node->having.count > 0 || node->select.count > 0);
    for (size_t i = 0; i < config->operator_count; i++) {
        for (size_t j = 0; j < config->operators[i].input_count; j++) {
            needs = needs || feeds_take(&config->operators[i].inputs[j].from, node->name, updates);
        }
    }
    for (size_t i = 0; i < config->repartition_count; i++) {
        needs = needs || feeds_take(&config->repartitions[i].from, node->name, false);
    }
    for (size_t i = 0; i < config->sink_count; i++) {
        const struct config_sink *sink = &config->sinks[i];
        bool encodes = sink->formats.key.options.type != FORMAT_RAW ||
                       sink->formats.value.options.type != FORMAT_RAW;
        needs = needs || feeds_take(&sink->from, node->name, updates && encodes);
    }
    return needs;
}

/* ---- Expanding ---- */

static const struct config_operator *
add_half(struct config *config, const struct config_operator *node, enum config_part kind)
{
    struct config_operator *part = add_part(config, node, kind);
    part->params = node->params;
    part->param_count = node->param_count;
    return part;
}

static enum status expand_input(const struct expansion *expansion, struct config_operator *node,
                                struct config_input *input)
{
    struct arena *arena = expansion->reader->arena;
    const struct config_clause *where = clause_for(&node->where, input->port);
    const struct config_clause *by = clause_for(&node->by, input->port);
    bool has_rows = aggregates_table(node) && input == node->inputs;
    bool regroups_stream =
        by != NULL && !has_rows && config_uses_aggregate(node) && input == node->inputs;
    if (where != NULL || by != NULL) {
        struct config_operator *part = add_part(expansion->config, node, CONFIG_PART_BEFORE);
        add_param(arena, part, given_of(where));
        add_param(arena, part, given_of(by));
        if (by != NULL && by->port != NULL) {
            add_flag(arena, part, "join");
        }
        if (has_rows) {
            add_flag(arena, part, "group_header");
        }
        if (regroups_stream) {
            add_flag(arena, part, "refuses_partials");
        }
        part->port = input->port;
        input->before = part;
    }
    if (has_rows || regroups_stream) {
        add_param(arena, node, given_of(by));
    }
    if (has_rows) {
        input->rows = add_half(expansion->config, node, CONFIG_PART_ROWS);
    }
    if (regroups_stream && !needs_whole_records(expansion->config, node)) {
        input->combine = add_half(expansion->config, node, CONFIG_PART_COMBINE);
    }
    return by == NULL ? STATUS_OK : add_repartition(expansion, node, input, by);
}

static enum status expand_output(const struct expansion *expansion, struct config_operator *node)
{
    struct arena *arena = expansion->reader->arena;
    const struct named_value *having = given_of(node->having.items);
    /* Only the operator knows whether the result before this one has passed. */
    if (config_uses_aggregate(node)) {
        enum status status = hand_over(arena, node, having, expansion->error);
        if (status != STATUS_OK) {
            return status;
        }
        having = NULL;
    }
    if (having != NULL || node->select.count > 0) {
        struct config_operator *part = add_part(expansion->config, node, CONFIG_PART_AFTER);
        add_param(arena, part, having);
        add_param(arena, part, given_of(node->select.items));
        node->after = part;
    }
    return STATUS_OK;
}

static void add_clause_step(struct config_operator *node, const struct config_clause *clause)
{
    if (clause == NULL) {
        return;
    }
    const struct value *value = &clause->given.value;
    bool list = value->kind == VALUE_LIST;
    node->steps[node->step_count++] =
        (struct config_step){.kind = clause->given.name,
                             .port = clause->port,
                             .expressions = list ? value->items : &value->text,
                             .expression_count = list ? value->item_count : 1};
}

static void list_steps(struct arena *arena, struct config_operator *node)
{
    node->steps = config_take(arena, (4 * node->input_count + 2) * sizeof *node->steps);
    for (size_t i = 0; i < node->input_count; i++) {
        const struct config_input *input = &node->inputs[i];
        const struct config_clause *by = clause_for(&node->by, input->port);
        add_clause_step(node, clause_for(&node->where, input->port));
        add_clause_step(node, by);
        if (input->rows != NULL) {
            node->steps[node->step_count++] =
                (struct config_step){.kind = "rows", .rows = input->rows};
        }
        if (by != NULL && input->repartition != NULL) {
            node->steps[node->step_count++] = (struct config_step){
                .kind = "repartition", .port = by->port, .repartition = input->repartition};
        }
    }
    add_clause_step(node, node->having.items);
    add_clause_step(node, node->select.items);
}

static enum status check_node(const struct expansion *expansion, const struct config_operator *node,
                              const struct config_node *written)
{
    const struct config_node *partitions = config_node_child(written, "partitions");
    const struct named_value *by = find_param(node, "by");
    if (partitions != NULL && config_node_child(written, "by") == NULL) {
        return config_node_error(expansion->reader, partitions, expansion->error,
                                 "expected it with \"by\" alone, found no \"by\"");
    }
    if (by != NULL && config_uses_aggregate(node)) {
        return place_error(by->place, expansion->error,
                           "expected \"by\" beside \"use\", found it in \"params\"");
    }
    enum status status =
        check_ports(expansion->reader->arena, node, &node->where, expansion->error);
    if (status != STATUS_OK) {
        return status;
    }
    return check_ports(expansion->reader->arena, node, &node->by, expansion->error);
}

static enum status expand_node(const struct expansion *expansion, struct config_operator *node,
                               const struct config_node *written)
{
    const struct config_reader *reader = expansion->reader;
    const struct config_node *table = config_node_child(written, "table");
    enum status status = check_node(expansion, node, written);
    if (status == STATUS_OK && table != NULL) {
        const struct named_value param = {.name = "table",
                                          .value = {.kind = VALUE_BOOLEAN, .boolean = node->table},
                                          .place = config_place(reader, table)};
        status = hand_over(reader->arena, node, &param, expansion->error);
    }
    if (status == STATUS_OK) {
        status = expand_output(expansion, node);
    }
    for (size_t i = 0; i < node->input_count && status == STATUS_OK; i++) {
        status = expand_input(expansion, node, &node->inputs[i]);
    }
    list_steps(reader->arena, node);
    return status;
}

static void *with_room(struct arena *arena, const void *items, size_t count, size_t more,
                       size_t size)
{
    void *larger = config_take(arena, (count + more) * size);
    return count == 0 ? larger : memcpy(larger, items, count * size);
}

enum status config_add_parts(const struct config_reader *reader, struct config *config,
                             struct error *error)
{
    size_t count = config->operator_count;
    size_t inputs = 0;
    if (count == 0) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < count; i++) {
        inputs += config->operators[i].input_count;
    }
    /* Parts and their nodes point to each other, so the arrays must not move afterwards. */
    config->operators = with_room(reader->arena, config->operators, count, inputs + 2 * count,
                                  sizeof *config->operators);
    config->repartitions = with_room(reader->arena, config->repartitions, config->repartition_count,
                                     inputs, sizeof *config->repartitions);
    const struct expansion expansion = {reader, config, error};
    const struct config_node *written = config_node_child(reader->root, "operators")->first;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status == STATUS_OK; i++, written = written->next) {
        if (config->operators[i].input_count > 0) {
            status = expand_node(&expansion, &config->operators[i], written);
            status = error_collect(reader->mistakes, status, error);
        }
    }
    return status;
}
