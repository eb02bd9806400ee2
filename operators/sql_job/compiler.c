/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The compiler of a job in SQL. See README.md. It parses all statements, loads the functions in C,
 * compiles the CREATE statements in their order, and applies the SET statements. A refusal ends one
 * statement, and the others go on.
 */
#include "declared_rows.h"
#include "dialect.h"
#include "dry_run.h"
#include "final_select.h"
#include "foreign_syntax.h"
#include "lineage.h"
#include "narrow.h"
#include "record/sql_lexer.h"
#include "row_fields.h"
#include "select.h"
#include "sinks.h"
#include "statements.h"
#include "updates.h"
#include "window_joins.h"
#include "zones.h"

#include <string.h>

enum { STATEMENT_LIMIT = 2000 };

struct compiler {
    struct leat_sql_job *host;
    struct job job;
    struct parser parser;
    struct token first_token; /* The statement that is being parsed begins with it. */
    struct definition *current;
    bool has_failed;
};

/* Returns whether the step has ended without a refusal. `at` is the place of one that has none. */
static bool run_step(struct compiler *compiler, void (*step)(struct tree *, void *), const char *at)
{
    struct tree *tree = compiler->job.tree;
    compiler->job.follows_error = false;
    if (tree_try(tree, step, compiler)) {
        return true;
    }
    compiler->has_failed = true;
    if (!compiler->job.follows_error) {
        at = text_is_in_file(tree, tree->refused_at) ? tree->refused_at : at;
        compiler->host->refuse(compiler->host, (size_t)(at - tree->begin), tree->error);
    }
    return false;
}

/* ---- Parsing ---- */

static void parse_one(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    struct job_statement *statement = tree_allocate(tree, sizeof *statement);
    compiler->current = list_add(tree, compiler->job.definitions);
    *compiler->current = (struct definition){statement, .has_failed = true};
    job_parse_statement(&compiler->parser, statement);
    compiler->current->has_failed = false;
}

static void explain_refusal(struct tree *tree, void *argument)
{
    foreign_syntax_explain(tree, ((struct compiler *)argument)->first_token);
    refuse(tree, tree->refused_at, "%s", tree->error);
}

static struct token skip_statement(struct token token)
{
    while (token.kind != TOKEN_END && !token_is(token, ";")) {
        token = job_next_token(token);
    }
    return token;
}

static void parse_all(struct compiler *compiler)
{
    struct tree *tree = compiler->job.tree;
    for (struct token token = token_read(tree->begin, true); token.kind != TOKEN_END;) {
        if (token_is(token, ";")) {
            token = token_read(token.at + 1, true);
            continue;
        }
        if (compiler->job.definitions.count == STATEMENT_LIMIT) {
            compiler->has_failed = true;
            compiler->host->refuse(
                compiler->host, (size_t)(token.at - tree->begin),
                "the job has more than 2000 statements; split it into several jobs");
            return;
        }
        compiler->parser = (struct parser){tree,
                                           token,
                                           {TOKEN_END, token.at},
                                           .subscripts = true,
                                           .parse_subquery = job_parse_subquery};
        compiler->first_token = token;
        if (tree_try(tree, parse_one, compiler)) {
            token = compiler->parser.token;
        } else {
            (void)run_step(compiler, explain_refusal, token.at);
            token = skip_statement(token);
        }
    }
}

/* ---- Compiling ---- */

static const struct option *option_of(const struct definition *definition)
{
    return definition->statement->kind == STATEMENT_SET && !definition->has_failed
               ? definition->statement->options.items
               : NULL;
}

/* Returns the list that the last SET gives a key of the file, or NULL. */
static const struct entry *find_list(const struct job *job, const char *key)
{
    const struct entry *list = NULL;
    for (int i = 0; i < job->definitions.count; i++) {
        const struct option *option = option_of(&job->definitions.items[i]);
        if (option != NULL && option->path.count == 1 && strcmp(option->path.items[0], key) == 0) {
            list = &option->value;
        }
    }
    for (int i = 0; list != NULL && i <= list->children.count; i++) {
        const struct entry *entry = i == 0 ? list : list->children.items[i - 1];
        if (entry->kind != (i == 0 ? ENTRY_LIST : ENTRY_TEXT)) {
            refuse(job->tree, entry->at, "%s is a list of texts; write ARRAY['...']", key);
        }
    }
    return list;
}

/* A function in C hides the shipped one of its name, also in the SQL that the compiler prints. */
static void check_function_names(struct tree *tree, const struct leat_user_functions *functions,
                                 const char *at)
{
    for (size_t i = 0; i < functions->count + functions->aggregate_count; i++) {
        bool is_scalar = i < functions->count;
        const char *name =
            is_scalar ? functions->rows[i].name : functions->aggregates[i - functions->count].name;
        if (leat_sql_is_among(name, is_scalar
                                        ? "all_digits coalesce div epoch_ms extract greatest json "
                                          "json_build_object json_valid substr trunc try_cast"
                                        : "count first last row_number")) {
            refuse(
                tree, at,
                "this plugin has a function %s, and the compiler needs the shipped one; rename it",
                name);
        }
    }
}

static void load_functions(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    struct leat_sql_job *host = compiler->host;
    const struct entry *directories = find_list(&compiler->job, "operator_directories");
    const struct entry *uses = find_list(&compiler->job, "functions");
    for (int i = 0; uses != NULL && directories != NULL && i < directories->children.count; i++) {
        host->add_directory(host, directories->children.items[i]->text);
    }
    for (int i = 0; uses != NULL && i < uses->children.count; i++) {
        const char *wrong = host->load_functions(host, uses->children.items[i]->text);
        if (wrong != NULL) {
            refuse(tree, uses->children.items[i]->at, "%s", wrong);
        }
        check_function_names(tree, &host->functions, uses->children.items[i]->at);
    }
}

static void begin_file(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    (void)entry_set_text(tree, &compiler->job.root, "application", compiler->host->stem);
    if (compiler->job.definitions.count == 0) {
        refuse(tree, tree->begin, "the file has no statement; a job begins with CREATE SOURCE");
    }
    zones_begin(&compiler->job);
    for (int i = 0; i < compiler->job.definitions.count; i++) {
        const struct option *option = option_of(&compiler->job.definitions.items[i]);
        if (option != NULL && dialect_is_option(option)) {
            dialect_set(&compiler->job, option);
        } else if (option != NULL && strcmp(option->path.items[0], "joins") == 0) {
            statements_set_joins(&compiler->job, option);
        }
    }
    foreign_syntax_refuse_hints(&compiler->job);
}

static void create_one(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    (void)tree;
    compiler->job.enclosing = NULL;
    if (compiler->current->statement->final != NULL) {
        final_select_compile(&compiler->job, compiler->current);
        return;
    }
    statements_create(&compiler->job, compiler->current);
    enum statement_kind kind = compiler->current->statement->kind;
    if (kind == STATEMENT_SOURCE || kind == STATEMENT_OPERATOR) {
        lineage_declare(&compiler->job, compiler->current);
    }
}

static void share_time(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    (void)tree;
    window_joins_share_time(&compiler->job);
}

static void set_one(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    (void)tree;
    statements_set(&compiler->job, option_of(compiler->current));
}

/* Applies the SET statements of the sinks, or all others. */
static void set_all(struct compiler *compiler, bool of_sinks)
{
    for (int i = 0; i < compiler->job.definitions.count; i++) {
        compiler->current = &compiler->job.definitions.items[i];
        const struct option *option = option_of(compiler->current);
        if (option != NULL && !dialect_is_option(option) &&
            (strcmp(option->path.items[0], "sinks") == 0) == of_sinks) {
            (void)run_step(compiler, set_one, compiler->current->statement->at);
        }
    }
}

static void fit_sinks(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    (void)tree;
    sinks_fit(&compiler->job);
}

static void print_file(struct tree *tree, void *argument)
{
    struct compiler *compiler = argument;
    updates_warn_of_streams(&compiler->job);
    row_fields_note_outputs(&compiler->job);
    unnest_finish(&compiler->job);
    row_fields_trim(&compiler->job);
    narrow_finish(&compiler->job);
    declared_rows_write_objects(&compiler->job);
    dependencies_report(&compiler->job);
    declared_rows_write_times(&compiler->job);
    declared_rows_write_places(&compiler->job);
    updates_apply_emit(&compiler->job);
    updates_mark_streams(&compiler->job);
    zones_end(&compiler->job);
    narrow_merge(&compiler->job);
    document_print(tree, &compiler->job.root, compiler->host);
}

static void compile_all(struct compiler *compiler)
{
    struct job *job = &compiler->job;
    const char *begin = job->tree->begin;
    if (!run_step(compiler, begin_file, begin) || !run_step(compiler, load_functions, begin)) {
        return;
    }
    for (int i = 0; i < job->definitions.count; i++) {
        const struct option *option = option_of(&job->definitions.items[i]);
        job->has_dead_letters |=
            option != NULL && strcmp(option->path.items[0], "dead_letter") == 0;
    }
    for (int i = 0; i < job->definitions.count; i++) {
        struct definition *definition = compiler->current = &job->definitions.items[i];
        if (!definition->has_failed && option_of(definition) == NULL) {
            definition->has_failed = !run_step(compiler, create_one, definition->statement->at);
        }
    }
    /* A node that a SET names may be missing because of an earlier error. */
    bool has_all_nodes = !compiler->has_failed && run_step(compiler, share_time, begin);
    if (has_all_nodes) {
        set_all(compiler, true);
        (void)run_step(compiler, fit_sinks, begin);
        set_all(compiler, false);
    }
    if (!compiler->has_failed) {
        (void)run_step(compiler, print_file, begin);
    }
}

void leat_sql_job_compile_1(struct leat_sql_job *job)
{
    struct tree *tree = tree_create("", job->text, TREE_JOB, false);
    if (tree == NULL) {
        job->refuse(job, 0, "out of memory");
        return;
    }
    struct compiler compiler = {
        job, {tree, {.at = tree->begin}, .functions = &job->functions, .host = job}};
    parse_all(&compiler);
    compile_all(&compiler);
    dry_run_finish(compiler.job.dry_run);
    tree_destroy(tree);
}
