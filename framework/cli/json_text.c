/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/json_text.h"

#include "base/status.h"
#include "leat/json.h"

#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* The end of the string that begins at `at`. */
static const char *string_end(const char *at)
{
    ensure(*at == '"');
    for (at++; *at != '"'; at++) {
        at += *at == '\\' ? 1 : 0;
    }
    return at + 1;
}

void json_text_compact(struct bytes text, struct buffer *out)
{
    const char *end = (const char *)text.data + text.size;
    const char *run = text.data; /* the tokens since the last blank */
    for (const char *at = run; at < end;) {
        if (*at == ' ' || *at == '\t' || *at == '\r' || *at == '\n') {
            buffer_append(out, run, (size_t)(at - run));
            run = ++at;
        } else {
            at = *at == '"' ? string_end(at) : at + 1;
        }
    }
    buffer_append(out, run, (size_t)(end - run));
}

/* A number so that equal ones have one text: its digits without zeros at either end, the power of
 * ten of the last one, the sign. `at` ends with what belongs to no number. */
static void number_append(struct buffer *out, const char *at)
{
    size_t begin = out->size;
    size_t size = strspn(at, "-0123456789.");
    const char *point = memchr(at, '.', size);
    bool negative = *at == '-';
    uint64_t power =
        at[size] == 'e' || at[size] == 'E' ? (uint64_t)strtoll(at + size + 1, NULL, 10) : 0;
    for (const char *end = at + size; at < end; at++) {
        if (isdigit((unsigned char)*at) == 0) {
            continue;
        }
        power -= point != NULL && at > point ? 1 : 0;
        if (*at != '0' || out->size > begin) {
            buffer_append(out, at, 1);
        }
    }
    for (; out->size > begin && out->data[out->size - 1] == '0'; out->size--) {
        power++;
    }
    if (out->size > begin) {
        buffer_format(out, "e%" PRId64 "%s", (int64_t)power, negative ? "-" : "");
    }
}

/* The value as a tree, NULL if it is no JSON or a name occurs twice. A number is a string that
 * begins with NUL, for jansson would round it. */
static json_t *tree_of(struct bytes text)
{
    struct buffer compact = {0};
    struct buffer tagged = {0};
    size_t wrong;
    if (text.data == NULL ||
        leat_json_scan((leat_bytes){text.data, text.size}, NULL, 0, &wrong) != NULL) {
        return NULL;
    }
    json_text_compact(text, &compact);
    for (const char *at = buffer_text(&compact), *next; *at != 0; at = next) {
        if (*at == '-' || isdigit((unsigned char)*at) != 0) {
            buffer_append_text(&tagged, "\"\\u0000");
            number_append(&tagged, at);
            buffer_append_text(&tagged, "\"");
            next = at + strspn(at, "+-.0123456789eE");
        } else {
            next = *at == '"' ? string_end(at) : at + 1;
            buffer_append(&tagged, at, (size_t)(next - at));
        }
    }
    json_t *tree = json_loadb((const char *)tagged.data, tagged.size,
                              JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL | JSON_DECODE_ANY, NULL);
    buffer_finish(&compact);
    buffer_finish(&tagged);
    return tree;
}

bool json_text_nested(struct bytes text)
{
    json_t *tree = tree_of(text);
    bool nested = json_is_object(tree) || json_is_array(tree);
    json_decref(tree);
    return nested;
}

bool json_text_same(struct bytes a, struct bytes b)
{
    json_t *left = tree_of(a);
    json_t *right = left == NULL ? NULL : tree_of(b);
    bool same = right != NULL && json_equal(left, right) != 0;
    json_decref(left);
    json_decref(right);
    return same;
}
