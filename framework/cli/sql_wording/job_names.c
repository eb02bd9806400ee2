/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/sql_wording/job_names.h"

#include "base/try.h"

#include <string.h>

const struct named_node *job_names_find(const struct job_names *names, struct bytes name)
{
    for (size_t i = 0; i < names->node_count; i++) {
        if (bytes_equal(bytes_of(names->nodes[i].name), name)) {
            return &names->nodes[i];
        }
    }
    return NULL;
}

static struct named_node *add_node(struct job_names *names, const char *name, const char *section,
                                   const char *kind, const struct place *place)
{
    const char *view = place->view;
    struct named_node *node = &names->nodes[names->node_count++];
    *node = (struct named_node){memory_text(name), section, view != NULL ? "view" : kind,
                                .is_generated = view != NULL};
    node->statement = view != NULL ? memory_text(view) : node->name;
    return node;
}

/* A helper outside of a view has the name of its statement, two underscores and a word. */
static void mark_helper(const struct job_names *names, struct named_node *node)
{
    for (const char *at = node->name; (at = strstr(at, "__")) != NULL; at++) {
        const struct named_node *owner =
            job_names_find(names, (struct bytes){node->name, (size_t)(at - node->name)});
        if (!node->is_generated && owner != NULL) {
            node->kind = owner->kind;
            node->statement = owner->statement;
            node->is_generated = true;
        }
        node->is_helper = node->is_generated;
    }
}

/* ---- Origins ---- */

struct search {
    const struct job_names *names;
    const struct config *config;
    bool *visited;
    struct buffer origins;
};

static void visit_inputs(struct search *search, size_t index);

static void visit_feeds(struct search *search, const struct config_feeds *feeds)
{
    for (size_t i = 0; i < feeds->count; i++) {
        const char *feed = feeds->names[i];
        const struct named_node *node =
            job_names_find(search->names, (struct bytes){feed, strcspn(feed, ".")});
        if (node == NULL || search->visited[node - search->names->nodes]) {
            continue;
        }
        search->visited[node - search->names->nodes] = true;
        if (node->is_generated) {
            visit_inputs(search, (size_t)(node - search->names->nodes));
        } else {
            buffer_format(&search->origins, "%s%s \"%s\"", search->origins.size > 0 ? " and " : "",
                          node->kind, node->name);
        }
    }
}

/* The nodes begin with the operators and the repartitions, in the config's order. */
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

static void find_origins(struct job_names *names, const struct config *config, size_t index)
{
    AUTO_FREE bool *visited = memory_allocate(names->node_count * sizeof *visited);
    struct search search = {names, config, visited};
    visit_inputs(&search, index);
    names->nodes[index].origins = memory_text(buffer_text(&search.origins));
    buffer_finish(&search.origins);
}

void job_names_copy(struct job_names *names, const struct config *config)
{
    size_t inner_count = config->operator_count + config->repartition_count;
    names->nodes = memory_allocate((inner_count + config->source_count + config->sink_count) *
                                   sizeof *names->nodes);
    for (size_t i = 0; i < config->operator_count; i++) {
        const struct config_operator *node = &config->operators[i];
        add_node(names, node->name, "operators", "operator", node->place)->is_aggregate =
            node->use != NULL && strcmp(node->use, "aggregate") == 0;
    }
    for (size_t i = 0; i < config->repartition_count; i++) {
        const struct config_repartition *node = &config->repartitions[i];
        (void)add_node(names, node->name, "repartitions", "view", node->place);
    }
    for (size_t i = 0; i < config->source_count; i++) {
        (void)add_node(names, config->sources[i].name, "sources", "source",
                       config->sources[i].place);
    }
    for (size_t i = 0; i < config->sink_count; i++) {
        (void)add_node(names, config->sinks[i].name, "sinks", "sink", config->sinks[i].place);
    }
    for (size_t i = 0; i < inner_count; i++) {
        if (i >= config->operator_count || config->operators[i].row.columns.count == 0) {
            mark_helper(names, &names->nodes[i]);
        }
    }
    for (size_t i = 0; i < inner_count && error_count(config->mistakes) == 0; i++) {
        find_origins(names, config, i);
    }
    for (const struct sql_spelling *at = config->sql->spellings; at != NULL; at = at->next) {
        const struct sql_spelling copy = {names->spellings, memory_text(at->view),
                                          memory_text(at->generated), memory_text(at->written)};
        names->spellings = memory_copy(&copy, sizeof copy);
    }
}
