/* SPDX-License-Identifier: Apache-2.0 */
#include "maps.h"

#include "record/utf8.h"
#include "regexp.h"
#include "results.h"

#include <string.h>

enum { PAIR_LIMIT = 1000 };

struct pairs {
    int count;
    leat_bytes names[PAIR_LIMIT], values[PAIR_LIMIT]; /* A value may be null. */
};

static bool put_pair(struct sql_call *call, struct pairs *pairs, leat_bytes name, leat_bytes value)
{
    int i = 0;
    while (i < pairs->count && (pairs->names[i].size != name.size ||
                                memcmp(pairs->names[i].data, name.data, name.size) != 0)) {
        i++;
    }
    if (i == PAIR_LIMIT) {
        return sql_call_fail(call,
                             "the map would have more than %d keys; read single values with header "
                             "or regexp_extract",
                             PAIR_LIMIT);
    }
    pairs->count += i == pairs->count;
    pairs->names[i] = name;
    pairs->values[i] = value;
    return true;
}

static bool return_pairs(struct sql_call *call, const struct pairs *pairs)
{
    sql_build_begin(call);
    for (int i = 0; i < pairs->count; i++) {
        const struct sql_value value = {pairs->values[i].data == NULL ? KIND_NULL : KIND_TEXT,
                                        .text = pairs->values[i]};
        if (!sql_build_json(call, '{', ',', sql_text(pairs->names[i].data, pairs->names[i].size)) ||
            !sql_build_json(call, '{', ':', value)) {
            return false;
        }
    }
    return sql_return_json(call, "{}");
}

bool sql_call_headers(struct sql_call *call)
{
    const leat_record *record = call->context->row->record;
    struct pairs pairs;
    pairs.count = 0;
    for (uint32_t i = 0; record != NULL && i < record->header_count; i++) {
        const leat_bytes name = {record->headers[i].name, strlen(record->headers[i].name)};
        const leat_bytes value = record->headers[i].value;
        if (value.data != NULL && !leat_utf8_is_text(value.data, value.size)) {
            return sql_call_fail(call,
                                 "the header \"%.200s\" is not text; read each header by its "
                                 "name, and this one with hex(header(name))",
                                 record->headers[i].name);
        }
        if (!put_pair(call, &pairs, name, value)) {
            return false;
        }
    }
    return return_pairs(call, &pairs);
}

/* Takes what stands before the next separator from `*rest`, which is null after the last part. */
static bool take_part(struct sql_call *call, leat_bytes separator, leat_bytes *rest,
                      leat_bytes *part)
{
    struct sql_regexp *regexp = sql_regexp_get(call, separator, 0);
    struct sql_match match;
    if (regexp == NULL || !sql_regexp_search(call, regexp, *rest, 0, 1, &match)) {
        return false;
    }
    *part = *rest;
    *rest = (leat_bytes){0};
    if (!match.found) {
        return true;
    }
    const char *start = part->data, *found = match.groups[0].data,
               *after = found + match.groups[0].size;
    *rest = (leat_bytes){after, part->size - (size_t)(after - start)};
    part->size = (size_t)(found - start);
    return after > found ||
           sql_call_fail(
               call,
               "a separator is a regular expression, and matches an empty text; write [|] for |");
}

/* As in Flink, empty pairs at the end of the text do not count. */
bool sql_call_str_to_map(struct sql_call *call)
{
    const leat_bytes between = call->count > 1 ? call->arguments[1].text : (leat_bytes){",", 1};
    const leat_bytes within = call->count > 2 ? call->arguments[2].text : (leat_bytes){"=", 1};
    struct pairs pairs;
    pairs.count = 0;
    bool follows_empty = false;
    for (leat_bytes rest = call->arguments[0].text, pair = {0}, name = {0}; rest.size > 0;) {
        if (!take_part(call, between, &rest, &pair)) {
            return false;
        }
        bool is_empty = pair.size == 0;
        if (!is_empty &&
            ((follows_empty && !put_pair(call, &pairs, (leat_bytes){"", 0}, (leat_bytes){0})) ||
             !take_part(call, within, &pair, &name) || !put_pair(call, &pairs, name, pair))) {
            return false;
        }
        follows_empty = is_empty;
    }
    return return_pairs(call, &pairs);
}
