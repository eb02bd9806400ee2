/* SPDX-License-Identifier: Apache-2.0 */
#include "task/failures/format_calls.h"

#include "task/failures/running_work.h"
#include "task/rows/source_fields.h"
#include "task/work.h"

_Thread_local struct crash_site format_call;

enum status task_decode(struct task *task, uint32_t node, struct codec *codec,
                        struct formats formats, struct writer_schemas schemas, leat_record *record,
                        struct error *error)
{
    if (format_is_header_row(formats.value, record->value)) {
        return error_set(error, STATUS_NOT_FOUND, ERROR_NONE, "the record is a header row");
    }
    if (!formats_call_plugin(formats)) {
        return codec_decode(codec, formats, schemas, record, error);
    }
    const struct crash_site site = {task, &task->program->graph->nodes[node], CRASH_CALL_DECODE};
    task->work->subject = (struct work_subject){record->topic, record->offset, record->timestamp_ms,
                                                .key = record->key};
    if (crash_notes_exist() && crash_notes_refuse_call(&site, error)) {
        return error_prefix(error, "the record cannot be decoded");
    }
    int busy = meters_turn_to(task->meters, (int)node);
    running_work_begin(task);
    format_call = site;
    source_fields_forget_scan(task);
    enum status status = codec_decode_and_scan(codec, formats, schemas, record,
                                               source_fields_keep_scan(task), error);
    format_call.task = NULL;
    running_work_end();
    (void)meters_turn_to(task->meters, busy);
    return status;
}

static enum status encode(struct task *task, struct formats formats, leat_record *record,
                          struct error *error)
{
    return (task->round_trip ? codec_round_trip : codec_encode)(task->codec, formats, record,
                                                                error);
}

enum status task_encode(struct task *task, uint32_t node, struct formats formats,
                        leat_record *record, struct error *error)
{
    if (!formats_call_plugin(formats)) {
        return encode(task, formats, record, error);
    }
    const struct crash_site site = {task, &task->program->graph->nodes[node],
                                    running_work_count_call()};
    if (task->work->crashes.notes != 0 && crash_notes_refuse_call(&site, error)) {
        task->work->crashes.has_failed = !task->work->failed;
        return error_prefix(error, "the record cannot be encoded");
    }
    int busy = meters_turn_to(task->meters, (int)node);
    format_call = site;
    enum status status = encode(task, formats, record, error);
    format_call.task = NULL;
    (void)meters_turn_to(task->meters, busy);
    return status;
}
