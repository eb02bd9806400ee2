/* SPDX-License-Identifier: Apache-2.0 */
#include "reports.h"

#include "record/bytes.h"

#include <stdlib.h>
#include <string.h>

void reports_clear(struct reports *reports)
{
    free(reports->kept);
    reports->kept = NULL;
    reports->count = reports->next = 0;
}

static char *move_bytes(leat_bytes *bytes, char *to)
{
    if (bytes->data != NULL) {
        bytes->data = memcpy(to, bytes->data, bytes->size);
    }
    return to + bytes->size;
}

void reports_keep(struct reports *reports)
{
    size_t size = 1;
    for (size_t i = 0; i < reports->count; i++) {
        const struct change *of = &reports->items[i].partner.of;
        size +=
            reports->items[i].partner_id.size + of->join_key.size + of->row_key.size + of->row.size;
    }
    char *at = reports->kept = malloc(size);
    reports->count = at == NULL ? 0 : reports->count;
    for (size_t i = 0; i < reports->count; i++) {
        struct report *report = &reports->items[i];
        report->partner.place = (leat_bytes){0};
        at = move_bytes(&report->partner_id, at);
        at = move_bytes(&report->partner.of.join_key, at);
        at = move_bytes(&report->partner.of.row_key, at);
        at = move_bytes(&report->partner.of.row, at);
    }
}

const struct entry *reports_find(struct reports *reports, enum report_kind kind,
                                 leat_bytes partner_id)
{
    for (size_t i = 0; reports->kept != NULL && i < reports->count; i++) {
        size_t at = (reports->next + i) % reports->count;
        const struct report *report = &reports->items[at];
        if (report->kind == kind && leat_bytes_equal(report->partner_id, partner_id)) {
            reports->next = at + 1;
            return &report->partner;
        }
    }
    return NULL;
}
