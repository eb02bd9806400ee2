/* SPDX-License-Identifier: Apache-2.0 */
#include "lists.h"

#include "aggregate/syntax.h"
#include "base/stored.h"
#include "base/try.h"
#include "list_cache.h"
#include "record/base64.h"
#include "record/bytes.h"
#include "record/extensions/wording.h"
#include "record/json/json_escape.h"
#include "sorted.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- list ---- */

static leat_status refuse_cut(leat_context *ctx, const struct column *column)
{
    return leat_fail(ctx, LEAT_ERR_RECORD,
                     "the column %.150s has more than %zu items in a group; %s, or the most items "
                     "that it is to keep, and longer lists are then cut%s",
                     column_words(ctx, column).text, column->limit,
                     leat_words_advise(ctx, "params.list_limit", "100000",
                                       "write \"list_limit\": 100000 in \"params\"")
                         .text,
                     (column->function->traits & TIES) != 0
                         ? ". Only a reset brings back the ties that this window has left out"
                         : "");
}

leat_status list_cut(leat_context *ctx, struct column *column, size_t left_out)
{
    if (!column->may_cut) {
        column->has_refused = true;
        return refuse_cut(ctx, column);
    }
    leat_count(ctx, "truncated", (int64_t)left_out);
    if (!column->warned_of_cut) {
        char larger[24];
        (void)snprintf(larger, sizeof larger, "%zu", 10 * column->limit);
        leat_warn_once(ctx, "list_limit",
                       "a list of the column %s was cut at %s (%zu items); %s to keep more. The "
                       "metric truncated counts the items left out",
                       column_words(ctx, column).text,
                       leat_words_either(ctx, "`list_limit`", "its limit"), column->limit,
                       leat_words_advise(ctx, "params.list_limit", larger, "raise it").text);
        column->warned_of_cut = true;
    }
    return LEAT_OK;
}

static struct list_items items_of(const struct call *call, leat_bytes list)
{
    struct column *column = call->column;
    return list_cache_items(&column->list_cache, call->ctx, list,
                            (column->function->traits & DISTINCT) != 0);
}

void list_append_items(leat_context *ctx, struct total *total, leat_bytes more)
{
    if (more.size > 0 && total->text.size > 0) {
        total_append(ctx, total, (leat_bytes){",", 1});
    }
    if (more.size > 0) {
        total_append(ctx, total, more);
    }
}

/* Appends the part of `later` that fits after a list of `count` items. */
static leat_status append_fitting(const struct call *call, size_t count, leat_bytes later)
{
    size_t room = call->column->limit > count ? call->column->limit - count : 0;
    if (later.size / 2 >= room) {
        const struct list_items more = items_of(call, later);
        if (more.count > room) {
            TRY(list_cut(call->ctx, call->column, more.count - room));
            later.size = room == 0 ? 0 : more.ends[room - 1];
        }
    }
    list_append_items(call->ctx, call->total, later);
    return LEAT_OK;
}

/* After the mark, an item of a chain has its four numbers with 16 hexadecimal digits each. */
enum { CHAIN_DIGITS = 16, CHAIN_SIZE = 1 + 4 * CHAIN_DIGITS };

bool list_read_chain(leat_bytes item, struct list_chain *chain)
{
    const char *text = item.data;
    if (item.size != CHAIN_SIZE || text[0] != LIST_CHAIN_MARK) {
        return false;
    }
    uint64_t numbers[4] = {0};
    for (size_t i = 0; i + 1 < CHAIN_SIZE; i++) {
        uint64_t *number = &numbers[i / CHAIN_DIGITS];
        *number = *number << 4 | (uint64_t)leat_hex_digit(text[i + 1]);
    }
    *chain = (struct list_chain){numbers[0], numbers[1], numbers[2], numbers[3]};
    return true;
}

void list_append_chain(leat_context *ctx, struct total *total, struct list_chain chain)
{
    char text[CHAIN_SIZE + 1];
    (void)snprintf(text, sizeof text, "%c%016" PRIx64 "%016" PRIx64 "%016" PRIx64 "%016" PRIx64,
                   LIST_CHAIN_MARK, chain.time, chain.size, chain.count, chain.kept);
    list_append_items(ctx, total, (leat_bytes){text, CHAIN_SIZE});
}

/* Returns the number of items in the chains of a list. */
static uint64_t count_chained(leat_bytes list, bool *has_chain)
{
    uint64_t count = 0;
    struct list_chain chain;
    for (const char *mark;
         list.size > 0 && (mark = memchr(list.data, LIST_CHAIN_MARK, list.size)) != NULL;) {
        list = stored_after(list, (size_t)(mark - (const char *)list.data));
        const leat_bytes item = list_take_item(&list);
        count += list_read_chain(item, &chain) ? chain.kept : 0;
        *has_chain = true;
    }
    return count;
}

/* Cuts a list with chains at the limit. Each chain stays in it, so that its chunks are found. */
static leat_status cut_chained(const struct call *call)
{
    uint64_t room = call->column->limit, left_out = 0;
    struct total fitting = {.text = {"", 0}};
    for (leat_bytes rest = call->total->text; rest.size > 0;) {
        const leat_bytes item = list_take_item(&rest);
        struct list_chain chain = {.kept = 1};
        bool is_chain = list_read_chain(item, &chain);
        uint64_t kept = chain.kept < room ? chain.kept : room;
        left_out += chain.kept - kept;
        room -= chain.kept = kept;
        if (is_chain) {
            list_append_chain(call->ctx, &fitting, chain);
        } else if (kept > 0) {
            list_append_items(call->ctx, &fitting, item);
        }
    }
    call->total->text = fitting.text;
    call->total->own = fitting.own;
    call->total->room = fitting.room;
    return left_out > 0 ? list_cut(call->ctx, call->column, left_out) : LEAT_OK;
}

leat_status list_add(const struct call *call, const struct total *later)
{
    leat_bytes list = call->total->text, more = later->text;
    bool has_chain = false;
    uint64_t chained = count_chained(list, &has_chain) + count_chained(more, &has_chain);
    if (has_chain) {
        list_append_items(call->ctx, call->total, more);
        return chained + call->total->text.size / 2 < call->column->limit ? LEAT_OK
                                                                          : cut_chained(call);
    }
    /* A value and its comma take two bytes at least: short lists need no counting. */
    if (more.size > 0 && (list.size + more.size) / 2 >= call->column->limit) {
        return append_fitting(call, list.size == 0 ? 0 : items_of(call, list).count, more);
    }
    list_append_items(call->ctx, call->total, more);
    return LEAT_OK;
}

/* ---- As JSON ---- */

const char *list_parse_separator(struct column *column, char *rest)
{
    char *literal = rest == NULL ? (char[]){"','"} : syntax_take_argument(&rest);
    struct sql_token token = syntax_token(literal);
    if (rest != NULL || token.kind != SQL_STRING || literal[token.size] != 0) {
        return "must be string_agg(x, ', '), where the separator is a text in single quotes";
    }
    leat_bytes text = {literal, 0};
    for (size_t i = 1; i + 1 < token.size; i += literal[i] == '\'' ? 2 : 1) {
        literal[text.size++] = literal[i];
    }
    column->separator = calloc(1, leat_json_escaped_size(text) + 1);
    if (column->separator == NULL) {
        return "needs more memory than there is";
    }
    (void)leat_json_escape(text, column->separator);
    return NULL;
}

/* An item and its comma take two bytes at least. */
size_t list_joined_size(const struct column *column, leat_bytes list)
{
    if (list.size == 0) {
        return 0;
    }
    return leat_json_escaped_size(list) + list.size / 2 * strlen(column->separator);
}

static char *write_joined(const char *separator, leat_bytes list, char *at)
{
    for (const char *before = "\""; list.size > 0; before = separator) {
        leat_bytes item = list_take_item(&list);
        at = stpcpy(at, before);
        at = *(const char *)item.data == '"'
                 ? mempcpy(at, (const char *)item.data + 1, item.size - 2)
                 : at + leat_json_escape(item, at);
    }
    return mempcpy(at, "\"", 1);
}

char *list_write(const struct call *call, char *at)
{
    leat_bytes list = call->total->text;
    if (list.size == 0) {
        return at;
    }
    if (call->column->separator != NULL) {
        return write_joined(call->column->separator, list, at);
    }
    return mempcpy(mempcpy(mempcpy(at, "[", 1), list.data, list.size), "]", 1);
}

/* ---- set ---- */

leat_status set_add(const struct call *call, const struct total *later)
{
    if (call->total->text.size == 0 || later->text.size == 0) {
        return list_add(call, later);
    }
    const struct list_items known = items_of(call, call->total->text);
    struct total fresh = {0};
    for (leat_bytes rest = later->text; rest.size > 0;) {
        leat_bytes item = list_take_item(&rest);
        if (!list_has_item(call->ctx, &known, item)) {
            list_append_items(call->ctx, &fresh, item);
        }
    }
    return fresh.text.size > 0 ? append_fitting(call, known.count, fresh.text) : LEAT_OK;
}

/* ---- Both, of counted values ---- */

leat_status list_finish(const struct call *call, struct values *values)
{
    struct total *total = call->total;
    bool distinct = (call->column->function->traits & DISTINCT) != 0;
    /* A set counts each different value once, and a list counts repeats too. */
    uint64_t left = total->count;
    size_t room = call->column->limit;
    leat_bytes order = {"", 0};
    while (left > 0) {
        TRY(values_next(values));
        leat_bytes before = order, json = sorted_read_json(call->ctx, values->value, &order);
        if (distinct && leat_bytes_compare(before, order) == 0) {
            left--; /* It is another spelling of the last item. */
            continue;
        }
        for (uint64_t count = distinct ? 1 : values->count; count > 0; count--, room--, left--) {
            if (room == 0) {
                return list_cut(call->ctx, call->column, left);
            }
            total_append(call->ctx, total, (leat_bytes){",", total->text.size > 0});
            total_append(call->ctx, total, json);
        }
    }
    return LEAT_OK;
}
