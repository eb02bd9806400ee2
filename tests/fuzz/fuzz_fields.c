/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Field paths, numbers and similar names. The first line of an input is a path or a number. The
 * rest is JSON.
 */
#include "record/json/number.h"
#include "record/json/similar.h"

#include "fuzz_input.h"

#include <stdlib.h>
#include <string.h>

static void check_number(leat_bytes text, leat_bytes other)
{
    size_t at = 0;
    int order = 0, reverse = 0;
    int64_t integer = 0;
    __int128 scaled = 0;
    bool exact = false, number = leat_json_compare(text, text, &order);
    ensure(order == 0);
    ensure(!leat_json_is_number(text) || (number && leat_json_scan(text, NULL, 0, &at) == NULL));
    enum leat_number_result result = leat_number_round(text, 9, &scaled);
    ensure(number == (result != LEAT_NUMBER_MALFORMED));
    if (leat_json_integer(text, 9, &integer, &exact)) {
        ensure(exact == (result == LEAT_NUMBER_EXACT));
        ensure(scaled == integer || (!exact && scaled - 1 == integer));
    }
    if (leat_json_compare(text, other, &order)) {
        ensure(leat_json_compare(other, text, &reverse) && order == -reverse);
    }
}

/* Precedence decides which value is found, never whether the member of that name is. */
static void check_path(const char *name, leat_bytes json)
{
    leat_json_field fields[] = {{.name = name}, {.name = name, .path = true}};
    struct leat_similar similar = {0};
    size_t at = 0;
    if (leat_json_find(json, fields, 2, &at) != NULL) {
        return;
    }
    ensure(fields[0].kind == LEAT_JSON_ABSENT || fields[1].kind != LEAT_JSON_ABSENT);
    ensure(leat_json_similar(json, name, &similar) == (similar.path[0] != 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input input = {data, size > FUZZ_INPUT_MOST ? FUZZ_INPUT_MOST : size};
    char *line = fuzz_line(&input);
    void *rest = fuzz_exact((struct bytes){input.at, input.left});
    leat_bytes first = {line, strlen(line)}, json = {rest, input.left};
    check_number(first, json);
    check_number(json, first);
    check_path(line, json);
    free(rest);
    free(line);
    return 0;
}
