/* SPDX-License-Identifier: Apache-2.0 */
#include "window_joins.h"

#include <string.h>

/* The windows that one join, with the joins upstream of it, has to itself. */
struct group {
    struct job *job;
    LIST(struct timed_node *) windows;
};

static struct entry *find_operator(const struct job *job, const char *name)
{
    return entry_find(entry_find(&job->root, "operators"), name);
}

/* Returns the only input of a node that runs `sql` in the task of that input, or NULL. */
static const char *input_of_sql(const struct entry *node)
{
    const struct entry *use = entry_find(node, "use"), *from = entry_find(node, "from");
    return use != NULL && use->kind == ENTRY_TEXT && strcmp(use->text, "sql") == 0 &&
                   from->kind == ENTRY_TEXT && entry_find(node, "by") == NULL
               ? from->text
               : NULL;
}

/* Counts the places in a `from` that name the first output of the node. */
static int count_names(const struct entry *from, const char *name)
{
    int count = from != NULL && from->kind == ENTRY_TEXT && strcmp(from->text, name) == 0;
    for (int i = 0; from != NULL && i < from->children.count; i++) {
        count += count_names(from->children.items[i], name);
    }
    return count;
}

static int count_readers(const struct job *job, const char *name)
{
    int count = 0;
    for (int i = 0; i < job->root.children.count; i++) {
        const struct entry *section = job->root.children.items[i];
        for (int j = 0; j < section->children.count; j++) {
            count += count_names(entry_find(section->children.items[j], "from"), name);
        }
    }
    return count;
}

/* Returns the source whose task runs the node, or NULL if state or a repartition lies between. */
static const struct entry *find_source(const struct job *job, const char *name)
{
    for (const char *input; (input = input_of_sql(find_operator(job, name))) != NULL;) {
        name = input;
    }
    return entry_find(entry_find(&job->root, "sources"), name);
}

static const char *input_of_window(const struct timed_node *window)
{
    return entry_find(window->node, "from")->text;
}

/* Another reader of a window may need its records for longer than the join does. */
static void add_upstream(struct group *group, const struct entry *from)
{
    struct job *job = group->job;
    for (int i = 0; from->kind == ENTRY_OBJECT && i < from->children.count; i++) {
        add_upstream(group, from->children.items[i]);
    }
    const char *name = from->kind == ENTRY_TEXT ? from->text : NULL;
    const struct entry *node = NULL;
    for (; name != NULL; name = input_of_sql(node)) {
        node = find_operator(job, name);
        if (count_readers(job, name) != 1) {
            return;
        }
    }
    for (int i = 0; i < job->timed_nodes.count; i++) {
        struct timed_node *timed = &job->timed_nodes.items[i];
        if (timed->node != node) {
            continue;
        }
        timed->is_visited = true;
        if (!timed->is_join && find_source(job, input_of_window(timed)) != NULL) {
            *list_add(job->tree, group->windows) = timed;
        } else {
            add_upstream(group, entry_find(node, "from"));
        }
    }
}

static void share_time(const struct group *group)
{
    struct job *job = group->job;
    int64_t grace_ms = 0;
    bool has_two_sources = false, is_stated = false;
    for (int i = 0; i < group->windows.count; i++) {
        grace_ms = larger(grace_ms, group->windows.items[i]->disorder_ms);
        is_stated |= group->windows.items[i]->states_limit;
        has_two_sources |= find_source(job, input_of_window(group->windows.items[i])) !=
                           find_source(job, input_of_window(group->windows.items[0]));
    }
    if (!has_two_sources) {
        return;
    }
    const struct entry *first = group->windows.items[0]->node;
    struct relation times = {"", "false"};
    job->view = first->view;
    struct entry *node = relation_select(
        job, &times, job_free_name(job, tree_format(job->tree, "%s__times", first->key)), "*", "",
        first->at);
    struct entry *inputs = entry_list(job->tree, node, "from");
    for (int i = 0; i < group->windows.count; i++) {
        struct entry *window = group->windows.items[i]->node;
        const char *input = input_of_window(group->windows.items[i]);
        if (count_names(inputs, input) == 0) {
            (void)entry_set_text(job->tree, inputs, NULL, input);
        }
        struct entry *from = entry_list(job->tree, window, "from");
        (void)entry_set_text(job->tree, from, NULL, input);
        (void)entry_set_text(job->tree, from, NULL, node->key);
        relation_set_limit(job, window, "grace", grace_ms, is_stated);
    }
}

/* The sources come into one sub-topology. That would move the state of an operator in their tasks,
 * and ask for equal numbers of partitions. */
static bool may_have_state_at_source(const struct job *job)
{
    const struct entry *operators = entry_find(&job->root, "operators");
    for (int i = 0; i < operators->children.count; i++) {
        const struct entry *node = operators->children.items[i], *use = entry_find(node, "use");
        if (entry_find(node, "by") == NULL &&
            (use->kind != ENTRY_TEXT || strcmp(use->text, "sql") != 0)) {
            return true;
        }
    }
    return false;
}

void window_joins_share_time(struct job *job)
{
    if (job->timed_nodes.count == 0 || may_have_state_at_source(job)) {
        return;
    }
    for (int i = job->timed_nodes.count - 1; i >= 0; i--) {
        const struct timed_node *join = &job->timed_nodes.items[i];
        if (join->is_join && !join->is_visited) {
            struct group group = {job};
            add_upstream(&group, entry_find(join->node, "from"));
            share_time(&group);
        }
    }
}
