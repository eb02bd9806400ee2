/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State: shows the committed state of an application's tasks, also while they run in another
 * process. Rows are collected under a snapshot and written without one, so that a slow reader of
 * the output keeps no page from the writer.
 */
#include "base/clock.h"
#include "base/log.h"
#include "cli/cli.h"
#include "cli/stores/state_save.h"
#include "cli/stores/state_tasks.h"
#include "cli/text.h"
#include "engine/stores/state_page.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SNAPSHOT_ROWS = 10000, SNAPSHOT_MS = 500, SNAPSHOT_SIZE = 4 * 1024 * 1024 };

static const struct option_spec options[] = {
    {"from", "KEY", "scan: the first key, as text or hex:", NULL},
    {"to", "KEY", "scan: the key to stop before", NULL},
    {"prefix", "KEY", "scan: only keys that begin so", NULL},
    {"reverse", NULL, "scan: from the largest key down", NULL},
    {"count", "N", "scan: at most N rows", NULL},
    {"partition", "N", "only the tasks of one partition", NULL},
    {"as", "INSTANCE", "save: the instance that is to go on from the copy (default: the same)",
     NULL},
    {0}};

struct view {
    const struct command_line *line;
    struct state_tasks tasks;
    bool saves;
    const char *table; /* NODE/STORE or NODE; NULL for list and save */
    struct buffer key, from, to;
    bool has_from, has_to;
    uint32_t flags;
    int64_t limit; /* rows; -1 = none */
    int32_t partition;
    int64_t rows;
    struct buffer moved; /* the names of the tasks that were read, and have moved */
    bool shows_moved;    /* A row came from a task that has moved. */
    struct buffer out;
};

/* ---- output ---- */

static enum status write_out(struct view *view, struct error *error)
{
    size_t size = view->out.size;
    view->out.size = 0;
    if (size > 0 && fwrite(view->out.data, 1, size, stdout) != size) {
        return error_set(error, STATUS_FATAL, ERROR_IO, "stdout cannot be written");
    }
    return STATUS_OK;
}

static void append_task(struct view *view, const struct state_task *task)
{
    buffer_append_text(&view->out, ",");
    text_print_field(&view->out, "task", bytes_of(task->name));
    buffer_format(&view->out, ",\"partition\":%" PRId32, task->partition);
}

static void append_row(struct view *view, const struct state_task *task, struct bytes key,
                       struct bytes value)
{
    ensure(view->limit < 0 || view->rows < view->limit);
    struct buffer *out = &view->out;
    view->rows++;
    view->shows_moved = view->shows_moved || task->moved;
    if (command_json(view->line)) {
        buffer_append_text(out, "{");
        text_print_field(out, "key", key);
        buffer_append_text(out, ",");
        text_print_field(out, "value", value);
        append_task(view, task);
        buffer_append_text(out, "}\n");
        return;
    }
    text_print(out, key);
    buffer_append_text(out, "\t");
    text_print(out, value);
    buffer_append_text(out, "\n");
}

/* Notes that a task's directory is read. */
static void note_if_moved(struct view *view, const struct state_task *task)
{
    if (task->moved) {
        buffer_format(&view->moved, "%s%s", view->moved.size == 0 ? "" : ", ", task->name);
    }
}

/* A key that a current task has needs no warning about the others. */
static void warn_of_moves(struct view *view)
{
    bool current = view->key.size > 0 && view->rows > 0 && !view->shows_moved;
    if (view->moved.size > 0 && !current) {
        log_warn("state",
                 "the values are old where a task has moved to another instance, and must be read "
                 "there. This instance runs without: %s",
                 buffer_text(&view->moved));
    }
}

/* ---- the verbs ---- */

struct named_store {
    char *name;
    uint64_t keys;
    size_t tasks;
};

struct named_stores {
    struct named_store *items;
    size_t count;
};

static void stores_finish(struct named_stores *stores)
{
    for (size_t i = 0; i < stores->count; i++) {
        free(stores->items[i].name);
    }
    free(stores->items);
}

static struct named_store *stores_find(struct named_stores *stores, const char *name)
{
    ensure(name[0] != '\0');
    for (size_t i = 0; i < stores->count; i++) {
        if (strcmp(stores->items[i].name, name) == 0) {
            return &stores->items[i];
        }
    }
    stores->items = memory_resize(stores->items, (stores->count + 1) * sizeof *stores->items);
    stores->items[stores->count] = (struct named_store){.name = memory_text(name)};
    return &stores->items[stores->count++];
}

/* Adds one table of one task; timers and whatever else is not a NODE/STORE is not shown. */
static enum status list_table(struct view *view, const struct state_task *task, const char *name,
                              struct named_stores *stores, struct error *error)
{
    struct store_table *table;
    uint64_t keys = 0;
    if (name[0] == '.' || strchr(name, '/') == NULL) {
        return STATUS_OK;
    }
    enum status status = store_table_open(task->store, name, &table, error);
    if (status == STATUS_OK) {
        status = store_count(table, &keys, error);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    struct named_store *store = stores_find(stores, name);
    store->keys += keys;
    store->tasks++;
    if (view->table == NULL && command_json(view->line)) {
        buffer_append_text(&view->out, "{");
        text_print_field(&view->out, "store", bytes_of(name));
        append_task(view, task);
        buffer_format(&view->out, ",\"count\":%" PRIu64 "}\n", keys);
    }
    return STATUS_OK;
}

static int compare_stores(const void *a, const void *b)
{
    return strcmp(((const struct named_store *)a)->name, ((const struct named_store *)b)->name);
}

/* All stores of all tasks, by name. */
static enum status list_stores(struct view *view, struct named_stores *stores, struct error *error)
{
    ensure(view->tasks.count > 0);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < view->tasks.count && status == STATUS_OK; i++) {
        struct state_task *task = &view->tasks.items[i];
        char **names = NULL;
        size_t count = 0;
        status = store_table_list(task->store, &names, &count, error);
        for (size_t name = 0; name < count; name++) {
            if (status == STATUS_OK) {
                status = list_table(view, task, names[name], stores, error);
            }
            free(names[name]);
        }
        free(names);
        if (status == STATUS_OK) {
            status = store_refresh(task->store, error);
        }
    }
    if (stores->count > 0) {
        qsort(stores->items, stores->count, sizeof *stores->items, compare_stores);
    }
    return status;
}

static enum status run_list(struct view *view, struct error *error)
{
    ensure(view->table == NULL);
    struct named_stores stores = {0};
    enum status status = list_stores(view, &stores, error);
    for (size_t i = 0; i < stores.count && status == STATUS_OK; i++) {
        const struct named_store *store = &stores.items[i];
        view->rows++;
        if (!command_json(view->line)) {
            buffer_format(&view->out, "%s\t%" PRIu64 " keys\t%zu task%s\n", store->name,
                          store->keys, store->tasks, store->tasks == 1 ? "" : "s");
        }
    }
    stores_finish(&stores);
    return status == STATUS_OK ? write_out(view, error) : status;
}

static enum status run_get(struct view *view, const struct state_task *task,
                           struct store_table *table, struct error *error)
{
    ensure(view->key.size > 0 && view->key.size <= STORE_KEY_LIMIT);
    struct bytes value;
    struct bytes key = {view->key.data, view->key.size};
    enum status status = store_get(table, key, &value, error);
    if (status == STATUS_OK) {
        append_row(view, task, key, value);
        status = store_refresh(task->store, error);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status run_count(struct view *view, const struct state_task *task,
                             struct store_table *table, struct error *error)
{
    uint64_t count = 0;
    enum status status = store_count(table, &count, error);
    view->rows += (int64_t)count;
    if (status == STATUS_OK && command_json(view->line)) {
        buffer_append_text(&view->out, "{");
        text_print_field(&view->out, "store", bytes_of(view->table));
        append_task(view, task);
        buffer_format(&view->out, ",\"count\":%" PRIu64 "}\n", count);
    }
    return status;
}

/* Collects rows from `last` on under one snapshot. STATUS_NOT_FOUND: the scan is at its end. */
static enum status scan_some(struct view *view, const struct state_task *task,
                             struct store_table *table, struct buffer *last, struct error *error)
{
    ensure(last->size <= STORE_KEY_LIMIT);
    bool reverse = (view->flags & STORE_REVERSE) != 0;
    struct bytes from = {view->has_from ? view->from.data : NULL, view->from.size};
    struct bytes to = {view->has_to ? view->to.data : NULL, view->to.size};
    if (last->size > 0) {
        /* Behind it: the next larger key has a zero byte more; the bound `to` is exclusive. */
        buffer_append(last, "", 1);
        from = reverse ? from : (struct bytes){last->data, last->size};
        to = reverse ? (struct bytes){last->data, last->size - 1} : to;
    }
    struct store_cursor *cursor;
    struct bytes key = {0};
    struct bytes value;
    int64_t begin = clock_system_ms();
    TRY(store_scan(table, from, to, view->flags & STORE_REVERSE, &cursor, error));
    enum status status = STATUS_OK;
    for (int rows = 0; rows < SNAPSHOT_ROWS && view->out.size < SNAPSHOT_SIZE; rows++) {
        if (view->rows == view->limit) {
            status = STATUS_NOT_FOUND;
            break;
        }
        status = store_next(cursor, &key, &value, error);
        if (status != STATUS_OK) {
            break;
        }
        append_row(view, task, key, value);
        last->size = 0;
        buffer_append(last, key.data, key.size);
        if (rows % 64 == 63 && clock_system_ms() - begin >= SNAPSHOT_MS) {
            break;
        }
    }
    store_cursor_close(cursor);
    return status;
}

static enum status run_scan(struct view *view, const struct state_task *task,
                            struct store_table *table, struct error *error)
{
    ensure(view->out.size == 0);
    struct buffer last = {0};
    enum status status;
    bool more;
    do {
        status = scan_some(view, task, table, &last, error);
        more = status == STATUS_OK;
        if (more || status == STATUS_NOT_FOUND) {
            status = store_refresh(task->store, error);
        }
        if (status == STATUS_OK) {
            status = write_out(view, error);
        }
    } while (more && status == STATUS_OK);
    buffer_finish(&last);
    return status;
}

/* ---- the command ---- */

typedef enum status (*task_verb)(struct view *, const struct state_task *, struct store_table *,
                                 struct error *);

/* An unknown NODE/STORE is a wrong word of the command line: the answer names the right ones. */
static int no_such_store(struct view *view)
{
    struct named_stores stores = {0};
    struct buffer known = {0};
    struct error error = {0};
    int code;
    enum status status = list_stores(view, &stores, &error);
    for (size_t i = 0; i < stores.count; i++) {
        buffer_format(&known, "%s%s", i == 0 ? "" : ", ", stores.items[i].name);
    }
    if (status != STATUS_OK) {
        code = command_failed(&error);
    } else if (stores.count == 0) {
        code = command_usage(view->line, "no store %s; the tasks have none", view->table);
    } else {
        code = command_usage(view->line, "no store %s; there are: %s", view->table,
                             buffer_text(&known));
    }
    buffer_finish(&known);
    stores_finish(&stores);
    return code;
}

static int run_verb(struct view *view, task_verb verb)
{
    struct error error = {0};
    size_t found = 0;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < view->tasks.count && status == STATUS_OK; i++) {
        struct store_table *table;
        const struct state_task *task = &view->tasks.items[i];
        status = store_table_open(task->store, view->table, &table, &error);
        if (status == STATUS_OK) {
            found++;
            note_if_moved(view, task);
            status = verb(view, task, table, &error);
        } else if (status == STATUS_NOT_FOUND) {
            status = STATUS_OK;
        }
    }
    if (status == STATUS_OK && found == 0) {
        return no_such_store(view);
    }
    if (status == STATUS_OK && verb == run_count && !command_json(view->line)) {
        buffer_format(&view->out, "%" PRId64 "\n", view->rows);
    }
    if (status == STATUS_OK) {
        status = write_out(view, &error);
    }
    if (status != STATUS_OK) {
        return command_failed(&error);
    }
    bool absent = verb == run_get && view->rows == 0;
    return absent || view->tasks.unreadable > 0 ? EXIT_FAILED : EXIT_DONE;
}

/* ---- a node's reader ---- */

static bool is_task_of(const struct state_task *task, const struct graph *graph, uint32_t node)
{
    const char *name = graph->sub_topologies[graph->nodes[node].sub_topology].name;
    return bytes_equal((struct bytes){task->name, task->part_size}, bytes_of(name));
}

static enum status fill_page(struct view *view, struct state_page *page, struct reader *reader,
                             const struct graph *graph, uint32_t node, struct error *error)
{
    const struct state_task *first = NULL;
    for (size_t i = 0; i < view->tasks.count; i++) {
        const struct state_task *task = &view->tasks.items[i];
        uint64_t sequence = 0;
        if (!is_task_of(task, graph, node)) {
            continue;
        }
        first = first == NULL ? task : first;
        enum status status = state_page_add(page, reader, &graph->nodes[node], task->store,
                                            task->partition, &sequence, error);
        TRY(status != STATUS_NOT_FOUND
                ? status
                : error_set(error, STATUS_RETRY, ERROR_OTHER,
                            "%s is being rebuilt; try again when its task runs", task->directory));
        TRY(store_refresh(task->store, error));
    }
    if (first == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_OTHER,
                         "no state of node %s yet: none of its tasks has run here", view->table);
    }
    for (size_t i = 0; i < page->row_count && view->rows != view->limit; i++) {
        const struct state_task *task = first;
        while (task->partition != page->rows[i].partition) {
            task++;
        }
        append_row(view, task, page->rows[i].key, page->rows[i].value);
    }
    return write_out(view, error);
}

static enum status print_pages(struct view *view, struct reader *reader, const struct graph *graph,
                               uint32_t node, struct error *error)
{
    if (view->key.size > 0) {
        view->has_from = view->has_to = true;
        buffer_append(&view->from, view->key.data, view->key.size);
        buffer_append(&view->to, buffer_text(&view->key), view->key.size + 1);
    }
    for (size_t i = 0; i < view->tasks.count; i++) {
        if (is_task_of(&view->tasks.items[i], graph, node)) {
            note_if_moved(view, &view->tasks.items[i]);
        }
    }
    for (bool more = true; more;) {
        AUTO(state_page_finish)
        struct state_page page = {
            .from = {view->has_from ? view->from.data : NULL, view->from.size},
            .to = {view->has_to ? view->to.data : NULL, view->to.size},
            .key_limit = SNAPSHOT_ROWS};
        TRY(fill_page(view, &page, reader, graph, node, error));
        more = page.has_next && view->rows != view->limit;
        view->has_from = true;
        view->from.size = 0;
        buffer_append(&view->from, page.next.data, page.next.size);
    }
    return STATUS_OK;
}

/* Returns whether a job in SQL has a view of this name, and lists its readable nodes. */
static bool find_sql_view(const struct graph *graph, const char *name, struct buffer *nodes)
{
    bool found = false;
    for (uint32_t i = 0; i < graph->node_count; i++) {
        const struct graph_node *node = &graph->nodes[i];
        if (node->place->view != NULL && strcasecmp(node->place->view, name) == 0) {
            found = true;
            if (node->readable) {
                buffer_format(nodes, "%s%s", nodes->size == 0 ? "" : ", ", node->name);
            }
        }
    }
    return found;
}

static int no_such_node(struct view *view, const struct graph *graph)
{
    AUTO(buffer_finish) struct buffer nodes = {0};
    if (!find_sql_view(graph, view->table, &nodes)) {
        return no_such_store(view);
    }
    return command_usage(
        view->line, "%s is a view, whose rows are not stored; give it a sink, and read that%s%s",
        view->table,
        nodes.size == 0 ? "" : ". To see the state that they are computed from, name its node: ",
        buffer_text(&nodes));
}

static int run_reader(struct view *view, struct config *config)
{
    struct error error = {0};
    struct program *program = NULL;
    if (program_load(config, &program, &error) != STATUS_OK) {
        log_warn("state", "no node can be read through its operator: %s", error.text);
        return no_such_store(view);
    }
    int code = EXIT_DONE;
    uint32_t node = graph_find(program->graph, view->table);
    if (node == GRAPH_NONE || !program->graph->nodes[node].readable) {
        code = no_such_node(view, program->graph);
    } else if ((view->flags & STORE_REVERSE) != 0) {
        code = command_usage(view->line, "--reverse needs NODE/STORE; a node is read in key order");
    } else {
        struct reader *reader = reader_create(program, node);
        if (print_pages(view, reader, program->graph, node, &error) != STATUS_OK) {
            code = command_failed(&error);
        } else if ((view->key.size > 0 && view->rows == 0) || view->tasks.unreadable > 0) {
            code = EXIT_FAILED;
        }
        reader_destroy(reader);
    }
    program_destroy(program);
    return code;
}

/* Reads an option that is a key; EXIT_DONE or EXIT_USAGE. */
static int read_bound(struct view *view, const char *name, struct buffer *key, bool *given)
{
    ensure(key->size == 0 || *given);
    const char *text = command_option(view->line, name);
    if (text == NULL || *given) {
        return EXIT_DONE;
    }
    if (!text_read_key(text, key)) {
        return command_usage(view->line, "--%s %s: hex: wants pairs of hex digits", name, text);
    }
    *given = key->size > 0;
    return EXIT_DONE;
}

static int read_number(struct view *view, const char *name, int64_t most, int64_t *number)
{
    ensure(most > 0);
    const char *text = command_option(view->line, name);
    if (text != NULL && (!value_parse_integer(text, number) || *number < 0 || *number > most)) {
        return command_usage(view->line, "--%s wants a number from 0 to %" PRId64 ", not %s", name,
                             most, text);
    }
    return EXIT_DONE;
}

static int read_options(struct view *view, const char *verb)
{
    ensure(view->rows == 0);
    static const char *const of_scan[] = {"from", "to", "prefix", "count"};
    bool scans = strcmp(verb, "scan") == 0;
    for (size_t i = 0; i < sizeof of_scan / sizeof of_scan[0] && !scans; i++) {
        if (command_option(view->line, of_scan[i]) != NULL) {
            return command_usage(view->line, "--%s belongs to scan, not to %s", of_scan[i], verb);
        }
    }
    if (!scans && command_flag(view->line, "reverse")) {
        return command_usage(view->line, "--reverse belongs to scan, not to %s", verb);
    }
    if (!view->saves && command_option(view->line, "as") != NULL) {
        return command_usage(view->line, "--as belongs to save, not to %s", verb);
    }
    bool prefix = command_option(view->line, "prefix") != NULL;
    if (prefix &&
        (command_option(view->line, "from") != NULL || command_option(view->line, "to") != NULL)) {
        return command_usage(view->line, "--prefix excludes --from and --to");
    }
    int64_t partition = -1;
    view->limit = -1;
    int code = read_bound(view, prefix ? "prefix" : "from", &view->from, &view->has_from);
    code = code != EXIT_DONE ? code : read_bound(view, "to", &view->to, &view->has_to);
    code = code != EXIT_DONE ? code : read_number(view, "count", INT64_MAX, &view->limit);
    code = code != EXIT_DONE ? code : read_number(view, "partition", INT32_MAX, &partition);
    if (code == EXIT_DONE && prefix && view->has_from) {
        struct bytes begin = {view->from.data, view->from.size};
        view->has_to = buffer_append_after(&view->to, begin);
    }
    view->flags = command_flag(view->line, "reverse") ? STORE_REVERSE : 0;
    view->partition = (int32_t)partition;
    return code;
}

/* Arguments behind FILE: the verb, the store, the key. */
static int read_arguments(struct view *view, task_verb *verb)
{
    ensure(command_argument_count(view->line) >= 2);
    static const struct {
        const char *name;
        size_t arguments;
        const char *words;
        task_verb run;
    } verbs[] = {{"list", 2, "", NULL},
                 {"get", 4, " NODE/STORE KEY", run_get},
                 {"scan", 3, " NODE/STORE", run_scan},
                 {"count", 3, " NODE/STORE", run_count},
                 {"save", 3, " DIR", NULL}};
    const char *name = command_argument(view->line, 1);
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(name, verbs[i].name) != 0) {
            continue;
        }
        if (command_argument_count(view->line) != verbs[i].arguments) {
            return command_usage(view->line, "%s wants FILE %s%s", name, name, verbs[i].words);
        }
        *verb = verbs[i].run;
        view->saves = strcmp(name, "save") == 0;
        view->table = view->saves ? NULL : command_argument(view->line, 2);
        const char *key = command_argument(view->line, 3);
        if (key != NULL && (!text_read_key(key, &view->key) || view->key.size == 0 ||
                            view->key.size > STORE_KEY_LIMIT)) {
            return command_usage(view->line,
                                 "a key has 1 to %d bytes, as text or as hex: with "
                                 "pairs of hex digits",
                                 STORE_KEY_LIMIT);
        }
        return read_options(view, name);
    }
    ensure(false); /* the parser let only these through */
    return EXIT_USAGE;
}

static int run_tasks(struct view *view, task_verb verb)
{
    struct error error = {0};
    struct config *config = NULL;
    enum status status = command_config(view->line, 0, &config, &error);
    if (status == STATUS_OK) {
        status = state_tasks_open(config, view->partition, &view->tasks, &error);
    }
    int code;
    if (status != STATUS_OK) {
        code = command_failed(&error);
    } else if (view->saves) {
        code = state_save(view->line, config, &view->tasks);
    } else if ((verb == run_get || verb == run_scan) && strchr(view->table, '/') == NULL) {
        code = run_reader(view, config);
    } else if (verb != NULL) {
        /* A table whose name does not look like one, ".timers" too, is none to show. */
        bool shown = view->table[0] != '.' && view->table[0] != '=' && view->table[0] != '\0' &&
                     strchr(view->table, '/') != NULL && strlen(view->table) < 400;
        code = shown ? run_verb(view, verb) : no_such_store(view);
    } else {
        status = run_list(view, &error);
        code = status != STATUS_OK          ? command_failed(&error)
               : view->tasks.unreadable > 0 ? EXIT_FAILED
                                            : EXIT_DONE;
    }
    for (size_t i = 0; i < view->tasks.count && verb == NULL; i++) {
        note_if_moved(view, &view->tasks.items[i]);
    }
    warn_of_moves(view);
    state_tasks_close(&view->tasks);
    config_destroy(config);
    return code;
}

static int run_state(const struct command_line *line)
{
    struct view view = {.line = line};
    task_verb verb = NULL;
    ensure(command_argument_count(line) >= 2);
    int code = read_arguments(&view, &verb);
    if (code == EXIT_DONE) {
        code = run_tasks(&view, verb);
    }
    buffer_finish(&view.key);
    buffer_finish(&view.from);
    buffer_finish(&view.to);
    buffer_finish(&view.moved);
    buffer_finish(&view.out);
    return code;
}

const struct command command_state = {
    .name = "state",
    .arguments =
        "FILE list | get NODE[/STORE] KEY | scan NODE[/STORE] | count NODE/STORE | save DIR",
    .summary = "Shows or copies committed state, also while the topology runs in another process.",
    .options = options,
    .argument_min = 2,
    .argument_max = 4,
    .run = run_state,
    .actions = "list,get,scan,count,save",
};
