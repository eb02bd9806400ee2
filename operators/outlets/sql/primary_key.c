/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/sql/primary_key.h"

#include "record/extensions/sink_settings.h"
#include "record/extensions/upgrade.h"
#include "record/extensions/wording.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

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

static leat_status refuse(const struct upsert_table *table, leat_context *ctx)
{
    const struct leat_sink_input *input = &table->input;
    struct leat_words key = {""};
    for (size_t i = 0; i < input->key.count; i++) {
        append(&key, i == 0 ? "" : ", ");
        append(&key, input->key.items[i]);
    }
    const char *problem = contains(table, input->key) ? "has more than" : "lacks";
    if (leat_wording(ctx) != NULL) {
        return leat_fail(
            ctx, LEAT_ERR_FATAL,
            "the primary key of %s %s the key of the view (%.100s), so rows could be "
            "lost or left behind. Write PRIMARY KEY (%s) before the WITH of the sink, and "
            "reset a job that has run. If no primary key ever passes from one key of the "
            "view to another, write same_key = true in that WITH instead",
            table->name, problem, key.text, spell_columns(table, "@", "\"").text);
    }
    /* A single item would lose its type in the key. */
    bool is_single = upsert_count_keys(table) == 1;
    return leat_fail(
        ctx, LEAT_ERR_FATAL,
        "the primary key of %s %s the input's key (%.60s), so rows could be lost. Let "
        "the sink read this node, and reset a job that has run: \"%s_keyed\": {\"use\": "
        "\"top_n\", \"from\": \"%s\", \"by\": %s%s%s, \"table\": true, \"params\": "
        "{\"limit\": 1, \"rank\": \"\"}}. If no primary key changes its row, set "
        "\"same_key\": true instead",
        table->name, problem, key.text, leat_node(ctx), input->from,
        is_single ? "\"json_build_object(" : "[",
        spell_columns(table, is_single ? "'?', @" : "\"@\"", "\\\"").text, is_single ? ")\"" : "]");
}

/* ---- The comparison ---- */

/* Sets `in_row_key`, and returns whether these columns alone find one row of this sink. If they do
   not begin the primary key that contains them, the columns before may tell writers apart. */
static bool mark_row_key(struct upsert_table *table)
{
    const struct leat_names key = table->input.key;
    bool has_all = key.count > 0, leads = false;
    for (size_t i = 0; i < key.count; i++) {
        struct upsert_column *column = find_column(table, key.items[i]);
        has_all &= column != NULL;
        if (column != NULL) {
            column->in_row_key = true;
            leads |= column->leads;
        }
    }
    return has_all && !table->input.shares_table && (leads || !contains(table, key));
}

/* A record does not tell the former values of the other columns, so the input's key finds rows. */
static void narrow_to_row_key(struct upsert_table *table, leat_context *ctx)
{
    for (size_t i = 0; i < table->count; i++) {
        table->columns[i].key = table->columns[i].in_row_key;
    }
    table->updates_first = true;
    leat_declare_changed_meaning(
        ctx, "the primary key has more columns than the input's key, and a row whose other columns "
             "change now replaces its former row; for the old meaning set tombstones to skip");
}

static bool fits(struct upsert_table *table, leat_context *ctx)
{
    const struct leat_sink_input *input = &table->input;
    bool finds_row = mark_row_key(table);
    table->may_use_row_key = finds_row && input->same_key && input->has_old_rows;
    table->updates_first |= table->may_use_row_key;
    if (input->key.count == 0 || input->same_key) {
        return true;
    }
    size_t count = upsert_count_keys(table);
    bool may_have_more = input->has_old_rows || !table->deletes;
    if ((contains(table, input->key) && (may_have_more || count <= input->key.count)) ||
        (contains(table, input->ranked_key) &&
         (may_have_more || count <= input->ranked_key.count))) {
        return true;
    }
    if (contains(table, input->key) && finds_row) {
        narrow_to_row_key(table, ctx);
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
    return fits(table, ctx) || table->input.only_reads
               ? LEAT_OK
               : leat_sink_setting_status(ctx, refuse(table, ctx));
}
