/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An operator for tombstone_order.py. It dates each row later by its field `later` or else by the
 * parameter `rows`, and each tombstone by the parameter `tombstones`.
 */
#include "leat/json.h"
#include "leat/operator.h"

#include <stdlib.h>

enum { DECIMAL = 10 };

static leat_status dating_process(void *self, leat_context *ctx, const leat_record *record)
{
    (void)self;
    leat_record dated = *record;
    leat_json_field later = {.name = "later"};
    if (record->value.data == NULL) {
        dated.timestamp_ms += leat_param_int(ctx, "tombstones");
    } else if (leat_json_find(record->value, &later, 1, &(size_t){0}) == NULL &&
               later.kind == LEAT_JSON_NUMBER) {
        dated.timestamp_ms += strtoll(later.text.data, NULL, DECIMAL);
    } else {
        dated.timestamp_ms += leat_param_int(ctx, "rows");
    }
    return leat_forward(ctx, 0, &dated);
}

static const leat_param params[] = {
    {"rows", LEAT_PARAM_INT, "0", "the milliseconds to add to a row"},
    {"tombstones", LEAT_PARAM_INT, "0", "the milliseconds to add to a tombstone"},
    {0}};

LEAT_OPERATOR(.name = "dating", .version = "1", .summary = "dates records later", .params = params,
              .process = dating_process);
