/* SPDX-License-Identifier: Apache-2.0 */
#include "sinks.h"

#include "record/sql_lexer.h"
#include "sink_keys.h"
#include "table_keys.h"

#include <inttypes.h>
#include <string.h>

/* Returns whether the entry is a text among the words. Takes NULL. */
static bool is_one_of(struct job *job, const struct entry *entry, const char *words)
{
    const char *text = entry != NULL && entry->kind == ENTRY_TEXT ? entry->text : NULL;
    return text != NULL && job->host->expand(job->host, &text) == NULL &&
           leat_sql_is_among(text, words);
}

/* A TIMESTAMP has no offset, which a timestamp of a schema would demand. Takes NULL. */
static void write_times_as_utc(struct job *job, struct entry *format)
{
    bool is_name = format != NULL && format->kind == ENTRY_TEXT;
    if (!is_one_of(job, is_name ? format : entry_find(format, "type"),
                   "avro protobuf connect_json") ||
        entry_find(format, "utc") != NULL) {
        return;
    }
    if (is_name) {
        const struct entry type = {ENTRY_TEXT, "type", format->text, format->at};
        format->kind = ENTRY_OBJECT;
        *entry_member(job->tree, format, "type") = type;
    }
    entry_set_literal(job->tree, format, "utc", "true");
}

static bool deletes_rows(struct job *job, const struct entry *sink)
{
    const struct entry *params = entry_find(sink, "params"),
                       *tombstones = entry_find(params, "tombstones");
    return entry_find(params, "upsert") != NULL && entry_find(params, "delete") == NULL &&
           (tombstones == NULL || is_one_of(job, tombstones, "auto"));
}

static bool states_same_key(struct job *job, const struct entry *sink)
{
    const struct entry *same_key = entry_find(sink, "same_key");
    return same_key != NULL && same_key->kind == ENTRY_LITERAL ? strcmp(same_key->text, "true") == 0
                                                               : is_one_of(job, same_key, "true");
}

/* The rows of a table move both up and down, and from one partition to another. Those of a stream
 * only move down, and their changes keep their order unless a join or a new key follows. */
static void follow_top_n(struct job *job, struct entry *node, const struct relation *view)
{
    struct tree *tree = job->tree;
    const struct names identity = sink_keys_of_ranked(job, view);
    if (identity.count == 0 && view->rank_limit == 1) {
        return;
    }
    const struct entry *updater = view->updater->node;
    struct entry *params = entry_member(tree, node, "params");
    (void)entry_set_text(tree, node, "by",
                         identity.count > 0 ? "substr(record.key, 1, 1)"
                                            : "rtrim(record.key, '}0123456789')");
    table_key_declare_same(job, node);
    entry_set_literal(tree, params, "ranks", tree_format(tree, "%" PRId64, view->rank_limit));
    for (int i = 0; i < identity.count; i++) {
        (void)entry_set_text(tree, entry_list(tree, params, "identity"), NULL, identity.items[i]);
    }
    if (identity.count == 0 && (!is_one_of(job, entry_find(updater, "use"), "top_n") ||
                                entry_find(updater, "table") != NULL ||
                                strcmp(entry_find(node, "from")->text, view->from) != 0)) {
        entry_set_literal(tree, params, "unordered", "true");
    }
}

/* A tombstone has only its key. So a node remembers the rows, if their columns do not show that. */
static void remember_rows(struct job *job, struct entry *sink, const struct relation *view)
{
    struct tree *tree = job->tree;
    const char *name = job_free_name(job, tree_format(tree, "%s_written", sink->key));
    struct entry *node = job_add_stateful(job, name, "part_upsert", sink->at);
    (void)entry_set_text(tree, node, "from", entry_find(sink, "from")->text);
    (void)entry_set_text(tree, sink, "from", name);
    (void)entry_set_text(tree, node, "by", "key");
    if (view->rank_limit == 0) {
        return;
    }
    if (view->key.count > 0) {
        follow_top_n(job, node, view);
        return;
    }
    (void)entry_set_text(tree, node, "by", "rtrim(record.key, '#0123456789')");
    table_key_declare_same(job, node);
    struct entry *params = entry_member(tree, node, "params");
    entry_set_literal(tree, params, "ranks", tree_format(tree, "%" PRId64, view->rank_limit));
    if (view->updater != NULL) { /* A join has sent each rank to a task of its own. */
        entry_set_literal(tree, params, "unordered", "true");
    }
    for (int i = 0; i < view->columns.count; i++) {
        if (view->columns.items[i].meaning.is_rank) {
            (void)entry_set_text(tree, params, "rank_column", view->columns.items[i].name);
        }
    }
}

/* Returns the view that the sink reads, or NULL. */
static const struct definition *find_view(const struct job *job, const struct entry *sink)
{
    const struct entry *from = entry_find(sink, "from");
    for (int i = 0; from->kind == ENTRY_TEXT && i < job->definitions.count; i++) {
        const struct definition *definition = &job->definitions.items[i];
        if (definition->statement->kind == STATEMENT_VIEW && definition->output != NULL &&
            strcmp(definition->output, from->text) == 0) {
            return definition;
        }
    }
    return NULL;
}

void sinks_fit(struct job *job)
{
    const struct entry *sinks = entry_find(&job->root, "sinks");
    for (int i = 0; sinks != NULL && i < sinks->children.count; i++) {
        struct entry *sink = sinks->children.items[i];
        write_times_as_utc(job, entry_find(sink, "format"));
        write_times_as_utc(job, entry_find(sink, "key_format"));
        const struct definition *view = find_view(job, sink);
        bool is_table = view != NULL && view->relation.is_table;
        sink_keys_list(job, sink, is_table ? &view->relation : NULL);
        if (is_table &&
            (view->relation.rank_limit > 0 || !table_key_is_selected(&view->relation) ||
             states_same_key(job, sink)) &&
            deletes_rows(job, sink)) {
            job->view = view->statement->name;
            remember_rows(job, sink, &view->relation);
        }
    }
}
