# SPDX-License-Identifier: Apache-2.0
leat_room(task
    SOURCES answers.c changes.c combiner.c call_limit.c context.c continuation.c crash.c dead_letters.c declare.c delivery.c dry_run.c key_sample.c
        input_end.c lifecycle.c loans.c look_ahead.c program_functions.c program_load.c reader.c record_limits.c reinit.c routes.c shared.c shared_offsets.c source_fields.c store_format.c table_cause.c
        write_buffer.c writes.c time/closing.c time/disorder.c time/grace.c time/holds.c time/late.c time/late_rows.c time/sort_deletions.c time/sort_tombstones.c
        time/node_times.c time/order.c time/scheduler.c time/sort_key.c time/sort_queue.c time/sorting.c time/ticks.c time/timer.c
        time/timer_chains.c time/timer_heap.c guards.c held_results.c
        schema_headers.c transfer.c split/heirs.c split/key_finder.c split/placement.c split/waiting.c
        keyed/calls.c keyed/fired_timers.c keyed/items.c keyed/key_state.c keyed/keyed.c keyed/timers.c
        row_check.c rows/row_edits.c rows/row_key.c rows/row_times.c
        keyed/broadcast.c keyed/expiry.c keyed/item_copies.c keyed/layouts.c keyed/show.c keyed/upgrade.c
    LINK leat_policy leat_metrics leat_json leat_topology leat_plugin leat_state leat_base)
