/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/sql_statements.h"

#include "base/try.h"
#include "base/wording.h"

#include <string.h>

/* The list begins with the operators and the repartitions, in the config's order. */
static struct wording_statement *statements;
static size_t statement_count;

static const struct wording_statement *find(const char *name, size_t size)
{
    for (size_t i = 0; statements != NULL && i < statement_count; i++) {
        if (bytes_equal(bytes_of(statements[i].node), (struct bytes){name, size})) {
            return &statements[i];
        }
    }
    return NULL;
}

static void add(const char *node, const char *section, const char *kind, const struct place *place)
{
    const char *view = place->view;
    statements[statement_count++] = (struct wording_statement){
        memory_text(node), section, view != NULL ? "view" : kind,
        memory_text(view != NULL ? view : node), .is_generated = view != NULL};
}

/* A generated node outside of a view has the name of its statement, two underscores and a word.
   Those of PRIMARY KEY have their sink in the place of a view. */
static void find_owner(struct wording_statement *helper)
{
    const struct wording_statement *named = find(helper->name, strlen(helper->name));
    if (helper->is_generated && named != NULL && strcmp(named->kind, "sink") == 0) {
        helper->kind = named->kind;
    }
    for (const char *at = helper->node; (at = strstr(at, "__")) != NULL; at++) {
        const struct wording_statement *owner = find(helper->node, (size_t)(at - helper->node));
        if (!helper->is_generated && owner != NULL) {
            free((void *)helper->name);
            helper->kind = owner->kind;
            helper->name = owner->name;
            helper->is_generated = true;
        }
    }
}

/* ---- Origins ---- */

struct search {
    const struct config *config;
    bool *visited;
    struct buffer origins;
};

static void visit(struct search *search, size_t index);

static void visit_feeds(struct search *search, const struct config_feeds *feeds)
{
    for (size_t i = 0; i < feeds->count; i++) {
        const struct wording_statement *feed = find(feeds->names[i], strcspn(feeds->names[i], "."));
        if (feed != NULL) {
            visit(search, (size_t)(feed - statements));
        }
    }
}

/* The table of a lookup does not move the time of the results, so it is no origin. */
static void visit_inputs(struct search *search, size_t index)
{
    const struct config *config = search->config;
    if (index >= config->operator_count) {
        visit_feeds(search, &config->repartitions[index - config->operator_count].from);
        return;
    }
    const struct config_operator *node = &config->operators[index];
    for (size_t i = 0; i < node->input_count; i++) {
        const char *port = node->inputs[i].port;
        if (port == NULL || strcmp(port, "right") != 0 || strcmp(node->use, "join_table") != 0) {
            visit_feeds(search, &node->inputs[i].from);
        }
    }
}

static void visit(struct search *search, size_t index)
{
    const struct wording_statement *statement = &statements[index];
    if (search->visited[index]) {
        return;
    }
    search->visited[index] = true;
    if (statement->is_generated) {
        visit_inputs(search, index);
    } else {
        buffer_format(&search->origins, "%s%s \"%s\"", search->origins.size > 0 ? " and " : "",
                      statement->kind, statement->name);
    }
}

static const char *find_origins(const struct config *config, size_t index)
{
    AUTO_FREE bool *visited = memory_allocate(statement_count * sizeof *visited);
    struct search search = {config, visited};
    if (index >= config->operator_count + config->repartition_count) {
        visit(&search, index);
    } else if (error_count(config->mistakes) == 0) {
        visit_inputs(&search, index);
    }
    return buffer_text(&search.origins);
}

void sql_statements_publish(const struct config *config)
{
    if (config->sql == NULL || statements != NULL) {
        return;
    }
    size_t inner_count = config->operator_count + config->repartition_count;
    statements = memory_allocate((inner_count + config->source_count + config->sink_count) *
                                 sizeof *statements);
    for (size_t i = 0; i < config->operator_count; i++) {
        add(config->operators[i].name, "operators", "operator", config->operators[i].place);
        const char *use = config->operators[i].use;
        statements[i].has_own_order = use != NULL && strcmp(use, "aggregate") == 0;
    }
    for (size_t i = 0; i < config->repartition_count; i++) {
        add(config->repartitions[i].name, "repartitions", "view", config->repartitions[i].place);
    }
    for (size_t i = 0; i < config->source_count; i++) {
        add(config->sources[i].name, "sources", "source", config->sources[i].place);
    }
    for (size_t i = 0; i < config->sink_count; i++) {
        add(config->sinks[i].name, "sinks", "sink", config->sinks[i].place);
    }
    for (size_t i = 0; i < inner_count; i++) {
        if (i >= config->operator_count || config->operators[i].row.columns.count == 0) {
            find_owner(&statements[i]);
        }
    }
    for (size_t i = 0; i < statement_count; i++) {
        statements[i].origins = find_origins(config, i);
    }
    wording_use_sql(statements, statement_count);
}
