/* SPDX-License-Identifier: Apache-2.0 */
#include "policy/start.h"

#include "base/log.h"
#include "base/wording.h"
#include "broker/log_check.h"

#include <inttypes.h>

enum status start_in_range(const struct partition_reader *reader, int64_t first, int64_t end,
                           int64_t *offset, struct error *error)
{
    const struct config_source *source = reader->source;
    enum config_start start = source == NULL ? CONFIG_START_EARLIEST : source->start;
    if (start == CONFIG_START_STOP && reader->sink != NULL) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "sink \"%s\": topic %s has no position and %s of source \"%s\" is "
                         "\"stop\"; say \"earliest\" or \"latest\" once",
                         reader->sink, reader->topic, wording_key("start"), source->name);
    }
    if (start == CONFIG_START_STOP) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "source \"%s\": topic %s has no committed offset and %s is \"stop\"; say "
                         "\"earliest\" or \"latest\" once",
                         source->name, reader->topic, wording_key("start"));
    }
    *offset = start == CONFIG_START_LATEST ? end : first;
    return STATUS_OK;
}

static struct leat_words advise_earliest(const struct config_source *source)
{
    return wording_is_sql()
               ? wording_advise_source(source->name, "on_offset_lost", "earliest")
               : wording_format("set \"on_offset_lost\" of source \"%s\" to \"earliest\"",
                                source->name);
}

enum status start_offset(const struct partition_reader *reader, struct broker *broker,
                         int64_t *offset, struct error *error)
{
    int64_t first = 0;
    int64_t end = 0;
    TRY(broker_log_range(broker, reader->topic, reader->partition, &first, &end, error));
    return start_in_range(reader, first, end, offset, error);
}

static const char *explain_loss(const struct partition_reader *reader, bool is_beyond_end)
{
    if (is_beyond_end) {
        return "the log is shorter than it was, as when a topic is recreated, so records may "
               "be missing";
    }
    return reader->sink != NULL ? "records were deleted before they were written"
                                : "records were deleted before they were processed";
}

enum status start_after_loss(const struct partition_reader *reader, int64_t start, int64_t end,
                             const char *remedy, int64_t *offset, struct error *error)
{
    const struct config_source *source = reader->source;
    const char *sink = reader->sink;
    if (source == NULL || source->on_offset_lost == CONFIG_LOST_STOP) {
        error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                  "topic %s partition %" PRId32 ": the next offset %" PRId64
                  " is not in the log (%" PRId64 " to %" PRId64 "): %s. %s%s%s",
                  reader->topic, reader->partition, *offset, start, end,
                  explain_loss(reader, *offset > end), source ? "To go on without them " : remedy,
                  source ? advise_earliest(source).text : "",
                  source ? wording_either(" or \"latest\"", ", or 'latest'") : "");
        return sink ? error_prefix(error, "sink \"%s\"", sink) : STATUS_FATAL;
    }
    bool earliest = source->on_offset_lost == CONFIG_LOST_EARLIEST;
    log_warn(sink ? "outlet" : "task",
             "offset %" PRId64 " of topic %s partition %" PRId32 " is lost, going on at %s%s%s",
             *offset, reader->topic, reader->partition, earliest ? "the start" : "the end",
             sink ? " sink=" : "", sink ? sink : "");
    *offset = earliest ? start : end;
    return STATUS_OK;
}

enum status start_after_deletion(const struct partition_reader *reader, int64_t start, int64_t end,
                                 int64_t *offset, struct error *error)
{
    const struct config_source *source = reader->source;
    AUTO_FREE char *cause = memory_format(
        "source \"%s\": the offset of topic %s partition %" PRId32 " is gone, as when a topic is "
        "recreated, and records that the former topic had left unread are lost",
        source->name, reader->topic, reader->partition);
    if (source->on_offset_lost == CONFIG_LOST_STOP) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "%s. To go on at %s, run once with --accept-loss; or %s", cause,
                         wording_key("start"), advise_earliest(source).text);
    }
    *offset = source->on_offset_lost == CONFIG_LOST_EARLIEST ? start : end;
    log_warn("task", "%s; going on at offset %" PRId64, cause, *offset);
    return STATUS_OK;
}

enum status start_after_change(const struct partition_reader *reader, int64_t start, int64_t end,
                               const char *proof, int64_t *offset, struct error *error)
{
    const struct config_source *source = reader->source;
    const char *sink = reader->sink;
    struct error cause;
    (void)log_refuse(reader->topic, reader->partition, proof, &cause);
    if (source == NULL) {
        return error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                         "%s. Results may be wrong; to compute them again run topology reset",
                         cause.text);
    }
    if (source->on_offset_lost == CONFIG_LOST_STOP) {
        (void)error_set(error, STATUS_FATAL, ERROR_OFFSET_LOST,
                        "%s. Reading on would skip records. To read the log as it is now, %s%s, or "
                        "run topology reset",
                        cause.text, advise_earliest(source).text,
                        source->start == CONFIG_START_LATEST
                            ? wording_either(" (and \"start\" too)", " (and start too)")
                            : "");
        return sink ? error_prefix(error, "sink \"%s\"", sink) : STATUS_FATAL;
    }
    bool earliest = source->on_offset_lost == CONFIG_LOST_EARLIEST;
    log_warn(sink ? "outlet" : "task", "%s; offset %" PRId64 " is lost, going on at %s%s%s",
             cause.text, *offset, earliest ? "the start" : "the end", sink ? " sink=" : "",
             sink ? sink : "");
    *offset = earliest ? start : end;
    return STATUS_OK;
}
