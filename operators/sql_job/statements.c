/* SPDX-License-Identifier: Apache-2.0 */
#include "statements.h"

#include "declared_columns.h"
#include "declared_rows.h"
#include "messages.h"
#include "record/sql_lexer.h"
#include "select.h"
#include "sink_keys.h"
#include "table_keys.h"
#include "updates.h"
#include "zones.h"

#include <string.h>
#include <strings.h>

/* ---- Options ---- */

/* Sets the key below `object`, from the step `first` of its path on. */
static void put_option(struct job *job, struct entry *object, const struct option *option,
                       int first)
{
    struct entry *entry = object;
    for (int i = first; i < option->path.count; i++) {
        if (entry->kind == ENTRY_TEXT && leat_sql_is_among(entry->key, "format key_format")) {
            const struct entry type = {ENTRY_TEXT, "type", entry->text, entry->at};
            entry->kind = ENTRY_OBJECT;
            *entry_member(job->tree, entry, "type") = type;
        } else if (entry->kind != ENTRY_OBJECT) {
            refuse(job->tree, option->at,
                   "\"%s\" has a value already, so it has no keys; keep one of the two",
                   entry->key);
        }
        bool is_new = entry_find(entry, option->path.items[i]) == NULL;
        entry = entry_member(job->tree, entry, option->path.items[i]);
        entry->at = is_new ? option->at : entry->at;
    }
    if (entry->kind == ENTRY_OBJECT && entry->children.count > 0 &&
        leat_sql_is_among(entry->key, "format key_format")) {
        entry = entry_member(job->tree, entry, "type");
    }
    const char *key = entry->key;
    *entry = option->value;
    entry->key = key;
    entry->at = option->at;
}

static bool have_same_path(const struct option *one, const struct option *other)
{
    bool same = one->path.count == other->path.count;
    for (int i = 0; same && i < one->path.count; i++) {
        same = strcmp(one->path.items[i], other->path.items[i]) == 0;
    }
    return same;
}

/* Refuses the names that Flink has for formats, with their counterparts. */
static void check_format(struct job *job, const struct option *option)
{
    static const char *const fixes[][2] = {
        {"json", "leave it out, since JSON needs no format"},
        {"avro-confluent", "write format = 'avro'"},
        {"debezium debezium-json debezium_json",
         "write format.unwrap = 'debezium' in its place, and declare the PRIMARY KEY"},
        {"debezium-avro debezium-avro-confluent",
         "write format = 'avro', format.unwrap = 'debezium', and declare the PRIMARY KEY"}};
    bool is_format = option->path.count == 1 && strcmp(option->path.items[0], "format") == 0 &&
                     option->value.kind == ENTRY_TEXT;
    for (size_t i = 0; is_format && i < sizeof fixes / sizeof *fixes; i++) {
        if (leat_sql_is_among(option->value.text, fixes[i][0])) {
            refuse(job->tree, option->at, "there is no format '%s'; %s", option->value.text,
                   fixes[i][1]);
        }
    }
}

/* The compiler sets the keys in `reserved`. */
static void put_options(struct job *job, struct entry *node, const struct job_statement *statement,
                        const char *reserved)
{
    enum { OPTION_LIMIT = 500 };
    const struct option *options = statement->options.items;
    for (int i = 0; i < statement->options.count; i++) {
        if (i == OPTION_LIMIT || leat_sql_is_among(options[i].path.items[0], reserved)) {
            refuse(
                job->tree, options[i].at, "%s",
                i == OPTION_LIMIT
                    ? "this is one option too many; a node takes 500"
                    : "the statement itself gives this key; write FROM for a sink's "
                      "input, the columns for its row, and WATERMARK FOR for a source's timestamp");
        }
        for (int j = 0; j < i; j++) {
            if (have_same_path(&options[i], &options[j])) {
                refuse(job->tree, options[i].at, "this option is given twice; keep one");
            }
        }
        check_format(job, &options[i]);
        put_option(job, node, &options[i], 0);
    }
}

static void default_to_own_topic(struct job *job, struct entry *node)
{
    if (entry_find(node, "topic") == NULL && entry_find(node, "topics") == NULL &&
        entry_find(node, "pattern") == NULL && entry_find(node, "use") == NULL) {
        (void)entry_set_text(job->tree, node, "topic", node->key);
    }
}

static const char *expand_value(struct job *job, const struct option *option)
{
    const char *value = option->value.kind == ENTRY_TEXT ? option->value.text : "";
    const char *wrong = job->host->expand(job->host, &value);
    if (wrong != NULL) {
        refuse(job->tree, option->at, "%s", wrong);
    }
    return value;
}

void statements_set_joins(struct job *job, const struct option *option)
{
    const char *value = expand_value(job, option);
    job->partitions_joins = strcmp(value, "partitioned") == 0;
    if (option->path.count > 1 || (!job->partitions_joins && strcmp(value, "copied") != 0)) {
        refuse(job->tree, option->at,
               "joins must be 'copied' or 'partitioned'; write SET joins = 'partitioned', so that "
               "no task stores a whole table");
    }
}

static void set_emit(struct job *job, const struct option *option)
{
    const char *value = expand_value(job, option);
    if (option->path.count > 1 || (strcmp(value, "update") != 0 && strcmp(value, "change") != 0 &&
                                   strcmp(value, "commit") != 0)) {
        refuse(job->tree, option->at,
               "emit must be 'update', 'change' or 'commit'; write SET emit = 'commit' for at most "
               "one result of a key in a transaction");
    }
    job->emit = value;
}

/* Earlier releases applied such a SET only to the timestamps of the records. */
static void check_time_option(struct job *job, const struct option *option)
{
    const struct job_statement *source =
        job_find(job, option->path.items[1], option->at)->statement;
    for (int i = 0; !declared_rows_have_time_form(source) && i < source->columns.count; i++) {
        const struct declared_column *column = &source->columns.items[i];
        if (column->type != NULL && column->metadata == NULL && type_has_time(column->type)) {
            refuse(job->tree, option->at,
                   "this option also says how the column \"%s\" is written, so SET alone does not "
                   "take it; write %s in the WITH of %s",
                   column->name, option->path.items[2], source->name);
        }
    }
}

void statements_set(struct job *job, const struct option *option)
{
    const char *const *path = option->path.items;
    int count = option->path.count;
    if (strcmp(path[0], "joins") == 0) {
        return;
    }
    if (strcmp(path[0], "emit") == 0) {
        set_emit(job, option);
        return;
    }
    if (!leat_sql_is_among(path[0], "sources operators repartitions sinks")) {
        put_option(job, &job->root, option, 0);
        return;
    }
    struct entry *node = count < 3 ? NULL : entry_find(entry_find(&job->root, path[0]), path[1]);
    if (node == NULL) {
        refuse(job->tree, option->at,
               "this names no key of a node; write %s.NAME.KEY, with a name that topology compile "
               "shows",
               path[0]);
    }
    bool is_tunable = count == 3
                          ? leat_sql_is_among(path[2], "order partitions on_error retries backoff")
                          : count == 4 && strcmp(path[2], "params") == 0 &&
                                (leat_sql_is_among(path[3], "ttl places list_limit") ||
                                 (strcmp(path[3], "emit") == 0 && updates_can_merge(node)));
    is_tunable |= count == 3 && strcmp(path[2], "table") == 0 && updates_can_count(node) &&
                  option->value.text != NULL && strcmp(option->value.text, "false") == 0;
    if (!is_tunable &&
        (names_have(job->generated, path[1]) || strcmp(path[0], "repartitions") == 0)) {
        refuse(job->tree, option->at,
               "the query decides this key of \"%s\"; on a generated node, SET accepts only order, "
               "partitions, on_error, retries, backoff, and params.ttl, params.places and "
               "params.list_limit, for a table params.emit, and table = false for the groups of a "
               "stream",
               path[1]);
    }
    if (count == 3 && strcmp(path[2], "order") == 0 && entry_find(node, "order") != NULL) {
        entry_remove(node, "fails_late"); /* The user now states the limit. */
    }
    if (count == 4 && strcmp(path[3], "ttl") == 0 && names_have(job->generated, path[1]) &&
        entry_find(node, "params") != NULL) {
        entry_remove(entry_find(node, "params"), "lasting_key"); /* The total now expires. */
    }
    if (count == 3 && leat_sql_is_among(path[2], "topic topics")) {
        entry_remove(node, strcmp(path[2], "topic") == 0 ? "topics" : "topic");
        entry_remove(node, "pattern");
    }
    if (strcmp(path[0], "sources") == 0 &&
        leat_sql_is_among(path[2], "timestamp_zone timestamp_unit timestamp_format")) {
        check_time_option(job, option);
    }
    put_option(job, node, option, 2);
}

/* ---- Sources and operators ---- */

static struct relation create_source(struct job *job, const struct job_statement *statement)
{
    struct relation relation = declared_columns_compile(job, statement);
    struct entry *node = job_add_entry(job, "sources", statement->name, statement->at);
    put_options(job, node, statement, "timestamp row");
    default_to_own_topic(job, node);
    declared_rows_write(job, node, &relation);
    declared_columns_set_time(job, statement, &relation, node);
    return relation;
}

/* Returns the output that NAME or NAME.PORT reads. A view's `late` is that of its last such
 * node. */
static const char *output_of(struct job *job, const char *name, const char *port, const char *at)
{
    struct definition *definition = job_find(job, name, at);
    const struct relation *relation = &definition->relation;
    bool is_view = definition->statement->kind == STATEMENT_VIEW;
    if (port == NULL && definition->output == NULL) {
        struct relation shown = *relation;
        shown.from = is_view ? table_key_rename(job, shown, at) : NULL;
        definition->has_renamed_key = is_view && strcmp(shown.from, relation->from) != 0;
        definition->output =
            is_view ? zones_show(job, shown, NULL, at) : definition->statement->name;
    }
    if (port == NULL) {
        return definition->output;
    }
    job->reads_port_of_view |= is_view;
    if (is_view && strncmp(port, "late", strlen("late")) == 0 && relation->late_node != NULL) {
        return tree_format(job->tree, "%s.%s", relation->late_node, port);
    }
    return tree_format(job->tree, "%s.%s", definition->statement->name, port);
}

static void resolve_inputs(struct job *job, struct entry *from, const char *reader)
{
    for (int i = 0; i < from->children.count; i++) {
        resolve_inputs(job, from->children.items[i], reader);
    }
    if (from->kind == ENTRY_TEXT) {
        const char *wrong = job->host->expand(job->host, &from->text);
        if (wrong != NULL) {
            refuse(job->tree, from->at, "%s", wrong);
        }
        const char *dot = strchr(from->text, '.');
        const char *name =
            tree_format(job->tree, "%.*s", (int)strcspn(from->text, "."), from->text);
        from->text = output_of(job, name, dot == NULL ? NULL : dot + 1, from->at);
        declared_rows_except(job, job_find(job, name, from->at), reader);
    }
}

static struct relation create_operator(struct job *job, struct definition *definition)
{
    const struct job_statement *statement = definition->statement;
    struct relation relation = declared_columns_compile(job, statement);
    struct entry *node = job_add_entry(job, "operators", statement->name, statement->at);
    put_options(job, node, statement, "row");
    declared_rows_write(job, node, &relation);
    if (entry_find(node, "use") == NULL || entry_find(node, "from") == NULL) {
        refuse(
            job->tree, statement->name_at,
            "an operator needs its plugin and its input; write WITH (use = 'NAME', from = 'VIEW')");
    }
    resolve_inputs(job, entry_find(node, "from"), statement->name);
    const struct column *column = declared_columns_find_time(&relation);
    /* The operator may have given its results other timestamps. */
    if (column != NULL && !column_is_timestamp(column)) {
        const char *time = column_sql(job, column);
        definition->relation = relation;
        relation = declared_columns_derive(job, definition);
        relation.time_node = relation_select(
            job, &relation, job_free_name(job, tree_format(job->tree, "%s__time", statement->name)),
            tree_format(job->tree, "record.value, %s AS timestamp", time), "", statement->at);
    }
    return relation;
}

/* ---- Sinks ---- */

static const char *add_key(struct job *job, const struct job_statement *statement,
                           struct relation relation, const char *table)
{
    const char *at = statement->partition->text.data;
    if (relation.is_table) {
        refuse(job->tree, at,
               "PARTITION BY of a table is not supported, since its key names its rows; leave it "
               "out, or write PRIMARY KEY (...)");
    }
    struct scope scope = {job, columns_copy(job, relation.columns)};
    for (int i = 0; i < scope.columns.count; i++) {
        scope.columns.items[i].table = table;
    }
    const char *key = print_result(&scope, statement->partition);
    const struct type *type = infer_type(&scope, statement->partition);
    (void)relation_select(
        job, &relation, job_free_name(job, tree_format(job->tree, "%s__key", statement->name)),
        tree_format(job->tree, "(%s)%s AS key, record.value", exact_sql(job, key, type),
                    type->kind == TYPE_BOOLEAN ? "::text" : ""),
        "", at);
    return job_find(job, table, at)->statement->kind == STATEMENT_VIEW
               ? zones_show(job, relation, NULL, at)
               : relation.from;
}

/* PARTITION BY gets the records of a source unchecked, but a cast may not read their time column.
 * Returns whether a node was added that takes this column from the record's timestamp. */
static bool convert_time_column(struct job *job, const struct job_statement *sink,
                                const struct definition *input, struct relation *records)
{
    if (input->statement->time == NULL) {
        return false;
    }
    const struct column *time = declared_columns_find_time(&input->relation);
    if (!type_is_time(time->type) || column_is_timestamp(time) || time->derivation != NULL ||
        !declared_rows_convert(job, input->statement, time)) {
        return false;
    }
    const char *sql = "epoch_ms(record.timestamp)";
    if (time->type->kind == TYPE_DATE && job->is_local) {
        sql = zones_apply(job, job->zone, tree_format(job->tree, "%s::timestamptz::date", sql));
    } else {
        bool has_offset = job->zone != NULL || time->may_be_unconverted;
        sql = tree_format(job->tree, "%s%s", sql,
                          has_offset && type_is_instant(time->type) ? "::timestamptz"
                                                                    : time->type->cast);
    }
    (void)relation_select(
        job, records, job_free_name(job, tree_format(job->tree, "%s__time", sink->name)),
        tree_format(job->tree, "*, %s", result_sql(job, sql, time->name)), "", sink->at);
    return true;
}

static void create_sink(struct job *job, const struct job_statement *statement)
{
    struct token from = statement->from;
    const char *name = tree_name(job->tree, token_first_step(from));
    const char *port = from.kind == TOKEN_PATH ? tree_name(job->tree, token_last_step(from)) : NULL;
    const char *input = output_of(job, name, port, from.at);
    if (statement->partition != NULL && port != NULL) {
        refuse(job->tree, statement->partition->text.data,
               "PARTITION BY needs the columns of a first output; leave it out here");
    }
    const struct definition *read = job_find(job, name, from.at);
    if (statement->partition != NULL) {
        struct relation records = declared_columns_of_records(job, read);
        bool has_time_node = convert_time_column(job, statement, read, &records);
        input = add_key(job, statement, records, name);
        declared_rows_except(job, read, has_time_node ? records.from : input);
    }
    if (statement->primary_key_at != NULL) {
        input = sink_keys_add_node(job, statement, port == NULL ? read : NULL);
    }
    if (port == NULL) {
        declared_rows_note_sink(job, read, from.at);
    }
    struct entry *node = job_add_entry(job, "sinks", statement->name, statement->at);
    entry_set_text(job->tree, node, "from", input)->at = from.at;
    put_options(job, node, statement, "from");
    default_to_own_topic(job, node);
}

void statements_create(struct job *job, struct definition *definition)
{
    const struct job_statement *statement = definition->statement;
    for (const struct definition *other = job->definitions.items; other < definition; other++) {
        if (other->statement->name != NULL &&
            strcasecmp(other->statement->name, statement->name) == 0) {
            refuse(job->tree, statement->name_at, "the name \"%s\" is taken; choose another one",
                   statement->name);
        }
    }
    job_check_name(job, statement->name, statement->name_at);
    job->view = statement->kind == STATEMENT_VIEW ? statement->name : NULL;
    if (statement->kind == STATEMENT_SOURCE) {
        definition->relation = create_source(job, statement);
    } else if (statement->kind == STATEMENT_OPERATOR) {
        definition->relation = create_operator(job, definition);
    } else if (statement->kind == STATEMENT_SINK) {
        create_sink(job, statement);
    } else {
        struct surroundings surroundings = {text_in_lower_case(job->tree, statement->name),
                                            statement->name,
                                            .column_names = statement->column_names};
        definition->relation = select_compile_query(job, statement->query, &surroundings);
    }
    definition->is_compiled = true;
}
