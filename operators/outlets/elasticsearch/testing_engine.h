/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A mock of a search engine. It keeps documents with external versions, and takes the settings of a
 * name from how that begins: "closed", "strict", "narrow" (one field at most), "piped" (a missing
 * pipeline), "routed", "stream", "future" (a stream once it is written to), and "alias" (of two
 * indices). The field n is a number everywhere, k is a keyword, and "mixed" and "both" have two
 * types.
 */
#ifndef LEAT_ELASTICSEARCH_TESTING_ENGINE_H
#define LEAT_ELASTICSEARCH_TESTING_ENGINE_H

#include "http_base/testing_server.h"

server_mock engine_mock;
/** Forgets all documents. */
void engine_clear(void);

#endif
