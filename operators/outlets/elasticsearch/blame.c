/* SPDX-License-Identifier: Apache-2.0 */
#include "outlets/elasticsearch/blame.h"

#include <stdio.h>

enum { HOUR_MS = 3600000 };

static bool is_listed(leat_context *ctx, const struct result *result)
{
    for (size_t i = 0; i < leat_param_count(ctx, "rejected"); i++) {
        if (answer_is(result, leat_param_item(ctx, "rejected", i))) {
            return true;
        }
    }
    return false;
}

/* Whether the record belongs to an earlier index than one that takes records. */
static bool is_late(const struct blame *blame, const struct sent *sent)
{
    return blame->dated && sent->timestamp_ms / HOUR_MS < blame->newest_ms / HOUR_MS &&
           strcmp(sent->name, blame->newest) != 0;
}

/* Whether the request has written a document to this name. A deletion passes no pipeline or
   mapping. */
static bool has_taken(const char *name, const struct sent *sent, const struct result *results,
                      size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (results[i].outcome == OUTCOME_WRITTEN && !results[i].deletes &&
            strcmp(sent[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

void blame_records(struct blame *blame, leat_context *ctx, const struct sent *sent,
                   struct result *results, size_t count)
{
    size_t newest = count;
    for (size_t i = 0; blame->dated && i < count; i++) {
        if (results[i].outcome <= OUTCOME_CONFLICT && sent[i].timestamp_ms > blame->newest_ms) {
            blame->newest_ms = sent[i].timestamp_ms;
            newest = i;
        }
    }
    if (newest < count) {
        (void)snprintf(blame->newest, sizeof blame->newest, "%s", sent[newest].name);
    }
    for (size_t i = 0; i < count; i++) {
        enum outcome outcome = results[i].outcome;
        if (outcome <= OUTCOME_CONFLICT) {
            continue;
        }
        if (is_listed(ctx, &results[i]) ||
            (outcome == OUTCOME_BLOCKED && is_late(blame, &sent[i])) ||
            (outcome == OUTCOME_UNKNOWN && has_taken(sent[i].name, sent, results, count))) {
            results[i].outcome = OUTCOME_REJECTED;
        } else if (outcome >= OUTCOME_SET_UP) {
            return; /* The run stops here. */
        }
    }
}
