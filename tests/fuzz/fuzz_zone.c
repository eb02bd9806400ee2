/* SPDX-License-Identifier: Apache-2.0 */
/* The reader of TZif files on any bytes. A zone that it accepts has offsets within the limit. */
#include "base/status.h"
#include "record/time/zone.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    leat_zone *zone = NULL;
    if (leat_zone_parse((leat_bytes){data, size}, &zone) != NULL) {
        return 0;
    }
    for (int64_t ms = 1; ms < INT64_C(1) << 60; ms *= 3) {
        ensure(llabs(leat_zone_to_local(zone, ms) - ms) < ZONE_OFFSET_LIMIT_S * 1000LL);
        ensure(llabs(leat_zone_to_utc(zone, -ms) + ms) < ZONE_OFFSET_LIMIT_S * 1000LL);
    }
    leat_zone_close(zone);
    return 0;
}
