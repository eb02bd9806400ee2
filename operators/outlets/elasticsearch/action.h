/* SPDX-License-Identifier: Apache-2.0 */
/* Action: what a record becomes in a bulk request, by the parameters of the sink. */
#ifndef LEAT_ELASTICSEARCH_ACTION_H
#define LEAT_ELASTICSEARCH_ACTION_H

#include "http_base/body.h"
#include "http_base/template.h"

enum { ACTION_LONGEST_NAME = 255 };

/** Only action.c writes it. */
struct action_rules {
    struct query query;
    struct query_value *values;
    struct template *index, *id, *routing; /* The last two may be NULL. */
    const char *index_text;
    size_t index_count; /* The query begins with so many parameters of `index`. */
    bool has_version;
    size_t version; /* its index in the query */
    bool skips_tombstones, writes_tombstones;
    bool needs_value;  /* A template has a field of the value or a % code. */
    bool binds_object; /* query_bind checks the value, which saves a second scan. */
};

/** Its texts live until the callback returns. */
struct action {
    leat_bytes index;       /* followed by a NUL; null if the record is skipped */
    leat_bytes id, routing; /* Without an id the action is a `create`. */
    leat_bytes source;      /* null for a deletion */
    int64_t version;
};

/** Reads the parameters. Call action_rules_finish in any case; it also takes rules that are all
 * zero. */
leat_status action_rules_init(struct action_rules *rules, leat_context *ctx);
void action_rules_finish(struct action_rules *rules);

/** LEAT_ERR_RECORD: the server would refuse the record, or take it for something else. */
leat_status action_make(const struct action_rules *rules, leat_context *ctx,
                        const leat_batch *batch, const leat_record *record, struct action *action);
/** Appends the lines of the action. `creates` is for a data stream. False: memory is lacking. */
bool action_write(const struct action *action, bool creates, struct body *body);

#endif
