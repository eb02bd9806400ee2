/* SPDX-License-Identifier: Apache-2.0 */
/* Schema: the columns that the parameter `parquet` declares. */
#ifndef LEAT_FILES_PARQUET_SCHEMA_H
#define LEAT_FILES_PARQUET_SCHEMA_H

#include "leat/operator.h"

enum column_type {
    COLUMN_BOOLEAN,
    COLUMN_LONG,
    COLUMN_DOUBLE,
    COLUMN_DECIMAL,
    COLUMN_TEXT,
    COLUMN_JSON,
    COLUMN_DATE,
    COLUMN_TIMESTAMP
};
enum column_unit { UNIT_NONE, UNIT_S, UNIT_MS, UNIT_US, UNIT_NS, UNIT_DAYS };

struct column {
    char *name;
    char *type_text; /* as it was written */
    enum column_type type;
    int precision, scale;  /* of a decimal */
    bool rounds;           /* A double takes the nearest value for a number with more digits. */
    enum column_unit unit; /* of a date or a timestamp that comes as a number */
};

struct schema {
    struct column *columns;
    size_t count;
};

/** Call schema_finish in any case. That also takes a schema that is all zero. */
leat_status schema_init(struct schema *schema, leat_context *ctx);
void schema_finish(struct schema *schema);

#endif
