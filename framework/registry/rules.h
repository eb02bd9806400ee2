/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The "ruleSet" of a version in Confluent's registry, which clients are meant to apply. Leat
 * applies no rule, so it must know which it would break. This header is private to registry/.
 */
#ifndef LEAT_REGISTRY_RULES_H
#define LEAT_REGISTRY_RULES_H

#include "leat/json.h"

enum { RULE_TITLE_SIZE = 140 };

/** Each names the first rule of its kind that a writer must apply, as in `"hide" (ENCRYPT)`, or is
 *  empty. */
struct rules {
    char encrypting[RULE_TITLE_SIZE], other[RULE_TITLE_SIZE];
};

/** `rule_set` may be absent. */
struct rules rules_read(const leat_json_field *rule_set);

#endif
