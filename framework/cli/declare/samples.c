/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/declare/samples.h"

#include "admin/topics.h"
#include "cli/try/last.h"

enum { WAIT_MS = 100 };

static void begin(struct samples *samples)
{
    spool_destroy(samples->spool);
    samples->spool = spool_create();
    samples->count = 0;
}

static enum status keep(struct samples *samples, const struct spooled_record *sample,
                        struct buffer *scratch, struct error *error)
{
    samples->count += 1;
    return spool_append_item(samples->spool, spooled_record_encode(sample, scratch), error);
}

void samples_finish(struct samples *samples)
{
    produce_input_destroy(samples->file);
    spool_destroy(samples->spool);
}

enum status samples_each(const struct samples *samples, samples_visit *visit, void *self,
                         struct error *error)
{
    AUTO(spool_cursor_finish)
    struct spool_cursor cursor = {samples->spool, 0, spool_size(samples->spool)};
    AUTO(buffer_finish) struct buffer headers = {0};
    struct bytes item;
    enum status status = STATUS_OK;
    while ((status = spool_cursor_next(&cursor, &item, error)) == STATUS_OK) {
        const struct spooled_record sample = spooled_record_decode(item, &headers);
        TRY(visit(self, &sample, error));
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- Files ---- */

/* Commas within texts make this too large, which a limit on the work can bear. */
static uint64_t estimate_values(struct bytes json)
{
    const char *text = json.data;
    uint64_t count = 1;
    for (size_t i = 0; i < json.size; i++) {
        count += text[i] == ',';
    }
    return count;
}

static enum status read_records(struct samples *samples, struct reader *reader, struct error *error)
{
    AUTO(buffer_finish) struct buffer scratch = {0};
    uint64_t values = 0;
    while (samples->count < samples->count_most && values < samples->values_most &&
           spool_size(samples->spool) < samples->size_most) {
        struct spooled_record sample = {0};
        enum status status = reader_next(reader, WAIT_MS, &sample.record, &sample.line, error);
        if (status == STATUS_NOT_FOUND) {
            return STATUS_OK;
        }
        if (status != STATUS_RETRY) {
            TRY(status);
            values += estimate_values(sample.record.value);
            TRY(keep(samples, &sample, &scratch, error));
        }
    }
    samples->may_have_more = true;
    return STATUS_OK;
}

static enum status read_pass(struct samples *samples, enum pass pass, struct cell_types types,
                             struct error *error)
{
    struct reader *reader = NULL;
    begin(samples);
    enum status status = produce_input_survey(samples->file, types, error);
    status = status == STATUS_OK ? produce_input_begin(samples->file, pass, types, &reader, error)
                                 : status;
    status = status == STATUS_OK ? read_records(samples, reader, error) : status;
    produce_input_end(samples->file);
    return status == STATUS_OK ? STATUS_OK : error_prefix(error, "%s", samples->name);
}

enum status samples_read_file(struct samples *samples, const char *path,
                              const struct reader_options *options, struct error *error)
{
    samples->file = produce_input_create(path, options);
    samples->are_cells = options->format == RECORD_CSV;
    samples->partition_count = 1;
    /* A row may be larger than its record, by blanks and quotes. */
    produce_input_limit_survey(samples->file, (uint64_t)samples->count_most,
                               2 * samples->size_most);
    return read_pass(samples, samples->are_cells ? PASS_CHECK : PASS_ONLY,
                     (struct cell_types){.declares_all = true}, error);
}

/* The second pass gets only the bytes of the first, so it must end at the same row. */
enum status samples_read_cells(struct samples *samples, struct cell_types types,
                               struct error *error)
{
    samples->count_most = samples->count;
    samples->size_most = samples->values_most = UINT64_MAX;
    return read_pass(samples, PASS_WRITE, types, error);
}

/* ---- Topics ---- */

/* Any partition may have all of the newest records, so each gives that many. */
static enum status keep_newest(struct samples *samples, struct time_sort *sort, struct error *error)
{
    AUTO(buffer_finish) struct buffer scratch = {0};
    TRY(time_sort_end(sort, "declare", samples->name, INT64_MAX, error));
    samples->may_have_more = time_sort_count(sort) >= (uint64_t)samples->count_most;
    for (uint64_t left = time_sort_count(sort); left > 0; left--) {
        struct spooled_record sample;
        TRY(time_sort_next(sort, &sample, error));
        if (left <= (uint64_t)samples->count_most) {
            TRY(keep(samples, &sample, &scratch, error));
        }
    }
    return STATUS_OK;
}

enum status samples_read_topic(struct samples *samples, struct broker *broker, int64_t patience_ms,
                               struct error *error)
{
    static const struct config_source without_timestamp = {.name = ""};
    struct broker_topic facts;
    enum status status = broker_topic_get(broker, samples->name, &facts, error);
    if (status == STATUS_NOT_FOUND) {
        return error_set(error, STATUS_FATAL, ERROR_NO_TOPIC, "there is no file or topic %s%s",
                         samples->name, topic_hint(broker, samples->name).text);
    }
    TRY(status);
    samples->is_compacted = facts.compacted;
    samples->partition_count = facts.partition_count;
    begin(samples);
    struct last_request request = {
        broker, NULL, samples->name, facts.partition_count, samples->count_most, patience_ms};
    TRY(consumer_open(broker, &(struct consumer_options){0}, &request.consumer, error));
    struct time_sort *sort = time_sort_create(&without_timestamp, NULL, TIME_MERGED);
    status = last_read(&request, sort, error);
    consumer_close(request.consumer);
    status = status == STATUS_OK ? keep_newest(samples, sort, error) : status;
    time_sort_destroy(sort);
    return status;
}
