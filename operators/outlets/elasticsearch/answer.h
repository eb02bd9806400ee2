/* SPDX-License-Identifier: Apache-2.0 */
/* Answer: what the server says of each item of a bulk request, and what follows from it. */
#ifndef LEAT_ELASTICSEARCH_ANSWER_H
#define LEAT_ELASTICSEARCH_ANSWER_H

#include "leat/json.h"

/** The first two are done, and those from OUTCOME_SET_UP on stop the run. */
enum outcome {
    OUTCOME_WRITTEN,
    OUTCOME_CONFLICT,  /* The server holds this version or a higher one. */
    OUTCOME_TEMPORARY, /* The item is to be sent again. */
    OUTCOME_REJECTED,  /* The record is at fault. */
    OUTCOME_SET_UP,    /* Other records would fail too. */
    OUTCOME_BLOCKED,   /* The index is closed or read-only. */
    OUTCOME_UNKNOWN    /* Either the record or the set-up is at fault. */
};

struct result {
    enum outcome outcome;
    int status;
    bool deletes;
    leat_json_field error; /* a view into the answer */
    leat_bytes index;      /* the one that has got the action, still escaped; empty if not told */
};

enum { ANSWER_TEXT_SIZE = 768 };

/** Fills the results of a request with `count` items, which is not 0. Returns false if the text,
 * which may be any bytes, is no answer to such a request. */
bool answer_read(leat_bytes text, struct result *results, size_t count);
/** Whether the action was refused because its name is a data stream. */
bool answer_names_stream(const struct result *result);
/** Whether the action was refused because the index makes its own ids. */
bool answer_refuses_id(const struct result *result);
/** Whether the result is an error with this type or status. */
bool answer_is(const struct result *result, const char *word);
/** Writes the status, the error and its innermost cause. */
void answer_explain(const struct result *result, char text[ANSWER_TEXT_SIZE]);

#endif
