# SPDX-License-Identifier: Apache-2.0
leat_room(task
    SOURCES continuation.c delivery.c lifecycle.c rewrites.c
        failures/crash.c failures/crash_line.c failures/crash_notes.c failures/dead_letters.c failures/record_limits.c
        failures/format_calls.c failures/reinit.c failures/running_work.c failures/skips.c
        host/answers.c host/call_limit.c host/context.c host/loans.c host/look_ahead.c host/shared.c
        keyed/absent_rows.c keyed/broadcast.c keyed/calls.c keyed/expiry.c keyed/fired_timers.c keyed/item_copies.c keyed/items.c
        keyed/key_state.c keyed/keyed.c keyed/layouts.c keyed/local_periods.c keyed/show.c keyed/timers.c keyed/upgrade.c
        outputs/combiner.c outputs/held_results.c outputs/origins.c outputs/routes.c outputs/schema_headers.c outputs/shared_offsets.c
        program/declare.c program/dry_run.c program/program_functions.c program/program_load.c
        rows/row_check.c rows/row_edits.c rows/row_key.c rows/row_objects.c rows/row_times.c rows/source_fields.c
        split/heirs.c split/key_finder.c split/placement.c split/waiting.c
        stores/changes.c stores/kept_signatures.c stores/reader.c stores/store_format.c stores/transfer.c stores/write_buffer.c stores/writes.c
        time/closed_time.c time/closing.c time/disorder.c time/grace.c time/holds.c time/late.c time/late_records.c time/late_rows.c time/node_times.c
        time/order.c time/scheduler.c time/sort_deletions.c time/sort_key.c time/sort_places.c time/sort_queue.c
        time/sort_tombstones.c time/sorting.c time/ticks.c time/timer.c time/timer_chains.c time/timer_heap.c time/timer_log.c
        warnings/guards.c warnings/input_end.c warnings/key_sample.c warnings/sink_rows.c
        warnings/duplicate_keys.c warnings/table_guard.c
    LINK leat_policy leat_metrics leat_json leat_topology leat_plugin leat_state leat_base)
