/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the questions of test_fields.py: one a line, with tabs between its three parts. */
#include "base/decimal.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static leat_bytes bytes_of(const char *text)
{
    return (leat_bytes){text, strlen(text)};
}

static void find(bool path_wins, const char *name, const char *json)
{
    leat_json_field field = {.name = name, .path = path_wins};
    size_t at = 0;
    if (leat_json_find(bytes_of(json), &field, 1, &at) != NULL || field.kind == LEAT_JSON_ABSENT) {
        puts("none");
        return;
    }
    const char *quote = field.kind == LEAT_JSON_STRING ? "\"" : "";
    printf("%s%.*s%s\n", quote, (int)field.text.size, (const char *)field.text.data, quote);
}

static void scale(const char *number, int places)
{
    char text[DECIMAL_SIZE];
    decimal scaled = 0;
    int64_t integer = 0;
    enum leat_number_result result = leat_number_round(bytes_of(number), places, &scaled);
    bool fits = leat_json_integer(bytes_of(number), places, &integer, NULL);
    printf("%d %.*s %d %" PRId64 "\n", (int)result, (int)decimal_write(scaled, places, text), text,
           fits, integer);
}

int main(void)
{
    static char line[1 << 16];
    while (fgets(line, sizeof line, stdin) != NULL) {
        char *rest = line;
        const char *verb = strsep(&rest, "\t"), *a = strsep(&rest, "\t"), *b = strsep(&rest, "\n");
        int order = 2;
        if (b == NULL) {
            return 1;
        }
        if (strcmp(verb, "compare") == 0) {
            (void)leat_json_compare(bytes_of(a), bytes_of(b), &order);
            printf("%d\n", order);
        } else if (strcmp(verb, "scale") == 0) {
            scale(a, (int)strtol(b, NULL, 10));
        } else {
            find(strcmp(verb, "path") == 0, a, b);
        }
    }
    return 0;
}
