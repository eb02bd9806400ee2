/* SPDX-License-Identifier: Apache-2.0 */
#include "registry/rules.h"

#include "record/utf8.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

static bool begins_with(const leat_json_field *value, const char *word)
{
    return value->kind == LEAT_JSON_STRING && value->text.size >= strlen(word) &&
           strncasecmp(value->text.data, word, strlen(word)) == 0;
}

static struct leat_excerpt excerpt_of(const leat_json_field *value)
{
    return value->kind == LEAT_JSON_STRING ? leat_utf8_excerpt(value->text.data, value->text.size)
                                           : (struct leat_excerpt){""};
}

static void read_rule(leat_bytes rule, struct rules *rules)
{
    enum { NAME, TYPE, MODE, DISABLED, MEMBERS };
    leat_json_field members[MEMBERS] = {{"name"}, {"type"}, {"mode"}, {"disabled"}};
    size_t at = 0;
    if (leat_json_scan(rule, members, MEMBERS, &at) != NULL ||
        members[DISABLED].kind == LEAT_JSON_TRUE || begins_with(&members[MODE], "READ")) {
        return;
    }
    /* ENCRYPT is for fields, and ENCRYPT_PAYLOAD for the whole record. */
    char *title = begins_with(&members[TYPE], "ENCRYPT") ? rules->encrypting : rules->other;
    if (*title == 0) {
        (void)snprintf(title, RULE_TITLE_SIZE, "\"%.90s\" (%.40s)", excerpt_of(&members[NAME]).text,
                       excerpt_of(&members[TYPE]).text);
    }
}

struct rules rules_read(const leat_json_field *rule_set)
{
    struct rules rules = {"", ""};
    /* The third list, "migrationRules", is only for readers. */
    leat_json_field lists[] = {{"domainRules"}, {"encodingRules"}};
    size_t at = 0;
    if (rule_set->kind != LEAT_JSON_OBJECT ||
        leat_json_scan(rule_set->text, lists, 2, &at) != NULL) {
        return rules;
    }
    for (size_t i = 0; i < 2; i++) {
        leat_json_field none;
        leat_json_field rule;
        for (at = 0; lists[i].kind == LEAT_JSON_ARRAY &&
                     leat_json_next(lists[i].text, &at, &none, &rule);) {
            if (rule.kind == LEAT_JSON_OBJECT) {
                read_rule(rule.text, &rules);
            }
        }
    }
    return rules;
}
