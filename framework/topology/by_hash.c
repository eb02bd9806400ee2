/* SPDX-License-Identifier: Apache-2.0 */
#include "topology/by_hash.h"

#include "base/hash.h"
#include "record/sql_lexer.h"

/* The hash cuts some tokens into pieces: a symbol into its characters, and a text or name in quotes
 * in the middle of each doubled quote. */
static size_t piece_size(struct sql_token token, size_t from)
{
    bool quoted = token.kind == SQL_STRING || (token.kind == SQL_NAME && *token.text != '[');
    size_t size = 1;
    while (token.kind != SQL_SYMBOL && from + size < token.size) {
        if (token.text[from + size++] == *token.text && quoted) {
            break;
        }
    }
    return size;
}

uint32_t by_hash(const struct value *by, bool *reads_key)
{
    uint32_t hash = 0;
    *reads_key = false;
    for (size_t i = 0; i < by->item_count; i++) {
        struct sql_token token = {.text = by->items[i]};
        while ((token = leat_sql_next(token.text + token.size, SQL_SQLITE)).kind != SQL_END) {
            for (size_t from = 0, size; from < token.size; from += size) {
                size = piece_size(token, from);
                hash = hash_crc32c(hash_crc32c(hash, token.text + from, size), " ", 1);
            }
            *reads_key = *reads_key || leat_sql_is_one_of(token.text, token.size, "key");
        }
        hash = hash_crc32c(hash, ",", 1);
    }
    return hash;
}
