/* SPDX-License-Identifier: Apache-2.0 */
/* Takes out of the tree what `topology try` does not use. See config.h. */
#include "record/sql_lexer.h"
#include "topology/config/read.h"

static struct config_node *first_entry(const struct config_reader *reader, const char *section)
{
    const struct config_node *node = config_node_child(reader->root, section);
    return node != NULL && node->kind == NODE_OBJECT ? node->first : NULL;
}

static bool has_formats(const struct config_reader *reader, const char *section)
{
    const struct config_node *node = first_entry(reader, section);
    while (node != NULL && config_node_child(node, "format") == NULL &&
           config_node_child(node, "key_format") == NULL) {
        node = node->next;
    }
    return node != NULL;
}

static void replace_plugin(const struct config_reader *reader, struct config_node *sink)
{
    const struct config_node *use = config_node_child(sink, "use");
    if (use == NULL || config_node_child(sink, "topic") != NULL) {
        return;
    }
    struct config_node *topic = config_node_add(reader->arena, sink, "topic");
    topic->kind = NODE_TEXT;
    topic->text = sink->key;
    topic->source = use->source;
    topic->line = use->line;
    config_node_drop(sink, "use");
}

/* The names of the clusters stay, since the topics are called by them. */
static void empty_clusters(const struct config_reader *reader)
{
    for (struct config_node *node = first_entry(reader, "clusters"); node != NULL;
         node = node->next) {
        if (node->kind != NODE_OBJECT) {
            continue;
        }
        while (node->first != NULL) {
            config_node_drop(node, node->first->key);
        }
        struct config_node *directory = config_node_add(reader->arena, node, "directory");
        directory->kind = NODE_TEXT;
        directory->text = "unused";
        directory->source = node->source;
        directory->line = node->line;
    }
}

static bool is_for_connecting(const char *key, size_t size)
{
    return leat_sql_is_one_of(key, size, "application broker registry");
}

/* A topology must have a source, so it gets one that nothing reads. */
static void keep_connections(const struct config_reader *reader)
{
    struct config_node *node = reader->root;
    for (const struct config_node *child = node->first; child != NULL;) {
        const char *key = child->key;
        child = child->next;
        if (!is_for_connecting(key, strlen(key))) {
            config_node_drop(node, key);
        }
    }
    static const char *const path[] = {"sources", "unused", "topic"};
    for (size_t i = 0; i < sizeof path / sizeof *path; i++) {
        node = config_node_add(reader->arena, node, path[i]);
        node->kind = NODE_OBJECT;
        node->source = reader->root->source;
        node->line = reader->root->line;
    }
    node->kind = NODE_TEXT;
    node->text = "unused";
}

struct bytes config_keep_sql_connections(struct arena *arena, struct bytes sql)
{
    static const char source[] = "\n;CREATE SOURCE unused (unused TEXT)";
    char *text = arena_take(arena, sql.size + sizeof source);
    memcpy(text, sql.data, sql.size);
    text[sql.size] = 0;
    bool is_first = true;
    bool is_kept = false;
    for (struct sql_token token = leat_sql_next(text, SQL_SQLITE); token.kind != SQL_END;) {
        const struct sql_token next = leat_sql_next(token.text + token.size, SQL_SQLITE);
        if (is_first) {
            is_kept = leat_sql_is_one_of(token.text, token.size, "set") &&
                      is_for_connecting(next.text, next.size);
        }
        is_first = *token.text == ';';
        for (char *at = text + (token.text - text); !is_kept && at < token.text + token.size;
             at++) {
            *at = *at == '\n' ? '\n' : ' ';
        }
        token = next;
    }
    memcpy(text + sql.size, source, sizeof source);
    return (struct bytes){text, sql.size + strlen(source)};
}

void config_prune_for_try(const struct config_reader *reader, enum config_try_mode mode,
                          bool overridden)
{
    static const char *const unused[] = {"instance", "state",    "workers", "commit",
                                         "http",     "http_tls", "queries", "internal_topics"};
    if (mode == TRY_MODE_NONE) {
        return;
    }
    if (mode == TRY_MODE_CONNECT) {
        keep_connections(reader);
        return;
    }
    for (size_t i = 0; i < sizeof unused / sizeof *unused; i++) {
        config_node_drop(reader->root, unused[i]);
    }
    if (mode != TRY_MODE_READ) {
        config_node_drop(reader->root, "broker");
        empty_clusters(reader);
    }
    const struct config_key *sink_keys = config_key_find(config_keys, "sinks")->keys;
    for (struct config_node *sink = first_entry(reader, "sinks"); sink != NULL; sink = sink->next) {
        if (config_node_child(sink, "use") != NULL) {
            for (const struct config_key *key = config_key_find(sink_keys, "params");
                 key->name != NULL; key++) {
                config_node_drop(sink, key->name);
            }
        }
        if (sink->kind == NODE_OBJECT && mode != TRY_MODE_CASE) {
            config_node_drop(sink, "format");
            config_node_drop(sink, "key_format");
        }
        if (overridden) {
            replace_plugin(reader, sink);
        }
    }
    if (overridden && !has_formats(reader, "sources") && !has_formats(reader, "sinks")) {
        config_node_drop(reader->root, "registry");
    }
    struct config_node *registry = config_node_child(reader->root, "registry");
    if (registry != NULL && mode == TRY_MODE_CASE) { /* A case asks no registry. */
        config_node_drop(registry, "user");
        config_node_drop(registry, "password");
        config_node_drop(registry, "token");
    }
}
