/* SPDX-License-Identifier: Apache-2.0 */
/* Answer: what the server says of each item of a bulk request, and what follows from it. */
#ifndef LEAT_ELASTICSEARCH_ANSWER_H
#define LEAT_ELASTICSEARCH_ANSWER_H

#include "leat/json.h"

enum outcome {
    OUTCOME_WRITTEN,
    OUTCOME_CONFLICT,  /* The server holds this version or a higher one. */
    OUTCOME_TEMPORARY, /* The item is to be sent again. */
    OUTCOME_REJECTED,  /* The record is at fault. */
    OUTCOME_SET_UP     /* Other records would fail too, or nobody knows. */
};

struct result {
    enum outcome outcome;
    int status;
    leat_json_field error; /* a view into the answer */
};

enum { ANSWER_TEXT_SIZE = 768 };

/** Fills the results of a request with `count` items, which is not 0. Returns false if the text,
 * which may be any bytes, is no answer to such a request. */
bool answer_read(leat_bytes text, struct result *results, size_t count);
/** Whether the action was refused because its name is a data stream. */
bool answer_names_stream(const struct result *result);
/** Writes the status, the error and its innermost cause. */
void answer_explain(const struct result *result, char text[ANSWER_TEXT_SIZE]);

#endif
