/* SPDX-License-Identifier: Apache-2.0 */
/* The headers in which Confluent's serializers can name the schema of a key or a value. */
#ifndef LEAT_RECORD_SCHEMA_HEADER_H
#define LEAT_RECORD_SCHEMA_HEADER_H

#include <stdbool.h>

static inline const char *schema_id_header(bool key)
{
    return key ? "__key_schema_id" : "__value_schema_id";
}

#endif
