/* SPDX-License-Identifier: Apache-2.0 */
#include "updates.h"

#include "messages.h"
#include "record/sql_lexer.h"

#include <string.h>
#include <strings.h>

static const struct entry *node_of(const struct job *job, const char *section,
                                   const struct definition *definition)
{
    return entry_find(entry_find(&job->root, section), definition->statement->name);
}

static const char *text_of(const struct entry *object, const char *key, const char *otherwise)
{
    const struct entry *member = entry_find(object, key);
    return member == NULL || member->text == NULL ? otherwise : member->text;
}

static bool gives_updates(const struct entry *node)
{
    const char *use = text_of(node, "use", "");
    const struct entry *params = entry_find(node, "params");
    if (strcmp(use, "aggregate") == 0) {
        return strcmp(text_of(params, "window", "none"), "none") == 0 ||
               strcmp(text_of(params, "emit", ""), "update") == 0;
    }
    if (strcmp(use, "top_n") == 0) {
        return entry_find(params, "window_end") == NULL;
    }
    return leat_sql_is_among(use, "join_tables join_many") ||
           (strcmp(use, "sql") == 0 && strcmp(text_of(node, "table", ""), "true") == 0);
}

bool updates_can_merge(const struct entry *node)
{
    const char *use = text_of(node, "use", "");
    const struct entry *params = entry_find(node, "params");
    return (strcmp(use, "aggregate") == 0 &&
            strcmp(text_of(params, "window", "none"), "none") == 0) ||
           (strcmp(use, "top_n") == 0 && entry_find(params, "window_end") == NULL);
}

/* ---- Which nodes leave out unchanged rows ---- */

/* A node that needs every update of its inputs marks them, and they mark theirs. */
struct marking {
    struct job *job;
    struct names marked;
};

static void mark_inputs(struct marking *marking, const struct entry *from);

static void mark(struct marking *marking, const char *name)
{
    const struct entry *root = &marking->job->root;
    const struct entry *node = entry_find(entry_find(root, "operators"), name);
    node = node != NULL ? node : entry_find(entry_find(root, "repartitions"), name);
    if (node != NULL && !names_have(marking->marked, node->key)) {
        *list_add(marking->job->tree, marking->marked) = node->key;
        mark_inputs(marking, entry_find(node, "from"));
    }
}

/* Takes NULL. */
static void mark_inputs(struct marking *marking, const struct entry *from)
{
    for (int i = 0; from != NULL && i < from->children.count; i++) {
        mark_inputs(marking, from->children.items[i]);
    }
    if (from != NULL && from->kind == ENTRY_TEXT) {
        mark(marking,
             tree_format(marking->job->tree, "%.*s", (int)strcspn(from->text, "."), from->text));
    }
}

/* An unchanged result renews a `ttl`, and a user's operator may count it. */
static bool needs_every_update(const struct job *job, const struct entry *node)
{
    return !names_have(job->generated, node->key) || updates_expire(node);
}

/* A source that reads the sink's topic may take the updates as events too. */
static bool is_read_again(const struct job *job, const struct entry *sink)
{
    const struct entry *sources = entry_find(&job->root, "sources");
    const char *topic = text_of(sink, "topic", NULL);
    bool is_read = false;
    for (int i = 0; topic != NULL && sources != NULL && i < sources->children.count; i++) {
        const struct entry *source = sources->children.items[i];
        const struct entry *topics = entry_find(source, "topics");
        is_read |= strcmp(text_of(source, "topic", ""), topic) == 0;
        for (int j = 0; topics != NULL && j < topics->children.count; j++) {
            const char *other = topics->children.items[j]->text;
            is_read |= other != NULL && strcmp(other, topic) == 0;
        }
    }
    return is_read;
}

static struct names find_nodes_with_every_update(struct job *job)
{
    struct marking marking = {job};
    const struct entry *nodes = entry_find(&job->root, "operators");
    const struct entry *sinks = entry_find(&job->root, "sinks");
    for (int i = 0; nodes != NULL && i < nodes->children.count; i++) {
        if (needs_every_update(job, nodes->children.items[i])) {
            mark_inputs(&marking, entry_find(nodes->children.items[i], "from"));
        }
    }
    for (int i = 0; sinks != NULL && i < sinks->children.count; i++) {
        if (is_read_again(job, sinks->children.items[i])) {
            mark_inputs(&marking, entry_find(sinks->children.items[i], "from"));
        }
    }
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *definition = &job->definitions.items[i];
        if (definition->statement->kind == STATEMENT_OPERATOR && !definition->relation.is_table) {
            mark(&marking, definition->statement->name); /* Its readers take events. */
        }
    }
    return marking.marked;
}

bool updates_expire(const struct entry *node)
{
    const struct entry *ttl = entry_find(entry_find(node, "params"), "ttl");
    return ttl != NULL && ttl->text != NULL && strpbrk(ttl->text, "123456789$") != NULL;
}

void updates_apply_emit(struct job *job)
{
    const struct entry *nodes = entry_find(&job->root, "operators");
    const struct names exempt =
        job->emit == NULL ? find_nodes_with_every_update(job) : (struct names){0};
    const char *emit = job->emit == NULL ? "change" : job->emit;
    for (int i = 0; strcmp(emit, "update") != 0 && nodes != NULL && i < nodes->children.count;
         i++) {
        struct entry *node = nodes->children.items[i];
        /* A ranking sends only the ranks that have changed anyway. */
        bool takes_it =
            strcmp(emit, "commit") == 0 || strcmp(text_of(node, "use", ""), "aggregate") == 0;
        struct entry *params = takes_it && updates_can_merge(node) && !names_have(exempt, node->key)
                                   ? entry_member(job->tree, node, "params")
                                   : NULL;
        if (params != NULL && params->kind == ENTRY_OBJECT && entry_find(params, "emit") == NULL) {
            (void)entry_set_text(job->tree, params, "emit", emit);
        }
    }
}

/* ---- Streams ---- */

void updates_mark_streams(struct job *job)
{
    const struct entry *nodes = entry_find(&job->root, "operators");
    for (int i = 0; nodes != NULL && i < nodes->children.count; i++) {
        struct entry *node = nodes->children.items[i];
        if (strcmp(text_of(node, "use", ""), "sql") == 0 && entry_find(node, "table") == NULL &&
            names_have(job->generated, node->key)) {
            entry_set_literal(job->tree, node, "table", "false");
        }
    }
}

bool updates_can_count(const struct entry *node)
{
    return leat_sql_is_among(text_of(node, "use", ""), "aggregate top_n") &&
           entry_find(node, "table") == NULL;
}

static bool reads_written_table(struct job *job, const struct entry *source)
{
    const char *topic = text_of(source, "topic", NULL);
    for (int i = 0;
         topic != NULL && entry_find(source, "cluster") == NULL && i < job->definitions.count;
         i++) {
        const struct definition *sink = &job->definitions.items[i];
        const struct token from = sink->statement->from;
        if (sink->statement->kind == STATEMENT_SINK && from.kind == TOKEN_NAME &&
            strcmp(text_of(node_of(job, "sinks", sink), "topic", ""), topic) == 0 &&
            job_find(job, tree_name(job->tree, token_first_step(from)), from.at)
                ->relation.is_table) {
            return true;
        }
    }
    return false;
}

static bool query_reads(const struct query *query, const char *name)
{
    bool reads = false;
    for (int i = 0; query != NULL && i < query->withs.count; i++) {
        reads |= query_reads(query->withs.items[i].query, name);
    }
    for (int i = 0; query != NULL && i < query->selects.count; i++) {
        for (int j = 0; j < query->selects.items[i]->tables.count; j++) {
            const struct table *table = &query->selects.items[i]->tables.items[j];
            reads |= table->name != NULL ? strcasecmp(table->name, name) == 0
                                         : query_reads(table->query, name);
        }
    }
    return reads;
}

void updates_warn_of_streams(struct job *job)
{
    for (int i = 0; i < job->definitions.count; i++) {
        const struct definition *definition = &job->definitions.items[i];
        const struct job_statement *statement = definition->statement;
        bool is_table = statement->kind == STATEMENT_OPERATOR
                            ? gives_updates(node_of(job, "operators", definition))
                            : statement->kind == STATEMENT_SOURCE &&
                                  reads_written_table(job, node_of(job, "sources", definition));
        for (int j = i + 1;
             is_table && !definition->relation.is_table && j < job->definitions.count; j++) {
            if (query_reads(job->definitions.items[j].statement->query, statement->name)) {
                job_warn(job, statement->name_at,
                         "\"%s\" gives the updates of a table, but is declared as a stream, so "
                         "each update is a new row; declare the columns of its key as PRIMARY KEY",
                         statement->name);
            }
        }
    }
}
