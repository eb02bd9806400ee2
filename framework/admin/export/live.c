/* SPDX-License-Identifier: Apache-2.0 */
#include "admin/export/live.h"

#include "admin/export/offsets.h"
#include "admin/export/outputs.h"
#include "admin/export/pause_request.h"
#include "base/log.h"
#include "engine/pause.h"

#include <inttypes.h>

enum {
    CAUGHT_UP_MS = 500, /* After a round that took no longer, little is left for the pause. */
    ROUND_LIMIT = 8,
    RENEW_MS = PAUSE_LEASE_MS / 2,
    REQUEST_LIMIT = 3, /* One pause has so many requests. */
    PAUSE_LIMIT = 4,
    BETWEEN_PAUSES_MS = 5000,
    BETWEEN_TRIES_MS = 20
};

/* E2. */
static enum status catch_up(struct export *export, struct log_copies copies,
                            struct unread_records *unread, struct error *error)
{
    const struct admin *admin = &export->admin;
    int64_t took_ms = INT64_MAX;
    for (int round = 0; round < ROUND_LIMIT && took_ms > CAUGHT_UP_MS; round++) {
        int64_t began_ms = clock_monotonic_ms(admin->clock);
        TRY(export_offsets_refresh(export, false, error));
        unread_records_skip_read(unread);
        TRY_PATIENTLY(admin, log_copies_advance(export, copies, INT64_MAX, error));
        took_ms = clock_monotonic_ms(admin->clock) - began_ms;
    }
    return STATUS_OK;
}

/* E4. A transaction with a copied record was decided before the stable offsets were fetched, so
   they include it. One that they include had sent all its records before (step 3), so these lie
   below the ends. A job without internal topics has independent tasks, and any offsets will do. */
static enum status try_cut(struct export *export, struct log_copies copies, int64_t until_ms,
                           struct error *error)
{
    TRY(log_copies_advance(export, copies, until_ms, error));
    TRY(export_outputs(export, error)); /* Later ends could hide results from an import. */
    TRY(export_offsets_refresh(export, copies.count > 0, error));
    TRY(log_copies_check_ends(export, copies, error));
    export->manifest.time_ms = clock_wall_ms(export->admin.clock);
    return STATUS_OK;
}

/* E3 to E5. */
static enum status cut_in_pause(struct export *export, struct log_copies copies,
                                struct error *error)
{
    const struct admin *admin = &export->admin;
    AUTO(pause_request_finish) struct pause_request request = {admin};
    enum status status = STATUS_RETRY;
    for (uint64_t sent = 0; sent < REQUEST_LIMIT && status == STATUS_RETRY; sent++) {
        TRY(pause_request_send(&request, error));
        TRY(admin_report(admin, "pausing", export->manifest.application, sent, REQUEST_LIMIT,
                         error));
        int64_t until_ms = clock_monotonic_ms(admin->clock) + RENEW_MS;
        do {
            clock_sleep_ms(admin->clock, BETWEEN_TRIES_MS);
            status = try_cut(export, copies, until_ms, error);
        } while (status == STATUS_RETRY && clock_monotonic_ms(admin->clock) < until_ms);
    }
    return status;
}

/* A job with gaps between its transactions needs no pause. */
static enum status catch_up_and_cut(struct export *export, struct log_copies copies,
                                    struct unread_records *unread, struct error *error)
{
    TRY(catch_up(export, copies, unread, error));
    enum status status =
        try_cut(export, copies, clock_monotonic_ms(export->admin.clock) + CAUGHT_UP_MS, error);
    if (status != STATUS_RETRY) {
        return status;
    }
    log_info("export", "the state is copied; asking the workers to pause");
    return cut_in_pause(export, copies, error);
}

/* As in R6, compaction may have removed the deletion of a key whose value was copied before. */
static enum status check_tombstones(const struct admin *admin, int64_t took_ms, struct error *error)
{
    const struct graph *graph = admin->program->graph;
    for (uint32_t t = 0; t < graph->topic_count; t++) {
        struct broker_topic found = {0};
        if (graph->topics[t].role == TOPIC_CHANGELOG) {
            TRY_PATIENTLY(admin,
                          broker_topic_get(admin->broker, graph->topics[t].name, &found, error));
        }
        if (found.delete_retention_ms > 0 && took_ms >= found.delete_retention_ms) {
            return error_set(
                error, STATUS_FATAL, ERROR_LIMIT,
                "the copy took %" PRId64
                " ms, so changelog %s may have forgotten deletions meanwhile; "
                "raise its delete.retention.ms, or stop the job and export without --live",
                took_ms, graph->topics[t].name);
        }
    }
    return STATUS_OK;
}

enum status live_find_cut(struct export *export, struct log_copies copies,
                          struct unread_records *unread, int64_t began_ms, struct error *error)
{
    const struct admin *admin = &export->admin;
    enum status status = catch_up_and_cut(export, copies, unread, error);
    for (int pauses = 1; pauses < PAUSE_LIMIT && status == STATUS_RETRY; pauses++) {
        log_warn("export", "not all workers have paused, so the export tries again: %s",
                 error->text);
        clock_sleep_ms(admin->clock, BETWEEN_PAUSES_MS);
        status = catch_up_and_cut(export, copies, unread, error);
    }
    if (status == STATUS_RETRY) {
        error->status = STATUS_FATAL;
        return error_prefix(error,
                            "%s does not pause; upgrade all its instances to 0.6.0 or later, or "
                            "stop it and export without --live",
                            export->manifest.application);
    }
    TRY(status);
    TRY(export_offsets_check_counts(export, error));
    return check_tombstones(admin, clock_monotonic_ms(admin->clock) - began_ms, error);
}
