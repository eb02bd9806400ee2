/* SPDX-License-Identifier: Apache-2.0 */
/* Answers: a view as text: for Prometheus, and for the page. */
#ifndef LEAT_SERVE_ANSWERS_H
#define LEAT_SERVE_ANSWERS_H

#include "serve/view.h"

/** Prometheus' text format 0.0.4. */
void answer_metrics(const struct view *view, struct buffer *out);
/** The JSON object that docs/reference/metrics.md describes. */
void answer_status(const struct view *view, struct buffer *out);

/** The page; made from page.html. */
extern const unsigned char answer_page[];
extern const size_t answer_page_size;

#endif
