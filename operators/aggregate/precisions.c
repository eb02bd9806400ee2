/* SPDX-License-Identifier: Apache-2.0 */
#include "precisions.h"

#include "base/stored.h"
#include "sql_base/syntax/tokens.h"

#include <stdlib.h>
#include <string.h>

static struct token next_token(struct token token)
{
    return token_read(token.at + token.size, true);
}

/* Returns whether a cast with several possible precisions follows the token. */
static bool read_cast(struct token token, struct precision *cast)
{
    enum { PRECISION = 3, SCALE = 5, COUNT = 7 };
    static const char *const words[COUNT] = {"::", "decimal numeric", "(", NULL, ",", NULL, ")"};
    struct token tokens[COUNT];
    cast->cast = token.at;
    for (int i = 0; i < COUNT; i++) {
        tokens[i] = token = next_token(token);
        if (words[i] == NULL ? token.kind != TOKEN_NUMBER || token.size > 2
                             : !token_is(token, words[i])) {
            return false;
        }
    }
    size_t scale = strtoul(tokens[SCALE].at, NULL, 10), least = scale > 0 ? scale : 1;
    cast->digits = tokens[PRECISION].at;
    cast->end = token.at;
    cast->value = strtoul(cast->digits, NULL, 10);
    cast->choices = cast->value + 1 - least;
    return cast->value > least;
}

/* Equal casts of one field come from its declaration, so they change together. */
static const struct precision *find_equal(const struct precisions *precisions,
                                          const struct precision *cast)
{
    for (size_t i = 0; i < precisions->count; i++) {
        if (strncmp(precisions->casts[i].cast, cast->cast, (size_t)(cast->end - cast->cast) + 1) ==
            0) {
            return &precisions->casts[i];
        }
    }
    return NULL;
}

bool precisions_add(struct precisions *precisions, const char *text)
{
    for (struct token token = token_read(text == NULL ? "" : text, true); token.kind != TOKEN_END;
         token = next_token(token)) {
        struct precision cast = {text};
        if (token.kind != TOKEN_PATH || !read_cast(token, &cast)) {
            continue;
        }
        const struct precision *equal = find_equal(precisions, &cast);
        size_t variants = precisions->variants * (equal == NULL ? cast.choices : 1);
        if (precisions->count == PRECISION_CAST_LIMIT || variants > PRECISION_VARIANT_LIMIT) {
            return false;
        }
        cast.period = equal == NULL ? precisions->variants : equal->period;
        precisions->variants = variants;
        precisions->casts[precisions->count++] = cast;
    }
    return true;
}

uint32_t precisions_hash(const struct precisions *precisions, size_t variant, uint32_t hash,
                         const char *text)
{
    const char *at = text;
    for (size_t i = 0; i < precisions->count; i++) {
        const struct precision *cast = &precisions->casts[i];
        if (cast->text == text && cast->digits > at) {
            size_t value = cast->value - variant / cast->period % cast->choices;
            const char digits[] = {(char)('0' + value / 10), (char)('0' + value % 10)};
            hash = stored_hash_bytes(hash, at, (size_t)(cast->digits - at));
            hash = stored_hash_bytes(hash, digits + (value < 10), value < 10 ? 1 : 2);
            at = cast->digits + strspn(cast->digits, "0123456789");
        }
    }
    return stored_hash(hash, at);
}
