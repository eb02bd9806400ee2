/* SPDX-License-Identifier: Apache-2.0 */
/* A mock of HBase's REST gateway with one table, which PUT /TABLE/schema makes anew. The highest
   timestamp wins, and a deletion masks the cells of its family up to its own. */
#ifndef LEAT_HBASE_TESTING_GATEWAY_H
#define LEAT_HBASE_TESTING_GATEWAY_H

#include "http_base/testing_server.h"

server_mock gateway_mock;
/** Drops the table. */
void gateway_clear(void);

#endif
