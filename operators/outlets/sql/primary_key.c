/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/primary_key.h"

#include "outlets/sql/ignored.h"
#include "record/extensions/sink_settings.h"
#include "record/extensions/wording.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { ADVICE_SIZE = 512 };

static struct upsert_column *find_column(const struct upsert_table *table, const char *name)
{
    for (size_t i = 0; i < table->count; i++) {
        if (strcasecmp(table->columns[i].name, name) == 0) {
            return &table->columns[i];
        }
    }
    return NULL;
}

static bool contains(const struct upsert_table *table, struct leat_names names)
{
    bool has_all = names.count > 0;
    for (size_t i = 0; i < names.count; i++) {
        const struct upsert_column *column = find_column(table, names.items[i]);
        has_all &= column != NULL && column->key;
    }
    return has_all;
}

/* ---- The refusal ---- */

static void append(struct leat_words *words, const char *text)
{
    size_t size = strlen(words->text);
    (void)snprintf(words->text + size, sizeof words->text - size, "%s", text);
}

/* Writes the pattern for each column of the primary key, with ? as its name, and @ as its SQL. */
static struct leat_words spell_columns(const struct upsert_table *table, const char *pattern,
                                       const char *quote)
{
    struct leat_words words = {""};
    for (size_t i = 0; i < table->count; i++) {
        const char *name = table->columns[i].name;
        bool is_word = !isdigit((unsigned char)*name);
        for (const char *at = name; *at != 0; at++) {
            is_word &= leat_sql_is_name(*at);
        }
        append(&words, table->columns[i].key && words.text[0] != 0 ? ", " : "");
        for (const char *at = pattern; table->columns[i].key && *at != 0; at++) {
            const char *mark = *at == '@' && !is_word ? quote : "";
            append(&words, mark);
            append(&words, *at == '@' || *at == '?' ? name : (char[]){*at, 0});
            append(&words, mark);
        }
    }
    return words;
}

static struct leat_words spell_input_key(const struct upsert_table *table)
{
    struct leat_words key = {""};
    for (size_t i = 0; i < table->input.key.count; i++) {
        append(&key, i == 0 ? "" : ", ");
        append(&key, table->input.key.items[i]);
    }
    return key;
}

/* Words the fix that gives the records the table's primary key. */
static const char *advise_key(const struct upsert_table *table, leat_context *ctx)
{
    char *text = leat_scratch(ctx, ADVICE_SIZE);
    if (leat_wording(ctx) != NULL) {
        (void)snprintf(text, ADVICE_SIZE,
                       "Write PRIMARY KEY (%.150s) before the WITH of the sink, and reset a job "
                       "that has run",
                       spell_columns(table, "@", "\"").text);
        return text;
    }
    /* A single item would lose its type in the key. */
    bool is_single = upsert_count_keys(table) == 1;
    (void)snprintf(text, ADVICE_SIZE,
                   "Let the sink read this node, and reset a job that has run: \"%s_keyed\": "
                   "{\"use\": \"top_n\", \"from\": \"%s\", \"by\": %s%.200s%s, \"table\": true, "
                   "\"params\": {\"limit\": 1, \"rank\": \"\"}}",
                   leat_node(ctx), table->input.from, is_single ? "\"json_build_object(" : "[",
                   spell_columns(table, is_single ? "'?', @" : "\"@\"", "\\\"").text,
                   is_single ? ")\"" : "]");
    return text;
}

static leat_status refuse(const struct upsert_table *table, leat_context *ctx)
{
    struct leat_words lacking = {""};
    for (size_t i = 0; i < table->input.key.count; i++) {
        if (!contains(table, (struct leat_names){&table->input.key.items[i], 1})) {
            append(&lacking, lacking.text[0] == 0 ? "" : ", ");
            append(&lacking, table->input.key.items[i]);
        }
    }
    return leat_fail(
        ctx, LEAT_ERR_FATAL,
        "the primary key of %s lacks the %s (%.100s), so rows could be lost. %s. Only if (%.40s) "
        "can never change for a row, %s instead",
        table->name, leat_words_either(ctx, "input's key", "key of the view"),
        spell_input_key(table).text, advise_key(table, ctx), lacking.text,
        leat_words_either(ctx, "set \"same_key\": true", "write same_key = true in that WITH"));
}

static const char *advise_wider(const struct upsert_table *table, leat_context *ctx)
{
    /* A job in SQL remembers rows only for a sink that has no PRIMARY KEY. */
    char keyed[256];
    (void)snprintf(keyed, sizeof keyed, "%s_keyed", leat_node(ctx));
    bool may_remember = leat_wording(ctx) != NULL && !table->input.shares_table &&
                        strcmp(table->input.from, keyed) != 0;
    char *text = leat_scratch(ctx, ADVICE_SIZE);
    (void)snprintf(text, ADVICE_SIZE, "%s%s", advise_key(table, ctx),
                   may_remember ? ". If nobody else writes rows with the same keys, same_key = "
                                  "true in that WITH goes on without a reset"
                                : "");
    return text;
}

/* ---- The comparison ---- */

/* Sets `in_row_key` and `constant`. Returns whether the table has all columns of the row key. */
static bool mark_row_key(struct upsert_table *table)
{
    const struct leat_names key = table->input.key;
    bool has_all = key.count > 0;
    for (size_t i = 0; i < key.count; i++) {
        struct upsert_column *column = find_column(table, key.items[i]);
        has_all &= column != NULL;
        if (column != NULL) {
            column->in_row_key = true;
        }
    }
    for (const struct leat_constant *constant = table->input.constants; has_all && constant != NULL;
         constant = constant->next) {
        struct upsert_column *column = find_column(table, constant->name);
        if (column != NULL && column->key && !column->in_row_key) {
            column->in_row_key = true;
            column->constant = constant;
        }
    }
    return has_all;
}

static bool has_further_columns(const struct upsert_table *table)
{
    bool found = false;
    for (size_t i = 0; i < table->count; i++) {
        found |= table->columns[i].key && !table->columns[i].in_row_key;
    }
    return found;
}

static bool fits(struct upsert_table *table)
{
    const struct leat_sink_input *input = &table->input;
    bool has_row_key = mark_row_key(table), has_more = has_further_columns(table);
    table->may_use_row_key =
        has_row_key && input->same_key && input->has_old_rows && !(input->shares_table && has_more);
    table->updates_first |= table->may_use_row_key;
    table->is_wider = false;
    size_t count = upsert_count_keys(table);
    bool may_have_more = input->has_old_rows || !table->deletes;
    if (contains(table, input->ranked_key) && (may_have_more || count <= input->ranked_key.count)) {
        return true;
    }
    table->is_wider = contains(table, input->key) && has_more && !may_have_more;
    if (input->key.count == 0 || input->same_key || contains(table, input->key)) {
        return true;
    }
    bool is_bare_key = false;
    for (size_t i = 0; i < table->count && count == 1 && input->bare_key != NULL; i++) {
        is_bare_key |=
            table->columns[i].key && upsert_takes_bare_key(table, table->columns[i].name);
    }
    return is_bare_key;
}

leat_status primary_key_check(struct upsert_table *table, leat_context *ctx)
{
    if (upsert_count_keys(table) == 0) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "\"upsert\": the table %s has no primary key; add one, or give a statement in "
            "\"write\"",
            table->name);
    }
    for (size_t i = 0; i < table->count; i++) {
        table->updates_first |= table->columns[i].merges;
    }
    for (size_t i = 0; table->input.checks_fields && i < table->input.fields.count; i++) {
        const char *name = table->input.fields.items[i];
        if (find_column(table, name) == NULL &&
            ignored_check(ctx, table->name, (leat_bytes){name, strlen(name)},
                          &(leat_json_field){.kind = LEAT_JSON_TRUE}) != LEAT_OK) {
            return LEAT_ERR_FATAL;
        }
    }
    if (!fits(table) && !table->input.only_reads) {
        return leat_sink_setting_status(ctx, refuse(table, ctx));
    }
    if (table->is_wider && table->wider_advice == NULL && !table->input.only_reads) {
        leat_log(ctx, LEAT_LOG_INFO,
                 "the sink searches %s by (%s) for each new row; that is slow unless an index, or "
                 "the primary key, begins with these columns",
                 table->name, spell_input_key(table).text);
    }
    table->wider_advice = table->is_wider ? advise_wider(table, ctx) : NULL;
    return LEAT_OK;
}
